"""Names the rows of a sweep by their settings."""

from collections.abc import Mapping, Sequence

from minikafka.bench.results import ExperimentRow
from minikafka.core.base.words import format_list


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


def name_rows(settings: Sequence[Mapping[str, str]], rows: Sequence[int], all_rows: str = "All rows") -> list[str]:
    """Return labels that together select exactly these rows; one empty label for all rows.

    Args:
        all_rows: the words before an exception to all rows.

    >>> settings = [{"acks": acks, "fault": fault} for acks in ("0", "1", "all") for fault in ("kill", "pause")]
    >>> name_rows(settings, [0, 1, 2, 3]), name_rows(settings, [0, 1, 5])
    (['acks=0 or 1'], ['acks=0', 'acks=all, fault=pause'])
    """
    values, selected = _enclose(settings, rows)
    if len(selected) == len(rows):
        return [", ".join(_conditions(values, settings))]
    divider = next((title for title, own in values.items() if len(own) > 1), None)
    if divider is None:  # other rows have the same settings, for example because a password is masked
        return [f"row {row + 1}" for row in rows]
    parts = ([row for row in rows if settings[row][divider] == value] for value in values[divider])
    labels = [*name_rows(settings, part) for part in parts]
    others = [row for row in selected if row not in rows]
    excepted, enclosed = _enclose(settings, others)
    if enclosed == others and len(others) < len(rows) / 2:
        exception = " and ".join(_conditions(excepted, [settings[row] for row in selected]))
        label = f"{', '.join(_conditions(values, settings)) or all_rows} (except with {exception})"
        return min(labels, [label], key=lambda own: sum(map(len, own)))
    return labels


def _enclose(settings: Sequence[Mapping[str, str]], rows: Sequence[int]) -> tuple[dict[str, list[str]], list[int]]:
    """Return the values that some rows have for each swept key, and all rows that have only such values."""
    values = {title: list(dict.fromkeys(settings[row][title] for row in rows)) for title in varying_titles(settings)}
    return values, [row for row, each in enumerate(settings) if all(each[key] in own for key, own in values.items())]


def _conditions(values: Mapping[str, Sequence[str]], among: Sequence[Mapping[str, str]]) -> list[str]:
    """Return the keys, with their values, that exclude one of the rows."""
    limiting = (title for title, own in values.items() if any(setting[title] not in own for setting in among))
    return [f"{title}={format_list(values[title], 'or')}" for title in limiting]
