"""`minikafka status`, `crash` and others: a running `minikafka up`, over its HTTP API.

The client is the standard library's: it needs no import time and uses no proxy.
"""

from __future__ import annotations

import http.client
import json
import os
import time
from collections.abc import Iterable, Mapping, Sequence
from contextlib import closing
from dataclasses import dataclass
from typing import Any
from urllib.parse import quote, urlsplit

from minikafka.cli.failures import CommandFailed, UsageFailed
from minikafka.cli.output import numbers_text, on_terminal, show_lines, show_table
from minikafka.cli.up_options import TOKEN_VARIABLE

_ANSWER_BYTES_MAX = 256 << 20


class ApiClient:
    """One connection to the HTTP API.

    Args:
        command: reported with every failure.
        url: `http://host:port`.
        timeout_s: limit for each answer.
    """

    def __init__(self, command: str, url: str, timeout_s: float) -> None:
        self._command = command
        self._url = url.rstrip("/")
        try:
            parts = urlsplit(self._url)
            host, port = parts.hostname, parts.port
        except ValueError:
            host, port = None, None
        if host is None or parts.scheme != "http" or parts.path or parts.query:
            shape = "http://HOST:PORT, for example http://127.0.0.1:8080"
            raise UsageFailed(command, f"--http must look like {shape}, not {url!r}")
        self._connection = http.client.HTTPConnection(host, port or 80, timeout=timeout_s)

    def close(self) -> None:
        """Close the connection."""
        self._connection.close()

    def get(self, path: str) -> Any:
        """Return the answer to a GET; raises `CommandFailed`."""
        return self.ask("GET", path)

    def ask(self, method: str, path: str, body: Mapping[str, Any] | None = None) -> Any:
        """Return the answer to a request; raises `CommandFailed`."""
        headers, sent = {"Accept": "application/json"}, None
        if token := os.environ.get(TOKEN_VARIABLE):
            headers["Authorization"] = f"Bearer {token}"
        if body is not None:
            headers["Content-Type"], sent = "application/json", json.dumps(body)
        try:
            self._connection.request(method, path, sent, headers)
            response = self._connection.getresponse()
            answer = response.read(_ANSWER_BYTES_MAX)
        except TimeoutError as error:
            message = f"{self._url} did not answer in time; --timeout sets the limit"
            raise CommandFailed(self._command, message) from error
        except (http.client.HTTPException, ValueError) as error:
            message = f"{self._url} is not an HTTP server: {error}; see http= of minikafka up"
            raise CommandFailed(self._command, message) from error
        except OSError as error:
            reason = error.strerror or error
            message = f"cannot connect to {self._url}: {reason}; is minikafka up running?"
            raise CommandFailed(self._command, message) from error
        try:
            value = json.loads(answer)
        except ValueError as error:
            message = f"{self._url} is not the HTTP API of minikafka"
            raise CommandFailed(self._command, message) from error
        if response.status >= 400:
            raise CommandFailed(self._command, _reason(response.status, value))
        return value


def _reason(status: int, value: Any) -> str:
    error = value.get("error") if isinstance(value, dict) else None
    if not isinstance(error, dict):
        return f"the server answered with HTTP status {status}"
    return f"{error.get('name')}: {error.get('message')}"


@dataclass(frozen=True)
class Snapshot:
    """The cluster at one time, as the HTTP API describes it.

    Args:
        seconds: time on the monotonic clock.
        topics: answers to `/v1/topics/{topic}`.
    """

    seconds: float
    cluster: Mapping[str, Any]
    brokers: Sequence[Mapping[str, Any]]
    topics: Sequence[Mapping[str, Any]]
    groups: Sequence[Mapping[str, Any]]


def take_snapshot(api: ApiClient, *, internal: bool) -> Snapshot:
    """Return the current state of the cluster, with or without Kafka's internal topics."""
    seconds = time.monotonic()  # noqa: TID251 - the user's time, for rates
    cluster = api.get("/v1/cluster")
    topics = []
    if cluster["brokers_up"]:
        lines = api.get(f"/v1/topics?internal={str(internal).lower()}")["topics"]
        topics = [api.get(f"/v1/topics/{quote(line['name'], safe='')}") for line in lines]
    brokers = api.get("/v1/brokers")["brokers"]
    return Snapshot(seconds, cluster, brokers, topics, api.get("/v1/groups")["groups"])


