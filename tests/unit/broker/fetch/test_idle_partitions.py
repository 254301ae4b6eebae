"""Sessionless fetches skip idle partitions, without changing the response."""

import random
from contextlib import closing, suppress
from typing import Any

import pytest

from minikafka.broker.fetch import fetch_operation
from minikafka.broker.replicas.record_deletion import delete_records
from minikafka.core.base.deferred import Deferred
from minikafka.core.base.errors import KafkaError
from minikafka.core.base.ids import TopicPartition
from minikafka.core.wire.fetch import FetchRequest
from minikafka.core.wire.versions import ApiKey
from tests.support.replica_cell import Cell, asked, by_id, watch_reads

PARTITIONS = 4
WAIT_MS = 100


def fetch(cell: Cell, request: FetchRequest, connection_id: int = 1) -> Deferred[Any]:
    """Send a fetch to broker 1, which keeps nothing for the connection id 0."""
    return cell[1].handle_request(ApiKey.FETCH, 17, request, connection_id=connection_id)


def test_fetch_reads_only_the_partition_that_has_new_records(monkeypatch: pytest.MonkeyPatch) -> None:
    """The response still lists all partitions, and `clear` leaves no watcher."""
    reads: list[int] = []
    monkeypatch.setattr(fetch_operation, "read_fetch_partition", watch_reads(reads.append))
    with closing(Cell()) as cell:
        cell.create(replicas=(1,), partitions=50)
        topics = by_id(*(asked(0, index=index) for index in range(50)))
        response = fetch(cell, FetchRequest(max_wait_ms=WAIT_MS, min_bytes=1, topics=topics))
        cell[1].produce(b"a", index=7)
        (topic,) = response.result().topics
        assert [partition.index for partition in topic.partitions] == list(range(50))
        assert reads == [7]
        cell[1].idle_partitions[1].clear()
        assert not any(replica.high_watermark_moved.watchers for replica in cell[1].replicas)


class History:
    """Draws changes of a topic, and fetches that are mostly at its high watermarks."""

    def __init__(self, cell: Cell, seed: int) -> None:
        self.cell = cell
        self.chance = random.Random(seed)
        self.topic_number = 0
        cell.create(replicas=(1, 2), partitions=PARTITIONS)

    def change(self) -> None:
        """Write or delete records, move a leader, or create the topic again."""
        cell = self.cell
        index = self.chance.randrange(PARTITIONS)
        (kind,) = self.chance.choices(("write", "delete", "lead", "create"), (10, 3, 3, 1))
        if kind == "write":
            for index in self.chance.choices(range(PARTITIONS), k=2):
                cell[1].produce(b"a", index=index)
        elif kind == "delete":
            with suppress(KafkaError):
                delete_records(cell[1].replicas, TopicPartition("t", index), -1, 0)
        elif kind == "lead":
            state = cell[1].image.topics["t"].partitions[index]
            leader = self.chance.choice((1, 1, 2))
            cell.change(
                leader=leader,
                leader_epoch=state.leader_epoch + (leader != state.leader),
                isr=(1, 2),
                partition_epoch=state.partition_epoch + 1,
                number=self.topic_number,
                index=index,
            )
        else:
            cell.delete(self.topic_number)
            self.topic_number += 1
            cell.create(number=self.topic_number, replicas=(1, 2), partitions=PARTITIONS)
        cell.loop.run()

    def request(self) -> FetchRequest:
        """Return a fetch, which may repeat a partition or name an unknown topic."""
        chance = self.chance
        partitions = []
        for index in chance.choices(range(PARTITIONS), k=3):
            replica = self.cell[1].partition(index=index)
            offset = replica.log.high_watermark + self._rarely() * chance.choice((-1, 1))
            epoch = self.cell[1].replicas.leader_epoch(replica) - self._rarely()
            partitions.append(asked(offset, index=index, current_leader_epoch=epoch))
        topics = by_id(asked(0), number=999) if self._rarely() else []
        return FetchRequest(
            max_wait_ms=WAIT_MS,
            min_bytes=chance.choice((1, 100)),
            max_bytes=chance.choice((1, 10_000)),
            isolation_level=self._rarely(),
            topics=topics + by_id(*partitions, number=self.topic_number),
        )

    def _rarely(self) -> int:
        return int(self.chance.random() < 0.1)


@pytest.mark.wide
@pytest.mark.parametrize("seed", range(5))
def test_skipping_idle_partitions_does_not_change_fetch_responses(seed: int) -> None:
    """They also leave at the same moment, whatever changes during or between the fetches."""
    with closing(Cell()) as cell:
        history = History(cell, seed)
        for _ in range(100):
            request = history.request()
            response = fetch(cell, request)
            expected = fetch(cell, request, connection_id=0)
            for _ in range(history.chance.randrange(3)):
                history.change()
                assert response.done == expected.done
            cell.loop.advance(WAIT_MS)
            assert response.result() == expected.result()
