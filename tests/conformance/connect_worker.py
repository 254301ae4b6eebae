"""Runs a worker of Kafka Connect, with the connectors of `FileLines.java`."""

import json
import re
import subprocess
import urllib.request
from collections.abc import Mapping
from pathlib import Path
from types import TracebackType
from typing import Any, Self

from tests.conformance.kafka import fetch_jars
from tests.conformance.test_java_share_consumer import JVM
from tests.support.patience import until
from tests.support.processes import free_ports

__all__ = ["ConnectWorker", "connectors"]

PROGRAM = Path(__file__).with_name("FileLines.java")
SERVICES = {
    "org.apache.kafka.connect.source.SourceConnector": "FileLines$Source",
    "org.apache.kafka.connect.sink.SinkConnector": "FileLines$Sink",
}
STRINGS = "org.apache.kafka.connect.storage.StringConverter"
COMPLAINT = re.compile(r"\[.*?\] (WARN|ERROR) (\S+) - (.*)")


def connectors(folder: Path) -> dict[str, dict[str, object]]:
    """Return the configs of a connector from `given` to the topic `lines`, and one to `copied`."""
    return {
        "reader": {
            "connector.class": "FileLines$Source", "tasks.max": 1,
            "file": folder / "given", "topic": "lines",
        },
        "writer": {
            "connector.class": "FileLines$Sink", "tasks.max": 1,
            "file": folder / "copied", "topics": "lines",
        },
    }  # fmt: skip


class ConnectWorker:
    """One worker; it ends with the `with` block.

    Args:
        folder: for the connectors, its configs, its offsets and its log.
        distributed: take connectors from `create`; otherwise it has those of `connectors`.
        config: further configs of the worker.
    """

    def __init__(
        self, bootstrap_servers: str, folder: Path, *, distributed: bool, config: Mapping[str, object]
    ) -> None:
        self._folder = folder
        [port] = free_ports(1)
        self._url = f"http://127.0.0.1:{port}"
        settings = {
            "bootstrap.servers": bootstrap_servers,
            "listeners": self._url,
            "key.converter": STRINGS,
            "value.converter": STRINGS,
            "plugin.discovery": "service_load",
            "offset.flush.interval.ms": 500,
            **config,
        }
        files = [self._write("worker", settings)]
        if distributed:
            command = "org.apache.kafka.connect.cli.ConnectDistributed"
        else:
            command = "org.apache.kafka.connect.cli.ConnectStandalone"
            files += [self._write(name, {"name": name, **each}) for name, each in connectors(folder).items()]
        libs = fetch_jars(artifact="connect-runtime")
        classes = _compiled(libs, folder / "classes")
        with (folder / "log").open("wb") as log:
            self._process = subprocess.Popen(
                ["java", *JVM, "-cp", f"{libs}/*:{classes}", command, *map(str, files)], stdout=log, stderr=log
            )

    def create(self) -> None:
        """Create the connectors of a distributed worker, as soon as it answers."""
        until(lambda: "Kafka Connect started" in self.log, "the worker does not start")
        for name, config in connectors(self._folder).items():
            self._ask("PUT", f"/connectors/{name}/config", config)

    def states(self) -> list[str]:
        """Return the states of all connectors and tasks."""
        states = []
        for name in connectors(self._folder):
            found = self._ask("GET", f"/connectors/{name}/status")
            states += [each["state"] for each in (found["connector"], *found["tasks"])]
        return states

    @property
    def log(self) -> str:
        """What it has logged."""
        return (self._folder / "log").read_text(errors="replace")

    def complaints(self, level: str) -> list[str]:
        """Return its log messages of a level, WARN or ERROR, each with its logger."""
        found = [COMPLAINT.match(line) for line in self.log.splitlines()]
        return [f"{each[2]}: {each[3]}" for each in found if each and each[1] == level]

    def __enter__(self) -> Self:
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        self._process.terminate()
        try:
            self._process.wait(60)
        except subprocess.TimeoutExpired:
            self._process.kill()
            self._process.wait()

    def _write(self, name: str, settings: Mapping[str, object]) -> Path:
        file = self._folder / f"{name}.properties"
        file.write_text("".join(f"{key}={value}\n" for key, value in settings.items()))
        return file

    def _ask(self, method: str, path: str, body: Mapping[str, object] | None = None) -> Any:
        request = urllib.request.Request(
            self._url + path,
            None if body is None else json.dumps(body, default=str).encode(),
            {"Content-Type": "application/json"},
            method=method,
        )
        with urllib.request.urlopen(request, timeout=120) as response:
            return json.loads(response.read())


def _compiled(libs: Path, classes: Path) -> Path:
    """Compile the connectors, and list them where Connect looks for plugins."""
    services = classes / "META-INF" / "services"
    services.mkdir(parents=True)
    for service, name in SERVICES.items():
        (services / service).write_text(f"{name}\n")
    jars = libs / "*"
    subprocess.run(["javac", "-cp", str(jars), "-d", str(classes), str(PROGRAM)], check=True)
    return classes