def high_watermark(partition: Mapping[str, Any]) -> int | None:
    """Return the leader's high watermark, or None if no leader is up."""
    for log in partition["logs"]:
        if log["broker"] == partition["leader"]:
            return int(log["high_watermark"])
    return None


def total_lag(group: Mapping[str, Any]) -> int | None:
    """Return a group's lag over all partitions, or None if it has no committed offset."""
    lags = [each["lag"] for each in group["offsets"] if each["lag"] is not None]
    return sum(lags) if lags else None


def status(url: str, timeout_s: float) -> int:
    """Show the cluster, its brokers, partitions and groups."""
    with closing(ApiClient("minikafka status", url, timeout_s)) as api:
        now = take_snapshot(api, internal=True)
    cluster = now.cluster
    controller = "none" if cluster["controller"] is None else cluster["controller"]
    head = f"cluster id={cluster['cluster_id']} controller={controller}"
    show_lines([f"{head} bootstrap.servers={cluster['bootstrap_servers']}"])
    _show_brokers(now.brokers)
    columns = ("partition", "leader", "epoch", "replicas", "isr", "high_watermark")
    rows = [_partition_row(topic, each) for topic in now.topics for each in topic["partitions"]]
    _show("partition", columns, rows)
    _show("group", ("group", "type", "state", "lag"), map(_group_row, now.groups))
    return 0


def cause_fault(
    verb: str, url: str, timeout_s: float, path: str, body: Mapping[str, Any] | None
) -> int:
    """Cause a fault of a broker or link; show the broker, if the fault has one."""
    with closing(ApiClient(f"minikafka {verb}", url, timeout_s)) as api:
        broker = api.ask("POST", path, body)
    if broker:
        _show_brokers([broker])
    return 0


def request_faults(
    verb: str, url: str, timeout_s: float, rule: Mapping[str, Any] | None = None
) -> int:
    """Run `faults add`, `list` or `clear`; show the faults in the answer."""
    method = {"add": "POST", "list": "GET", "clear": "DELETE"}[verb]
    with closing(ApiClient(f"minikafka faults {verb}", url, timeout_s)) as api:
        answer = api.ask(method, "/v1/faults", rule)
    if verb != "clear":
        faults = answer["faults"] if verb == "list" else [answer]
        _show("fault", ("fault", "api", "fired", "rule"), map(_fault_row, faults))
    return 0


def _fault_row(fault: Mapping[str, Any]) -> Sequence[str]:
    shown = [
        name if value is True else f"{name}={value}"
        for name, value in fault.items()
        if name not in ("id", "fired", "api") and value is not None and value is not False
    ]
    return str(fault["id"]), fault["api"] or "any", str(fault["fired"]), ",".join(shown)


def _show_brokers(brokers: Iterable[Mapping[str, Any]]) -> None:
    _show("broker", ("broker", "state", "fenced", "leads"), map(_broker_row, brokers))


def _show(kind: str, columns: Sequence[str], rows: Iterable[Sequence[str]]) -> None:
    """Draw a table; in a pipe write a line per row: kind, name, then column=value."""
    if on_terminal():
        show_table(None, columns, rows)
        return
    for row in rows:
        cells = (f"{name}={cell}" for name, cell in zip(columns[1:], row[1:], strict=True))
        show_lines([" ".join([kind, row[0], *cells])])


def _broker_row(broker: Mapping[str, Any]) -> Sequence[str]:
    fenced = {True: "yes", False: "no", None: "unregistered"}[broker["fenced"]]
    return (str(broker["id"]), broker["state"], fenced, str(broker["leads"]))


def _partition_row(topic: Mapping[str, Any], partition: Mapping[str, Any]) -> Sequence[str]:
    leader, watermark = partition["leader"], high_watermark(partition)
    return (
        f"{topic['name']}-{partition['partition']}",
        "none" if leader is None else str(leader),
        str(partition["leader_epoch"]),
        numbers_text(partition["replicas"]),
        numbers_text(partition["isr"]),
        "-" if watermark is None else str(watermark),
    )


def _group_row(group: Mapping[str, Any]) -> Sequence[str]:
    lag = total_lag(group)
    return (group["group_id"], group["type"], group["state"], "-" if lag is None else str(lag))
