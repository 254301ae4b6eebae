"""A client of the HTTP API. It uses the standard library, which loads fast and uses no proxy."""

import http.client
import json
from collections.abc import Mapping
from typing import Any
from urllib.parse import urlsplit

import msgspec

from minikafka.cli.discovery.tokens import find_http_token
from minikafka.cli.terminal.failures import ClusterUnreachable, CommandFailed, UsageFailed
from minikafka.core.base.cluster_variables import TOKEN_VARIABLE
from minikafka.http.routes.views import ClusterAddressesBody
from minikafka.http.struct_parts import decode_blob
from minikafka.version import __version__

_ANSWER_BYTES_MAX = 256 << 20
_OPENAPI_PATH = "/v1/openapi.json"


class Unavailable(CommandFailed):
    """The cluster cannot know the answer in its current state."""


class ApiClient:
    """One connection to the HTTP API.

    Args:
        command: reported with every failure.
        url: `http://host:port`.
        timeout_s: limit for each answer.
    """

    def __init__(self, command: str, url: str, timeout_s: float) -> None:
        self._token = find_http_token(url)
        if any((character < " " and character != "\t") or character == "\x7f" for character in self._token):
            problem = f"the token in {TOKEN_VARIABLE} contains a line break or another control character"
            raise CommandFailed(command, f"{problem}, which HTTP cannot send; start the cluster with another token")
        self._command = command
        self.url = url.rstrip("/")
        try:
            parts = urlsplit(self.url)
            host = parts.hostname
            port = parts.port
        except ValueError:
            host = None
            port = None
        if host is None or parts.scheme != "http" or parts.path or parts.query:
            shape = "http://HOST:PORT, for example http://127.0.0.1:8080"
            raise UsageFailed(command, f"--http must look like {shape}, not {url!r}")
        self._connection = http.client.HTTPConnection(host, port or 80, timeout=timeout_s)

    def close(self) -> None:
        """Close the connection."""
        self._connection.close()

    def describe_cluster(self) -> ClusterAddressesBody:
        """Return what identifies the cluster; raises `CommandFailed`."""
        try:
            return msgspec.convert(self._send("GET", "/v1/cluster"), ClusterAddressesBody)
        except msgspec.ValidationError as error:
            raise ClusterUnreachable(self._command, f"{self.url} is not the HTTP API of minikafka") from error

    def get[T](self, path: str, answer: type[T]) -> T:
        """Return the answer to a GET; raises `CommandFailed`."""
        return self.request("GET", path, answer)

    def request[T](self, method: str, path: str, answer: type[T], body: Mapping[str, Any] | None = None) -> T:
        """Return the answer to a request; raises `CommandFailed`."""
        try:
            return msgspec.convert(self._send(method, path, body), answer, dec_hook=decode_blob)
        except msgspec.ValidationError as error:
            self.describe_cluster()  # fails if another program has the address
            self._require_same_release()
            raise CommandFailed(self._command, f"cannot read the answer to {method} {path}: {error}") from error

    def _send(self, method: str, path: str, body: Mapping[str, Any] | None = None) -> Any:
        headers: dict[str, str | bytes] = {"Accept": "application/json"}
        sent = None
        if self._token:
            # The server compares UTF-8, whereas `http.client` would encode text as Latin-1.
            headers["Authorization"] = f"Bearer {self._token}".encode(errors="surrogateescape")
        if body is not None:
            headers["Content-Type"] = "application/json"
            sent = json.dumps(body)
        try:
            self._connection.request(method, path, sent, headers)
            response = self._connection.getresponse()
            answer = response.read(_ANSWER_BYTES_MAX)
        except TimeoutError as error:
            message = f"{self.url} did not answer in time; --timeout sets the limit"
            raise ClusterUnreachable(self._command, message) from error
        except (http.client.HTTPException, ValueError) as error:
            message = f"{self.url} is not an HTTP server: {error}; see http= of minikafka up"
            raise ClusterUnreachable(self._command, message) from error
        except OSError as error:
            reason = error.strerror or error
            message = f"cannot connect to {self.url}: {reason}; is minikafka up running?"
            raise ClusterUnreachable(self._command, message) from error
        try:
            value = json.loads(answer)
        except ValueError as error:
            message = f"{self.url} is not the HTTP API of minikafka"
            raise ClusterUnreachable(self._command, message) from error
        if response.status >= 400:
            failure = _error_from_response(self._command, response.status, value)
            if "there is no such path" in str(failure) and path != _OPENAPI_PATH:
                self._require_same_release()
            raise failure
        return value

    def _require_same_release(self) -> None:
        """Fail if the cluster runs another release than this command. That matters only if a route differs."""
        version = self._send("GET", _OPENAPI_PATH)["info"]["version"]
        if version != __version__:
            raise CommandFailed(
                self._command,
                f"the cluster runs minikafka {version}, which lacks a part of the HTTP API that this command needs; "
                f"stop the cluster, and start it again with {__version__}",
            )


def _error_from_response(command: str, status: int, value: Any) -> CommandFailed:
    error = value.get("error") if isinstance(value, dict) else None
    if not isinstance(error, dict):
        return ClusterUnreachable(command, f"the server answered with HTTP status {status}")
    if status == 401:
        return CommandFailed(command, f"{error.get('name')}: the HTTP API needs its token; put it in {TOKEN_VARIABLE}")
    message = f"{error.get('name')}: {error.get('message')}"
    if status == 503:
        return Unavailable(command, message)
    if status == 504:  # the likely causes of a failed wait follow its condition
        condition, *causes = message.split("\n")
        return CommandFailed(command, condition, causes)
    return CommandFailed(command, message)
