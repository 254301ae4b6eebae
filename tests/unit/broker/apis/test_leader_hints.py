"""Leader hints that accompany NOT_LEADER_OR_FOLLOWER (KIP-951)."""

import pytest

from minikafka.broker.apis.leader_hints import current_leader, with_leader_endpoint
from minikafka.core.base.errors import ErrorCode
from minikafka.core.base.ids import NO_LEADER, TopicPartition
from minikafka.core.wire.endpoints import NodeEndpoint
from minikafka.core.wire.produce import ProducePartition, ProduceRequest, ProduceTopic
from minikafka.core.wire.versions import ApiKey
from tests.conformance.batches import batch
from tests.support.replica_cell import Cell

TOPIC = TopicPartition("t", 0)


def test_current_leader_returns_leader_id_and_epoch_or_none_for_an_unknown_partition() -> None:
    cell = Cell()
    cell.create(replicas=(2, 3))
    assert current_leader(cell[1].image, TOPIC) == (2, 0)
    cell.change(leader=3, leader_epoch=1, isr=(2, 3), partition_epoch=1)
    assert current_leader(cell[1].image, TOPIC) == (3, 1)
    assert current_leader(cell[1].image, TopicPartition("t", 1)) is None
    assert current_leader(cell[1].image, TopicPartition("u", 0)) is None


def test_each_leader_endpoint_is_listed_once() -> None:
    image = Cell()[1].image
    two = NodeEndpoint(2, "host2", 9_002, None)
    three = NodeEndpoint(3, "host3", 9_003, None)
    known = with_leader_endpoint(image, (), 2, "")
    assert list(known) == [two]
    assert with_leader_endpoint(image, known, 2, "") is known
    assert list(with_leader_endpoint(image, known, 3, "")) == [two, three]


def test_missing_or_unregistered_leader_has_no_endpoint() -> None:
    image = Cell()[1].image
    assert with_leader_endpoint(image, (), NO_LEADER, "") == ()
    assert with_leader_endpoint(image, (), 99, "") == ()


@pytest.mark.parametrize(
    ("version", "expected"), [(6, ErrorCode.UNSUPPORTED_COMPRESSION_TYPE), (7, ErrorCode.NOT_LEADER_OR_FOLLOWER)]
)
def test_unsupported_compression_takes_precedence_over_not_leader(version: int, expected: ErrorCode) -> None:
    """A producer that may not send zstd learns this from any broker."""
    cell = Cell()
    cell.create(replicas=(2, 3))
    records = memoryview(bytearray(batch(b"a", codec=4)))
    asked = [ProduceTopic("t", None, [ProducePartition(0, records)])]
    answer = cell[1].handle_request(ApiKey.PRODUCE, version, ProduceRequest(None, -1, 30_000, asked))
    assert answer.result().topics[0].partitions[0].error_code == expected
