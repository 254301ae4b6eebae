"""Splits results into fields, so that results can be compared without some of them."""

import json
import math
import re
from collections import Counter, defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from functools import lru_cache
from typing import Any

from minikafka.check.observation.results import RECEIVER, AppResult
from minikafka.core.base.story import clip_text

KEY = "key"
"""The field with the key of a record, or with the method and the path of a request."""
BYTES = "bytes"
"""The only field of a value that could not be decoded."""

_SHOWN_MAX = 100
# Two runs can take place within one minute or day, so their times need not differ.
_TIME = re.compile(
    r"\d{4}[-/]\d\d[-/]\d\d(?:[T ]\d\d:\d\d(?::\d\d(?:[.,]\d+)?)?(?:Z|[+-]\d\d(?::?\d\d)?)?)?"
    r"|(?<![\d:])\d\d:\d\d(?::\d\d(?:[.,]\d+)?)?(?![\d:])"
)


@lru_cache(maxsize=1 << 16)
def fields_of(result: AppResult) -> Mapping[str, str]:
    """Return the fields of a result: the paths in JSON, or else the columns, counted from 1."""
    key_field = {} if result.key is None else {KEY: _TIME.sub("TIME", result.key)}
    if result.undecoded:
        return key_field | {BYTES: result.value}
    text = _TIME.sub("TIME", result.value)
    try:
        document = json.loads(text) if text.lstrip().startswith(("{", "[")) else None
        if document is not None:
            named = dict(_flatten_json(document, ""))
            return key_field | {f"value.{name}" if name in key_field else name: value for name, value in named.items()}
    except ValueError, RecursionError:
        pass
    columns = re.split(r"[|\t]" if re.search(r"[|\t]", text) else r"[\s,;&]+", text.strip())
    return key_field | {str(number): column.strip() for number, column in enumerate(columns, 1)}


def fields_containing_timestamps(result: AppResult) -> set[str]:
    """Return the fields in which `fields_of` has replaced a date or a time."""
    if not _TIME.search(result.text):
        return set()
    return {name for name, value in fields_of(result).items() if "TIME" in value}


def _flatten_json(value: Any, path: str) -> Iterator[tuple[str, str]]:
    if isinstance(value, dict | list) and value:
        for name, child in value.items() if isinstance(value, dict) else enumerate(value, 1):
            yield from _flatten_json(child, f"{path}.{name}" if path else str(name))
    else:
        yield path, value if isinstance(value, str) else json.dumps(value)


def field_matches_name(field: str, name: str) -> bool:
    """Return True if `--ignore NAME` means the field: its path, or a part of its path."""
    return f".{name.strip().lower()}." in f".{field.lower()}."


def fingerprint(result: AppResult, ignored: Collection[str]) -> str:
    """Return a text that is the same for two results if they differ only in ignored fields."""
    return _cached_fingerprint(result, frozenset(ignored))


@lru_cache(maxsize=1 << 16)
def _cached_fingerprint(result: AppResult, ignored: frozenset[str]) -> str:
    kept = sorted(pair for pair in fields_of(result).items() if pair[0] not in ignored)
    return json.dumps([result.sink, kept], ensure_ascii=False)


def last_result_per_key(results: Iterable[AppResult]) -> list[AppResult]:
    """Return the last result of each key. The key of a line or a request is its first field."""
    last = {}
    for result in results:
        fields = fields_of(result)
        first = next((value for name, value in fields.items() if name != KEY), "")
        is_record = result.key is not None and result.sink != RECEIVER
        last[result.sink, fields.get(KEY), "" if is_record else first] = result
    return list(last.values())


def fields_differing_between_runs(runs: Sequence[Sequence[AppResult]]) -> set[str]:
    """Return the fields whose values are not the same in all runs, in any order."""
    values: dict[str, list[Counter[str]]] = defaultdict(lambda: [Counter() for _ in runs])
    for number, results in enumerate(runs):
        for result in results:
            for name, value in fields_of(result).items():
                values[name][number][value] += 1
    return {name for name, (first, *others) in values.items() if any(first != o for o in others)}


def are_all_totals_higher(expected: Sequence[AppResult], actual: Sequence[AppResult], ignored: Collection[str]) -> bool:
    """Return True if each expected result has an actual one that differs only in higher numbers.

    A record that is processed twice has this effect on counts and totals.
    """
    higher: dict[object, list[list[float]]] = defaultdict(list)
    for result in actual:
        shape, numbers = _split_numeric_fields(result, ignored)
        higher[shape].append(numbers)
    for candidates in higher.values():
        candidates.sort()
    for shape, numbers in sorted((_split_numeric_fields(result, ignored) for result in expected), key=lambda p: p[1]):
        candidates = higher[shape]
        match = next(
            (candidate for candidate in candidates if all(map(float.__ge__, candidate, numbers, strict=False))), None
        )
        if match is None:
            return False
        candidates.remove(match)
    return True


def fingerprint_without_numbers(result: AppResult, ignored: Collection[str]) -> object:
    """Return a value that is the same for two results if they differ only in numbers."""
    return _split_numeric_fields(result, ignored)[0]


def looks_like_aggregate(result: AppResult, ignored: Collection[str]) -> bool:
    """Return True if a result contains a number other than 0 and 1, which may count attempts."""
    return bool(set(_split_numeric_fields(result, ignored)[1]) - {0, 1})


def _split_numeric_fields(result: AppResult, ignored: Collection[str]) -> tuple[object, list[float]]:
    """Return the non-numeric fields, and the absolute values of the numeric fields."""
    shape: list[tuple[str, str | None]] = [("", result.sink)]
    numbers = []
    for name, value in sorted(fields_of(result).items()):
        if name in ignored:
            continue
        try:
            number = math.nan if name == KEY else abs(float(value))
        except ValueError:
            number = math.nan
        shape.append((name, value if math.isnan(number) else None))
        if not math.isnan(number):
            numbers.append(number)
    return tuple(shape), numbers


def format_result(result: AppResult) -> str:
    """Return a result in one short line."""
    text = result.value if result.key is None else f"{result.key}: {result.value}"
    return clip_text(" ".join(text.split()), _SHOWN_MAX)
