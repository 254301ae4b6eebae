"""The commands of the built-in experiments. Their options override settings in a TOML file."""

import tomllib
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from minikafka.bench.clients.client_configs import CommitPolicy
from minikafka.bench.file.built_in_files import built_in_experiment_files
from minikafka.bench.file.changed_settings import describe_changed_settings
from minikafka.bench.file.sweep import parse_and_expand_sweep, parse_override_value
from minikafka.bench.sweep_run import RunOptions
from minikafka.cli.arguments.parsing import is_whole_number, parse_choice, parse_key_value_pairs
from minikafka.cli.experiments.bench import OutputOptions, print_results_and_write_reports, run_experiment_file
from minikafka.cli.terminal.failures import translate_errors

_CLIENTS = ("aiokafka", "confluent-kafka", "kafka-python")
_FAULTS = ("kill", "power", "pause", "isolate", "cut-in", "cut-out", "alone")
_PRODUCER_KEYS = {"sweep.producers.config.acks": "acks", "producers.client": "client", "producers.rate": "rate"}
_FAILOVER_KEYS = {
    "sweep.unclean elections": "unclean",
    "sweep.client": "client",
    "rounds": "faults",
    "producers.rate": "rate",
}
_KEYS: dict[str, dict[str, str]] = {
    "failover": {
        **_FAILOVER_KEYS,
        "sweep.cluster.config.min.insync.replicas": "min_insync_replicas",
        "sweep.fault": "fault",
        "sweep.target": "target",
        "sweep.idempotence": "idempotence",
    },
    "unclean": _FAILOVER_KEYS,
    "slow-follower": {**_PRODUCER_KEYS, "faults.measure.seconds": "seconds"},
    "rolling-restart": {**_PRODUCER_KEYS, "sweep.brokers are": "how"},
    "coordinator": {"consumers.client": "client", "rounds": "faults"},
    "rebalance": {"sweep.protocol": "protocol"},
    "commit-frequency": {
        "producers.client": "client",
        "consumers.client": "client",
        "producers.rate": "rate",
        "faults.crash.repeat": "crashes",
        "topics.minikafka-bench-backlog.records": "records",
        "cluster.bootstrap_servers": "bootstrap",
    },
}
"""For each experiment, the keys of its file that take the value of a flag, and that flag."""
_CHOICES: dict[str, dict[str, str | int]] = {
    "acks": {"0": "0", "1": "1", "all": "all", "-1": "all"},
    "client": {name: name for name in _CLIENTS},
    "defaults": {name: name for name in ("minikafka", "kafka")},
    "fault": {**{name: name for name in _FAULTS}, "crash": "kill"},
    "how": {"shutdown": "shut down", "kill": "killed", "crash": "killed"},
    "idempotence": {"on": "on", "off": "off"},
    "min_insync_replicas": {"1": 1, "2": 2, "3": 3},
    "protocol": {name: name for name in ("eager", "cooperative", "consumer")},
    "target": {name: name for name in ("leader", "controller", "both")},
    "unclean": {"on": "on", "off": "off"},
}
"""The words that a flag accepts, and their values in the file. A sweep takes several words."""


def read_experiment_title(file: Path) -> str:
    """Return the question of a built-in experiment."""
    return str(tomllib.loads(file.read_text("utf-8"))["title"])


def parse_set_options(settings: Sequence[str]) -> dict[str, Any]:
    """Return the values of `--set`; raise ValueError."""
    return {key: parse_override_value(text) for key, text in parse_key_value_pairs("--set", settings).items()}


def run_built_in_experiment(
    seed: int,
    settings: Sequence[str],
    output: OutputOptions,
    options: RunOptions,
    name: str,
    flags: Mapping[str, Any],
) -> int:
    """Run a built-in experiment with the values of its own flags; return the exit code."""
    command = f"minikafka bench {name}"
    file = built_in_experiment_files()[name]
    with translate_errors(command):
        derived = _DERIVED[name](flags) if name in _DERIVED else {}
        plain = {
            key: _parse_flag_value(flag, flags[flag], is_list=key.startswith("sweep."))
            for key, flag in (_KEYS[name] | {"cluster.defaults": "defaults"}).items()
            if flags[flag] is not None
        }
        # Later changes win: `--config` replaces a sweep of the same config.
        changes = {"seed": seed, **plain, **derived, **parse_set_options(settings)}
    results = run_experiment_file(command, file, changes, output, options)
    sweep = parse_and_expand_sweep(file.read_text("utf-8"), file, changes)
    changed_settings = describe_changed_settings(sweep)
    for row in results.rows:
        row.explanations += changed_settings
    if name == "commit-frequency":
        title = f"records between two commits at {flags['rate']}/s"
        spans = _records_per_commit_by_policy(flags)
        for row in results.rows:
            row.add_given_figure(title, spans.get(row.setting["commit"]))
    return print_results_and_write_reports(command, results, output)


