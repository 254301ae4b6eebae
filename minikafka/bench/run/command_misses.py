"""Takes the records that a group of commands has missed from the cluster's own list."""

from collections.abc import Iterable

from minikafka.bench.experiment import Experiment
from minikafka.bench.results import ExperimentRow, OutcomeCause
from minikafka.bench.run.causes import SKIPS
from minikafka.cluster.brokers import Brokers
from minikafka.cluster.missed.missed_range import MissedRange
from minikafka.cluster.waits.group_misses import find_misses

_KINDS = dict.fromkeys(("new-partition", "expired", "out-of-range"), "latest")
"""The reasons that an experiment does not tell apart, because they have the same cure."""
_FROM_BEGINNING = "Set auto.offset.reset=earliest (fromBeginning: true in kafkajs)."


def add_misses_of_commands(row: ExperimentRow, experiment: Experiment, brokers: Brokers) -> None:
    """Set `skipped` and `unknown`, with the causes, for each group whose members are all commands."""
    for name, figures in row.groups.items():
        if not all(plan.command for plan in experiment.consumers if plan.group == name):
            continue
        misses = find_misses(brokers, name)
        if not misses.is_known or misses.offline:
            continue
        # A program may have processed a record that it was sent, although no commit confirms that.
        unsent = [missed for missed in misses.certain if not missed.was_sent]
        figures.skipped = _count(unsent)
        figures.unknown = _count((*misses.certain, *misses.uncertain)) - figures.skipped
        for missed in unsent:
            kind = _KINDS.get(missed.reason, missed.reason)
            _, cure = SKIPS.get(kind, ("", ""))
            cure = _FROM_BEGINNING if kind == "latest" else cure
            row.causes.append(
                OutcomeCause("skipped", kind, missed.cause, "", cure, group=name, records=_count([missed]))
            )
        if uncertainty := misses.describe_uncertainty():
            row.notes.append(f"Some records of group {name} are unknown: {uncertainty}.")


def _count(ranges: Iterable[MissedRange]) -> int:
    return sum(missed.end_offset - missed.start_offset for missed in ranges)
