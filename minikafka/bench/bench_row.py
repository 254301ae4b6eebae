"""`BenchRow`: what every benchmark under faults reports for one combination of settings."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass

__all__ = ["BenchRow", "common_settings"]


@dataclass(frozen=True, slots=True)
class BenchRow:
    """One row of a benchmark.

    Args:
        setting: the settings by their names; each row of a benchmark has the same names.
        figures: the results by their names, as text with the unit in the name.
        sentence: what the figures mean.
        is_loss: True if records were lost.
        is_broken_promise: True if Kafka rules the result out for the setting.
    """

    setting: Mapping[str, str]
    figures: Mapping[str, str]
    sentence: str
    is_loss: bool = False
    is_broken_promise: bool = False


def common_settings(rows: Sequence[BenchRow]) -> dict[str, str]:
    """Return the settings that are the same in all rows, if there are several rows."""
    if len(rows) < 2:
        return {}
    first = rows[0].setting
    return {
        name: value
        for name, value in first.items()
        if all(row.setting[name] == value for row in rows)
    }