def _parse_flag_value(flag: str, raw_value: Any, *, is_list: bool = False) -> Any:
    """Return the value of a flag in the file; for `A,B`, the list of the distinct values."""
    if is_list:
        return list(dict.fromkeys(_parse_flag_value(flag, word) for word in raw_value.split(",")))
    if (choices := _CHOICES.get(flag)) is None:
        return raw_value
    return choices[parse_choice(f"--{flag.replace('_', '-')}", raw_value.strip(), list(choices))]


def _failover_settings_from_flags(flags: Mapping[str, Any]) -> dict[str, Any]:
    for word in flags["fault"].split(",") if flags["processes"] else ():
        parse_choice("--fault with --processes", word.strip(), ("kill", "pause", "crash"))
    faults, targets, idempotence = (
        _parse_flag_value(flag, flags[flag], is_list=True) for flag in ("fault", "target", "idempotence")
    )
    default = "all" if "on" in idempotence else "0,1,all"
    acks = _parse_flag_value("acks", flags["acks"] or default, is_list=True)
    if "alone" in faults and targets != ["leader"]:
        raise ValueError("--fault alone needs --target leader")
    if "on" in idempotence and acks != ["all"]:
        raise ValueError("--idempotence on needs --acks all")
    changes = {"sweep.producers.config.acks": acks, "faults.lag.latency": flags["lag"] / 1000}
    for name, value in parse_key_value_pairs("--config", flags["config"] or ()).items():
        changes[f"cluster.config.{name}"] = value
    if flags["processes"]:
        changes |= {"cluster.processes": True, "faults.lag.repeat": 0, "faults.heal.repeat": 0}
    return changes


def _unclean_settings_from_flags(flags: Mapping[str, Any]) -> dict[str, Any]:
    fault = parse_choice("--fault", flags["fault"].strip(), ("kill", "power", "crash"))
    return {} if fault == "power" else {"faults.strike.mode": "kill"}


def _slow_follower_settings_from_flags(flags: Mapping[str, Any]) -> dict[str, Any]:
    changes = {}
    names = []
    for text in flags["delay"].split(","):
        if not is_whole_number(text.strip()) or (delay_ms := int(text)) > 900:
            raise ValueError(f"--delay must be 0 to 900 ms, for example 0,50,200, not {text!r}")
        names.append(f"{delay_ms} ms away" if delay_ms else "quick")
        link = {"do": "set_link", "a": "leader", "b": "follower", "latency": delay_ms / 1000}
        changes[f"choices.one follower.{names[-1]}"] = {"faults.slow": link}
    return {**changes, "sweep.one follower": [*names, "cut off"]}


def _coordinator_settings_from_flags(flags: Mapping[str, Any]) -> dict[str, Any]:
    return {
        "sweep.consumers.commit": list(_parse_commit_policies(flags["commit"])),
        "consumers.work_ms": 1000 / flags["rate"],
        "topics.orders.records": min(flags["rate"], 1_000) * 30 * (flags["faults"] + 1),
    }


def _commit_frequency_settings_from_flags(flags: Mapping[str, Any]) -> dict[str, Any]:
    spans = _records_per_commit_by_policy(flags)
    changes: dict[str, Any] = {"sweep.commit": list(spans)}
    for name, records in spans.items():
        span_s = max(0.5, records / flags["rate"])
        choice = {"consumers.commit": name, "faults.crash.after": [span_s, 2 * span_s]}
        changes[f"choices.commit.{name}"] = choice
    after_speed = ("consumers.fast.stop", "producers.start", "faults.speed.seconds")
    join_s = 0.5 if flags["defaults"] == "minikafka" else 3.5  # covers group.initial.rebalance.delay.ms
    return changes | {"warm_up": join_s} | dict.fromkeys(after_speed, flags["seconds"] + join_s)


_DERIVED = {
    "failover": _failover_settings_from_flags,
    "unclean": _unclean_settings_from_flags,
    "slow-follower": _slow_follower_settings_from_flags,
    "coordinator": _coordinator_settings_from_flags,
    "commit-frequency": _commit_frequency_settings_from_flags,
}
"""Functions that return the further changes of a file, which are computed from the flags."""


def _records_per_commit_by_policy(flags: Mapping[str, Any]) -> dict[str, int]:
    """Return the number of records between two commits, for each word of `--commit`."""
    return {
        name: rule.every or max(1, flags["rate"] * rule.interval_ms // 1000)
        for name, rule in _parse_commit_policies(flags["commit"]).items()
    }


def _parse_commit_policies(text: str) -> dict[str, CommitPolicy]:
    try:
        return {word.strip(): CommitPolicy.parse(word) for word in text.split(",")}
    except ValueError as error:
        raise ValueError(f"--{error}") from None
