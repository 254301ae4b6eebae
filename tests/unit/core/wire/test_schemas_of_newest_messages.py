"""The newest messages of Kafka 4.4 have Kafka's bytes."""

import pytest

from minikafka.core.wire.schemas import request_class, response_class
from minikafka.core.wire.shapes import _struct_builder
from minikafka.core.wire.struct_writer import struct_writer
from minikafka.core.wire.versions import ApiKey


def _bytes_of(struct, entity):  # type: ignore[no-untyped-def]
    body = bytearray()
    struct_writer(struct)(body, entity)
    return bytes(body)


@pytest.mark.parametrize(
    ("load", "api_key", "version", "shape", "body"),
    [
        (request_class, ApiKey.API_VERSIONS, 5, {"client_software_name": "a"}, "02 61  01  00  ffffffff  00"),
        (
            response_class,
            ApiKey.DELETE_GROUPS,
            3,
            {"results": [{"group_id": "g", "error_code": 69, "error_message": "no"}]},
            "00000000  02  02 67  0045  03 6e6f  00  00",
        ),
        (
            response_class,
            ApiKey.STREAMS_GROUP_HEARTBEAT,
            1,
            {"member_id": "m", "status": None, "topology_description_required": True},
            ("00000000 0000 00  02 6d 00000000  00000000 00000000 ffffffffffffffff  00 01 01 01  01  00000000 01  00"),
        ),
    ],
)
def test_kafka_4_4_messages_encode_their_fields_in_the_order_of_kafkas_definitions(
    load, api_key, version, shape, body
) -> None:  # type: ignore[no-untyped-def]
    """Bytes written down from the definitions of Kafka 4.4."""
    struct = load(api_key, version)
    entity = _struct_builder(struct, (api_key, "test"))(shape)
    assert _bytes_of(struct, entity) == bytes.fromhex(body)
