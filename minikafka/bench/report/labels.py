"""Names the rows and the columns of a sweep, and fits text into a drawing."""

from collections.abc import Mapping, Sequence
from unicodedata import east_asian_width

from minikafka.bench.results import ExperimentRow

_CHARACTER_WIDTH = 7.2


def format_settings(setting: Mapping[str, str]) -> str:
    """Return the label of a row, such as `acks=1, fault=kill`."""
    return ", ".join(f"{name}={value}" for name, value in setting.items())


def format_settings_as_prefix(setting: Mapping[str, str]) -> str:
    """Return the label before a sentence about a row."""
    return f"{format_settings(setting)}: " if setting else ""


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
