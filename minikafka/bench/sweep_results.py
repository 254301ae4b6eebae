"""Assembles the results of a sweep from its finished runs: columns, expectations, summaries and comparisons."""

import json
import platform
from collections import Counter
from collections.abc import Callable, Iterator, Mapping, Sequence
from importlib import metadata
from typing import Any, NamedTuple

from msgspec.structs import replace

from minikafka.bench.comparison import compare_rows, describe_method, summarize_row
from minikafka.bench.experiment import Experiment
from minikafka.bench.figures import format_metric, metric_paths_by_column_title, metric_value, unmet_expectations
from minikafka.bench.file.sweep import SweepRow
from minikafka.bench.results import ExperimentResults, ExperimentRow, condition, note
from minikafka.core.base.passwords import make_password_masker, mask_passwords_in_json
from minikafka.version import __version__

_SEEDS_REPEAT_ONE_TIMING = (
    "The faults have fixed times, so every seed meets the periodic checks, heartbeats and commits at the same point, "
    "and the rows agree more than production would. To vary that too, replace the sweep over seed with runs = 5."
)
_BOTH_SETTINGS_LOSE = (
    "Records that the last replica had not flushed are lost with and without unclean elections. To see what these "
    'elections alone cost, crash it with mode = "kill", as minikafka bench unclean --fault kill does.'
)


class Run(NamedTuple):
    """The index of a row in the sweep, and the number of one of its runs."""

    row: int
    number: int


def complete_results(
    results: ExperimentResults,
    sweep: Sequence[SweepRow],
    finished: Mapping[Run, ExperimentRow],
    changes: Mapping[str, Any],
    *,
    compares: bool,
) -> None:
    """Add the finished runs, their summaries and the versions to the results, and mask all passwords.

    Args:
        changes: the values of `--set`, by their keys.
    """
    _add_columns_and_expectations(sweep, finished)
    _add_remarks_on_sweep(sweep, finished)
    runs = sorted(finished)
    results.rows = [finished[run] for run in runs]
    results.versions = _versions(sweep)
    mask = make_password_masker(_texts_with_possible_passwords([row.experiment for row in sweep]))
    _hide_passwords(results, changes, mask)
    # This comes last, because a summary copies the settings, which must be masked by then.
    _summarize_and_compare(results, sweep, runs, compares=compares)


def settings_by_short_name(row: SweepRow) -> dict[str, str]:
    """Return the values of a row by short titles: `acks` for `producers.config.acks`."""
    short = {key: key.partition("config.")[2] or key.rpartition(".")[2] for key in row.settings}
    uses = Counter(short.values())
    return {
        short[key] if uses[short[key]] == 1 else key: _format_setting_value(value)
        for key, value in row.settings.items()
    }


def _format_setting_value(value: object) -> str:
    return value if isinstance(value, str) else json.dumps(value, default=str)


def _add_columns_and_expectations(sweep: Sequence[SweepRow], finished: Mapping[Run, ExperimentRow]) -> None:
    columns: dict[str, str] = {}
    for sweep_row in sweep:
        columns |= metric_paths_by_column_title(sweep_row.experiment)
    for (index, number), row in finished.items():
        row.run = number
        row.settings = sweep[index].settings
        row.setting = settings_by_short_name(sweep[index])
        own = metric_paths_by_column_title(sweep[index].experiment)
        row.figures = {
            title: format_metric(path, metric_value(row, own[title])) if title in own else "-"
            for title, path in columns.items()
        }
        row.unmet = unmet_expectations(sweep[index].experiment, row)


def _add_remarks_on_sweep(sweep: Sequence[SweepRow], finished: Mapping[Run, ExperimentRow]) -> None:
    """Say where the rows cannot show the effect of a swept setting."""
    has_seeds = len({row.experiment.seed for row in sweep}) > 1
    elections = {str(row.experiment.cluster.config.get("unclean.leader.election.enable")) for row in sweep}
    for run, row in finished.items():
        if has_seeds and _repeats_one_timing(sweep[run.row].experiment):
            row.explanations.append(condition("one-timing", text=_SEEDS_REPEAT_ONE_TIMING))
        if len(elections) > 1 and any(cause.kind == "unflushed" for cause in row.causes):
            row.explanations.append(note("both-settings-lose", text=_BOTH_SETTINGS_LOSE))


def _repeats_one_timing(experiment: Experiment) -> bool:
    """Return True if a fault comes at the same moment of every run."""
    faults = experiment.faults
    if experiment.runs is not None or not faults:
        return False
    return any(step.at is not None for step in faults) or not isinstance(faults[0].after, list)


def _versions(sweep: Sequence[SweepRow]) -> dict[str, str]:
    plans = (plan for row in sweep for plan in (*row.experiment.producers, *row.experiment.consumers))
    clients = dict.fromkeys(plan.client for plan in plans if not plan.command)
    versions = {"python": platform.python_version(), "minikafka": __version__}
    return versions | {client: metadata.version(client) for client in clients}


def _summarize_and_compare(
    results: ExperimentResults, sweep: Sequence[SweepRow], finished: Sequence[Run], *, compares: bool
) -> None:
    """Add the summaries and the comparisons. `finished` has the run of each of the results' rows."""
    indexes: dict[int, list[int]] = {}
    for index, run in enumerate(finished):
        indexes.setdefault(run.row, []).append(index)
    results.summaries = [
        summarize_row(results.rows, own, metric_paths_by_column_title(sweep[row].experiment))
        for row, own in indexes.items()
    ]
    if compares and any(row.experiment.runs is not None for row in sweep):
        results.comparisons = compare_rows(results, [sweep[row].position for row in indexes])
        results.comparison_method = describe_method(results.comparisons)


def _hide_passwords(results: ExperimentResults, changes: Mapping[str, Any], mask: Callable[[str], str]) -> None:
    """Add the values of `--set`, and mask each text that repeats the user's settings."""
    results.source = mask(results.source)
    results.failure = mask(results.failure)
    results.left_behind = mask_passwords_in_json(results.left_behind, mask)
    results.changes = [
        f"{key}={json.dumps(value, default=str)}" for key, value in mask_passwords_in_json(dict(changes), mask).items()
    ]
    for row in results.rows:
        row.settings, row.setting = mask_passwords_in_json([row.settings, row.setting], mask)
        # A note can quote the error of a client library or of a command.
        row.explanations = [
            replace(each, text=mask(each.text)) if each.level == "note" else each for each in row.explanations
        ]


def _texts_with_possible_passwords(experiments: Sequence[Experiment]) -> Iterator[str]:
    """Yield the settings and commands of a file that may have a password."""
    for experiment in experiments:
        yield from experiment.cluster.commands.values()
        tables: list[Mapping[str, object]] = [experiment.cluster.client_config, experiment.cluster.config]
        for plan in (*experiment.producers, *experiment.consumers):
            tables += [plan.config, plan.env]
            yield from plan.command
        yield from (f"{name}={value}" for table in tables for name, value in table.items())
