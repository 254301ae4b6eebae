"""What the writers refuse; `test_codec` shows that they write the schema library's bytes."""

import pytest

from minikafka.core.wire.schemas import response_class
from minikafka.core.wire.shapes import build_request, build_response
from minikafka.core.wire.struct_writer import struct_writer
from minikafka.core.wire.versions import ApiKey


def test_writer_rejects_null_for_a_non_nullable_string() -> None:
    entity = build_request(ApiKey.CREATE_TOPICS, 7, {"topics": [{"name": None}]})
    with pytest.raises(TypeError, match="name"):
        struct_writer(type(entity))(bytearray(), entity)


@pytest.mark.parametrize("version", [0, 13])
def test_writer_rejects_null_for_a_non_nullable_array(version: int) -> None:
    struct = response_class(ApiKey.METADATA, version)
    entity = build_response(ApiKey.METADATA, version, {})
    object.__setattr__(entity, "brokers", None)
    with pytest.raises(TypeError, match="array"):
        struct_writer(struct)(bytearray(), entity)
