"""The story of a record: short, and in the order of time."""

import pytest

from minikafka.check.judging.application_anomalies import find_anomalies
from minikafka.check.judging.record_story import tell_record_history
from minikafka.check.observation.application_run import ApplicationRun, KafkaUsage, Position, RunStep
from minikafka.core.base.story import STORY_LINES_MAX, format_timestamped_lines

ORDER = Position("orders", 1, 12)


def story(steps: list[RunStep], results: int = 0, *, sees_calls: bool = True) -> list[str]:
    """Return the story of the only record."""
    places = [Position("invoices", 0, offset) for offset in range(results)]
    run = ApplicationRun(steps, {"order-37": ORDER}, {"order-37": places}, usage=KafkaUsage(sees_calls))
    (anomaly,) = find_anomalies(run)
    return format_timestamped_lines(tell_record_history(run, anomaly, "worker"))


def test_event_history_of_a_lost_record_lists_only_its_relevant_events() -> None:
    """The story ends when the next process reads behind the record."""
    steps = [
        RunStep(1.0, "started"),
        RunStep(2.104, "received", ("order-37",), ORDER),
        RunStep(2.105, "stored", ("order-37",), ORDER, "broker 2"),
        RunStep(2.106, "committed", position=ORDER._replace(offset=13)),
        RunStep(2.107, "fault", text="something about another record"),
        RunStep(2.131, "killed"),
        RunStep(3.24, "started"),
        RunStep(9.0, "resumed", position=Position("orders", 0, 5)),
        RunStep(9.0, "resumed", position=ORDER._replace(offset=13)),
        RunStep(10.0, "killed"),
    ]
    assert story(steps) == [
        "  2.104 s  broker 2 stored order-37 as orders-1@12",
        "  2.104 s  worker received order-37 from orders-1@12",
        "  2.106 s  worker committed offset 13",
        "  2.131 s  worker was killed",
        "  3.240 s  worker started again",
        "  9.000 s  worker reads from the committed offset 13",
        "           order-37 has no result",
    ]


def test_long_event_history_is_cut_in_the_middle() -> None:
    """It says how many events are missing."""
    steps = [RunStep(at, "received", ("order-37",), ORDER) for at in range(40)]
    lines = story(steps, results=2)
    assert len(lines) == STORY_LINES_MAX
    assert lines[0].startswith("  0.000 s")
    assert "           (27 more events)" in lines
    assert lines[-2].startswith(" 39.000 s")
    assert lines[-1].endswith("order-37 has 2 results: invoices-0@0, invoices-0@1")


@pytest.mark.parametrize("sees_calls", [False, True])
@pytest.mark.parametrize("deliveries", [1, 40])
def test_event_history_of_a_record_shows_a_fault_that_hit_another_record(deliveries: int, sees_calls: bool) -> None:
    """The fault also stays when a long story is cut."""
    steps = [RunStep(at, "received", ("order-37",), ORDER) for at in range(deliveries)]
    refusal = RunStep(deliveries / 2, "refused", ("order-36",), text="INVALID_RECORD", number=1)
    steps = sorted([*steps, refusal], key=lambda step: step.at_s)
    lines = (
        story(steps, results=2, sees_calls=sees_calls)
        if deliveries > 1
        else story([*steps, RunStep(2, "committed", position=ORDER._replace(offset=13))], sees_calls=sees_calls)
    )
    assert any("worker got INVALID_RECORD for the result of order-36" in line for line in lines)
    assert len(lines) <= STORY_LINES_MAX
