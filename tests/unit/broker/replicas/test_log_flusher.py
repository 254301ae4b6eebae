"""When a broker flushes its logs by itself."""

from types import SimpleNamespace
from typing import Any, cast

from minikafka.broker.replicas.log_flusher import LogFlusher
from minikafka.core.metadata.metadata_records import ConfigChanged
from tests.support.replica_cell import Cell

TOPIC = 2  # config resource type


def _flusher(cell: Cell, first_ms: int) -> LogFlusher:
    services = SimpleNamespace(clock=cell.loop.clock)
    return LogFlusher(cast("Any", services), cell[1].replicas, first_ms)


def test_log_is_flushed_when_its_last_flush_was_flush_ms_ago() -> None:
    """A flush for another reason counts, and a log without new records is left alone."""
    cell = Cell()
    cell.create()
    cell.write(ConfigChanged(TOPIC, "t", "flush.ms", "2000"))
    log = cell[1].partition().log
    flusher = _flusher(cell, 1_000)
    ends = []
    for second in range(8):
        cell[1].produce(b"new")
        if second == 4:
            log.flush()
        flusher.flush_due_logs()
        ends.append(log.durable_end_offset)
        cell.loop.advance(1_000)
    assert ends == [0, 2, 2, 4, 5, 5, 7, 7]
    cell.close()


def test_never_flushed_log_is_flushed_only_once_flush_ms_has_passed_since_broker_start() -> None:
    """The first check comes 30 s after the start, and with Kafka's defaults no other follows."""
    for flush_ms, end_offset in (("30000", 1), ("30001", 0)):
        cell = Cell()
        cell.create()
        cell.write(ConfigChanged(TOPIC, "t", "flush.ms", flush_ms))
        cell[1].produce(b"old")
        _flusher(cell, 30_000).flush_due_logs()
        assert cell[1].partition().log.durable_end_offset == end_offset
        cell.close()
