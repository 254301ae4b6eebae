"""Renders the reference pages that consist of tables: faults, events, options, and routes with metrics."""

import re
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from inspect import getdoc, isclass
from typing import Any

import click
from msgspec import structs

from minikafka import faults
from minikafka.cli.command_line import root
from minikafka.cluster.exposed_methods import cli_command_for_method
from minikafka.cluster.views.fault_events import FaultInjected
from minikafka.core.base import event_reasons, events
from minikafka.http.metrics import METRICS
from minikafka.http.routes.broker_fault_routes import FAULT_ROUTES
from minikafka.http.routes.route_table import ROUTES

__all__ = ["events_page", "faults_page", "options_page", "routes_page"]

_CODE_IN_HELP = re.compile(r"`[^`]+`|--[a-z-]+|\b[A-Z]+_[A-Z_]*\*?|\S+=\S*[\w}]|::1?")

FAULTS_PAGE = """\
# Reference: faults

Made from `minikafka/faults/` by `tools/gen_docs.py`; do not edit. [Faults](../guides/faults.md) explains how to use these.

You can inject each fault with a method of the cluster, a route of [the HTTP API](http.md#break-brokers-and-links) or a command. For example, these three cut the power of broker 2:

| from | how |
|---|---|
| Python | `kafka.crash(2, mode="power")` |
| HTTP | `POST /v1/brokers/2/crash?mode=power` |
| a shell | `minikafka crash 2 --mode power` |

All routes use POST. Routes under `/v1/brokers` take their arguments in the query string, and the others take a JSON body.
Each method below links to its full description, and `minikafka COMMAND --help` lists the arguments of a command.

{faults}"""

EVENTS_PAGE = """\
# Reference: events

Made from the event classes by `tools/gen_docs.py`; do not edit.

A cluster records what happens in it as a list of events, which [the guide](../guides/events.md) introduces. An event's `kind` says what happened, and its `reason` says why:

```python
def test_stopped_follower_leaves_the_isr(kafka):
    kafka.create_topic("orders")
    follower = kafka.describe("orders", 0).replicas[1]
    kafka.stop(follower)
    kafka.wait_until(lambda: kafka.events.filter(kind="isr", topic="orders"))

    [event] = kafka.events.filter(kind="isr", topic="orders")
    assert (event.reason, event.broker) == ("shutdown", follower)
```

The test gets a cluster from [the fixture `kafka`](fixtures.md), and selects events with [`events.filter`](cluster.md#eventsfilter).

Every event also has the attributes `broker`, `topic`, `partition` and `group`, which are None if they do not apply. Its `time_ms` is in milliseconds since 1970, on the brokers' clock, which
[a test can advance](cluster.md#clockadvance). `str(event)` describes the event in one sentence.

## Kinds

Each [fault that you inject](faults.md) causes an event, and so does its repair. Most of these events have the kind `fault`. For example, `kafka.crash(2)` causes one with the reason `crash`.
Two methods have kinds of their own: `kafka.network.partition` splits the network and causes a `partition` event, and `kafka.network.heal` repairs the network and causes a `heal` event.

Even a healthy Kafka cluster can send an outdated response just after a change. [`races=True`](../guides/troubleshooting.md#a-test-is-flaky-on-apache-kafka) makes minikafka do that on purpose,
and each such response causes a `race` event.

The following table lists all kinds. `order`, `replicas` and `expiry` appear twice, because their meaning and their attributes depend on the reason. [The last section](#attributes) explains the attributes that are not obvious.

{kinds}
## Reasons

The reason of a `fault`, `partition` or `heal` event is the name of [the fault's method](faults.md), such as `crash`. A [`FaultRule`](cluster.md#faults-of-single-requests), which fails or delays
the requests of clients, causes only one event, when it first affects a request. That event has the kind `fault` and the reason `rule`.

The table lists the reasons of the other kinds. The numbers in its explanations are examples. Several kinds have the reason `restore`, which always means that you have returned the cluster to an earlier state with
[`restore`](cluster.md#restore).

{reasons}
## Attributes

{attributes}"""

OPTIONS_PAGE = """\
# Reference: options

Made from `--help` by `tools/gen_docs.py`; do not edit. [Command line](command-line.md) explains the commands.
"""

