"""Replays the recorded histories, and compares their states and their harm with Apache Kafka's."""

import pytest

pytest.importorskip("aiokafka")

from tests.conformance.kafka import missing_tools
from tests.histories.comparison import PAUSES, compare
from tests.histories.generator import generate
from tests.histories.history import MEASURED_SEEDS, Step, kafka_runs, read_history, recorded_seeds
from tests.histories.load import run_load
from tests.histories.recording import prepare_java
from tests.histories.replay import replay_in_virtual_time, replay_on_sockets

# A client whose brokers are down cannot close its connections cleanly.
pytestmark = pytest.mark.filterwarnings("ignore::ResourceWarning")

DIFFERENCES = {
    "empty-disk-elected": {52: {3, "lost"}, 120: {3}},
    "timing-under-faults": {29: {2}, 41: {5, 6}, 63: {"unacknowledged"}},
    "a JVM was still starting": {51: {2, "lost"}, 60: {6}},
    "a cold Kafka lost one batch in flight, in its one or two runs": {seed: {"lost"} for seed in (3, 15, 69, 72, 75)},
    "Kafka lost 182 records or about 583, and the rule measures from the median": {105: {"lost"}},
    "chance picks the second controller, and the history pauses it": {70: {4, 5}},
}
"""The steps after which the state differs from Kafka's, and the harms, by cause and seed."""

DIFFERENCES_OF_SUBSTITUTE = {
    "aiokafka keeps asking a former leader for offsets": {11: {"unread"}, 13: {"unread"}},
    "aiokafka gives up on a write after 40 seconds": {59: {"unacknowledged"}},
    "aiokafka also commits unchanged offsets, so a follower falls behind": {103: {3, 4}},
    "aiokafka's producer fails if a new leader lacks its batches": {
        seed: {"unacknowledged"} for seed in (104, 116, 215, 320)
    },
    "aiokafka skips records if a truncated log regrows before its next fetch, as with seed 0": {902: {"unread"}},
    "aiokafka gives up on one or two more batches behind a simulated cut": {216: {"unacknowledged"}},
}
"""The same for virtual time, where aiokafka stands in for the other clients."""

DIFFERENCES_ON_SOCKETS = {
    "empty-disk-elected, whose harm depends on the timing": {120: {"unread"}},
    "a woken leader causes no reordering": {67: {"reordered"}, 70: {"reordered"}},
}

PLANTED_BUGS = {
    "M60": (905, "lost"),
    "M63": (906, "aborted_read"),
    "M66": (906, "aborted_read"),
    "M76": (906, "reread"),
    "M43": (907, "duplicated"),
    "duplicates-written": (907, "duplicated"),
    "M01": (908, "lost"),
}


def differences_of(history, run):
    """Return the differences of state by their step, and those of harm by their name."""
    return {
        difference.step if difference.kind == "state" else difference.subject: str(difference)
        for difference in compare(history, run, kafka_runs(history))
        if difference.kind != "pauses"
    }


def listed(seed, causes):
    return {*seeds.get(seed, ()) for seeds in causes.values()}


@pytest.mark.long
@pytest.mark.sampled(11)
@pytest.mark.parametrize("seed", recorded_seeds())
def test_state_and_harm_in_virtual_time_differ_from_kafkas_only_as_listed(seed):
    history = read_history(seed)
    found = differences_of(history, replay_in_virtual_time(history))
    assert found.keys() == listed(seed, DIFFERENCES | DIFFERENCES_OF_SUBSTITUTE), found


@pytest.mark.long
@pytest.mark.parametrize("bug", PLANTED_BUGS)
@pytest.mark.sampled(5)
def test_planted_broker_bug_makes_a_history_differ_from_kafkas_recording(bug):
    seed, harm = PLANTED_BUGS[bug]
    history = read_history(seed)
    assert not listed(seed, DIFFERENCES | DIFFERENCES_OF_SUBSTITUTE)
    assert harm in differences_of(history, replay_in_virtual_time(history, mutate=bug))


@pytest.mark.nightly
@pytest.mark.timeout(900)
@pytest.mark.parametrize("seed", recorded_seeds())
def test_one_of_three_runs_on_sockets_has_kafkas_state_and_harm(seed):
    """Races decide some outcomes, and a recording holds at most three runs of Kafka, too."""
    history = read_history(seed)
    if history.client == "java":
        if tool := missing_tools():
            pytest.skip(f"{tool} is not installed")
        prepare_java()
    for _ in range(3):
        found = differences_of(history, replay_on_sockets(history))
        if found.keys() <= listed(seed, DIFFERENCES | DIFFERENCES_ON_SOCKETS):
            return
    pytest.fail("\n".join(found.values()))


@pytest.mark.parametrize("seed", range(104, 121, 4))
def test_every_fourth_generated_history_loses_records_on_kafka(seed):
    history = read_history(seed)
    assert [step.do for step in generate(seed).steps] == [step.do for step in history.steps]
    assert all(history.totals["lost"])


def test_measured_histories_have_enough_of_each_harm_in_every_run_of_kafka():
    histories = [read_history(seed) for seed in MEASURED_SEEDS]
    for history in histories:
        assert [step.do for step in generate(history.seed).steps] == [step.do for step in history.steps]
        assert len(kafka_runs(history)) == 3
    harms = [{name for name, runs in each.totals.items() if all(runs) and name not in PAUSES} for each in histories]
    assert sum(map(bool, harms)) >= 15
    for harm in ("lost", "duplicated", "reordered"):
        assert sum(harm in own for own in harms) >= 3


@pytest.mark.long
def test_producer_with_a_slow_follower_is_no_faster_than_on_apache_kafka():
    """Kafka acknowledged 57 and 60 of these 280 records. A busy machine acknowledges fewer."""
    pytest.importorskip("confluent_kafka")
    history = read_history(10)
    start, slow, *_ = history.steps
    assert (history.client, slow.do) == ("confluent-kafka", "slow leader follower")
    history.steps = [start, slow, Step("heal links", 2)]
    ledgers = []

    async def load(history, servers, ledger):
        ledgers.append(ledger)
        await run_load(history, servers, ledger)

    replay_on_sockets(history, load)
    (ledger,) = ledgers
    during_step = [number for number, time in ledger.acknowledged.items() if number >= 120 and time - ledger.began < 10]
    assert len(ledger.acknowledged) == ledger.count
    assert len(during_step) <= 150
