"""Reads a file, applies `--set`, and makes a checked `Experiment` for each row of the sweep."""

import math
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from copy import deepcopy
from itertools import product
from pathlib import Path
from typing import Any

from msgspec import Struct
from msgspec.structs import replace

from minikafka.bench.experiment import Experiment, TopicPlan
from minikafka.bench.file.checks import NeedsAiokafka, check_experiment
from minikafka.bench.file.tables import (
    FLAT_TABLES,
    BadValue,
    KeyPath,
    attribute_errors_to,
    find_key_line,
    flatten_table,
    parse_experiment,
    require_table,
    spelling_hint,
    to_snake_case,
)
from minikafka.core.base.properties import parse_properties
from minikafka.core.base.seeds import Seeds
from minikafka.harness.toml_files import parse_toml

FILE_CHARACTERS_MAX = 200_000
ROWS_MAX = 1_000
RUNS_MAX = 5_000
"""The limit for the runs of all rows together."""
_LISTS = ("producers", "consumers", "faults")
type _Origin = KeyPath | str
"""Where a value comes from: a key of the file, or an option."""


class SweepRow(Struct):
    """One combination of the sweep.

    Attributes:
        settings: its values, by the keys of `[sweep]`.
        position: the index of each of these values in its list.
    """

    settings: dict[str, Any]
    experiment: Experiment
    position: tuple[int, ...] = ()

    def experiment_of_run(self, run: int) -> Experiment:
        """Return the experiment with the seed of a run, counted from 1.

        The seed does not depend on the row, so a row has the same runs in any sweep.
        """
        if self.experiment.runs is None:
            return self.experiment
        return replace(self.experiment, seed=Seeds(self.experiment.seed).new_generator(f"run {run}").getrandbits(31))


def parse_override_value(text: str) -> Any:
    """Return the value of `--set`: a value of TOML, or else the text.

    >>> (parse_override_value("5"), parse_override_value("all"), parse_override_value('[1, "all"]'))
    (5, 'all', [1, 'all'])
    """
    try:
        return parse_toml(f"value = {text}")["value"]
    except ValueError:
        return text.strip()


def parse_and_expand_sweep(
    text: str, file: Path, changes: Mapping[str, Any], *, is_virtual: bool = False
) -> list[SweepRow]:
    """Return the rows of a file, in the order of its sweep.

    Args:
        changes: values by their dotted keys, as from `--set`.

    Raises:
        ValueError: with the line of the mistake.
    """
    if len(text) > FILE_CHARACTERS_MAX:
        raise ValueError(f"{file} has more than {FILE_CHARACTERS_MAX:,} characters: shorten it")
    try:
        tables = _ExperimentToml(parse_toml(text), {})
    except ValueError as error:
        raise ValueError(f"{file} is not valid TOML: {error}") from None
    with tables.add_location_to_errors(text, file):
        tables.parse_pasted_settings()
        sweep = tables.resolve_sweep(changes)
    rows = []
    runs = 0
    for position in product(*(range(len(values)) for values in sweep.values())):
        settings = {key: sweep[key][index] for key, index in zip(sweep, position, strict=True)}
        row = _ExperimentToml(deepcopy(tables.data), dict(tables.origins))
        with row.add_location_to_errors(text, file):
            for key, value in settings.items():
                row.apply_override(key, value, row.origins.get(("sweep", key), ("sweep", key)))
            for key, value in changes.items():  # they also win over a choice
                if not key.startswith(("sweep.", "choices.")) and key not in sweep:
                    row.apply_override(key, value, f"--set {key}")
            experiment = parse_experiment(row.data)
            runs += experiment.runs or 1
            if runs > RUNS_MAX:
                raise BadValue(("runs",), f"the rows have more than {RUNS_MAX:,} runs: use fewer runs or fewer rows")
            experiment.folder = str(file.absolute().parent)
            aliases = require_table(row.data.get("aliases", {}), ("aliases",))
            try:
                check_experiment(experiment, aliases, is_virtual=is_virtual)
            except NeedsAiokafka as mistake:
                fix = _suggest_aiokafka_options(text, file, changes, experiment)
                raise BadValue(mistake.path, f"{mistake}: {fix}") from None
        rows.append(SweepRow(settings, experiment, position))
    accepts_virtual = not any(each.experiment.needs_sockets for each in rows)
    for each in rows:
        each.experiment.accepts_virtual = accepts_virtual
    return rows


def _suggest_aiokafka_options(text: str, file: Path, changes: Mapping[str, Any], experiment: Experiment) -> str:
    """Return the options that switch a file to aiokafka, but only if all its rows accept them."""
    switch = {
        f"{kind}.client": "aiokafka"
        for kind in ("producers", "consumers")
        if any(plan.client != "aiokafka" for plan in getattr(experiment, kind))
    }
    if not switch.items() <= changes.items():
        with suppress(ValueError):
            parse_and_expand_sweep(text, file, {**changes, **switch}, is_virtual=True)
            return "add " + " ".join(f"--set {key}=aiokafka" for key in switch)
    return "run without --virtual, because this experiment does not work with aiokafka"


