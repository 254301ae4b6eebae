"""The outcome of a run: lost, duplicated and reordered records."""

from __future__ import annotations

import pytest

from minikafka.bench.matrix.producer_cell import producer_outcome, record_story
from minikafka.core.histories.history import History

PLACE = ("orders", 0)


def history(final: str | None, *, acks: int = 1) -> History:
    """Return a history in which a, b and c are written; `final` is what the log holds."""
    made = History()
    for at_ms, name in enumerate((b"a", b"b", b"c")):
        send = made.invoke_send("producer", "orders", 0, name, acks, at_ms)
        made.ok(send, at_ms, at_ms + 10)
    if final is not None:
        made.final[PLACE] = [(offset, name.encode()) for offset, name in enumerate(final)]
    return made


@pytest.mark.parametrize(
    ("final", "examples"),
    [
        ("abc", {}),
        ("ac", {"L": "b"}),
        ("abcb", {"D": "b"}),
        ("acb", {"R": "b"}),
        ("cac", {"R": "a", "D": "c", "L": "b"}),
        (None, {}),
    ],
)
def test_outcome_compares_results_with_the_log(
    final: str | None, examples: dict[str, str]
) -> None:
    """Each anomaly has a record as an example; an offline partition shows none."""
    assert producer_outcome(history(final), available=True).examples == examples


def test_record_without_result_is_not_lost() -> None:
    """Only a record that was reported as written can be lost."""
    made = history("abc")
    made.info(made.invoke_send("producer", "orders", 0, b"d", 1, 20), 30)
    assert producer_outcome(made, available=True).examples == {}


def test_topic_that_refuses_records_is_unavailable() -> None:
    """This does not depend on the log."""
    assert producer_outcome(history(None), available=False).examples == {"U": ""}


def test_story_tells_the_worst_outcome() -> None:
    """A loss comes before a duplicate."""
    made = history("aca")
    outcome = producer_outcome(made, available=True)
    told = record_story(outcome, made, PLACE, {b"b": [(0.005, "NETWORK_EXCEPTION")]}, 1.0)
    assert [text for _, text in told] == [
        "b failed with NETWORK_EXCEPTION: the producer sends it again",
        "a broker reports that it has written b at offset 1",
        "in the end, b is not there",
    ]
