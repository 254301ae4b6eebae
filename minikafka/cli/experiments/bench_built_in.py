"""The commands of the built-in experiments. Their options override settings in a TOML file."""

from __future__ import annotations

import tomllib
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

import msgspec

from minikafka.bench.clients.client_configs import CommitPolicy
from minikafka.bench.figures import format_metric, metric_paths_by_column_title
from minikafka.bench.file.built_in_files import built_in_experiment_files
from minikafka.bench.file.sweep import parse_and_expand_sweep, parse_override_value
from minikafka.bench.results import ExperimentResults, ExperimentRow, FaultSpan
from minikafka.cli.arguments.parsing import parse_choice, parse_key_value_pairs
from minikafka.cli.experiments.bench import (
    OutputOptions,
    RunOptions,
    print_results_and_write_reports,
    run_experiment_file,
)
from minikafka.cli.terminal.failures import translate_errors
from minikafka.harness.passwords import make_password_masker, mask_passwords_in_json

_CLIENTS = ("aiokafka", "confluent-kafka", "kafka-python")
_FAULTS = ("kill", "power", "pause", "isolate", "cut-in", "cut-out", "alone", "cut")
_MIN_ISR = "cluster.config.min.insync.replicas"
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
        f"sweep.{_MIN_ISR}": "min_insync_replicas",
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
    "client": {**{name: name for name in _CLIENTS}, "confluent": "confluent-kafka"},
    "fault": {**{name: name for name in _FAULTS}, "crash": "kill"},
    "how": {"shutdown": "shut down", "kill": "killed", "crash": "killed"},
    "idempotence": {"on": "on", "off": "off"},
    "min_insync_replicas": {"1": 1, "2": 2, "3": 3},
    "protocol": {name: name for name in ("eager", "cooperative", "consumer")},
    "target": {name: name for name in ("leader", "controller", "both")},
    "unclean": {"on": "on", "off": "off"},
}
"""The words that a flag accepts, and their values in the file. A sweep takes several words."""
_UNCLEAN_SETTING = {"acks": "all", "min.insync.replicas": "1", "fault": "alone", "target": "leader"}
"""The settings that `bench failover` sweeps, and that are fixed in the file of `bench unclean`."""
_BOTH_SETTINGS_LOSE = (
    "Both settings lose records here, because the power loss destroys the only copy of the records that the last "
    "replica had not flushed. To see what unclean elections alone cost, run with --fault kill."
)
_OUTAGE_FAULTS = ("crash", "pause", "isolate", "partition")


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
            for key, flag in _KEYS[name].items()
            if flags[flag] is not None
        }
        # Later changes win: `--config` replaces a sweep of the same config.
        changes = {"seed": seed, **plain, **derived, **parse_set_options(settings)}
    results = run_experiment_file(command, file, changes, output, options)
    is_failover = name in ("failover", "unclean")
    text_columns = [f"records between two commits at {flags['rate']}/s"] if name == "commit-frequency" else []
    for row in results.rows:
        if is_failover:
            _add_failover_violations_and_columns(row)
        if name == "unclean" and any(cause.kind == "unflushed" for cause in row.causes):
            row.notes.append(_BOTH_SETTINGS_LOSE)
        elif name == "commit-frequency":
            span = _records_per_commit_by_policy(flags).get(row.setting["commit"], "-")
            row.figures[text_columns[0]] = str(span)
    content = results.as_dict() | {"python": results.versions["python"], "seed": seed}
    if is_failover:
        for data, row in zip(content["rows"], results.rows, strict=True):
            data |= _failover_json_row(row)
        return print_results_and_write_reports(
            command, results, output, content | _failover_json_metadata(results, file, changes)
        )
    content["client"] = _parse_flag_value("client", flags.get("client", "confluent-kafka"))
    columns = metric_paths_by_column_title(parse_and_expand_sweep(file.read_text("utf-8"), file, changes)[0].experiment)
    bars = next(iter(columns.items()))
    return print_results_and_write_reports(command, results, output, content, bars=bars, text_columns=text_columns)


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
        if not text.strip().isdecimal() or (delay_ms := int(text)) > 900:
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
    return changes | dict.fromkeys(after_speed, flags["seconds"] + 0.5)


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


def _fault_name(row: ExperimentRow) -> str:
    return row.setting.get("fault", "alone")


def _outage_faults(row: ExperimentRow) -> list[FaultSpan]:
    kinds = ("crash",) if _fault_name(row) == "alone" else _OUTAGE_FAULTS
    return [fault for fault in row.faults if fault.do in kinds]


