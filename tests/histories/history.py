"""A fault history, what a system did in it, and the file that stores both."""

from pathlib import Path
from typing import Literal

import msgspec
import yaml

RECORDED = Path(__file__).with_name("recorded")
MEASURED_SEEDS = (*range(201, 220), 222)
"""The histories behind the published figures. docs/maintainers/histories.md explains the choice."""

BROKERS = "ABC"
"""The brokers have names, because chance decides which id Kafka elects as the first controller."""
CONTROLLER = "Q"
"""The name of a separate controller. Among combined nodes, A is the first controller."""

ORDERS = "orders"
QUIET = "quiet"
OFFSETS = "__consumer_offsets"
TRANSACTIONS = "__transaction_state"
GROUP = "billing"
PRODUCER = "shop"
"""The client id of the producer, and its host in virtual time."""

RECORDS_PER_S = 40
TRANSACTION_SIZE = 20
SLOW_LINK_S = 0.1

BROKER_CONFIG = {
    "broker.session.timeout.ms": 3000,
    "broker.heartbeat.interval.ms": 750,
    "replica.lag.time.max.ms": 4000,
    "replica.high.watermark.checkpoint.interval.ms": 1000,
    "group.initial.rebalance.delay.ms": 0,
    "offsets.topic.num.partitions": 1,
    "transaction.state.log.num.partitions": 1,
    # Its timer counts from the controller's election, so it would fall into an arbitrary step.
    "auto.leader.rebalance.enable": "false",
}
"""Both systems get these configs, and Kafka's defaults for all others."""


class Step(msgspec.Struct, omit_defaults=True, forbid_unknown_fields=True):
    """One action, and what Apache Kafka showed when it had settled.

    Attributes:
        do: an action of `Player` and its arguments, such as "kill leader".
        seconds: time from the action to the observation.
        boot_s: how long the JVM of a restart took to start, in each run.
        changes: the facts that differ from the step before. A list means that Kafka's runs
            disagreed, and has the value of each run.
    """

    do: str
    seconds: int
    boot_s: list[float] = []
    changes: dict[str, str | list[str]] = {}


class History(msgspec.Struct, kw_only=True, omit_defaults=True, forbid_unknown_fields=True):
    """A cluster, a load and some steps.

    Attributes:
        divergence: the entry of docs/divergence.md that a hand-written history measures.
        aborts: aiokafka aborts a transaction before each commit, and reads committed records.
        producer_config: the settings that differ from the client's defaults, under the names of the Java client.
        replicas: of orders-0 and quiet-0, such as "BCA". orders-1 has them in reverse.
        coordinators: the replicas of the two internal topics.
        totals: each figure of the whole history, in each run of Kafka.
    """

    seed: int
    divergence: str = ""
    cluster: Literal["combined", "separate"]
    client: Literal["aiokafka", "confluent-kafka", "java"]
    transactions: bool
    aborts: bool = False
    producer_config: dict[str, int | bool] = {}
    replicas: str
    coordinators: str
    topic_config: dict[str, str]
    offsets_config: dict[str, str] = {}
    steps: list[Step]
    totals: dict[str, list[int | float]] = {}

    @property
    def cuts_producer(self) -> bool:
        """True if a step cuts a link of the producer."""
        return any(step.do.startswith("block") for step in self.steps)

    @property
    def is_idempotent(self) -> bool:
        """True if the producer is idempotent."""
        return bool(self.producer_config.get("enable.idempotence", self.transactions or self.client == "java"))


class Run(msgspec.Struct):
    """What one system did in a history. The lists have an entry for each step."""

    facts: list[dict[str, str]] = []
    boot_s: list[float] = []
    totals: dict[str, int | float] = {}
    has_substitute_client: bool = False


def kafka_runs(history: History) -> list[Run]:
    """Return the runs that a history stores."""
    runs = [Run() for _ in history.totals.get("lost", ())]
    for index, run in enumerate(runs):
        facts = {}
        for step in history.steps:
            for name, value in step.changes.items():
                facts[name] = value if isinstance(value, str) else value[index]
            run.facts.append(dict(facts))
            run.boot_s.append(step.boot_s[index] if step.boot_s else 0.0)
        run.totals = {name: values[index] for name, values in history.totals.items()}
    return runs


def with_runs(history: History, runs: list[Run]) -> History:
    """Return a history that stores these runs instead of its own."""
    steps = []
    previous = {}
    for index, step in enumerate(history.steps):
        changes = {}
        for name in runs[0].facts[index]:
            values = [run.facts[index][name] for run in runs]
            if values != previous.get(name):
                changes[name] = values[0] if len(set(values)) == 1 else values
            previous[name] = values
        boot_s = [run.boot_s[index] for run in runs]
        steps.append(Step(step.do, step.seconds, boot_s if any(boot_s) else [], changes))
    totals = {name: [run.totals[name] for run in runs] for name in runs[0].totals}
    return msgspec.structs.replace(history, steps=steps, totals=totals)


class _Dumper(yaml.SafeDumper):
    """Writes a list of numbers on one line."""

    def represent_list(self, items: list) -> yaml.Node:
        has_numbers = all(isinstance(item, int | float) for item in items)
        return self.represent_sequence("tag:yaml.org,2002:seq", items, flow_style=has_numbers)


_Dumper.add_representer(list, _Dumper.represent_list)


def to_text(history: History) -> str:
    """Return a history as its file has it."""
    return yaml.dump(msgspec.to_builtins(history), Dumper=_Dumper, sort_keys=False, width=200)


def path_of(seed: int) -> Path:
    """Return the file of a seed."""
    return RECORDED / f"{seed:03}.yaml"


def recorded_seeds() -> list[int]:
    """Return the seeds that have a file."""
    return sorted(int(path.stem) for path in RECORDED.glob("*.yaml"))


def read_history(seed: int) -> History:
    """Return the recorded history of a seed."""
    return msgspec.yaml.decode(path_of(seed).read_bytes(), type=History)
