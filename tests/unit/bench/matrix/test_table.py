"""The outcome of a run: lost, duplicated and reordered records."""

import pytest

from minikafka.bench.matrix.table import CellOutcome


@pytest.mark.parametrize(
    ("stored", "expected"),
    [
        ([1, 2, 3, 4], {}),
        ([1, 4], {"L": ("order-2", 2)}),
        ([1, 2, 2, 3, 4, 2], {"D": ("order-2", 1)}),
        ([2, 3, 4, 1], {"R": ("order-1", 1)}),
        ([4, 1, 2, 3], {"R": ("order-1", 3)}),
        ([3, 1, 3, 4], {"L": ("order-2", 1), "D": ("order-3", 1), "R": ("order-1", 1)}),
        ([1, 2, 3, 4, 6], {}),
    ],
)
def test_outcome_counts_lost_duplicated_and_reordered_records(
    stored: list[int], expected: dict[str, tuple[str, int]]
) -> None:
    outcome = CellOutcome()
    outcome.count_delivery_anomalies([1, 2, 3, 4], stored, "LDR")
    assert {letter: (name, outcome.counts[letter]) for letter, name in outcome.examples.items()} == expected


def test_only_the_requested_kinds_of_anomaly_are_counted() -> None:
    """The order of a consumer's results does not matter."""
    outcome = CellOutcome()
    outcome.count_delivery_anomalies([1, 2, 3], [2, 1], "LD")
    assert outcome.examples == {"L": "order-3"}
