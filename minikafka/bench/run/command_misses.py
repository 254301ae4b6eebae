"""Takes the records that a group of commands has missed from the cluster's own list."""

from collections.abc import Iterable

from minikafka.advice.cure import Setting
from minikafka.bench.experiment import Experiment
from minikafka.bench.results import ExperimentRow, OutcomeCause, note
from minikafka.bench.run.causes import SKIPS
from minikafka.bench.run.cure_sentences import spell_for_any_command, write_cures
from minikafka.cluster.brokers import Brokers
from minikafka.cluster.missed.missed_range import MissedRange
from minikafka.cluster.waits.group_misses import find_misses

_AT_THE_END = ("latest", "new-partition", "expired", "out-of-range")
"""The reasons for which a group begins at the end of a partition."""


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
            cure = write_cures(SKIPS[missed.reason].cure) if missed.reason in SKIPS else ""
            if missed.reason in _AT_THE_END:
                cure = f"Set {spell_for_any_command(Setting.EARLIEST)}."
            row.causes.append(
                OutcomeCause("skipped", missed.reason, missed.cause, "", cure, group=name, records=_count([missed]))
            )
        if uncertainty := misses.describe_uncertainty():
            text = f"Some records of group {name} are unknown: {uncertainty}."
            row.explanations.append(note("unknown-misses", name, text=text))


def _count(ranges: Iterable[MissedRange]) -> int:
    return sum(missed.end_offset - missed.start_offset for missed in ranges)
