"""JSON and MessagePack: choice of the format, encoding, decoding, invalid bodies."""

import msgpack
import pytest
from hypothesis import given
from hypothesis import strategies as st

from minikafka.broker.net.http.errors import HttpError
from minikafka.http.fields import validate_value
from minikafka.http.media import Media, decode, encode, negotiate_media, parse_content_type
from minikafka.http.struct_parts import Blob

BOTH: tuple[Media, Media] = ("json", "msgpack")


@pytest.mark.parametrize(
    ("accept", "media"),
    [
        (None, "json"),
        ("", "json"),
        ("*/*", "json"),
        ("text/html, */*;q=0.1", "json"),
        ("application/x-msgpack", "msgpack"),
        ("application/json;q=0.2, application/msgpack;q=0.3", "msgpack"),
        ("application/msgpack;q=0, application/*", "json"),
        ("Application/MsgPack", "msgpack"),
    ],
)
def test_response_format_follows_the_accept_header(accept: str | None, media: Media) -> None:
    assert negotiate_media(accept) == media


@pytest.mark.parametrize("accept", ["text/html", "application/json;q=0", "application/json;q=x"])
def test_unsupported_accept_header_gets_406(accept: str) -> None:
    with pytest.raises(HttpError) as caught:
        negotiate_media(accept)
    assert caught.value.status == 406


@pytest.mark.parametrize("content_type", ["", "text/plain", "application/x-www-form-urlencoded"])
def test_unsupported_content_type_gets_415(content_type: str) -> None:
    """Any web page can send a form with these types."""
    with pytest.raises(HttpError) as caught:
        parse_content_type(content_type)
    assert caught.value.status == 415


@given(data=st.none() | st.binary(), media=st.sampled_from(BOTH))
def test_bytes_round_trip_in_json_and_msgpack(data: bytes | None, media: Media) -> None:
    assert validate_value(decode(encode(data, media), media), Blob | None, "v") == data


@given(body=st.binary(max_size=60), media=st.sampled_from(BOTH))
def test_arbitrary_request_body_is_parsed_or_rejected_cleanly(body: bytes, media: Media) -> None:
    """Invalid bytes give a 400, never another error."""
    refusals = []
    try:
        decode(body, media)
    except HttpError as refusal:
        refusals.append(refusal)
    assert all(each.status == 400 and each.message.isascii() for each in refusals)


@pytest.mark.parametrize(
    ("body", "media"),
    [
        (b"[" * 200_000, "json"),
        (b"1" * 200_000, "json"),
        (b"NaN", "json"),
        (b"[-Infinity]", "json"),
        (b"\xff", "json"),
        (b'"\xff"', "json"),
        (b'"\\ud800"', "json"),
        (b"\x91" * 200_000, "msgpack"),
        (b"\x81\x80\x01", "msgpack"),
        (b"\xa1\xff", "msgpack"),
        (msgpack.packb(1) * 2, "msgpack"),
        (b"\xdd\xff\xff\xff\xff", "msgpack"),
    ],
)
def test_malformed_or_deeply_nested_body_gets_400_with_a_short_message(body: bytes, media: Media) -> None:
    """Deep nesting, huge numbers, invalid keys and false lengths give a 400."""
    with pytest.raises(HttpError) as caught:
        decode(body, media)
    assert caught.value.status == 400
    assert len(caught.value.message) < 400
