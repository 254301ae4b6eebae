"""JSON and MessagePack: chooses the format of a response, decodes and encodes bodies.

Any invalid body raises `HttpError` and nothing else, for example one that is nested too deeply
or has a number of a million digits.
"""

import codecs
import json
from typing import Any, Literal

import msgspec
from msgspec import structs

from minikafka.broker.net.http.errors import HttpError, bad_request
from minikafka.broker.net.http.guard import negotiate_media_type
from minikafka.core.base.errors import ErrorCode
from minikafka.http.struct_parts import encode_bytes_for_json

type Media = Literal["json", "msgpack"]

CONTENT_TYPES: dict[Media, str] = {"json": "application/json", "msgpack": "application/msgpack"}

_NAMES: dict[str, Media] = {
    "application/json": "json",
    "text/json": "json",
    "application/msgpack": "msgpack",
    "application/x-msgpack": "msgpack",
    "application/vnd.msgpack": "msgpack",
}


def parse_content_type(content_type: str) -> Media:
    """Return the format of a request body.

    Raises:
        HttpError: 415, the format is not supported.
    """
    media = _NAMES.get(content_type.partition(";")[0].strip().lower())
    if media is None:
        message = "Content-Type must be application/json or application/msgpack"
        raise HttpError(415, ErrorCode.INVALID_REQUEST, message)
    return media


def negotiate_media(accept: str | None) -> Media:
    """Return the format of the response; JSON if the client accepts any.

    Raises:
        HttpError: 406, the client accepts neither.

    >>> negotiate_media("application/json;q=0.5, application/msgpack")
    'msgpack'
    """
    name = negotiate_media_type(accept, tuple(_NAMES))
    if name is None:
        message = "Accept must allow application/json or application/msgpack"
        raise HttpError(406, ErrorCode.INVALID_REQUEST, message)
    return _NAMES[name]


def decode(body: bytes, media: Media) -> Any:
    """Return the value of a body.

    Raises:
        HttpError: 400, the body is not valid JSON or MessagePack.
    """
    try:
        if media == "json":
            return msgspec.json.decode(body.removeprefix(codecs.BOM_UTF8))
        return msgspec.msgpack.decode(body)
    except RecursionError:
        reason = "it is nested too deeply"
    except (ValueError, TypeError, msgspec.DecodeError) as error:
        reason = str(error)
    raise bad_request(f"the body is not valid {media}: {ascii(reason)[1:-1]}") from None


def encode(value: object, media: Media) -> bytes:
    """Return the body of a response; bytes have the form of a `Blob`."""
    if media == "msgpack":
        return msgspec.msgpack.encode(value, enc_hook=bytes)  # for a `Blob`
    text = json.dumps(value, ensure_ascii=False, separators=(",", ":"), default=_encode_for_json)
    return text.encode("utf-8") + b"\n"


def _encode_for_json(value: object) -> object:
    return structs.asdict(value) if isinstance(value, msgspec.Struct) else encode_bytes_for_json(value)
