"""Stands in for Docker's object of a running container: its ports, files and log."""

import io
import posixpath
import shutil
import tarfile
import tempfile
import weakref
from collections.abc import Mapping
from contextlib import ExitStack
from pathlib import Path
from typing import IO, Any, NoReturn

from minikafka.broker.net.listening import bind_sockets
from minikafka.cluster.internals import brokers_of
from minikafka.cluster.sync import Cluster, async_cluster_and_thread_of
from minikafka.testcontainers.container_settings import (
    broker_settings,
    kafka_release_of_image,
    needs_docker_error,
    parse_exported_variables,
    with_listeners_on_host_ports,
)

# testcontainers and its users wait for these lines of Kafka and Redpanda.
_READY_LOG = """\
minikafka: [KafkaServer id={broker}] started (kafka.server.KafkaServer)
minikafka: [KafkaRaftServer nodeId={broker}] Kafka Server started (kafka.server.KafkaRaftServer)
minikafka: Started Kafka API server
minikafka: Successfully started Redpanda!
"""
_DATA_FOLDERS = ("/var/lib/kafka", "/var/lib/redpanda", "/tmp/kafka-logs")
_FROZEN_REGISTRY_S = 86_400.0
_REDPANDA_RELEASE = "3.9"
"""Redpanda's versions are not Kafka's. This is the last release that accepts old clients."""


class LocalContainer:
    """One broker in this process, with a temporary folder for the files of the container.

    Args:
        ports: the exposed ports, each with its port on this machine, or None for a free one.
        script_path: the broker starts when this file arrives.
        redpanda_port, registry_port: None for an image of Kafka.
    """

    def __init__(
        self,
        image: str,
        variables: Mapping[str, object],
        ports: Mapping[Any, Any],
        *,
        script_path: str,
        redpanda_port: int | None,
        registry_port: int | None,
        races: bool = False,
    ) -> None:
        self._races = races
        self.status = "running"
        self._variables = {name: str(value) for name, value in variables.items()}
        if redpanda_port is None:
            self._release = kafka_release_of_image(image)
        else:
            self._release = _REDPANDA_RELEASE
            self._variables["KAFKA_LISTENERS"] = f"PLAINTEXT://:{redpanda_port}"
        self._script_path = script_path
        self._registry_port = registry_port
        self._cluster: Cluster | None = None
        self._served: set[int] = set()
        self._root = Path(tempfile.mkdtemp(prefix="minikafka-"))
        self.id = self.short_id = self.name = self._root.name
        self._reserved = ExitStack()
        self._ports = {
            _port_number(port): _port_number(given) if given else self._reserve_free_port()
            for port, given in ports.items()
        }

    @property
    def cluster(self) -> Cluster:
        """The cluster; raises RuntimeError before `start_broker`."""
        if self._cluster is None:
            raise RuntimeError(f"the broker is not started: it waits for {self._script_path}")
        return self._cluster

    def host_port(self, port: int | str) -> int:
        """Return the port on this machine for an exposed port."""
        number = _port_number(port)
        if number not in self._ports:
            raise ValueError(f"port {port} is not exposed: call with_exposed_ports({port})")
        if self._cluster is not None and number not in self._served:
            raise needs_docker_error(f"port {port}, which is not a Kafka listener,")
        return self._ports[number]

    def mount(self, source: str, target: str) -> None:
        """Copy a mounted file or folder, such as a keystore, to the container's files."""
        if target.startswith(_DATA_FOLDERS) or not Path(source).exists():
            self.remove()
            raise needs_docker_error(f"the volume at {target}")
        if Path(source).is_dir():
            shutil.copytree(source, self._host_path(target), dirs_exist_ok=True)
        else:
            shutil.copyfile(source, self._host_path(target))

    def put_archive(self, path: str, data: bytes | IO[bytes]) -> bool:
        """Store the files of a tar archive, and start the broker if one is the start script."""
        content = data if isinstance(data, bytes) else data.read()
        with tarfile.open(fileobj=io.BytesIO(content)) as archive:
            for member in archive:
                if file := archive.extractfile(member):
                    self._host_path(f"{path}/{member.name}").write_bytes(file.read())
        script = self._host_path(self._script_path)
        if self._cluster is None and script.exists():
            self.start_broker(script.read_text("utf-8"))
        return True

    def start_broker(self, start_script: str) -> None:
        """Start the broker that a start script would start."""
        try:
            self._cluster = self._new_cluster(start_script)
            self._reserved.close()
            self._cluster.start()
        except BaseException:
            self.remove()
            raise

    def logs(self, *, stdout: bool = True, **_: object) -> bytes:
        """Return the lines which say that the broker is ready."""
        if self._cluster is None or not stdout:
            return b""
        return _READY_LOG.format(broker=self._cluster.brokers[0]).encode()

    def pause(self) -> None:
        """Freeze the broker; its connections stay open."""
        if self._registry_port is not None:
            self.cluster.fail_schema_registry(delay=_FROZEN_REGISTRY_S)
        self.cluster.pause(self.cluster.brokers[0])
        self.status = "paused"

    def unpause(self) -> None:
        """Let the frozen broker continue."""
        self.cluster.resume(self.cluster.brokers[0])
        if self._registry_port is not None:
            self.cluster.heal_schema_registry()
        self.status = "running"

    def reload(self) -> None:
        """Do nothing, because `status` is always current."""

    def remove(self, **_: object) -> None:
        """Stop the broker and delete the files. Further calls have no effect."""
        self.status = "exited"
        self._reserved.close()
        if self._cluster is not None:
            self._cluster.close()
        shutil.rmtree(self._root, ignore_errors=True)

    def __getattr__(self, name: str) -> NoReturn:
        if name.startswith("_"):
            raise AttributeError(name)
        raise needs_docker_error(f"`{name}` of the wrapped container")

    def _new_cluster(self, script: str) -> Cluster:
        settings = broker_settings(self._variables | parse_exported_variables(script), self._root)
        config = with_listeners_on_host_ports(settings.config, self._ports, self._assign_host_port_to_listener)
        cluster = Cluster(
            1,
            config,
            version=self._release,
            users=settings.users or None,
            races=self._races,
            schema_registry=self._registry_port is not None and self._assign_host_port_to_listener(self._registry_port),
        )
        if settings.cluster_id:
            brokers_of(async_cluster_and_thread_of(cluster)[0]).cluster_id = settings.cluster_id
        # Many suites never stop their container, and rely on testcontainers to clean up at exit.
        weakref.finalize(async_cluster_and_thread_of(cluster)[0], shutil.rmtree, self._root, ignore_errors=True)
        return cluster

    def _assign_host_port_to_listener(self, port: int) -> int:
        self._served.add(port)
        return self._ports.get(port) or self._reserve_free_port()

    def _reserve_free_port(self) -> int:
        """Reserve a port until the broker starts, because the start script needs its number."""
        reserved = [self._reserved.enter_context(bound) for bound in bind_sockets("127.0.0.1", 0)]
        return int(reserved[0].getsockname()[1])

    def _host_path(self, path: str) -> Path:
        """Return the place for a file of the container, and create its folder."""
        file = self._root / posixpath.normpath(f"/{path}").lstrip("/")
        file.parent.mkdir(parents=True, exist_ok=True)
        return file


def _port_number(port: int | str) -> int:
    return int(str(port).removesuffix("/tcp"))
