"""Serves a `Cluster` to the tests of an older Python; see `incident_plugin.py`.

The only argument is the descriptor of a connected socket, which that plugin passes on.
"""

import ast
import inspect
import socket
import sys

import rpyc

import minikafka


class ClusterService(rpyc.Service):  # type: ignore[misc]
    """What the plugin may ask for."""

    package = minikafka

    def create_cluster(self, options: str) -> minikafka.Cluster:
        """Return a cluster with the arguments of a `kafka` marker, which arrive as a literal."""
        return minikafka.Cluster(**ast.literal_eval(options))

    def is_awaited(self, name: str) -> bool:
        """Return True if this method of `AsyncCluster` is a coroutine function."""
        return inspect.iscoroutinefunction(getattr(minikafka.AsyncCluster, name, None))


if __name__ == "__main__":
    stream = rpyc.SocketStream(socket.socket(fileno=int(sys.argv[1])))
    rpyc.connect_stream(stream, ClusterService, {"allow_all_attrs": True, "sync_request_timeout": None}).serve_all()
