"""A replica's log knows the producer batches that Kafka knows."""

import pytest
from hypothesis import example, given
from hypothesis import strategies as st

from minikafka.core.log.log_memory import LogMemory
from minikafka.core.log.partition_log import PartitionLog
from minikafka.core.log.producer_reload import ProducerReloads
from minikafka.core.log.storage import MemoryStorage
from tests.support.builders import PARTITION, TOPIC_ID, log_config, producer_batch

WRITE = ("write", 1)
STEPS = st.lists(
    st.one_of(
        st.tuples(st.just("write"), st.integers(1, 2)),
        st.tuples(st.sampled_from(["write", "truncate", "roll", "stop", "crash"]), st.integers(1, 2)),
    ),
    max_size=40,
)


class KafkaProducers:
    """Kafka's snapshots, as copies of the offsets of each producer's last batch."""

    def __init__(self):
        self.log = []  # the producer of each batch
        self.known = {}
        self.snapshots = {0: {}}

    def write(self, producer):
        self._apply(producer, len(self.log))
        self.log.append(producer)

    def take_snapshot(self):
        self.snapshots[len(self.log)] = {producer: offsets[-1:] for producer, offsets in self.known.items()}

    def restart(self, segment_starts):
        self.snapshots = {offset: self.snapshots[offset] for offset in segment_starts}
        self.take_snapshot()
        self.known = dict(self.snapshots[len(self.log)])

    def truncate(self, end):
        del self.log[end:]
        self.snapshots = {offset: state for offset, state in self.snapshots.items() if offset <= end}
        latest = max(self.snapshots)
        self.known = dict(self.snapshots[latest])
        for offset in range(latest, end):
            self._apply(self.log[offset], offset)
        self.take_snapshot()

    def _apply(self, producer, offset):
        self.known[producer] = [*self.known.get(producer, []), offset][-5:]


def open_log(storage, memory, *, reloads=True, expiry_timestamp_ms=0):
    reloader = ProducerReloads(lambda: expiry_timestamp_ms) if reloads else None
    return PartitionLog(
        PARTITION, TOPIC_ID, log_config(), storage, name=str(PARTITION), memory=memory, reloads=reloader
    )


def known_offsets(log):
    return {producer: [kept[2] for kept in entry.batches] for producer, entry in log.producers.entries.items()}


@pytest.mark.parametrize("has_files", [False, True])
@given(steps=STEPS)
@example(steps=[*[WRITE] * 4, ("stop", 1), WRITE, ("stop", 1), ("truncate", 1), ("truncate", 1)])
@example(steps=[("write", 2), ("write", 2), ("roll", 1), WRITE, WRITE, ("truncate", 1)])
@example(steps=[("write", 2), ("write", 2), WRITE, ("crash", 1), ("truncate", 1)])
def test_log_knows_the_batches_of_kafkas_last_snapshot_and_the_later_ones(has_files, steps):
    storage, kafka = MemoryStorage(), KafkaProducers()
    memory = LogMemory(2_000, 150, 300) if has_files else None
    log = open_log(storage, memory)
    for step, number in steps:
        if step == "write":
            log.append_as_leader(producer_batch(kafka.log.count(number), producer_id=number), 0, now_timestamp_ms=0)
            kafka.write(number)
        elif step == "roll":
            log.roll()
            kafka.take_snapshot()
        elif step == "truncate" and len(kafka.log) >= number:
            kafka.truncate(len(kafka.log) - number)
            log.truncate_to(len(kafka.log))
        elif step in ("stop", "crash"):
            if step == "stop":
                log.save_recovery_point()
            log = open_log(storage, memory)
            kafka.restart([segment.base_offset for segment in log.segments])
        assert known_offsets(log) == kafka.known
        log.check_invariants()


@pytest.mark.parametrize(("reloads", "known"), [(True, [3]), (False, [0, 1, 2, 3])])
def test_recovery_point_opens_with_and_without_a_reload(reloads, known):
    storage, memory = MemoryStorage(), LogMemory(2_000, 150, 300)
    log = open_log(storage, memory, reloads=not reloads)
    for sequence in range(4):
        log.append_as_leader(producer_batch(sequence), 0, now_timestamp_ms=0)
    log.save_recovery_point()
    assert any(name.endswith(".snapshot") for name in storage.list(""))
    assert known_offsets(open_log(storage, memory, reloads=reloads)) == {1: known}


def test_expired_producer_is_dropped_only_when_it_is_loaded_from_a_snapshot():
    storage = MemoryStorage()
    log = open_log(storage, None, expiry_timestamp_ms=1_000)
    for batch in (
        producer_batch(0, timestamp_ms=1_000),
        producer_batch(0, producer_id=2, timestamp_ms=1_001),
        producer_batch(0, producer_id=3, timestamp_ms=1_000, transactional=True),
    ):
        log.append_as_leader(batch, 0, now_timestamp_ms=0)
    log.roll()
    for sequence in range(2):
        log.append_as_leader(producer_batch(sequence, producer_id=4, timestamp_ms=1_000), 0, now_timestamp_ms=0)
    log.truncate_to(4)
    assert list(log.producers.entries) == [2, 3, 4]
    assert list(open_log(storage, None, expiry_timestamp_ms=1_000).producers.entries) == [2, 3]


def test_truncation_without_a_snapshot_forgets_deleted_batches_but_no_open_transaction():
    log = open_log(MemoryStorage(), None)
    batches = [producer_batch(0), producer_batch(0, producer_id=2, transactional=True)]
    batches += [producer_batch(sequence, producer_id=3) for sequence in range(3)]
    for batch in batches:
        log.append_as_leader(batch, 0, now_timestamp_ms=0)
    log.advance_high_watermark(3)
    log.advance_log_start(3)
    log.truncate_to(4)
    assert known_offsets(log) == {2: [], 3: [3]}
    assert log.producers.entries[2].transaction_start == 1
