"""Stories: the steps that a failure report selects from a run."""

from typing import Any

from minikafka.core.base.ids import TopicPartition
from minikafka.core.base.story import STORY_LINES_MAX
from minikafka.faults import Crash, FailedStart, Pause, Restart
from minikafka.sim.rules.subjects import Subject
from minikafka.sim.stories.cluster_recorder import ClusterStep, StepKind, build_fault_step
from minikafka.sim.stories.story import describe_relevant_steps

PLACE = TopicPartition("orders", 0)
OTHER = TopicPartition("orders", 1)


def step(at_s: float, kind: StepKind, broker: int = -1, **details: Any) -> ClusterStep:
    """Return a step."""
    return ClusterStep(at_s, kind, broker, **details)


def of_record(at_s: float, kind: StepKind, broker: int, **details: Any) -> ClusterStep:
    """Return a step of the records 5 to 9 of a partition."""
    return step(at_s, kind, broker, partition=PLACE, start=5, end=10, **details)


LIFE = [
    build_fault_step(0.5, Crash(1)),
    of_record(1.0, "stored", 1),
    of_record(1.1, "copied", 3, other=1),
    of_record(1.2, "copied", 2, other=1),
    step(1.2, "stored", 1, partition=OTHER, start=5, end=10),
    of_record(1.3, "acknowledged", 1, text="1"),
    of_record(1.4, "delivered", 1),
    of_record(1.5, "delivered", 1),
    build_fault_step(2.0, Crash(1)),
    step(2.1, "elected", 2, partition=PLACE, epoch=1),
    of_record(3.0, "truncated", 1, other=2, text="lost"),
    step(4.0, "isr", 2, partition=PLACE, isr=(1, 2)),
]


def test_event_history_of_a_record_shows_only_the_steps_that_affected_it() -> None:
    """Other records, repeated deliveries and what came later are left out."""
    lines = describe_relevant_steps(LIFE, Subject(PLACE, 7), ["it is gone"], names={(PLACE, 7): "order-7"})
    assert lines == [
        "  1.000 s  broker 1 stored order-7 as orders-0@7",
        "  1.100 s  brokers 2 and 3 copied it",
        "  1.300 s  broker 1 acknowledged it to the producer (acks=1)",
        "  1.400 s  broker 1 sent it to a consumer",
        "  2.000 s  broker 1 was killed",
        "  2.100 s  broker 2 became the leader of orders-0",
        "  3.000 s  broker 1 removed it from its log, because the leader, broker 2, does not have it",
        "           it is gone",
    ]


def test_event_history_keeps_only_the_last_of_repeated_identical_faults() -> None:
    pauses = [build_fault_step(1.0, Pause(1)), build_fault_step(2.0, Pause(1)), build_fault_step(3.0, Pause(2))]
    lines = describe_relevant_steps(pauses, Subject(PLACE), [])
    assert lines == [f"  2.000 s  {Pause(1)}", f"  3.000 s  {Pause(2)}"]


def test_long_event_history_is_shortened_to_its_beginning_and_end() -> None:
    """Of 100 elections the last ones count; the record must be introduced anyway."""
    elections = [
        step(5.0 + number, "elected", number % 2 + 1, partition=PLACE, epoch=number + 2) for number in range(100)
    ]
    lines = describe_relevant_steps([*LIFE, *elections], Subject(PLACE, 7), ["it is gone"])
    assert len(lines) == STORY_LINES_MAX
    assert lines[0].endswith("broker 1 stored a record as orders-0@7")
    assert lines[-2].startswith("104.000 s")


def test_event_history_of_a_down_broker_omits_crashes_that_it_recovered_from() -> None:
    """Restarts that worked come before the outage; further failures add nothing."""
    steps = [
        build_fault_step(1.0, Crash(1)),
        build_fault_step(2.0, Restart(1)),
        build_fault_step(3.0, Crash(1, "power")),
        build_fault_step(4.0, Restart(1)),
        build_fault_step(4.0, FailedStart(1, "damaged")),
        build_fault_step(5.0, Crash(1)),
        build_fault_step(6.0, Restart(1)),
        build_fault_step(6.0, FailedStart(1, "damaged")),
        build_fault_step(7.0, Crash(2)),
    ]
    assert describe_relevant_steps(steps, Subject(), ["no broker is running"], down=[1, 2]) == [
        "  3.000 s  broker 1 lost power",
        "  4.000 s  broker 1 could not start: damaged",
        "  5.000 s  broker 1 was killed",
        "  7.000 s  broker 2 was killed",
        "           no broker is running",
    ]


def test_event_history_of_a_transaction_starts_at_the_end_of_the_previous_one() -> None:
    states = ["Empty", "Ongoing", "PrepareCommit", "CompleteCommit", "Ongoing", "Ongoing"]
    steps = [
        step(float(number), "transaction", name="app", text=f"{state}, epoch 0") for number, state in enumerate(states)
    ]
    assert describe_relevant_steps(steps, Subject(transactional_id="app"), []) == [
        "  3.000 s  transaction app: CompleteCommit, epoch 0",
        "  4.000 s  transaction app: Ongoing, epoch 0",
    ]


def test_history_of_a_group_shows_its_generations_and_commits_for_the_partition() -> None:
    place = TopicPartition("__consumer_offsets", 0)
    steps = [
        step(1.0, "group", 1, partition=place, name="g", text="generation 1 with no members"),
        step(1.5, "group", 1, partition=place, name="h", text="generation 1 with no members"),
        step(2.0, "offset", 1, partition=PLACE, start=4, end=4, name="g"),
        step(2.0, "offset", 1, partition=OTHER, start=4, end=4, name="g"),
        step(3.0, "elected", 2, partition=place, epoch=1),
        build_fault_step(3.5, Crash("worker")),
    ]
    assert describe_relevant_steps(steps, Subject(PLACE, group="g"), []) == [
        "  1.000 s  group g: generation 1 with no members",
        "  2.000 s  group g committed offset 4 of orders-0",
        "  3.000 s  broker 2 became the leader of __consumer_offsets-0",
        "  3.500 s  worker was killed",
    ]
