"""The account of a run agrees with a count of single records."""

from collections import Counter

import pytest
from hypothesis import given
from hypothesis import strategies as st

from minikafka.bench.clients.events import AckedRun, ProcessedRun
from minikafka.bench.experiment import ConsumerPlan, Experiment, ProducerPlan, TopicPlan
from minikafka.bench.run.ledger import SAMPLES_MAX, Ledger, StoredRecords
from minikafka.bench.run.record_states import RecordStates
from minikafka.bench.run.time_series import STEPS_MAX
from minikafka.core.base.ids import TopicPartition
from minikafka.core.base.number_ranges import NumberRanges

PLACE = TopicPartition("orders", 0)
CONSUMER = ConsumerPlan("orders", group="billing")
RUNS = st.lists(st.tuples(st.integers(0, 40), st.integers(1, 6)), max_size=12)


def experiment(rate=100.0):
    """Return an experiment with one producer and one group."""
    producers = [ProducerPlan("orders", rate=rate, partitions=[0])]
    return Experiment(topics={"orders": TopicPlan()}, producers=producers, consumers=[CONSUMER])


def ledger(rate=100.0):
    """Return the ledger of that experiment."""
    return Ledger(experiment(rate))


def states_of(account, end_s):
    """Return the states that have records: of the producer, and of the group."""
    states = RecordStates(experiment(), account, end_s)
    both = (states.writes[0, PLACE], states.reads["billing"][0, PLACE])
    return [{name: [*p for p in v] for name, v in each.items() if v} for each in both]


def numbers_of(runs):
    """Return all numbers of some runs."""
    return [*range(first, first + count) for first, count in runs]


def stored_at(numbers, offset=0):
    """Return offset, producer and number of the records with these numbers."""
    return [(offset + index, 0, each) for index, each in enumerate(numbers)]


@given(acked=RUNS, stored=RUNS)
def test_ledger_finds_the_same_lost_duplicated_and_reordered_records_as_a_naive_count(acked, stored):
    ranges, log, numbers = NumberRanges(), StoredRecords(), numbers_of(stored)
    for first, count in acked:
        ranges.add(first, count)
    log.add(stored_at(numbers))
    for found, wanted in (
        (ranges - log.numbers[0], set(numbers_of(acked)) - set(numbers)),
        (ranges & log.numbers[0], set(numbers_of(acked)) & set(numbers)),
        (ranges | log.numbers[0], set(numbers_of(acked)) | set(numbers)),
    ):
        assert ([*part for part in found], len(found)) == (sorted(wanted), len(wanted))
    assert log.duplicated[0] == sum(count - 1 for count in Counter(numbers).values())
    firsts = list(dict.fromkeys(numbers))
    assert log.reordered[0] == sum(n < max(firsts[: i + 1]) for i, n in enumerate(firsts))


def test_records_deleted_by_retention_before_being_read_have_an_unknown_outcome():
    """A record is lost only if the run has read the offset at which it was acknowledged."""
    account = ledger()
    for number in range(8):
        account.record_acks(0, AckedRun(0, number, 1, 1.0, number))
    log = account.stored[PLACE]
    log.add(stored_at([0, 1]))
    log.position = 2
    log.skip_to_offset(5)
    log.add(stored_at([5, 7], 5))
    writes, _ = states_of(account, 0.08)
    assert writes == {"kept": [0, 1, 5, 7], "lost": [6], "unknown": [2, 3, 4]}


def test_record_missing_from_a_lagging_log_is_unknown_instead_of_lost():
    """It may lie above the high watermark."""
    account = ledger()
    account.record_acks(0, AckedRun(0, 0, 3, 1.0, 0))
    account.stored[PLACE].add(stored_at([0]))
    account.stored[PLACE].doubt = "the followers are behind"
    assert states_of(account, 0.03) == [{"kept": [0], "unknown": [1, 2]}, {"unknown": [0, 1, 2]}]


def test_latency_is_measured_from_the_scheduled_send_time():
    """A stall of 2 s delays 200 of 300 records, although they are sent together after it."""
    account = ledger()
    for number in range(100):
        account.record_acks(0, AckedRun(0, number, 1, number / 100 + 0.001, number))
    account.record_acks(0, AckedRun(0, 100, 200, 3.0, 100))
    latency = account.latencies[0, "before"].percentiles()
    assert (account.stalls.longest_s, latency.max) == (2.0, 2000)
    assert 490 <= latency.p50 <= 520


def test_gap_between_scheduled_sends_does_not_count_as_a_stall():
    """A pause begins when a record is due."""
    account = ledger(rate=0.1)
    account.record_acks(0, AckedRun(0, 0, 1, 0.25, 0))
    account.record_acks(0, AckedRun(0, 1, 1, 10.25, 1))
    account.record_unfinished_stalls(15.0)
    assert account.stalls.longest_s == 0.25
    account.record_unfinished_stalls(25.0)
    assert account.stalls.longest_s == 5.0


def test_each_record_gets_exactly_one_produce_outcome_and_one_consume_outcome():
    """Records that the group has not reached are pending, not skipped."""
    account = ledger()
    account.sent[0].add(0, 8)
    account.record_acks(0, AckedRun(0, 0, 6, 1.0, 0))
    account.stored[PLACE].add(stored_at([0, 1, 2, 3, 4, 6]))
    account.groups["billing"].ahead[PLACE] = {0: NumberRanges([range(6, 7)])}
    for first, count in ((0, 2), (1, 2), (4, 1)):
        run = ProcessedRun(0, 0, first, count, 1.0, first + count, first)
        account.record_processed(CONSUMER, "billing-1", run)
    assert account.groups["billing"].repeats == [1]
    assert states_of(account, 0.09) == [
        {"kept": [0, 1, 2, 3, 4], "lost": [5], "failed_but_stored": [6], "failed": [7], "unsent": [8]},
        {"processed": [0, 1, 2, 4], "skipped": [3], "pending": [6], "absent": [5, 7, 8]},
    ]


@pytest.mark.long
def test_ledger_memory_stays_bounded_in_an_hour_long_run():
    account = ledger(rate=10.0)
    for number in range(36_000):
        account.record_acks(0, AckedRun(0, number, 1, number / 10 + 0.01, number))
    stream, series = account.streams[0, PLACE], account.series.to_series(3_600, [], [])
    assert list(stream.acked) == [range(36_000)]
    assert len(stream.samples) <= SAMPLES_MAX
    assert len(series.acknowledged) <= STEPS_MAX
    assert round(sum(series.acknowledged) * series.step_s, -2) == 36_000


def test_external_consumer_stall_is_measured_from_the_oldest_uncommitted_record():
    """Later records do not shorten it, and a time without records is not a pause."""
    account = ledger()
    account.record_end_offset(PLACE, 1, 1.0)
    account.record_commit("billing", PLACE, 1, 1.5)
    for second in range(50, 80):
        account.record_end_offset(PLACE, second, float(second))
    account.record_commit("billing", PLACE, 79, 80.0)
    assert account.groups["billing"].stalls.longest_s == 30.0


def test_only_a_copy_whose_original_has_an_earlier_producer_epoch_is_counted_as_resent_in_a_new_one():
    log = StoredRecords()
    log.epoch_starts = {(7, 0): 0, (7, 1): 4}
    log.add((offset, 0, number) for offset, number in enumerate([0, 1, 2, 0, 1, 2, 3, 3]))
    assert (log.duplicated[0], log.resent_in_new_epoch[0]) == (4, 2)