ROUTES_PAGE = """\
# Reference: HTTP routes

Made from the table of routes by `tools/gen_docs.py`; do not edit. [HTTP API](http.md) explains how to use these.
Further routes inject [faults](faults.md), and [wait or change the brokers](../guides/other-languages.md#wait).

{routes}
## Metrics

Each metric has the labels that apply to it: `broker`, `topic`, `partition`, `group`, `user`, `client`, `route` and `status`.

{metrics}"""

_WORDS_FOR_REASON: Mapping[str, Callable[[Any], str]] = {
    "broker": lambda reason: f"the broker {event_reasons.describe_broker_change(reason, 9_000)}",
    "isr": lambda reason: event_reasons.describe_isr_cause(reason, 9_000),
    "leader": event_reasons.describe_election,
    "expiry": lambda reason: f"{'offsets' if reason == 'offsets' else 'an id'} {event_reasons.describe_expiry(reason)}",
    "retention": lambda reason: event_reasons.describe_retention_cause(reason, 60_000),
    "truncation": lambda reason: f"a replica {event_reasons.describe_truncation(reason)} records",
    "producer": lambda reason: event_reasons.describe_unstored_write(reason, 7, 1),
    "rebalance": lambda reason: event_reasons.describe_rebalance_trigger(reason, "a member"),
    "transaction": lambda reason: event_reasons.describe_abort_cause(reason, 60_000),
}
"""The history has no words of its own for the reasons of the other kinds."""

_EXPLANATIONS: Mapping[tuple[str, str], str] = {
    ("broker", "shutdown"): "the broker was fenced because it has begun a controlled shutdown",
    ("broker", "stopped"): "the broker has finished shutting down",
    ("controller", "start"): "the cluster elected its first controller",
    ("controller", "timeout"): "the voters lost contact with the former controller, and elected another",
    ("controller", "resignation"): "the former controller resigned, and the voters elected another",
    ("controller", "shutdown"): "the controller gave up its role because it is shutting down",
    ("controller", "stopped"): "the controller is down",
    ("controller", "quorum"): "the controller gave up its role because it lost its majority",
    ("leader", "offline"): "the partition has no leader, whatever the cause",
    ("leader", "epoch"): "the same broker remains the leader, in a new leader epoch",
    ("loss", "failover"): "the former leader accepted the records with acks=1, and the new leader lacks them",
    ("loss", "stale_leader"): "a replica that was out of sync became the leader in an unclean election",
    ("loss", "unflushed"): "a broker lost power before it had flushed the records, and then became the leader",
    ("loss", "wiped"): "a broker became the leader after its disk was replaced",
    ("loss", "damaged"): "the files of the leader are damaged",
    ("loss", "returned"): "the lost records are back, because the new leader has them",
    ("order", "overtaken"): "later records were stored before a refused batch",
    ("order", "partitions"): "a topic got more partitions",
    ("commit", "backwards"): "the new offset is lower than the former one",
    ("rebalance", "coordinator"): (
        "the coordinator failed to store the new assignment, or it loaded a group with more than group.max.size members"
    ),
    ("race", "metadata"): "the client saw outdated metadata after an admin request",
    ("race", "replication"): "the client saw an outdated end offset after a write with acks=1",
    ("race", "transaction"): "the client saw outdated offsets after the commit of a transaction",
    ("race", "coordinator"): "the client got NOT_COORDINATOR from the coordinator that it had just found",
}
"""By kind and reason. These replace words that are missing, or that are clear only within the event's sentence."""


def faults_page() -> str:
    """Return the whole text of docs/reference/faults.md."""
    rows = []
    for kind in faults.cluster_faults():
        method = f"network.{kind.name}" if issubclass(kind, faults.LinkFault) else kind.name
        arguments = ", ".join(field.name for field, _ in kind.arguments())
        link = f"[`{method}({arguments})`](cluster.md#{method.replace('.', '')})"
        command = cli_command_for_method(kind.name)
        rows.append((link, f"`{kind.path}/{command}`", f"`{command}`", kind.summary()))
    return FAULTS_PAGE.format(faults=_table(("method", "route", "command", "effect"), rows))


