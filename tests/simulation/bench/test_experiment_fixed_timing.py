"""A row says if its figures depend on the exact moment of a fault, and how to vary that moment."""

import pytest

pytest.importorskip("aiokafka")

from minikafka.bench.run.row_run import run_virtually
from tests.judges.experiments.truth import experiment_of

# A killed client is never closed.
pytestmark = [pytest.mark.slow, pytest.mark.filterwarnings("ignore::ResourceWarning")]

CLUSTER = """cluster.config."offsets.topic.num.partitions" = 1
cluster.config."transaction.state.log.num.partitions" = 1
cluster.config."group.initial.rebalance.delay.ms" = 0
"""
CRASH = 'at = 2, do = "crash", client = "billing-1", seconds = 0'
RANDOM_CRASH = CRASH.replace("at = 2", "after = [0.5, 1.5]")
AUTO = 'commit = "auto-1000"'
RUNS = "To vary it, add --runs 5."
RANGE = "To vary it, give the fault a range such as after = [10, 15], and use at least 5 runs."


def run(fault, *, consumer=None, producer='config.acks = "all"', topic="", top="", seconds=4):
    text = f"""{CLUSTER}{top}
seconds = {seconds}
topics.orders = {{ {topic} }}
producers = [{{ name = "shop", topic = "orders", rate = 20, {producer} }}]
faults = [{{ {fault} }}]
"""
    if consumer is not None:
        static = 'config."group.instance.id" = "{name}"'
        text += f'consumers = [{{ topic = "orders", group = "billing", {static}, {consumer} }}]'
    return run_virtually(experiment_of(text), lambda _: None)


def notes(row):
    prefix = "The figures depend on the fault's exact moment between "
    return [note.removeprefix(prefix) for note in row.notes if "exact moment" in note]


@pytest.mark.wide
@pytest.mark.parametrize(
    ("fault", "consumer"),
    [(CRASH, AUTO), (CRASH, 'commit = "every-10"'), (CRASH.replace("crash", "pause"), AUTO), (RANDOM_CRASH, AUTO)],
    ids=["timer", "count", "pause", "one random moment"],
)
def test_fault_between_commits_gets_a_note(fault, consumer):
    assert notes(run(fault, consumer=consumer)) == [f"the commits of group billing. {RUNS}"]


@pytest.mark.wide
@pytest.mark.parametrize(
    ("fault", "consumer", "top"),
    [
        (CRASH, 'commit = "each"', ""),
        (CRASH, AUTO, "runs = 5"),
        (CRASH.replace("crash", "stop"), AUTO, ""),
        (CRASH.replace("billing-1", "shop"), AUTO, ""),
        (f"{RANDOM_CRASH}, repeat = 2", AUTO, ""),
    ],
    ids=["commit of each record", "runs", "clean stop", "another client", "several random moments"],
)
def test_no_note_if_the_moment_is_varied_or_does_not_matter(fault, consumer, top):
    assert notes(run(fault, consumer=consumer, top=top)) == []


@pytest.mark.long
@pytest.mark.parametrize(("topic", "advice", "fault"), [("", RUNS, CRASH), ("records = 5", RANGE, RANDOM_CRASH)])
def test_following_the_note_varies_the_repeats_and_ends_the_note(topic, advice, fault):
    assert notes(run(CRASH, consumer=AUTO, topic=topic)) == [f"the commits of group billing. {advice}"]
    rows = [run(fault, consumer=AUTO, topic=topic, top=f"runs = 5\nseed = {seed}") for seed in range(3)]
    repeats = [row.groups["billing"].repeated for row in rows]
    assert max(repeats) - min(repeats) > 2
    assert not any(map(notes, rows))


@pytest.mark.long
def test_single_run_keeps_the_note():
    assert notes(run(CRASH, consumer=AUTO, top="runs = 1")) == [f"the commits of group billing. {RUNS}"]


@pytest.mark.long
def test_runs_that_cannot_shift_the_commits_keep_the_note():
    row = run(CRASH, consumer=AUTO, topic="records = 5", top="runs = 5")
    assert notes(row) == [f"the commits of group billing. {RANGE}"]


@pytest.mark.long
def test_crash_between_transactions_gets_a_note():
    row = run(CRASH.replace("billing-1", "shop"), producer="transaction_records = 10")
    assert notes(row) == [f"the transactions of shop. {RUNS}"]


@pytest.mark.long
@pytest.mark.parametrize(
    ("fault", "acks", "expected"),
    [
        ('do = "crash", broker = "leader of orders-0"', "all", [f"a broker's heartbeats. {RUNS}"]),
        (
            'do = "partition", a = "leader of orders-0", b = "follower of orders-0"',
            "all",
            [f"the leader's checks of its ISR. {RUNS}"],
        ),
        ('do = "stop", broker = "leader of orders-0"', "all", []),
        ('do = "crash", broker = "follower of orders-0"', "1", []),
    ],
    ids=["killed leader", "cut follower", "clean stop", "no pause"],
)
def test_pause_that_a_timer_of_the_brokers_ends_gets_a_note(fault, acks, expected):
    top = 'cluster.config."replica.lag.time.max.ms" = 4000'
    assert notes(run(f"at = 1, {fault}", producer=f'config.acks = "{acks}"', top=top, seconds=14)) == expected
