"""The limits, the types of fields and the records from which the bodies of the HTTP API are built."""

import base64
from contextlib import suppress
from typing import Annotated, TypeAlias

from msgspec import Meta, Struct

RECORDS_MAX = 100_000
HEADERS_MAX = 1_000
PARTITIONS_MAX = 1_000
BROKERS_MAX = 1_000
RANGES_MAX = 100_000
WAIT_MS_MAX = 60_000
FETCH_BYTES_MAX = 16 << 20

Int16: TypeAlias = Annotated[int, Meta(ge=-1, le=2**15 - 1)]
Int32: TypeAlias = Annotated[int, Meta(ge=-1, le=2**31 - 1)]
Int64: TypeAlias = Annotated[int, Meta(ge=-1, le=2**63 - 1)]
Count: TypeAlias = Annotated[int, Meta(ge=0, le=2**63 - 1)]
Lag: TypeAlias = Annotated[int, Meta(le=2**63 - 1)]
Id: TypeAlias = Annotated[int, Meta(ge=0, le=2**31 - 1)]
Positive: TypeAlias = Annotated[int, Meta(ge=1, le=2**31 - 1)]
WaitMs: TypeAlias = Annotated[int, Meta(ge=0, le=WAIT_MS_MAX)]
Name: TypeAlias = Annotated[str, Meta(max_length=1_000)]
Text: TypeAlias = Annotated[str, Meta(max_length=100_000)]


def openapi_description(text: str) -> Meta:
    """Return the description of a field in the OpenAPI document."""
    return Meta(description=text)


class Fields(Struct, forbid_unknown_fields=True):
    """An object that rejects unknown fields, which are probably typos."""


class Blob(bytes):
    """Bytes. In JSON they are a string if they are UTF-8, otherwise `{"base64": ...}`."""

    __slots__ = ()


class HeaderBody(Fields):
    """A header of a record."""

    key: str
    value: Blob | None = None


class DecodedBody(Fields):
    """A key or a value that names a registered schema."""

    schema_id: Id
    type: Annotated[str, openapi_description("AVRO, PROTOBUF or JSON.")]
    json: Annotated[str | None, openapi_description("The data as a JSON text, unless it has an error.")] = None
    error: str | None = None


class RecordBody(Fields):
    """A stored record."""

    offset: Count
    timestamp_ms: int
    key: Blob | None
    value: Blob | None
    headers: list[HeaderBody]
    decoded_key: Annotated[DecodedBody | None, openapi_description("Only with decode=true.")] = None
    decoded_value: Annotated[DecodedBody | None, openapi_description("Only with decode=true.")] = None


def decode_blob(expected_type: type, value: object) -> Blob:
    """Return the bytes of a field, as the `dec_hook` of msgspec."""
    if expected_type is not Blob:
        raise NotImplementedError(f"the HTTP API cannot read a {expected_type.__name__}")
    match value:
        case bytes():
            return Blob(value)
        case str():
            return Blob(value.encode())
        case {"base64": str(text), **others} if not others:
            with suppress(ValueError):
                return Blob(base64.b64decode(text, validate=True))
    raise ValueError('Expected a string, null or {"base64": "..."}')


def encode_bytes_for_json(value: object) -> str | dict[str, str]:
    """Return bytes as JSON: a string if they are UTF-8, otherwise {"base64": ...}."""
    if not isinstance(value, bytes):
        raise TypeError(f"JSON cannot represent {type(value).__name__}")
    try:
        return value.decode("utf-8")
    except UnicodeDecodeError:
        return {"base64": base64.b64encode(value).decode("ascii")}