def _add_failover_violations_and_columns(row: ExperimentRow) -> None:
    """Add a violation if writes should have resumed and did not, and add the further columns."""
    must_resume = int(row.settings.get(_MIN_ISR, 1)) < 3 and _fault_name(row) != "alone"
    if must_resume and any(fault.resumed_s is None for fault in _outage_faults(row)):
        row.violations.append("not-resumed")
        row.extend_sentence(["Writes did not resume during the fault."])
    row.figures.pop("failed", None)  # it comes last, so that the other columns of a pipe keep their places
    known = row.setting | row.figures
    row.figures |= {k: v for k, v in _format_failover_table_cells(row).items() if k not in known}


def _failover_json_metadata(results: ExperimentResults, file: Path, changes: Mapping[str, Any]) -> dict[str, Any]:
    """Return the keys beside `rows` that programs read from the JSON of `bench failover`."""
    first, *others = (sweep_row.experiment for sweep_row in parse_and_expand_sweep(results.source, file, changes))
    client = first.producers[0].config
    has_processes = first.cluster.processes
    has_lag = any(fault.do == "set_link" for row in results.rows for fault in row.faults)
    lag_ms = round(changes.get("faults.lag.latency", 0) * 1000) if has_lag else 0
    return {
        "benchmark": "failover",
        "clients": {
            name.removesuffix("-kafka"): version for name, version in results.versions.items() if name in _CLIENTS
        },
        "processes": has_processes,
        "records_per_second": changes["producers.rate"],
        "lag_ms": lag_ms,
        "cluster_config": {
            name: value
            for name, value in mask_passwords_in_json(first.cluster.config, make_password_masker(())).items()
            if all(other.cluster.config.get(name) == first.cluster.config[name] for other in others)
        },
        # For librdkafka, the timeout of the socket is the one that ends a request.
        "client_request_timeout_ms": client.get("socket.timeout.ms", client["request.timeout.ms"]),
        "client_metadata_max_age_ms": client["metadata.max.age.ms"],
        "plan": f"{'One process per broker' if has_processes else 'All brokers in one process'}. "
        f"Faults per row: {first.rounds}.",
        "faults": {_fault_name(row): fault.text for row in results.rows for fault in _outage_faults(row)},
    }


def _format_failover_table_cells(row: ExperimentRow) -> dict[str, str]:
    """Return the columns that programs look up by title in `bench failover` and `unclean`."""
    phases = {name: f"{v.p50:.0f}/{v.p99:.0f}" for name, v in row.latency_by_phase_ms.items()}
    return {
        **_UNCLEAN_SETTING,
        "new leader after (s)": format_metric("", row.new_leader_s),
        "new controller after (s)": format_metric("", row.new_controller_s),
        "next write after (s)": format_metric("", row.next_write_s),
        **{f"latency {phase} (ms, median/99 %)": phases.get(phase, "-") for phase in ("before", "during", "after")},
        "Kafka's promise": f"broken: {', '.join(row.violations)}" if row.violations else "kept",
        "failed": format_metric("", row.failed),
    }


def _failover_json_row(row: ExperimentRow) -> dict[str, Any]:
    """Return the keys of a row that programs read from the JSON of `bench failover`."""
    outages = _outage_faults(row)
    setting = _UNCLEAN_SETTING | row.setting

    def seconds_since_fault(name: str) -> list[float | None]:
        times = ((getattr(fault, name), fault.at_s) for fault in outages)
        return [None if time_s is None else round(time_s - at_s, 3) for time_s, at_s in times]

    spans = [
        {
            **msgspec.to_builtins(fault),
            "victim": fault.brokers[0],
            "healed_s": fault.ended_s,
            "over_s": fault.in_sync_s or row.recovered_s,
        }
        for fault in outages
    ]
    return {
        "setting": {
            "acks": int(setting["acks"].replace("all", "-1")),
            "min_insync_replicas": int(setting["min.insync.replicas"]),
            "unclean": setting["unclean elections"] == "on",
            "fault": _fault_name(row),
            "target": setting["target"],
            "client": setting["client"].removesuffix("-kafka"),
        },
        "latency_ms": {**msgspec.structs.asdict(row.latency_ms), **row.latency_by_phase_ms},
        "spans": spans,
        "failover_s": seconds_since_fault("led_s"),
        "controller_s": seconds_since_fault("controlled_s"),
        "resumed_s": seconds_since_fault("resumed_s"),
        "unavailable_s": [
            max((s.to_s - s.from_s for s in row.stalls if s.to_s >= at_s and s.from_s <= over_s), default=0.0)
            for at_s, over_s in ((fault["at_s"], fault["over_s"]) for fault in spans)
        ],
    }
