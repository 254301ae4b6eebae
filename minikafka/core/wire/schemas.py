"""Loads the schema of each message and version on first use, and describes its fields.

kio has the schemas of Kafka 4, and `earlier` has the older ones. All are imported
on first use, because loading a schema takes some milliseconds and a process that only produces and
fetches needs none; `codec.preload_message_schemas` loads them in advance. Counterpart: the JSON files in
clients/src/main/resources/common/message.
"""

import datetime
from datetime import timedelta
from functools import lru_cache
from types import NoneType, UnionType
from typing import Any, TypeAlias, get_args, get_origin
lazy import dataclasses

from msgspec import NODEFAULT, Struct
from msgspec.structs import replace
lazy from kio import index
lazy from kio.schema import errors as kio_errors

from minikafka.core.base.errors import ErrorCode
from minikafka.core.wire.primitives import UnsupportedVersion
from minikafka.unpatched.modules import keep_modules, refuse_import_in_this_thread
lazy from minikafka.core.wire.earlier import older_version_message_class

# kio generates one class per message, nested struct and version. They have no common base.
EntityClass: TypeAlias = Any

NO_DEFAULT: Any = NODEFAULT
EPOCH = datetime.datetime(1970, 1, 1, tzinfo=datetime.UTC)
_NO_TIME = timedelta(0)
NUMBER_FORMATS = {
    "int8": "b",
    "int16": "h",
    "int32": "i",
    "int64": "q",
    "uint8": "B",
    "uint16": "H",
    "uint32": "I",
    "uint64": "Q",
    "float64": "d",
    "bool": "?",
}
"""The format character of `struct` for each numeric type of the protocol."""


class SchemaField(Struct, frozen=True):
    """One field of a struct in one version."""

    name: str
    # "int32", "string", …; None if the type is a struct.
    kafka_type: str | None
    struct: EntityClass | None
    is_array: bool
    nullable: bool
    # Number of a tagged field (KIP-482), None for an ordinary one.
    tag: int | None
    # NO_DEFAULT if the schema has none.
    default: Any


@lru_cache(maxsize=1)
def _load_kio() -> None:
    """Import kio without Hypothesis, and with the real class `datetime`.

    If Hypothesis is installed, kio registers strategies with it, which takes longer than the
    rest of a broker's start. kio cannot derive its types from the class that freezegun provides.
    A test runs in another thread meanwhile, and may import Hypothesis or freeze the time.
    """
    keep_modules("kio")
    present = datetime.datetime
    real = [base for base in getattr(present, "__mro__", ()) if base.__name__ == "datetime"]
    is_replaced = bool(real) and real[-1] is not present
    if is_replaced:
        datetime.datetime = real[-1]  # type: ignore[misc]
    try:
        with refuse_import_in_this_thread("hypothesis"):
            import kio.index  # noqa: F401, PLC0415 - for its effect, at this moment
    finally:
        if is_replaced:
            datetime.datetime = present  # type: ignore[misc]


@lru_cache(maxsize=1)
def error_codes_by_number() -> dict[int, Any]:
    """Return the error codes in entities, by number: kio's, and new ones for later codes."""
    _load_kio()
    return {int(code): code for code in (*ErrorCode, *kio_errors.ErrorCode)}


@lru_cache(maxsize=512)
def request_class(api_key: int, version: int) -> EntityClass:
    """Return the class of a request body.

    Raises:
        UnsupportedVersion: there is no such schema.
    """
    return _message_class(api_key, version, is_request=True)


@lru_cache(maxsize=512)
def response_class(api_key: int, version: int) -> EntityClass:
    """Return the class of a response body.

    Raises:
        UnsupportedVersion: there is no such schema.
    """
    return _message_class(api_key, version, is_request=False)


def _message_class(api_key: int, version: int, *, is_request: bool) -> EntityClass:
    """Return our own class of a message that kio lacks, otherwise kio's."""
    _load_kio()
    kind = "request" if is_request else "response"
    load = index.load_request_schema if is_request else index.load_response_schema
    try:
        return older_version_message_class(api_key, version, is_request) or load(api_key, version)
    except index.KioIndexError as error:
        raise UnsupportedVersion(f"no {kind} schema for {api_key} version {version}") from error


@lru_cache(maxsize=2048)
def schema_fields(struct: EntityClass) -> tuple[SchemaField, ...]:
    """Return the fields of a struct in wire order."""
    return tuple(_describe_field(item) for item in dataclasses.fields(struct))


@lru_cache(maxsize=2048)
def field_names(struct: EntityClass) -> frozenset[str]:
    """Return the names of the fields of a struct."""
    return frozenset(item.name for item in schema_fields(struct))


def _describe_field(item: Any) -> SchemaField:
    default = NO_DEFAULT if item.default is dataclasses.MISSING else item.default
    kind = item.type
    nullable = False
    if get_origin(kind) is UnionType:
        nullable = True
        (kind,) = (argument for argument in get_args(kind) if argument is not NoneType)
    is_array = get_origin(kind) is tuple
    if is_array:
        kind = get_args(kind)[0]
    kafka_type = item.metadata.get("kafka_type")
    described = SchemaField(
        name=item.name,
        kafka_type=kafka_type,
        struct=kind if kafka_type is None else None,
        is_array=is_array,
        nullable=nullable,
        tag=item.metadata.get("tag"),
        default=default,
    )
    if described.tag is None or described.struct is None or default is not NO_DEFAULT:
        return described
    # kio has no default for a tagged struct that is not sent; Kafka uses the default fields.
    return replace(described, default=default_value(described))


def timedelta_from_ms(milliseconds: int) -> timedelta | int:
    """Return a duration as entities have it. One that `timedelta` cannot hold stays a number."""
    try:
        return timedelta(milliseconds=milliseconds) if milliseconds else _NO_TIME
    except OverflowError:
        return milliseconds


def datetime_from_epoch_ms(milliseconds: int) -> datetime.datetime | int | None:
    """Return a time since 1970 as entities have it; -1 means no time.

    A time that `datetime` cannot hold, such as Java's Long.MAX_VALUE, stays a number.
    """
    try:
        return None if milliseconds == -1 else EPOCH + timedelta(milliseconds=milliseconds)
    except OverflowError:
        return milliseconds


_ZEROS: dict[str, Any] = {
    "string": "",
    "bytes": b"",
    "records": None,
    "bool": False,
    "float64": 0.0,
    "timedelta_i32": timedelta(0),
    "timedelta_i64": timedelta(0),
    "datetime_i64": None,
    "uuid": None,
}


def default_value(item: SchemaField) -> Any:
    """Return the schema's default of a field, or else an empty value of its type."""
    if item.default is not NO_DEFAULT:
        return item.default
    if item.is_array:
        # Kafka's own default, even for nullable arrays: Java clients fail on null.
        return ()
    if item.nullable:
        return None
    if item.struct is not None:
        return item.struct(**{inner.name: default_value(inner) for inner in schema_fields(item.struct)})
    if item.kafka_type == "error_code":
        return error_codes_by_number()[0]
    return _ZEROS.get(item.kafka_type or "", 0)
