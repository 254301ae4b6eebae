"""A base class that takes the place of `DockerContainer` below the Kafka classes."""

import re
from types import FunctionType
from typing import Any, ClassVar, NoReturn, Self, override

from testcontainers.core.container import DockerContainer

from minikafka.cluster.sync import Cluster
from minikafka.testcontainers.container_settings import HOST, needs_docker_error
from minikafka.testcontainers.local_container import LocalContainer


class WithoutDocker(DockerContainer):
    """Overrides the methods of `DockerContainer` that call the Docker client."""

    _container: Any

    has_races: ClassVar[bool] = False
    """True with `pytest --kafka-races`."""

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        # The constructor connects to Docker. Run a copy of it that sees no client, because a
        # patch of its module would also affect containers that other threads create.
        original = DockerContainer.__init__
        names = {**original.__globals__, "DockerClient": lambda **_: None}
        copy = FunctionType(original.__code__, names, None, original.__defaults__, original.__closure__)
        copy.__kwdefaults__ = original.__kwdefaults__
        copy(self, *args, **kwargs)

    @property
    def cluster(self) -> Cluster:
        """The running `minikafka.Cluster`, with its faults, waits and records."""
        return self._running_container().cluster

    @override
    def start(self) -> Self:
        """Choose the ports. The broker starts when it gets the start script, as in Docker."""
        if hasattr(self, "_configure"):  # since testcontainers 4.4.1
            self._configure()
        if getattr(self, "_network", None) or self._kwargs.get("network"):
            raise needs_docker_error("a Docker network")
        if isinstance(getattr(self, "wait_for", None), re.Pattern):
            # A custom line of Kafka's log would never appear, and the broker is ready anyway.
            self.wait_for = re.compile("started")
        script = getattr(self, "TC_START_SCRIPT", "")
        command = str(self._command or "")
        WithoutDocker.stop(self)
        self._container = LocalContainer(
            self.image,
            self.env,
            self.ports,
            script_path=script,
            redpanda_port=getattr(self, "redpanda_port", None),
            registry_port=getattr(self, "schema_registry_port", None),
            races=self.has_races,
        )
        for source, mount in self.volumes.items():
            self._container.mount(source, mount["bind"])
        for transfer in getattr(self, "_transferable_specs", ()):
            self._transfer_into_container(*transfer)
        if script not in command:
            self._container.start_broker(command)
        return self

    @override
    def stop(self, force: bool = True, delete_volume: bool = True) -> None:
        """Stop the broker and discard its data."""
        if self._container is not None:
            self._container.remove()

    @override
    def get_container_host_ip(self) -> str:
        """Return the host name at which clients reach the broker."""
        return HOST

    @override
    def get_exposed_port(self, port: int) -> int:
        """Return the port on this machine for a port of the container."""
        return self._running_container().host_port(port)

    @override
    def get_docker_client(self) -> NoReturn:
        """Raise NotImplementedError, because there is no Docker client."""
        raise needs_docker_error("get_docker_client()")

    @override
    def get_container_info(self) -> NoReturn:
        """Raise NotImplementedError, because there is no container to inspect."""
        raise needs_docker_error("get_container_info()")

    @override
    def exec(self, command: object) -> NoReturn:
        """Raise NotImplementedError, because there is no container to run a command in."""
        raise needs_docker_error("exec()")

    def _running_container(self) -> LocalContainer:
        if not isinstance(self._container, LocalContainer):
            raise RuntimeError("the container is not started: call start() or use `with`")
        return self._container
