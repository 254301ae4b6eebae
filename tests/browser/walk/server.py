"""`minikafka up` of any installation, which can start again at the same address, and its HTTP API."""

from __future__ import annotations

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

from tests.browser.walk.account import SEARCH, first_topics
from tests.support.patience import PATIENCE_S


class Refused(AssertionError):
    """The API has answered with an error."""


@dataclass
class State:
    """What the API reports. `topics` is None if it answers that it does not know them."""

    brokers: list[dict[str, Any]]
    topics: dict[str, dict[str, Any]] | None


class Server:
    def __init__(self, command: Sequence[str], folder: str, client: httpx.Client) -> None:
        self._command, self._folder, self._client = command, folder, client
        self._process: subprocess.Popen[str] | None = None
        self.url = str(client.base_url)

    def start(self) -> None:
        options = ["--no-project-file", "--port=0", f"--http-port={self._client.base_url.port}"]
        options += [f"--topic={name}:{len(topic.records)}:{topic.replicas}" for name, topic in first_topics().items()]
        variables = {name: value for name, value in os.environ.items() if not name.startswith(("KAFKA_", "MINIKAFKA_"))}
        with Path(self._folder, "log").open("w+") as log:
            self._process = subprocess.Popen(
                [*self._command, "up", *options],
                cwd=self._folder,
                env={**variables, "XDG_STATE_HOME": self._folder},
                stdout=subprocess.PIPE,
                stderr=log,
                text=True,
            )
            if not any(line.startswith("http=") for line in self._process.stdout):
                log.seek(0)
                raise RuntimeError(f"the cluster has not started: {log.read()}")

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
        listing = self._client.get("/v1/topics")
        if listing.status_code == httpx.codes.SERVICE_UNAVAILABLE:
            return State(brokers, None)
        names = [topic["name"] for topic in listing.raise_for_status().json()["topics"]]
        return State(brokers, {name: self.ask("GET", f"topics/{name}") for name in names})

    def search(self, topic: str) -> dict[str, Any]:
        """Return the result of a fresh search with the question of the second tab."""
        return self.post(f"topics/{topic}/search", text=SEARCH, limit=1_000)


@contextmanager
def running_server(command: Sequence[str]) -> Iterator[Server]:
    with TemporaryDirectory() as folder, socket.socket() as reservation:
        # While this socket is bound, the system gives its port to no other walk, even between two runs of `up`.
        reservation.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        reservation.bind(("127.0.0.1", 0))
        url = f"http://127.0.0.1:{reservation.getsockname()[1]}"
        with httpx.Client(base_url=url, timeout=PATIENCE_S, trust_env=False) as client:
            server = Server(command, folder, client)
            try:
                server.start()
                yield server
            finally:
                server.stop()
