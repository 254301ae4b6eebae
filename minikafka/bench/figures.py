"""The figures of a row by their paths, for the table and for `[expect]`."""

import math
import operator
import re
from typing import Any

from minikafka.bench.experiment import Experiment
from minikafka.bench.results import ExperimentRow, GroupFigures, Latency, WriteFigures
from minikafka.broker.requests.protocol_names import did_you_mean
from minikafka.core.base.words import format_list

_OF_ALL = ("seconds", "stored", "records_per_s", "longest_pause_s", "isr_min")
_OF_FAULTS = ("new_leader_s", "new_controller_s", "next_write_s", "outages_without_writes", "recovered_s")
_OF_COMMANDS = ("processed", "records_per_s", "longest_pause_s", "lag", "lag_max", "caught_up_s", "skipped", "unknown")
_OF_PRODUCERS, _OF_GROUPS = (
    [
        *(name for name in kind.__struct_fields__ if name not in ("latency_ms", "states")),
        *(f"latency_ms.{name}" for name in Latency.__struct_fields__),
    ]
    for kind in (WriteFigures, GroupFigures)
)
_FROM_LOGS = "stored lost duplicated reordered skipped pending dirty results_missing results_duplicated"
"""The figures that could be different if the run knew the state of every record."""
_OF_THE_CLUSTER = ("lost", "duplicated", "reordered", "skipped")
"""The figures of a command that only the cluster can know. A `-` might be read as none."""
_COMPARISONS = {
    "<=": (operator.le, "at most"),
    ">=": (operator.ge, "at least"),
    "<": (operator.lt, "less than"),
    ">": (operator.gt, "more than"),
    "==": (operator.eq, "exactly"),
}


def parse_expect_comparisons(expected: float | str) -> list[tuple[str, float]]:
    """Return the comparisons of a line of `[expect]`; raise ValueError.

    >>> parse_expect_comparisons(3), parse_expect_comparisons(">= 1, <2.5")
    ([('<=', 3.0)], [('>=', 1.0), ('<', 2.5)])
    """
    form = re.compile(r"\s*(<=|>=|<|>|==|)\s*(-?[0-9.]+(e[+-]?\d+)?|inf)\s*")
    try:
        matches = [form.fullmatch(part) for part in re.split(r",(?=\s*[<>=])", str(expected))]
        return [(match[1] or "<=", float(match[2])) for match in matches]  # type: ignore[index]
    except TypeError, ValueError:
        raise ValueError(f'a bound must look like 0 or ">= 3", not {expected!r}') from None


def check_metric_is_measured(path: str, experiment: Experiment) -> None:
    """Raise ValueError if an experiment does not measure a figure."""
    known = _measured_metric_paths(experiment)
    if path in known:
        return
    if path in _measured_metric_paths(experiment, with_commands=True):
        fix = "use a client of Python, or minikafka check for a command"
        raise ValueError(f"no client of this experiment reports {path}: {fix}")
    raise ValueError(f"there is no figure {path!r}{did_you_mean(path, known)}")


def _resolve_metric_path(row: ExperimentRow, path: str) -> tuple[Any, str]:
    """Return the row, group or producer that has a figure, and the rest of its path."""
    owners: dict[str, Any] = {f"groups.{name}.": figures for name, figures in row.groups.items()}
    owners |= {f"producers.{name}.": figures for name, figures in row.producers.items()}
    prefix = max((prefix for prefix in owners if path.startswith(prefix)), key=len, default="")
    return owners.get(prefix, row), path.removeprefix(prefix)


def metric_value(row: ExperimentRow, path: str) -> float | None:
    """Return a figure, for example `latency_ms.p99` or `groups.billing.lag`."""
    owner, rest = _resolve_metric_path(row, path)
    return operator.attrgetter(rest)(owner)  # type: ignore[no-any-return]


def count_records_that_could_change(row: ExperimentRow, path: str) -> int:
    """Return the number of records whose state is unknown, if the figure depends on these states."""
    owner, name = _resolve_metric_path(row, path)
    return (owner.unknown or 0) if name in _FROM_LOGS.split() else 0


def format_metric(path: str, value: float | None, *, groups_digits: bool = False) -> str:
    """Return a figure as the table shows it.

    >>> format_metric("longest_pause_s", 1.234), format_metric("latency_ms.p50", 3210.4, groups_digits=True)
    ('1.23', '3,210')
    """
    if value is None:
        return "unknown" if _is_of_the_cluster(path) else "-"
    return f"{value:{',' if groups_digits else ''}.{_decimals(path, value)}f}"


def round_metric(path: str, value: float | None) -> float | None:
    """Return a figure with the precision that the table shows."""
    return None if value is None else round(value, _decimals(path, value))


def _decimals(path: str, value: float) -> int:
    if isinstance(value, int) or path.endswith("per_s"):
        return 0
    return int(value < 10) if "latency" in path else 2


def _is_of_the_cluster(path: str) -> bool:
    return path.rpartition(".")[2] in _OF_THE_CLUSTER


def metric_paths_by_column_title(experiment: Experiment) -> dict[str, str]:
    """Return the paths of the table's figures, by their titles.

    A latency looks better the more records it leaves out, so their counts follow as the last columns.
    """
    known = _measured_metric_paths(experiment)
    columns = dict(experiment.figures or _default_columns(experiment, known))
    for path in list(columns.values()):
        for title, count in counts_left_out_of(path).items():
            if count in known and count not in columns.values():
                columns[f"{title} records" if title in columns else title] = count
    return columns