def events_page() -> str:
    """Return the whole text of docs/reference/events.md."""
    classes: list[tuple[str, Any]] = [("`fault`, `partition`, `heal`", FaultInjected)]
    classes += [(f"`{vars(each)['_kind']}`", each) for each in vars(events).values() if _is_event_with_kind(each)]
    names = [kind for kind, _ in classes]
    classes.sort(key=lambda pair: names.index(pair[0]))  # keeps the rows of one kind together
    kinds = [_event_row(kind, each) for kind, each in classes]
    attributes = [*_attribute_rows(kind, each) for kind, each in classes]
    reasons = [
        (f"`{kind}`", "; ".join(_describe_reason(kind, reason) for reason in words))
        for kind, words in event_reasons.REASONS.items()
    ]
    return EVENTS_PAGE.format(
        kinds=_table(("kind", "meaning", "further attributes"), kinds),
        reasons=_table(("kind", "reasons"), reasons),
        attributes=_table(("kind", "attribute", "meaning"), attributes),
    )


def _attribute_rows(kind: str, event: type[events.Event]) -> Iterator[tuple[str, str, str]]:
    """Yield a row for each attribute that the docstring of an event describes."""
    section = (getdoc(event) or "").partition("Attributes:")[2]
    for name, text in re.findall(r"^    (\w+): (.+(?:\n {8}.+)*)", section, re.MULTILINE):
        yield kind, f"`{name}`", " ".join(text.split())


def _is_event_with_kind(value: object) -> bool:
    return isclass(value) and "_kind" in vars(value)


def _event_row(kind: str, event: type[events.Event]) -> tuple[str, str, str]:
    properties = [name for name, member in vars(event).items() if isinstance(member, property)]
    own = [name for name in (*event.__struct_fields__, *properties) if not hasattr(events.NodeEvent, name)]
    return kind, (event.__doc__ or "").partition("\n")[0], ", ".join(f"`{name}`" for name in own)


def _describe_reason(kind: str, reason: str) -> str:
    words = _WORDS_FOR_REASON[kind](reason) if kind in _WORDS_FOR_REASON else ""
    words = _EXPLANATIONS.get((kind, reason), words)
    return f"`{reason}` ({words})" if words not in ("", reason) else f"`{reason}`"


def options_page() -> str:
    """Return the whole text of docs/reference/options.md."""
    return OPTIONS_PAGE + "".join(f"\n## `{command}`\n\n{_options(command)}" for command in ("up", "matrix", "check"))


def routes_page() -> str:
    """Return the whole text of docs/reference/routes.md."""
    return ROUTES_PAGE.format(routes=_routes(), metrics=_metrics())


def _routes() -> str:
    """Leave out the routes of faults and waits, which their own pages list beside the commands."""
    rows = []
    for route in sorted(ROUTES, key=lambda route: route.path):
        if route.method == "GET" or route not in FAULT_ROUTES:
            fields = [*structs.fields(kind) for kind in (route.query, route.body) if kind]
            names = ", ".join(f"`{field.encode_name}`" for field in fields)
            rows.append((f"`{route.method} {route.path}`", route.about, names))
    return _table(("route", "purpose", "query parameters or body fields"), rows)


def _metrics() -> str:
    return _table(("name", "meaning"), ((f"`{name}`", text) for name, text in METRICS.items()))


def _options(command: str) -> str:
    rows = []
    declared = root.get_command(click.Context(root), command)
    assert declared is not None
    for option in declared.params:
        if isinstance(option, click.Option) and not option.hidden:
            value = "" if option.is_flag else f" {option.metavar or 'N'}"
            text = _CODE_IN_HELP.sub(lambda match: f"`{match[0].strip('`')}`", option.help or "")
            default = (
                f" Default: {option.default}."
                if type(option.default) in (str, int, float) and "Default" not in text
                else ""
            )
            rows.append((", ".join(f"`{flag}{value}`" for flag in option.opts), text + default))
    return _table(("option", "meaning"), rows)


def _table(titles: Sequence[str], rows: Iterable[Sequence[str]]) -> str:
    return _row(titles) + "|---" * len(titles) + "|\n" + "".join(map(_row, rows))


def _row(cells: Sequence[str]) -> str:
    return "| " + " | ".join(cell.replace("|", r"\|") for cell in cells) + " |\n"
