"""Leader addresses in Produce and Fetch responses, which save clients a Metadata request.

Counterpart: NodeEndpoint in ProduceResponseData and FetchResponseData. KIP-951.
"""

from collections.abc import Sequence

from msgspec import Struct

from minikafka.core.wire.primitives import (
    INT32,
    encode_compact_bytes,
    encode_uvarint,
    read_compact_string,
    read_nullable_compact_string,
    read_uvarint,
    skip_tagged_fields,
)

_TAG_MAX = 2


class NodeEndpoint(Struct, frozen=True):
    """The address of a broker."""

    node_id: int
    host: str
    port: int
    rack: str | None = None


def read_tagged_fields(buffer: memoryview, position: int) -> tuple[dict[int, int], int]:
    """Read the tagged fields of a struct as tag -> position of its value (KIP-482).

    Only tags that Produce and Fetch define are kept, so that a frame full of tags needs no
    memory.
    """
    positions: dict[int, int] = {}
    count, position = read_uvarint(buffer, position)
    for _ in range(count):
        tag, position = read_uvarint(buffer, position)
        size, position = read_uvarint(buffer, position)
        if tag <= _TAG_MAX:
            positions[tag] = position
        position += size
    return positions, position


def encode_leader_tag(tag: int, leader: tuple[int, int]) -> bytes:
    """Encode (leader id, leader epoch) as a tagged field."""
    return bytes((tag, 9)) + INT32.pack(leader[0]) + INT32.pack(leader[1]) + b"\0"


def read_leader_id_and_epoch(buffer: memoryview, position: int) -> tuple[int, int]:
    """Read (leader id, leader epoch)."""
    return INT32.unpack_from(buffer, position)[0], INT32.unpack_from(buffer, position + 4)[0]


def encode_endpoints(endpoints: Sequence[NodeEndpoint]) -> bytes:
    """Encode the tagged fields at the end of a response: tag 0 with the endpoints, or none."""
    if not endpoints:
        return b"\0"
    encoded = encode_uvarint(len(endpoints) + 1) + b"".join(
        INT32.pack(endpoint.node_id)
        + encode_compact_bytes(endpoint.host)
        + INT32.pack(endpoint.port)
        + encode_compact_bytes(endpoint.rack)
        + b"\0"
        for endpoint in endpoints
    )
    return b"\1\0" + encode_uvarint(len(encoded)) + encoded


def read_endpoints(buffer: memoryview, position: int) -> tuple[list[NodeEndpoint], int]:
    """Read the tagged fields at the end of a response; return the endpoints of tag 0."""
    endpoints: list[NodeEndpoint] = []
    if not buffer[position]:
        return endpoints, position + 1
    tags, end = read_tagged_fields(buffer, position)
    if 0 not in tags:
        return endpoints, end
    count, position = read_uvarint(buffer, tags[0])
    for _ in range(count - 1):
        (node_id,) = INT32.unpack_from(buffer, position)
        host, position = read_compact_string(buffer, position + 4)
        (port,) = INT32.unpack_from(buffer, position)
        rack, position = read_nullable_compact_string(buffer, position + 4)
        _, position = skip_tagged_fields(buffer, position)
        endpoints.append(NodeEndpoint(node_id, host, port, rack))
    return endpoints, end
