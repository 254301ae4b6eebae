"""Runs `minikafka up` in a process of its own, as a user does."""

import json
import os
import subprocess
import sys
import urllib.request
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

__all__ = ["SOON", "Up", "running"]

SOON = ("broker.heartbeat.interval.ms=200", "broker.session.timeout.ms=1500", "replica.lag.time.max.ms=1500")
"""Short timeouts, so that a stopped broker is noticed soon."""


class Up:
    """A running `minikafka up`.

    Attributes:
        bootstrap: the addresses for clients.
        url: of the HTTP API.
    """

    def __init__(self, bootstrap: str, url: str, process: Any = None) -> None:
        self.bootstrap, self.url, self.process = bootstrap, url, process

    def next_value(self) -> str:
        """Return the value in the next line of the output, such as the URL of the registry."""
        return self.process.stdout.readline().strip().partition("=")[2]

    def ask(self, path: str, body: object = None) -> Any:
        """Return the response of the API; a request with a body is a POST."""
        data = None if body is None else json.dumps(body).encode()
        headers = {"Content-Type": "application/json"}
        request = urllib.request.Request(f"{self.url}{path}", data, headers)
        with urllib.request.urlopen(request) as response:
            return json.load(response)


@contextmanager
def running(
    *arguments: str, token: str | None = None, config: tuple[str, ...] = SOON, module: str = "minikafka"
) -> Iterator[Up]:
    """Run a cluster of three on free ports."""
    configs = [part for each in config for part in ("--config", each)]
    command = [sys.executable, "-m", module, "up", "--port", "0", "--http-port", "0"]
    more = {} if token is None else {"MINIKAFKA_HTTP_TOKEN": token}
    process = subprocess.Popen(
        [*command, *configs, *arguments],
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        text=True,
        env={**os.environ, **more},
    )
    try:
        assert process.stdout is not None
        bootstrap = process.stdout.readline().strip().removeprefix("bootstrap.servers=")
        yield Up(bootstrap, process.stdout.readline().strip().removeprefix("http="), process)
    finally:
        process.terminate()
        process.communicate()
