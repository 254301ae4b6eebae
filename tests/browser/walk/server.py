"""`minikafka up` of any installation, which can start again at the same address, and its HTTP API."""

import os
import socket
import subprocess
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

import httpx
from confluent_kafka import Producer

from tests.browser.walk.account import GROUP, SEARCH, first_topics
from tests.support.patience import PATIENCE_S

_CONFIGS = ("offsets.topic.num.partitions=2", "transaction.state.log.num.partitions=2")
"""The walk reads every partition many times in each step."""


class Refused(AssertionError):
    """The API has answered with an error."""


@dataclass
class State:
    """What the API reports. `topics` is None if it answers that it does not know them."""

    brokers: list[dict[str, Any]]
    controllers: list[dict[str, Any]]
    topics: dict[str, dict[str, Any]] | None
    internal_partitions: list[dict[str, Any]]


class Server:
    def __init__(self, command: Sequence[str], folder: str, client: httpx.Client, controllers: int) -> None:
        self._controllers = controllers
        self._command, self._folder, self._client = command, folder, client
        self._process: subprocess.Popen[str] | None = None
        self.url = str(client.base_url)

    def start(self) -> None:
        options = ["--no-project-file", "--port=0", f"--http-port={self._client.base_url.port}"]
        options += [f"--topic={name}:{len(topic.records)}:{topic.replicas}" for name, topic in first_topics().items()]
        options += [f"--config={config}" for config in _CONFIGS]
        options += [f"--controllers={self._controllers}"] * bool(self._controllers)
        with Path(self._folder, "log").open("w+") as log:
            self._process = subprocess.Popen(
                [*self._command, "up", *options],
                cwd=self._folder,
                env=self._variables(),
                stdout=subprocess.PIPE,
                stderr=log,
                text=True,
            )
            if not any(line.startswith("http=") for line in self._process.stdout):
                log.seek(0)
                raise RuntimeError(f"the cluster has not started: {log.read()}")

    def _variables(self) -> dict[str, str]:
        variables = {name: value for name, value in os.environ.items() if not name.startswith(("KAFKA_", "MINIKAFKA_"))}
        return {**variables, "XDG_STATE_HOME": self._folder}

    def list_missed_records(self) -> subprocess.CompletedProcess[str]:
        """Run `minikafka lost --group`."""
        command = [*self._command, "lost", "--group", GROUP, "--http", self.url]
        return subprocess.run(
            command, cwd=self._folder, env=self._variables(), capture_output=True, text=True, check=False
        )

    def start_producer(self, transactional_id: str) -> Producer:
        """Return a transactional producer. Its start aborts the open transaction of its id."""
        servers = self.ask("GET", "cluster")["bootstrap_servers"]
        config = {"transactional.id": transactional_id, "transaction.timeout.ms": 900_000, "log_level": 0}
        producer = Producer({"bootstrap.servers": servers, **config})
        producer.init_transactions(PATIENCE_S)
        return producer

    def stop(self) -> None:
        if self._process is not None:
            self._process.terminate()
            self._process.communicate()
            self._process = None

    def ask(self, method: str, path: str, body: object = None) -> Any:
        response = self._client.request(method, f"/v1/{path}", json=body)
        if response.is_error:
            raise Refused(f"{method} /v1/{path} was refused: {response.status_code} {response.text}")
        return response.json()

    def post(self, path: str, **body: object) -> Any:
        return self.ask("POST", path, body or None)

    def read_state(self) -> State:
        brokers = self.ask("GET", "brokers")["brokers"]
        controllers = self.ask("GET", "cluster")["controllers"]
        listing = self._client.get("/v1/topics?internal=true")
        if listing.status_code == httpx.codes.SERVICE_UNAVAILABLE:
            return State(brokers, controllers, None, [])
        topics = [self.ask("GET", f"topics/{topic['name']}") for topic in listing.raise_for_status().json()["topics"]]
        internal = [*topic["partitions"] for topic in topics if topic["internal"]]
        return State(brokers, controllers, {each["name"]: each for each in topics if not each["internal"]}, internal)

    def search(self, topic: str) -> dict[str, Any]:
        """Return the result of a fresh search with the question of the second tab."""
        return self.post(f"topics/{topic}/search", text=SEARCH, limit=1_000, allow_open_transactions=True)


@contextmanager
def running_server(command: Sequence[str], controllers: int) -> Iterator[Server]:
    with TemporaryDirectory() as folder, socket.socket() as reservation:
        # While this socket is bound, the system gives its port to no other walk, even between two runs of `up`.
        reservation.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        reservation.bind(("127.0.0.1", 0))
        url = f"http://127.0.0.1:{reservation.getsockname()[1]}"
        with httpx.Client(base_url=url, timeout=PATIENCE_S, trust_env=False) as client:
            server = Server(command, folder, client, controllers)
            try:
                server.start()
                yield server
            finally:
                server.stop()
