"""A broker of a release that keeps its metadata in ZooKeeper, with that ZooKeeper.

Counterpart: `kafka.Kafka` and `org.apache.zookeeper.server.ZooKeeperServerMain`.
"""

import socket
import subprocess
import tempfile
import time
from pathlib import Path

from tests.conformance.kafka import POLL_S, START_DEADLINE_S, ApacheKafka, KafkaFailedError, fetch_jars, free_ports

__all__ = ["ZooKeeperKafka"]

ZOOKEEPER = 0
"""The key of ZooKeeper among the processes and ports; brokers have positive ids."""


class ZooKeeperKafka(ApacheKafka):
    """One broker with ZooKeeper, for Apache Kafka 2.8 to 3.2; otherwise the same as `ApacheKafka`."""

    def __init__(
        self,
        config: dict[str, object] | None = None,
        java_options: tuple[str, ...] = ("-Xms256m", "-Xmx512m"),
        version: str = "2.8.2",
    ) -> None:
        super().__init__(1, config, java_options, version)

    def start(self) -> None:
        """Start ZooKeeper, then the broker; return when the broker serves clients."""
        libs = fetch_jars(self.version)
        self._dir = Path(tempfile.mkdtemp(prefix="apache-kafka-"))
        zookeeper, port = free_ports(2)
        self._ports = {ZOOKEEPER: (zookeeper, 0), 1: (port, 0)}
        self._write("zookeeper", self._zookeeper_config())
        self._write("node-1", self._broker_config())
        self._run(libs, ZOOKEEPER, "org.apache.zookeeper.server.ZooKeeperServerMain")
        self._wait_for_port(zookeeper)
        self._run(libs, 1, "kafka.Kafka")
        self._wait_ready(1)

    def _zookeeper_config(self) -> dict[str, object]:
        return {
            "dataDir": self._dir / "zookeeper",
            "clientPort": self._ports[ZOOKEEPER][0],
            "clientPortAddress": "127.0.0.1",
            "admin.enableServer": "false",
        }

    def _broker_config(self) -> dict[str, object]:
        return {
            "broker.id": 1,
            "listeners": f"PLAINTEXT://127.0.0.1:{self._ports[1][0]}",
            "zookeeper.connect": f"127.0.0.1:{self._ports[ZOOKEEPER][0]}",
            "log.dirs": self._dir / "data",
            "offsets.topic.replication.factor": 1,
            "transaction.state.log.replication.factor": 1,
            "transaction.state.log.min.isr": 1,
            "group.initial.rebalance.delay.ms": 0,
            **self.config,
        }

    def _write(self, name: str, config: dict[str, object]) -> None:
        text = "".join(f"{key}={value}\n" for key, value in config.items())
        (self._dir / f"{name}.properties").write_text(text)

    def _run(self, libs: Path, node: int, main_class: str) -> None:
        name = f"node-{node}" if node else "zookeeper"
        log = (self._dir / f"node-{node}.log").open("wb")
        self._logs.append(log)
        self._processes[node] = subprocess.Popen(
            self._java(libs, [main_class, str(self._dir / f"{name}.properties")]),
            stdout=log,
            stderr=subprocess.STDOUT,
            start_new_session=True,
        )

    def _wait_for_port(self, port: int) -> None:
        for _ in range(int(START_DEADLINE_S / POLL_S)):
            try:
                socket.create_connection(("127.0.0.1", port), timeout=1).close()
            except OSError:
                time.sleep(POLL_S)
            else:
                return
        raise KafkaFailedError(f"ZooKeeper does not answer:\n{self.log_text(ZOOKEEPER)}")