def counts_left_out_of(path: str) -> dict[str, str]:
    """Return the titles and paths of the counts of records that a latency leaves out; none for another figure.

    >>> counts_left_out_of("producers.shop.latency_ms.p99"), counts_left_out_of("lost")
    ({'shop: failed': 'producers.shop.failed'}, {})
    """
    owner, is_latency, _ = path.rpartition("latency_ms.")
    kind, _, name = owner.removesuffix(".").partition(".")
    if not is_latency:
        return {}
    if kind == "producers":
        return {f"{name}: failed": f"{owner}failed"}
    unprocessed = ("skipped", "pending") if kind == "groups" else ()
    return {"failed": "failed"} | {f"{name}: {state}": f"{owner}{state}" for state in unprocessed}


def _default_columns(experiment: Experiment, known: list[str]) -> dict[str, str]:
    columns = {
        "acknowledged": "acknowledged",
        "lost": "lost",
        "duplicates": "duplicated",
        "out of order": "reordered",
    }
    if "acknowledged" not in known:
        columns["stored"] = "stored"
    if experiment.producers:
        columns["longest pause (s)"] = "longest_pause_s"
    else:
        del columns["lost"], columns["duplicates"], columns["out of order"]
    columns |= {"median (ms)": "latency_ms.p50", "p99 (ms)": "latency_ms.p99"}
    for group in (plan.group for plan in experiment.consumers):
        columns[f"{group}: pause (s)"] = f"groups.{group}.longest_pause_s"
        columns[f"{group}: repeated"] = f"groups.{group}.repeated"
        columns[f"{group}: max lag"] = f"groups.{group}.lag_max"
    return {title: path for title, path in columns.items() if path in known}


def unmet_expectations(experiment: Experiment, row: ExperimentRow) -> list[str]:
    """Return a sentence for each line of `[expect]` that does not hold, and one for those that were not tested."""
    unmet = []
    held = dict.fromkeys(experiment.expect)
    for path, expected in experiment.expect.items():
        value = metric_value(row, path)
        unknown = count_records_that_could_change(row, path)
        is_lower_bound = path in row.lower_bounds
        for sign, bound in parse_expect_comparisons(expected):
            holds, words = _COMPARISONS[sign]
            if value is None or not holds(value, bound) or unknown or (is_lower_bound and not holds(math.inf, bound)):
                at_least = "at least " if is_lower_bound else ""
                is_measured = value is not None or _is_of_the_cluster(path)
                actual = f"is {at_least}{format_metric(path, value)}" if is_measured else "was not measured"
                actual += f", and the state of {unknown:,} records is unknown" if unknown else ""
                unmet.append(f"{path} {actual}; the file expects {words} {bound:g}.")
                held.pop(path, None)
    if held and (reasons := _describe_faults_without_effect(row)):
        unmet.append(f"{format_list(held)} {'was' if len(held) == 1 else 'were'} not tested. {reasons}")
        return unmet
    untested = {path: _describe_untested_loss(experiment, row, path) for path in held}
    return unmet + [f"{path} was not tested, because {reason}." for path, reason in untested.items() if reason]


def _describe_untested_loss(experiment: Experiment, row: ExperimentRow, path: str) -> str | None:
    """Return why no record could have been lost, with the fix, if the figure is a count of lost records that is 0."""
    owner, name = _resolve_metric_path(row, path)
    if name != "lost" or owner.lost:
        return None
    # For a command, only the series has the acknowledged records.
    if not owner.acknowledged and not (owner is row and experiment.has_commands and any(row.series.acknowledged)):
        return "no record was acknowledged. Correct the producer's settings, or let it write before the fault"
    stops = [plan.stop for plan in experiment.producers if owner is row or owner is row.producers.get(plan.name)]
    # A power loss or a lost disk also threatens the records that were written long before.
    if row.faults and not any(fault.drops_data for fault in row.faults):
        first_s = min(fault.at_s for fault in row.faults)
        if all(stop is not None and stop <= first_s for stop in stops):
            who = "every producer" if owner is row else "the producer"
            return f"{who} had stopped before the first fault, at {first_s:.1f} s. Give it a later stop, or none"
    return None


def _describe_faults_without_effect(row: ExperimentRow) -> str:
    sentences = [f"The run did not cover {name}, because {why}." for name, why in row.not_covered.items()]
    if row.unanswered_faults:
        faults = "; ".join(row.unanswered_faults)
        sentences.append(f"The load ended before the cluster had reacted to a fault ({faults}).")
    if sentences:
        sentences.append("Set a higher value of seconds at the top of the file, or change the fault.")
    return " ".join(sentences)


def _measured_metric_paths(experiment: Experiment, *, with_commands: bool = False) -> list[str]:
    """Return the paths of all figures; or of those that it would have without commands."""
    known = [*_OF_ALL, *_OF_FAULTS, *(_OF_PRODUCERS if with_commands else ())]
    known += ["lost", "duplicated", "reordered"] if experiment.has_commands else []
    for producer in experiment.producers:
        if with_commands or not producer.command:
            known += [*_OF_PRODUCERS, *(f"producers.{producer.name}.{n}" for n in _OF_PRODUCERS)]
    for consumer in experiment.consumers:
        names = _OF_COMMANDS if consumer.command and not with_commands else _OF_GROUPS
        known += [f"groups.{consumer.group}.{name}" for name in names]
    return known
