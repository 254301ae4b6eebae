"""Names the rows and the columns of a sweep, and fits text into a drawing."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from unicodedata import east_asian_width

from minikafka.bench.file.built_in_files import built_in_experiment_files
from minikafka.bench.results import ExperimentResults, ExperimentRow

_CHARACTER_WIDTH = 7.2
_USUAL_TITLES = {
    "stored twice": "duplicates",
    "99 % (ms)": "p99 (ms)",
    "99 % of writes within (ms)": "p99 write (ms)",
    "partitions that stood still": "revoked partitions",
    "most lag": "max lag",
}


def shown_title(title: str, results: ExperimentResults) -> str:
    """Return the title of a figure for a terminal or a page. JSON and pipes keep the released titles.

    A title that the user has written stays as it is.

    >>> shown_title("billing: most lag", ExperimentResults("What is lost?", "loss", []))
    'billing: max lag'
    """
    built_in = built_in_experiment_files().get(results.benchmark)
    is_built_in = built_in is not None and built_in.read_text("utf-8") == results.source
    own_texts = results.changes if is_built_in else [results.source, *results.changes]
    if any(re.search(rf"""{re.escape(title)}["']?\s*=""", text) for text in own_texts):
        return title
    group, separator, own = title.rpartition(": ")
    return group + separator + _USUAL_TITLES.get(own, own)


def varying_titles(settings: Sequence[Mapping[str, str]]) -> list[str]:
    """Return the titles of the settings in which some rows differ."""
    titles = dict.fromkeys(title for setting in settings for title in setting)
    return [title for title in titles if len({setting.get(title) for setting in settings}) > 1]


def shared_settings_text(rows: Sequence[ExperimentRow]) -> str:
    """Return the settings that all rows share."""
    varying = varying_titles([row.setting for row in rows])
    shared = {title: value for row in rows for title, value in row.setting.items() if title not in varying}
    return ", ".join(f"{title}: {value}" for title, value in shared.items())


def row_names(rows: Sequence[ExperimentRow]) -> list[str]:
    """Return for each row the settings in which the rows differ, or else its number."""
    varying = varying_titles([row.setting for row in rows])
    return [
        ", ".join(f"{title}: {value}" for title, value in row.setting.items() if title in varying)
        or (f"Run {number}" if len(rows) > 1 else "The run")
        for number, row in enumerate(rows, 1)
    ]


def text_width(text: str) -> float:
    """Return an estimate of the width in pixels, for a wide font of 12 pixels."""
    return _CHARACTER_WIDTH * sum(2 if east_asian_width(c) in "WF" else 1 for c in text)


def truncate_to_width(text: str, width: float) -> str:
    """Return the text, or as much of its start as fits into `width` pixels."""
    if text_width(text) <= width:
        return text
    text = text[: int(width / _CHARACTER_WIDTH)]
    while text and text_width(f"{text}…") > width:
        text = text[:-1]
    return f"{text}…"
