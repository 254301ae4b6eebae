"""Finds the queries of Python, HTTP and the command line, and asks them.

A method or a command counts as a query unless it is known to change something. Arguments are chosen by their names.
"""

import inspect
import io
import json
from collections.abc import Callable, Iterator
from contextlib import redirect_stderr, redirect_stdout
from functools import partial
from itertools import product
from typing import Any, NamedTuple
from urllib.error import HTTPError
from urllib.parse import urlencode
from urllib.request import Request, urlopen

import click
from msgspec.structs import fields

from minikafka import Cluster, KafkaError
from minikafka.cli import main
from minikafka.cli.commands import faults
from minikafka.http.routes.route_table import ROUTES
from tests.judges.queries.account import END
from tests.support.commands import subcommands, walk_commands
from tests.support.patience import PATIENCE_S

_ARGUMENTS = {
    "topic": ["orders", "invoices", "receipts"],
    "group": ["billing", "auditors"],
    "name": ["billing", "auditors"],
    "partition": [0],
    "offset": [0],
    "broker": [2],
    "broker_id": [2],
    "count": [END],
    "text": ["st-order", "first-invoice", "lost-receipt"],
    "subject": ["late-subject"],
    "listener": ["PLAINTEXT"],
    "client": ["confluent-kafka"],
}
_WAIT_S = 0.05
_METHODS_THAT_CHANGE = {"add_broker", "elect_leader", "fail_next", "lose_response", "produce", "service", "snapshot"}
_VERBS_THAT_CHANGE = {"add", "alter", "clear", "create", "delete", "empty", "produce", "reset", "start"}
_VARIANTS = {
    "consume": [["--exit-at-end"]],
    "top": [["--once"]],
    "topics describe": [[], ["orders"]],
    "lost": [[], ["receipts", "--format", "json"], ["--group", "auditors"]],
    "duplicates": [[], ["orders"]],
}
"""The further words of the commands that would not end without them, or that have several kinds of output."""


class Answer(NamedTuple):
    """The result of a query.

    Args:
        text: all that the user gets to see.
        value: what a method has returned, the body of a response, or the standard output of a command.
    """

    has_failed: bool
    text: str
    value: Any = None


class Query(NamedTuple):
    name: str
    ask: Callable[[], Answer]
    uses_protocol: bool = False

    @property
    def is_wait(self) -> bool:
        return "wait" in self.name


def _combinations(names) -> Iterator[dict[str, Any]]:
    missing = [name for name in names if name not in _ARGUMENTS]
    assert not missing, f"add a value for {missing} to _ARGUMENTS"
    return (dict(zip(names, values, strict=True)) for values in product(*(_ARGUMENTS[name] for name in names)))


def _call(function) -> Answer:
    try:
        value = function()
    except (KafkaError, TimeoutError, RuntimeError, ConnectionError) as error:
        return Answer(True, str(error).partition("\n")[0])
    return Answer(False, f"{value!r} {value}", value)


def find_methods(cluster, prefix="Cluster") -> Iterator[Query]:
    """Yield the properties of a cluster, its waits, and its methods that return something."""
    uses_protocol = not isinstance(cluster, Cluster)
    for name in sorted(set(dir(Cluster)) & set(dir(type(cluster))) - _METHODS_THAT_CHANGE):
        member = inspect.getattr_static(Cluster, name)
        if name.startswith("_") or name == "wait_until":
            continue
        if isinstance(member, property):
            yield Query(f"{prefix}.{name}", partial(_call, partial(getattr, cluster, name)), uses_protocol)
            continue
        signature = inspect.signature(member)
        if signature.return_annotation in (None, "None") and not name.startswith("wait_"):
            continue
        required = [each.name for each in signature.parameters.values() if each.default is each.empty][1:]
        options = {"timeout": _WAIT_S} if "timeout" in signature.parameters else {}
        if name == "committed_by":
            calls = {"": lambda: cluster.committed_by(cluster.lost_records("receipts")[0])}
        elif name == "coordinator":
            calls = {"": partial(cluster.coordinator, group="billing")}
        else:
            calls = {
                ", ".join(map(str, given.values())): partial(getattr(cluster, name), **given, **options)
                for given in _combinations(required)
            }
        for shown, call in calls.items():
            yield Query(f"{prefix}.{name}({shown})", partial(_call, call), uses_protocol)


def _send(method: str, url: str, body: dict[str, Any] | None) -> Answer:
    data = None if body is None else json.dumps(body).encode()
    try:
        with urlopen(
            Request(url, data, {"Content-Type": "application/json"}, method=method), timeout=PATIENCE_S
        ) as got:
            kind = got.headers.get_content_type()
            if kind == "text/event-stream":
                text = next(line for line in got if line.startswith(b"data:")).decode()
            else:
                text = got.read().decode()
    except HTTPError as error:
        with error:
            return Answer(True, f"HTTP {error.code} {error.read().decode()}")
    if kind == "text/plain":
        text = "\n".join(line for line in text.splitlines() if not line.startswith("#"))
    return Answer(False, text, json.loads(text) if kind == "application/json" else None)


def find_routes(url: str) -> Iterator[Query]:
    """Yield each GET route, the search and the waits."""
    for route in ROUTES:
        is_wait = route.path.startswith("/v1/waits/")
        if not (route.method == "GET" or is_wait or route.name == "search"):
            continue
        in_query = [name for name, field in route.parameters.items() if field.required]
        in_body = [field.name for field in fields(route.body) if field.required] if route.body else []
        for given in _combinations([*route.path_parameters, *in_query, *in_body]):
            query = urlencode({name: given[name] for name in in_query})
            path = route.path.format(**given) + (query and f"?{query}")
            body = {name: given[name] for name in in_body} if route.body else None
            name = f"{route.method} {path} {body or ''}".strip()
            yield Query(
                name, partial(_send, route.method, url + path, body | {"timeout": _WAIT_S} if is_wait else body)
            )


def _run(words: list[str]) -> Answer:
    out, err = (io.TextIOWrapper(io.BytesIO(), "utf-8", write_through=True) for _ in range(2))
    with redirect_stdout(out), redirect_stderr(err):
        code = main(words)
    printed, complaint = (stream.buffer.getvalue().decode() for stream in (out, err))
    # These commands exit with 1 for one of their answers.
    has_failed = code != 0 and (
        words[0] not in ("lost", "duplicates", "trace") or f"minikafka {words[0]}:" in complaint
    )
    return Answer(has_failed, complaint if has_failed else printed + complaint, printed)


def find_commands(servers: str, url: str, timeout_s: float) -> Iterator[Query]:
    """Yield each command that talks to a running cluster and changes nothing."""
    injections = subcommands(faults.commands).keys() - {"wait"}
    for words, command in walk_commands():
        names = {parameter.name for parameter in command.params}
        is_client = ({"url", "bootstrap_servers"} & names and "timeout_s" in names) or words[:1] == ("wait",)
        if subcommands(command) or not is_client or words[0] in injections or words[-1] in _VERBS_THAT_CHANGE:
            continue
        uses_protocol = "url" not in names
        place = ["-b", servers, "--timeout", str(timeout_s)] if uses_protocol else ["--http", url]
        if words[0] == "wait":
            place += ["--timeout", str(_WAIT_S)]
        required = [each.name for each in command.params if isinstance(each, click.Argument) and each.required]
        for given, more in product(_combinations(required), _VARIANTS.get(" ".join(words), [[]])):
            line = [*words, *map(str, given.values()), *more]
            yield Query(" ".join(["minikafka", *line]), partial(_run, [*line, *place]), uses_protocol)
