"""Names the settings of a built-in experiment that are not defaults, because its user has not seen the file. Pure."""

from collections import defaultdict
from collections.abc import Iterator, Sequence

from minikafka.bench.clients.client_configs import library_default
from minikafka.bench.experiment import ClusterPlan, Experiment
from minikafka.bench.file.sweep import SweepRow
from minikafka.bench.results import Explanation, condition
from minikafka.core.base.words import format_list
from minikafka.core.config.values import BROKER_KEYS, format_config_value

_COMPARED = (
    "acks",
    "enable.idempotence",
    "group.protocol",
    "min.insync.replicas",
    "partition.assignment.strategy",
    "unclean.leader.election.enable",
)
"""If rows differ in one of these settings, a column of the table shows it."""


def describe_changed_settings(sweep: Sequence[SweepRow]) -> list[Explanation]:
    """Return one line for all rows, or none if the table shows every setting that is not a default."""
    rows_by_setting: dict[tuple[str, str], list[SweepRow]] = defaultdict(list)
    for row in sweep:
        for setting in dict.fromkeys(_changed_settings(row.experiment)):
            rows_by_setting[setting].append(row)
    phrases = [
        words if len(rows) == len(sweep) else f"{words} ({_describe_rows(rows, sweep)})"
        for (name, words), rows in rows_by_setting.items()
        if len(rows) == len(sweep) or name not in _COMPARED
    ]
    return [condition("changed-settings", text=f"Not defaults: {', '.join(phrases)}.")] if phrases else []


def _changed_settings(experiment: Experiment) -> Iterator[tuple[str, str]]:
    """Yield the name of each setting, and the words for its value."""
    cluster = experiment.cluster
    for step in experiment.faults:
        if step.name == "lag" and isinstance(lag_s := step.arguments.get("latency"), float) and lag_s:
            yield step.name, f"followers lag by {1000 * lag_s:g} ms"
    values = [(name, getattr(cluster, name), getattr(ClusterPlan(), name)) for name in ("brokers", "latency")]
    values += [(name, value, getattr(BROKER_KEYS.get(name), "default", None)) for name, value in cluster.config.items()]
    values += [(name, value, None) for topic in experiment.topics.values() for name, value in topic.config.items()]
    for plan in (*experiment.producers, *experiment.consumers):
        values += [(name, value, library_default(plan, name)) for name, value in plan.config.items()]
    for name, value, default in values:
        if value is not None and (default is None or format_config_value(value) != format_config_value(default)):
            yield name, f"{name}={format_config_value(value).replace('{name}', '(the client id)')}"


def _describe_rows(rows: Sequence[SweepRow], sweep: Sequence[SweepRow]) -> str:
    """Name the values of the swept key that selects exactly these rows, if there is such a key."""
    for key in sweep[0].settings:
        values = list(dict.fromkeys(str(row.settings[key]) for row in rows))
        if sum(str(row.settings[key]) in values for row in sweep) == len(rows):
            return f"with {format_list(values, 'or')}"
    return "in some rows"
