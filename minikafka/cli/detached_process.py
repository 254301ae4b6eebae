"""The process of a detached cluster. It reads its options from stdin, and writes to its log."""

from __future__ import annotations

import os
import sys
from functools import partial
from pathlib import Path

import msgspec

from minikafka.cli.detach import acquire_lock
from minikafka.cli.failures import run_and_report_failures
from minikafka.cli.project_state import DetachedCluster, ProjectState
from minikafka.cli.run_command import choose_local_listener_name, client_properties
from minikafka.cli.running import run_until_signal, run_while_condition_holds
from minikafka.cli.up import (
    StartedCluster,
    format_connection_properties,
    serve_cluster,
    wait_until_data_is_deleted,
)
from minikafka.cli.up_options import TOKEN_VARIABLE, UpOptions


def main() -> int:
    """Run the cluster of the current directory until `minikafka down` or a signal."""
    return run_and_report_failures(_serve_detached_cluster)


def _serve_detached_cluster() -> int:
    project = Path.cwd()
    state = ProjectState.for_directory(project)
    acquire_lock(state.run_lock)  # the system releases it when this process has exited
    options = msgspec.json.decode(sys.stdin.buffer.read(), type=UpOptions)

    def should_keep_running() -> bool:
        # Without its directory or its state, no command could stop the cluster.
        return project.exists() and state.run_lock.exists() and not state.stop_request.exists()

    code = run_until_signal(
        run_while_condition_holds(
            should_keep_running,
            serve_cluster(options, partial(_write_state_file_and_keep_serving, state, options)),
        )
    )
    state.record.unlink(missing_ok=True)
    state.client_settings.unlink(missing_ok=True)
    return code


async def _write_state_file_and_keep_serving(
    state: ProjectState, options: UpOptions, started: StartedCluster
) -> None:
    listener = choose_local_listener_name(started.cluster, options.command)
    settings = client_properties(started.cluster, listener, options.command)
    if settings:
        state.write_file_atomically(state.client_settings, settings.encode())
    cluster = DetachedCluster(
        output=format_connection_properties(started),
        options=msgspec.to_builtins(options),
        process_id=os.getpid(),
        bootstrap_servers=started.cluster.addresses(listener),
        http_url=started.http_url,
        registry_url=started.registry_url,
        token=os.environ.get(TOKEN_VARIABLE),
        command_config=str(state.client_settings) if settings else None,
    )
    state.write_file_atomically(state.record, msgspec.json.encode(cluster))
    await wait_until_data_is_deleted(started.cluster)
