"""Validates the values of requests with msgspec, and names the field of an invalid one. Pure.

A type is anything that msgspec knows, or `Blob`. `openapi.py` gets the JSON Schema of the same
types from msgspec, so the description and the validation cannot differ.
"""

import re
from collections.abc import Iterator
from reprlib import Repr
from types import UnionType
from typing import Annotated, Any, Union, get_args, get_origin

import msgspec
from msgspec import inspect, structs

from minikafka.broker.net.http.errors import bad_request
from minikafka.http.struct_parts import decode_blob

_DIGITS = re.compile(r"-?[0-9]{1,19}")
_DECIMAL = re.compile(r"-?[0-9]{1,19}(\.[0-9]{1,19})?(e[-+]?[0-9]{1,2})?")
_EXPECTED = re.compile(r"Expected (.*?)(?:, got \w+)?")
_PATH = " - at `"
"""The text with which msgspec begins the path of an error inside a value."""


def validate_value(value: object, expected_type: Any, where: str) -> Any:
    """Return a decoded value as an instance of a type, with all defaults.

    Raises:
        HttpError: 400. Its message has the path of the invalid field, which begins with `where`.
    """
    try:
        return msgspec.convert(value, expected_type, dec_hook=decode_blob)
    except msgspec.ValidationError as error:
        problem, is_inside, _ = str(error).partition(_PATH)
    if is_inside:
        # msgspec's path has neither the keys of a mapping nor the invalid value.
        for step, part, part_kind in _child_values(value, expected_type):
            validate_value(part, part_kind, where + step)
    raise bad_request(_format_validation_error(where, value, expected_type, problem.replace("`", "")))


def parse_url_parameter(text: str, expected_type: Any, where: str) -> Any:
    """Return the value of a parameter in a URL; see `validate_value`.

    msgspec's lax mode would also accept `1e1` as a number and `1` as true.
    """
    if any("\ud800" <= char <= "\udfff" for char in text):
        raise bad_request(f"{where} must be UTF-8")
    value: object = text
    word = text.strip().lower()
    match _union_members(expected_type)[0]:
        case inspect.IntType() if _DIGITS.fullmatch(text):
            value = int(text)
        case inspect.FloatType() if _DECIMAL.fullmatch(word):
            value = float(word)
        case inspect.BoolType() if word in ("true", "false"):
            value = word == "true"
        case inspect.LiteralType(values) if word in values:
            value = word
    return validate_value(value, expected_type, where)


def _child_values(value: object, expected_type: Any) -> Iterator[tuple[str, object, Any]]:
    """Yield the step of the path, the value and the type of each part of a value."""
    origin = get_origin(expected_type)
    inner = get_args(expected_type)
    if origin in (Annotated, Union, UnionType):
        for member in inner[:1] if origin is Annotated else inner:
            yield from _child_values(value, member)
    elif origin is list and isinstance(value, list):
        yield from ((f"[{number}]", item, inner[0]) for number, item in enumerate(value))
    elif origin is dict and isinstance(value, dict):
        for name, member in value.items():
            yield " has a name that", name, inner[0]
            yield f".{_escape_and_truncate(name, 60)}", member, inner[1]
    elif hasattr(expected_type, "__struct_config__") and isinstance(value, dict):
        yield from ((" has a name that", name, str) for name in value)
        config = expected_type.__struct_config__
        if config.tag is None or value.get(config.tag_field) == config.tag:
            for field in structs.fields(expected_type):
                if field.encode_name in value:
                    yield f".{field.encode_name}", value[field.encode_name], field.type


def _format_validation_error(where: str, value: object, expected_type: Any, problem: str) -> str:
    """Return one line of ASCII with the field, the problem and what the field accepts."""
    if expected := _EXPECTED.fullmatch(problem):
        return f"{where} must be {expected[1]}, not {_escape_and_truncate(_SHORT.repr(value), 60)}"
    known: list[object] = []
    for alternative in _union_members(expected_type):
        if isinstance(alternative, inspect.LiteralType):
            known += alternative.values
        elif isinstance(alternative, inspect.StructType) and isinstance(value, dict):
            if alternative.tag is not None and value.get(alternative.tag_field) != alternative.tag:
                known.append(alternative.tag)
            elif problem.startswith("Object"):
                known = [field.encode_name for field in alternative.fields]
                break
    fix = f"; known are: {', '.join(map(str, known))}" if known else ""
    return f"{where}: {_escape_and_truncate(problem[:1].lower() + problem[1:], 120)}{fix}"


def _union_members(expected_type: Any) -> list[inspect.Type]:
    """Return the types of a union, or the one type, without their descriptions."""
    waiting = [inspect.type_info(expected_type)]
    members = []
    for type_info in waiting:
        if isinstance(type_info, inspect.Metadata):
            waiting.append(type_info.type)
        elif isinstance(type_info, inspect.UnionType):
            waiting += type_info.types
        elif not isinstance(type_info, inspect.NoneType):
            members.append(type_info)
    return members


# Lists and objects are cut, because they can be nested deeper than Python recurses.
_SHORT = Repr()
_SHORT.maxstring = _SHORT.maxother = _SHORT.maxlong = 600


def _escape_and_truncate(text: str, max_length: int) -> str:
    text = re.sub(r"[^ -~]", lambda match: ascii(match[0])[1:-1], text[: max_length + 1])
    return text if len(text) <= max_length else text[: max_length - 3] + "..."
