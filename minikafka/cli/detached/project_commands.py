"""`minikafka ps` and `minikafka logs`."""

import os
import sys
from math import inf

from minikafka.cli.detached.detach import describe_foreground_cluster
from minikafka.cli.discovery.project_state import (
    ProjectState,
    RecordedCluster,
    all_projects,
    last_started_project,
    own_project,
)
from minikafka.cli.terminal.failures import CommandFailed
from minikafka.cli.terminal.output import is_stdout_terminal, print_aligned_columns, relay_text, show_fields, show_text
from minikafka.cli.terminal.running import yield_elapsed_seconds_until_timeout
from minikafka.cli.terminal.text import Harm, Health

_ANSWER_S = 10.0


def list_detached_clusters() -> int:
    """Print a row for each project's cluster that runs, or that was killed while detached."""
    rows = [
        (
            cluster.directory,
            cluster.bootstrap_servers,
            cluster.registry_url or "-",
            (cluster.token and is_stdout_terminal() and cluster.console_url) or cluster.http_url or "-",
            cluster.data_folder or "-",
            _describe_health(state, cluster),
        )
        for state in all_projects()
        if (cluster := state.recorded_cluster())
        and os.path.isdir(cluster.directory)
        and (not cluster.is_foreground or state.is_cluster_running())
    ]
    if not is_stdout_terminal():
        print_aligned_columns(("DIRECTORY", "BROKERS", "REGISTRY", "CONSOLE", "DATA", "HEALTH"), sorted(rows))
        return 0
    if not rows:
        show_text("No project has a running cluster. To start one, run: minikafka up -d")
    for number, (directory, brokers, registry, console, data, health) in enumerate(sorted(rows)):
        if number:
            show_text("")
        fields = {
            "health": Health(health) if health == "healthy" else Harm(health),
            "brokers": brokers,
            "registry": registry,
            "console": console,
            "data": "in memory" if data == "-" else data,
        }
        show_fields(directory, {name: value for name, value in fields.items() if value != "-"})
    return 0


def _describe_health(state: ProjectState, cluster: RecordedCluster) -> str:
    if cluster.is_too_old_to_repair:
        return "unknown: started by an older minikafka"
    try:
        health = state.ask(None, _ANSWER_S)
    except FileNotFoundError:  # a foreground cluster has just removed its folder
        return "exited"
    if health is None:
        return "not responding" if state.is_cluster_running() else "exited"
    problems = health.error or ", ".join(health.problems)
    return f"degraded: {problems}" if problems else "healthy"


def print_log(*, follow: bool) -> int:
    """Print the log of this project's latest start; with `follow`, until the cluster stops."""
    state = own_project() or last_started_project()
    if state is None or not state.log.exists():
        advice = describe_foreground_cluster() or "; to list all, run: minikafka ps"
        raise CommandFailed("minikafka logs", f"no detached cluster was started in this directory{advice}")
    with state.log.open(encoding="utf-8", errors="replace") as log:
        for _ in yield_elapsed_seconds_until_timeout(inf):
            is_last = not follow or not state.is_cluster_starting_or_running()
            if state.log.stat().st_size < os.lseek(log.fileno(), 0, os.SEEK_CUR):  # a restart has replaced the log
                log.seek(0)
            relay_text(sys.stdout, log.read())
            if is_last:
                break
    return 0
