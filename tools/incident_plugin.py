"""A pytest plugin that gives the incidents their fixtures on a Python that is too old for minikafka.

The cluster runs in a child process on the current Python, which `--cluster-python` names. RPyC forwards each call to it
over a pair of sockets, and each predicate back. This module must run on `incidents.OLD_PYTHON`.
"""

import asyncio
import socket
import subprocess
import sys
from collections.abc import Iterator
from functools import partial
from pathlib import Path
from types import ModuleType
from typing import Any

import pytest
import rpyc

_SERVICE = pytest.StashKey[Any]()


def pytest_addoption(parser: pytest.Parser) -> None:
    """Add `--cluster-python`."""
    parser.addoption("--cluster-python", required=True, help="the interpreter that has minikafka")


def pytest_configure(config: pytest.Config) -> None:
    """Start the child process, and let `from minikafka import ...` get its names from there."""
    config.addinivalue_line("markers", "kafka: the arguments of the cluster")
    ours, theirs = socket.socketpair()
    with theirs:
        # -I, because PYTHONPATH has the packages of the old Python.
        command = [config.option.cluster_python, "-I", Path(__file__).with_name("incident_cluster.py")]
        child = subprocess.Popen([*command, str(theirs.fileno())], pass_fds=[theirs.fileno()])
    settings = {"allow_all_attrs": True, "sync_request_timeout": None}
    connection = rpyc.connect_stream(rpyc.SocketStream(ours), config=settings)
    config.add_cleanup(child.communicate)  # type: ignore[arg-type]
    config.add_cleanup(connection.close)
    config.stash[_SERVICE] = service = connection.root
    package = sys.modules["minikafka"] = ModuleType("minikafka")
    vars(package).update({name: getattr(service.package, name) for name in service.package.__all__})


@pytest.fixture
def kafka(request: pytest.FixtureRequest) -> Iterator[Any]:
    """A proxy of a running `Cluster`."""
    marker = request.node.get_closest_marker("kafka")
    with request.config.stash[_SERVICE].create_cluster(repr(marker.kwargs if marker else {})) as cluster:
        yield cluster


@pytest.fixture
def async_kafka(request: pytest.FixtureRequest, kafka: Any) -> Any:
    """The same cluster, with the methods that `AsyncCluster` awaits as coroutine functions."""
    service = request.config.stash[_SERVICE]

    class AwaitedCluster:
        def __getattr__(self, name: str) -> Any:
            member = getattr(kafka, name)
            return partial(asyncio.to_thread, member) if service.is_awaited(name) else member  # noqa: TID251

    return AwaitedCluster()