class _ExperimentToml:
    """The tables of a file, and the origin of each value that was changed."""

    def __init__(self, data: dict[str, Any], origins: dict[KeyPath, _Origin]) -> None:
        self.data = {to_snake_case(key): value for key, value in data.items()}
        self.origins = origins | {(to_snake_case(key),): (key,) for key in data if to_snake_case(key) != key}

    @contextmanager
    def add_location_to_errors(self, text: str, file: Path) -> Iterator[None]:
        """Turn a `BadValue` into a ValueError with its line or option."""
        try:
            yield
        except BadValue as mistake:
            origin: _Origin = mistake.path
            for length in range(len(mistake.path), 0, -1):
                if (source := self.origins.get(mistake.path[:length])) is not None:
                    origin = source if isinstance(source, str) else source + mistake.path[length:]
                    break
            if not isinstance(origin, str):
                line = find_key_line(text, origin)
                origin = str(file) if line is None else f"{file}, line {line}"
            error = ValueError(f"{origin}: {mistake}")
            for detail in mistake.details:
                error.add_note(detail)
            raise error from None

    def parse_pasted_settings(self) -> None:
        """Turn each client's `config` that is the text of a properties file into a table."""
        for kind in ("producers", "consumers"):
            entries = self.data.get(kind)
            for index, entry in enumerate(entries if isinstance(entries, list) else ()):
                if isinstance(entry, dict) and isinstance(entry.get("config"), str):
                    with attribute_errors_to((kind, index, "config")):
                        entry["config"] = parse_properties(entry["config"].encode())

    def resolve_sweep(self, changes: Mapping[str, Any]) -> dict[str, list[Any]]:
        """Return the values of each key of the sweep. A key that is set has one value."""
        sweep = flatten_table(require_table(self.data.get("sweep", {}), ("sweep",)))
        for key, value in changes.items():
            name = key.removeprefix("sweep.")
            if key.startswith("choices.") and key.count(".") > 1:
                _, choice, option = key.split(".", 2)
                self._get_or_create_choices_table().setdefault(choice, {})[option] = value
            elif name != key or name in sweep:
                sweep[name] = value if name != key and isinstance(value, list) else [value]
                self.origins["sweep", name] = f"--set {key}"
        for key, values in sweep.items():
            if not isinstance(values, list) or not values:
                raise BadValue(("sweep", key), f"{key} must be a list of values, such as [1, 2]")
        count = math.prod(map(len, sweep.values()))
        if count > ROWS_MAX:
            raise BadValue(("sweep",), f"the sweep has {count:,} rows: use at most {ROWS_MAX:,}")
        for name in self._get_or_create_choices_table():
            if name not in sweep and name not in changes:
                message = f"no row uses these choices: add a line {name} = […] to [sweep]"
                raise BadValue(("choices", name), message)
        return sweep

    def apply_override(self, key: str, value: Any, origin: _Origin) -> None:
        """Set the value of a dotted key, or all values of a choice."""
        try:
            if key not in self._get_or_create_choices_table():
                self._set_nested_value(self.data, (), key.split("."), value, origin)
                return
            options = require_table(self._get_or_create_choices_table()[key], ("choices", key))
            name = next((option for option in options if to_snake_case(option) == to_snake_case(value)), None)
            if name is None:
                raise BadValue((), f"{key} has no choice {value!r}{spelling_hint(value, options)}")
        except BadValue as mistake:
            self.origins[("",)] = origin
            raise BadValue(mistake.path or ("",), str(mistake)) from None
        path = ("choices", key, name)
        for inner, inner_value in flatten_table(require_table(options[name], path)).items():
            if inner in self._get_or_create_choices_table():
                raise BadValue((*path, inner), "a choice cannot name another choice")
            self.apply_override(inner, inner_value, (*path, inner))

    def _get_or_create_choices_table(self) -> dict[str, Any]:
        return require_table(self.data.setdefault("choices", {}), ("choices",))

    def _set_nested_value(self, table: Any, path: KeyPath, keys: Sequence[str], value: Any, origin: _Origin) -> None:
        table = require_table(table, path)
        if path and path[-1] in FLAT_TABLES and path[:-1] != ("topics",):
            whole = flatten_table(table)
            table.clear()
            table.update(whole)
            keys = [".".join(keys)]
        key, *rest = keys
        if not rest:
            table[key] = deepcopy(value)
            self.origins[(*path, key)] = origin
            return
        if key not in table:
            self.origins[(*path, key)] = origin
        inner = table.setdefault(key, [] if key in _LISTS and not path else {})
        entries: list[tuple[Any, Sequence[str]]] = []
        if not path and (key in _LISTS or key == "topics"):
            entries = _select_entries_by_key_path(key, inner, rest)
        for entry_key, remaining in entries:
            self._set_nested_value(inner[entry_key], (key, entry_key), remaining, value, origin)
        if not entries:
            self._set_nested_value(inner, (*path, key), rest, value, origin)


def _select_entries_by_key_path(name: str, entries: Any, keys: Sequence[str]) -> list[tuple[Any, Sequence[str]]]:
    """Return the entries that a key means, and its rest: one by name or number, or else all."""
    names: dict[str, Any] = {}
    if isinstance(entries, dict) and name == "topics":
        names = {topic: topic for topic in entries}
    elif isinstance(entries, list):
        for index, entry in enumerate(entries):
            names[str(index + 1)] = index
            names[str(require_table(entry, (name, index)).get("name", index + 1))] = index
    for length in range(len(keys) - 1, 0, -1):
        if (first := ".".join(keys[:length])) in names:
            return [(names[first], keys[length:])]
    is_field = len(keys) == 1 or keys[0] in FLAT_TABLES
    if name == "topics" and not is_field and keys[1] in TopicPlan.__struct_fields__:
        return []  # a new topic
    if not is_field or not names:
        raise BadValue((), f"{name} has no entry {keys[0]!r}{spelling_hint(keys[0], names)}")
    return [(entry_key, keys) for entry_key in dict.fromkeys(names.values())]
