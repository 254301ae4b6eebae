"""Keeps the record of a started cluster current, from which commands take its addresses."""

import os
from typing import Any

import msgspec
from msgspec.structs import replace

from minikafka.cli.discovery.project_state import ProjectState, RecordedCluster
from minikafka.cli.discovery.start_request import StartRequest
from minikafka.cli.serving.installation import installation_fingerprint
from minikafka.cli.serving.run_command import choose_local_listener_name, client_properties
from minikafka.cli.serving.up import StartedCluster, format_connection_properties
from minikafka.cli.serving.without_docker import routes_to_listener
from minikafka.cluster.internals import brokers_of
from minikafka.core.base.addresses import format_host_port

POLL_S = 0.1
"""The time between two updates of the record, and between two looks for the questions of commands."""


class ClusterRecorder:
    """Writes the record of the cluster in this process. The first `update` creates the file."""

    def __init__(self, state: ProjectState, request: StartRequest, started: StartedCluster) -> None:
        self._state = state
        self._cluster = cluster = started.cluster
        self._listener = choose_local_listener_name(cluster) or cluster.listeners[0]
        security = client_properties(cluster, self._listener, request.options.command)
        if security:
            state.write_file_atomically(state.client_settings, security.encode())
        self.record = RecordedCluster(
            output=format_connection_properties(started),
            options=msgspec.to_builtins(request.options),
            process_id=os.getpid(),
            bootstrap_servers="",
            http_url=started.http_url,
            registry_url=started.registry_url,
            token=started.token,
            command_config=str(state.client_settings) if security else None,
            directory=os.getcwd(),
            cluster_id=brokers_of(cluster).cluster_id,
            installation=installation_fingerprint(),
            typed=request.typed,
            is_foreground=state.is_foreground,
            console_url=started.console_url,
        )

    def update(self, **fields: Any) -> None:
        """Change these fields, and follow the brokers that are added, or restarted on another port."""
        routes = routes_to_listener(self._cluster, self._listener)
        servers = ",".join(
            format_host_port(*routes[address]) if address in routes else address
            for address in self._cluster.addresses(self._listener).split(",")
        )
        _, _, later_lines = self.record.output.partition("\n")
        output = f"bootstrap.servers={self._cluster.bootstrap_servers}\n{later_lines}"
        record = replace(self.record, output=output, bootstrap_servers=servers, routes=routes, **fields)
        if record != self.record:
            self.record = record
            self._state.write_file_atomically(self._state.record, msgspec.json.encode(record))
