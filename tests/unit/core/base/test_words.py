"""Numbers and lists in sentences."""

from __future__ import annotations

from minikafka.core.base.words import counted, listed


def test_counted_pluralizes_every_count_except_one() -> None:
    assert [counted(n, "run") for n in (0, 1, 1234)] == ["0 runs", "1 run", "1,234 runs"]


def test_conjunction_stands_before_the_last_item() -> None:
    assert [listed(range(n)) for n in range(4)] == ["", "0", "0 and 1", "0, 1 and 2"]
    assert listed("abc", "or") == "a, b or c"
