"""`minikafka bench failover`: measures a real client while leaders and controllers fail."""

from __future__ import annotations

import json
import platform
from collections.abc import Sequence
from dataclasses import asdict, dataclass
from functools import partial
from importlib import metadata
from pathlib import Path
from typing import Any

from minikafka.bench.chart import chart_of
from minikafka.bench.failover import Run, run_setting
from minikafka.bench.failover_row import failover_row
from minikafka.bench.figures import Figures
from minikafka.bench.loads import CLIENTS, is_installed
from minikafka.bench.process_cluster import PROCESS_FAULTS
from minikafka.bench.settings import (
    CLIENT_METADATA_MAX_AGE_MS,
    CLIENT_REQUEST_TIMEOUT_MS,
    CLUSTER_CONFIG,
    FAULTS,
    TARGETS,
    Setting,
    plan_faults,
    settings_of,
)
from minikafka.cli.bench_output import bench_progress, show_rows
from minikafka.cli.failures import CommandFailed, UsageFailed
from minikafka.cli.parsing import one_of

__all__ = ["FailoverArguments", "failover"]

COMMAND = "minikafka bench failover"
PACKAGES = {
    "aiokafka": "aiokafka",
    "confluent": "confluent-kafka",
    "kafka-python": "kafka-python",
}
ALIASES = {"confluent-kafka": "confluent"}
ACKS = {"0": 0, "1": 1, "all": -1, "-1": -1}
MINS = ("1", "2", "3")
SWITCH = {"on": True, "off": False}


@dataclass(frozen=True, slots=True)
class FailoverArguments:
    """The options as typed."""

    acks: str
    min_insync_replicas: str
    unclean: str
    fault: str
    target: str
    client: str
    processes: bool
    faults: int
    rate: int
    lag_ms: int
    seed: int
    json_file: str | None
    chart_file: str | None
    command: str = COMMAND


def failover(typed: FailoverArguments) -> int:
    """Run every combination; return 1 if a result violates Kafka's guarantees, otherwise 0.

    Raises:
        UsageFailed: an option is invalid.
        CommandFailed: the client is not installed, a file cannot be written, or the cluster
            did not recover.
    """
    try:
        settings = _settings(typed)
    except ValueError as error:
        raise UsageFailed(typed.command, str(error)) from error
    for client in _clients(settings):
        if not is_installed(client):
            message = f"{client} is not installed; run: pip install {PACKAGES[client]}"
            raise CommandFailed(typed.command, message)
    try:
        for file in filter(None, (typed.json_file, typed.chart_file)):
            Path(file).open("a").close()  # fail before the benchmark, not after it
        runs = _run_all(settings, typed)
        _write(typed, runs)
    except OSError as error:  # includes TimeoutError
        file = f"cannot write {error.filename}: {error.strerror}"
        raise CommandFailed(typed.command, file if error.filename else str(error)) from error
    _show(typed, [run.figures for run in runs])
    return 1 if any(run.figures.violations for run in runs) else 0


def _settings(typed: FailoverArguments) -> list[Setting]:
    known, option = tuple(FAULTS), "--fault"
    if typed.processes:
        known, option = tuple(PROCESS_FAULTS), "--fault with --processes"
    return settings_of(
        [ACKS[each] for each in _list("--acks", typed.acks, tuple(ACKS))],
        [int(each) for each in _list("--min-insync-replicas", typed.min_insync_replicas, MINS)],
        [SWITCH[each] for each in _list("--unclean", typed.unclean, tuple(SWITCH))],
        _list(option, typed.fault, known),
        _list("--target", typed.target, tuple(TARGETS)),
        [
            ALIASES.get(each, each)
            for each in _list("--client", typed.client, (*CLIENTS, *ALIASES))
        ],
    )


def _clients(settings: Sequence[Setting]) -> list[str]:
    return list(dict.fromkeys(setting.client for setting in settings))


def _list(option: str, text: str, choices: Sequence[str]) -> list[str]:
    """Return the distinct choices of `A,B`."""
    return list(
        dict.fromkeys(one_of(option, each.strip(), choices) for each in text.split(","))
    )


def _run_all(settings: Sequence[Setting], typed: FailoverArguments) -> list[Run]:
    plan = plan_faults(typed.seed, typed.faults)
    with bench_progress(len(settings) * typed.faults, "faults") as advance:
        return [
            run_setting(
                setting,
                plan,
                rate=typed.rate,
                lag_ms=typed.lag_ms,
                seed=typed.seed,
                processes=typed.processes,
                advance=partial(advance, setting.name),
            )
            for setting in settings
        ]


# --- results --------------------------------------------------------------------------------


def _write(typed: FailoverArguments, runs: Sequence[Run]) -> None:
    if typed.json_file is not None:
        text = json.dumps(_report(typed, runs), indent=2)
        Path(typed.json_file).write_text(f"{text}\n", "utf-8")
    if typed.chart_file is not None:
        title = "What does a producer notice if a broker fails?"
        Path(typed.chart_file).write_text(chart_of(runs, title), "utf-8")


def _report(typed: FailoverArguments, runs: Sequence[Run]) -> dict[str, Any]:
    faults = dict.fromkeys(run.figures.setting.fault for run in runs)
    return {
        "benchmark": "failover",
        "clients": {
            client: metadata.version(PACKAGES[client])
            for client in _clients([run.figures.setting for run in runs])
        },
        "processes": typed.processes,
        "python": platform.python_version(),
        "seed": typed.seed,
        "records_per_second": typed.rate,
        "lag_ms": typed.lag_ms,
        "cluster_config": CLUSTER_CONFIG,
        "client_request_timeout_ms": CLIENT_REQUEST_TIMEOUT_MS,
        "client_metadata_max_age_ms": CLIENT_METADATA_MAX_AGE_MS,
        "plan": _plan_text(typed),
        "faults": {name: FAULTS[name] for name in faults},
        "rows": [
            {
                **run.figures.as_dict(),
                "spans": [asdict(span) for span in run.spans],
            }
            for run in runs
        ],
    }


def _plan_text(typed: FailoverArguments) -> str:
    lag = (
        f"Before each fault the leader's links to its followers get {typed.lag_ms} ms of latency "
        "each way for about half a second, so that replication lags."
        if typed.lag_ms and not typed.processes
        else "Links have no latency."
    )
    brokers = "One process per broker." if typed.processes else "All brokers in one process."
    return f"{brokers} Faults per row: {typed.faults}. {lag}"


def _show(typed: FailoverArguments, rows: Sequence[Figures]) -> None:
    title = f"Failover: seed {typed.seed}"
    show_rows(
        title, [failover_row(each) for each in rows], [_plan_text(typed), *_timeout_lines()]
    )


def _timeout_lines() -> list[str]:
    """Return the timeouts that bound the times in the table."""
    session, fetch, election = (
        f"{name} {CLUSTER_CONFIG[name] / 1000:g} s"
        for name in (
            "broker.session.timeout.ms",
            "controller.quorum.fetch.timeout.ms",
            "controller.quorum.election.timeout.ms",
        )
    )
    request_s, age_s = CLIENT_REQUEST_TIMEOUT_MS / 1000, CLIENT_METADATA_MAX_AGE_MS / 1000
    leader = f"A new leader takes about {session}; a new controller starts that time again."
    controller = f"A new controller takes {fetch}, plus up to twice {election} per split vote."
    client = f"Clients time out requests after {request_s:g} s and metadata after {age_s:g} s."
    return [leader, controller, client]
