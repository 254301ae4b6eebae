"""Names the program that has a port which a cluster needs."""

import os
from collections.abc import Collection

import psutil

from minikafka.cli.discovery.project_state import running_clusters
from minikafka.cli.discovery.start_request import format_command_in
from minikafka.system import ProcessFamily, tcp_connections


def describe_port_owner(ports: Collection[int]) -> str:
    """Return a sentence to append to a message; empty if the owner is hidden from this user."""
    clusters = {cluster.process_id: cluster for cluster in running_clusters()}
    others = [number for number in psutil.pids() if number != os.getpid()]
    # On macOS, only root can list the sockets of all processes at once.
    for number in (*clusters, *reversed(others)):
        with ProcessFamily.suppress_exited_process_errors():
            process = psutil.Process(number)
            taken = [
                connection.laddr.port
                for connection in tcp_connections(process)
                if connection.status == psutil.CONN_LISTEN and connection.laddr.port in ports
            ]
            if taken and number in clusters:
                directory = clusters[number].directory
                if clusters[number].is_foreground:
                    return f". Port {min(taken)} belongs to the foreground cluster of {directory} (process {number})"
                return (
                    f". Port {min(taken)} belongs to the cluster of {directory}; to stop it, run: "
                    + format_command_in(directory, "minikafka down")
                )
            if taken:
                return f". Port {min(taken)} belongs to {process.name()} (process {number})"
    return ""
