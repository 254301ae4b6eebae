"""Endpoints of leaders in Produce and Fetch answers."""

from minikafka.core.wire.endpoints import NodeEndpoint, encode_endpoints, read_endpoints, read_tagged_fields
from tests.unit.core.wire.entities import frame_of


def test_empty_node_endpoints_encode_as_an_empty_tag_section() -> None:
    assert encode_endpoints([]) == b"\0"
    assert read_endpoints(frame_of(b"\0rest"), 0) == ([], 1)


def test_node_endpoints_are_decoded_even_if_an_unknown_tagged_field_follows() -> None:
    endpoints = [NodeEndpoint(1, "localhost", 9092), NodeEndpoint(2, "h" * 200, 1, "rack")]
    section = encode_endpoints(endpoints)
    future = frame_of(b"\2" + section[1:] + b"\x63\1x")
    assert read_endpoints(future, 0) == (endpoints, len(future))


def test_unknown_tagged_fields_are_not_retained() -> None:
    """A frame full of tagged fields costs no memory beyond itself."""
    section = frame_of(b"\3\0\1a\2\1b\x7f\1c")
    assert read_tagged_fields(section, 0) == ({0: 3, 2: 6}, len(section))
