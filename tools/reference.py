"""Renders the reference pages from the signatures and docstrings of the public names."""

from __future__ import annotations

import inspect
import re
import textwrap
from collections.abc import Iterable, Iterator, Mapping
from typing import Any

from minikafka import faults, sim
from minikafka.broker.net.connection_log import ConnectionRecord
from minikafka.broker.requests.client_metric import ClientMetric, PushedMetrics
from minikafka.broker.requests.fault_rule import FaultRule
from minikafka.broker.requests.fault_rules import ActiveFault
from minikafka.broker.requests.request_log import RecordedRequest, RequestLog
from minikafka.check.judging.findings import Finding
from minikafka.check.judging.verdict import Verdict
from minikafka.cluster.client.single_requests import (
    Client,
    FetchResult,
    ListOffsetsResult,
    ProduceResult,
    ProducerIdResult,
)
from minikafka.cluster.cluster import AsyncCluster
from minikafka.cluster.faults.network_faults import ClusterNetwork
from minikafka.cluster.faults.request_faults import RequestFaults
from minikafka.cluster.overview import BrokerState, Overview, TopicState
from minikafka.cluster.services.service import AsyncService
from minikafka.cluster.snapshots.saved_cluster import ClusterSnapshot
from minikafka.cluster.sync import Cluster, SyncBroker
from minikafka.cluster.sync_client import SyncClient
from minikafka.cluster.timing.cluster_clock import ClusterClock
from minikafka.cluster.views.event_log import EventLog
from minikafka.cluster.views.partition_state import PartitionState, Record, ReplicaState
from minikafka.cluster.waits.group_view import Group, GroupMember, GroupOffset
from minikafka.core.base.errors import KafkaError
from minikafka.core.base.ids import TopicPartition
from minikafka.core.quorum.voters import Voter, VoterSet
from minikafka.sim.checks import no_acked_lost, no_duplicates, offsets_monotonic, replicas_agree
from minikafka.sim.engine.disk import SimDisk
from minikafka.sim.engine.sim_network import SimNetwork
from minikafka.sim.engine.trace import TraceEvent
from minikafka.sim.engine.virtual_run import Outcome, simulate
from minikafka.sim.simulation import BrokerHost

__all__ = ["cluster_reference", "simulation_reference"]

SIGNATURE_WIDTH = 96
_SECTION = re.compile(r"^(Args|Attributes|Raises|Cancellation):(.*)$")
_TITLES = {"Args": "Arguments", "Attributes": "Attributes", "Raises": "Raises"}
_INTERNAL: Mapping[object, tuple[str, ...]] = {
    Client: ("view", "clock"),
    sim.Simulation: ("random_faults",),
    sim.Result: ("recorder",),
    SimDisk: ("is_edited", "losses", "on_loss"),
    Finding: ("marks", "fatal_s"),
    Verdict: ("is_shared",),
}
"""The arguments and attributes that a docstring describes only for maintainers."""


def members(kind: type) -> dict[str, Any]:
    """Return the public methods and properties of a class by name, in order of the source."""
    found: dict[str, Any] = {}
    for base in kind.__mro__[:-1]:
        for name, value in vars(base).items():
            if name.startswith("_") or name in found:
                continue
            function = value.fget if isinstance(value, property) else value
            is_renamed = inspect.isfunction(function) and function.__name__ != name
            if is_renamed or first_sentence(value).startswith("An alias"):
                continue  # a released name of another member
            if callable(value) or isinstance(value, property | classmethod):
                found[name] = value.__func__ if isinstance(value, classmethod) else value
    return found


def _annotation(annotation: Any) -> str:
    """A named tuple wraps the text of each annotation in a `ForwardRef`, and a `Struct` evaluates it."""
    return (
        annotation.__name__ if isinstance(annotation, type) else str(getattr(annotation, "__forward_arg__", annotation))
    )


def signature(name: str, value: Any) -> str:
    """Return a call as it is written, one argument a line if it is long."""
    if isinstance(value, property):
        returns = inspect.signature(value.fget).return_annotation if value.fget else ""
        return f"{name}: {returns}"
    found = inspect.signature(value)
    name = f"async {name}" if inspect.iscoroutinefunction(value) else name
    arguments, keywords_began = [], False
    for argument in found.parameters.values():
        if argument.name in ("self", "cls"):
            continue
        if argument.kind is argument.KEYWORD_ONLY and not keywords_began:
            arguments.append("*")
            keywords_began = True
        text = argument.name
        if argument.kind is argument.VAR_POSITIONAL:
            text, keywords_began = f"*{text}", True
        if argument.annotation is not argument.empty:
            text += f": {_annotation(argument.annotation)}"
        if argument.default is not argument.empty:
            text += f" = {_default(argument.default)}"
        arguments.append(text)
    result = "" if inspect.isclass(value) else f" -> {found.return_annotation}"
    result = "" if result == " -> None" else result
    line = f"{name}({', '.join(arguments)}){result}"
    if len(line) <= SIGNATURE_WIDTH:
        return line
    return "\n".join([f"{name}(", *(f"    {each}," for each in arguments), f"){result}"])


def _default(value: object) -> str:
    """Return a default value as source text; functions by their names."""
    if isinstance(value, tuple):
        return f"({', '.join(map(_default, value))})"
    return value.__name__ if inspect.isfunction(value) else repr(value)


def first_sentence(value: Any) -> str:
    """Return the first sentence of a docstring in one line."""
    paragraph = (inspect.getdoc(value) or "").partition("\n\n")[0]
    return re.split(r"(?<=[^.]\.) (?=[A-Z`])", " ".join(paragraph.split()))[0]


def described(name: str, value: Any) -> str:
    """Return the signature and the whole docstring."""
    return f"```text\n{signature(name, value)}\n```\n\n{_text(value)}"


def _text(value: Any) -> str:
    """Return a docstring without its internal entries."""
    text = inspect.getdoc(value) or ""
    for name in _INTERNAL.get(value, ()):
        text = re.sub(rf"\n    {name}: .*(\n        .*)*", "", text)
    return _markdown(text)


def _returned(kind: type) -> str:
    """Return the entry of a class that users never create, so without its constructor."""
    return f"### `{kind.__name__}`\n\n{_text(kind).replace('Arguments:', 'Attributes:')}"


def _links(names: Iterable[str]) -> str:
    """Return a paragraph of links to the headings of these members."""
    return textwrap.fill(", ".join(f"[`{name}`](#{name})" for name in names), 120) + ".\n"


def _links_by_kind(names: list[str], found: Mapping[str, Any]) -> Iterator[str]:
    """Render the links to the members in three groups, which show where `AsyncCluster` needs `await`."""
    properties = [name for name in names if isinstance(found[name], property)]
    awaited = [name for name in names if inspect.iscoroutinefunction(found[name])]
    yield "**With `AsyncCluster`, `await` these methods:**\n" + _links(awaited)
    yield "**These methods need no `await`:**\n" + _links(name for name in names if name not in (*awaited, *properties))
    yield "**Properties:**\n" + _links(properties)


def _markdown(text: str) -> str:
    """Return a docstring with its sections as lists."""
    lines: list[str] = []
    inside = False
    for line in text.splitlines():
        section = _SECTION.match(line)
        if section is not None and section[1] in _TITLES:
            lines += [f"{_TITLES[section[1]]}:", ""]
            inside = True
        elif inside and re.match(r"    \S", line):
            name, _, rest = line.strip().partition(": ")
            lines.append(f"- `{name}`: {rest}")
        elif inside and line.startswith("        "):
            lines.append(f"  {line.strip()}")
        else:
            inside = inside and not line
            lines.append(line)
    return "\n".join(lines).rstrip() + "\n"


CLUSTER_HEAD = """\
# Reference: clusters

Made from docstrings by `tools/gen_docs.py`; do not edit.

`Cluster` is for synchronous code and has an event loop in a thread of its own. `AsyncCluster` is for `asyncio` code and runs in your event loop. Both have the
arguments and methods below.

The public API is what the manual describes: names in `minikafka`, `minikafka.sim` and `minikafka.faults`, their documented members, and any other module path
that a page gives. Everything else is internal, even without an underscore. Import the types on this page from `minikafka` by name, because `import *` omits most.
"""

RESULTS = (
    Record, PartitionState, ReplicaState, Overview, BrokerState, TopicState, Group, GroupMember, GroupOffset,
    ConnectionRecord, PushedMetrics, ClientMetric, ProduceResult, FetchResult, ListOffsetsResult,
    ProducerIdResult, TopicPartition, Voter, KafkaError,
)  # fmt: skip


def cluster_reference() -> str:
    """Return the whole text of docs/reference/cluster.md."""
    found = members(AsyncCluster)
    shared = list(members(Cluster))
    only_async = [name for name in found if name not in shared]
    if missing := [name for name in shared if name not in found]:
        raise ValueError(f"AsyncCluster lacks {missing}, which Cluster has")
    offered = members(SyncClient)
    parts = [
        CLUSTER_HEAD,
        _constructor(),
        "## Methods\n",
        *_links_by_kind(shared, found),
        *(_member(name, found[name]) for name in shared),
        "## Only in `AsyncCluster`\n",
        _table({name: found[name] for name in only_async}),
        "## One broker\n",
        "`cluster.broker(2)` returns a `SyncBroker` or a `BrokerHandle` with these methods, without the argument `broker`:",
        _links(members(SyncBroker)),
        "## A service\n",
        "`cluster.service(...)` returns a `Service`. With `AsyncCluster` it returns an `AsyncService`, whose methods you await.\n",
        _text(AsyncService),
        *_members("service", AsyncService),
        "## Links\n",
        "`cluster.network`, a `SyncNetwork` or a `ClusterNetwork`, has these methods. An endpoint is a broker id or a client id.\n",
        *_members("network", ClusterNetwork),
        "## Time\n",
        "`cluster.clock`, a `ClusterClock`, has one method. The `SyncClock` of a `Cluster` blocks until the brokers are done.\n",
        *_members("clock", ClusterClock),
        "## Faults of single requests\n",
        "`cluster.faults.add` takes a rule.\n",
        described("FaultRule", FaultRule),
        "`cluster.faults`, a `RequestFaults`, has these methods.\n",
        *_members("faults", RequestFaults, ["add", "clear"]),
        "`faults.add`, `fail_next` and `lose_response` return an `ActiveFault`.\n",
        _text(ActiveFault),
        *_members("fault", ActiveFault, ["remove"]),
        "## Recorded requests\n",
        "`cluster.requests` is a `RequestLog`, which is a sequence.\n",
        _text(RequestLog),
        *_members("requests", RequestLog, ["filter", "clear"]),
        _returned(RecordedRequest),
        "## Events\n",
        "`cluster.events` is an `EventLog`, a sequence of `Event` objects. [Events](events.md) lists the kinds and reasons.\n",
        _text(EventLog),
        *_members("events", EventLog, ["filter", "clear", "dropped"]),
        "## `Client`\n",
        _text(Client),
        *_members("client", Client, [name for name in members(Client) if name in offered]),
        "## Results and errors\n",
        *map(_result, RESULTS),
        "With `--kafka-bootstrap`, an unreachable broker raises `ConnectionLost`, which is `retriable`. A failed service raises `ServiceFailed`, a `RuntimeError`.\n",
        f"### `VoterSet`\n\n{first_sentence(VoterSet)} It yields each `Voter`, and `ids` has their ids.\n",
        f"### `ClusterSnapshot`\n\n{first_sentence(ClusterSnapshot)} Pass it to `restore`.\n",
    ]
    return "\n".join(parts)


def _result(kind: type) -> str:
    """Return the entry of a class that methods return, with a table of its properties."""
    properties = {name: each for name, each in members(kind).items() if isinstance(each, property)}
    entry = _member(kind.__name__, kind)
    return f"{entry}\n{_table(properties)}" if properties else entry


def _constructor() -> str:
    """Return the arguments of `Cluster`, which the docstring of `AsyncCluster` describes."""
    text = (inspect.getdoc(AsyncCluster) or "").partition("\n\n")[2]
    text = re.sub(r"    hosting: .*\n", "", text)
    return f"```text\n{signature('Cluster', Cluster)}\n```\n\n{_markdown(text)}"


def _member(name: str, value: Any) -> str:
    return f"### `{name}`\n\n{described(name, value)}"


SIMULATION_HEAD = """\
# Reference: simulation

Made from docstrings by `tools/gen_docs.py`; do not edit.

Import these names with `from minikafka import sim`. [Simulation](../guides/simulation.md) explains how they work together.
"""


FAULTS = [
    kind
    for kind in map(vars(faults).get, faults.__all__)
    if inspect.isclass(kind)
    and issubclass(kind, faults.Fault)
    and hasattr(kind, "name")
    and not issubclass(kind, faults.BrokerEvent | faults.RegistryFault)
    and not kind.needs_sockets
]


def simulation_reference() -> str:
    """Return the whole text of docs/reference/simulation.md."""
    kinds = {kind.__name__: kind for kind in sim.ALL_KINDS}
    checks = [no_acked_lost, no_duplicates, offsets_monotonic, replicas_agree]
    errors = [value for name in sim.__all__ if _is_error(value := getattr(sim, name))]
    parts = [
        SIMULATION_HEAD,
        "## Run a scenario\n",
        *(_member(name, getattr(sim, name)) for name in ("test", "sometimes", "run")),
        _returned(sim.Result),
        *_members("result", sim.Result),
        *(_member(name, value) for name, value in (("simulate", simulate), ("Outcome", Outcome))),
        _member("TraceEvent", TraceEvent),
        "## Check an application\n",
        _member("check_application", sim.check_application),
        "[`minikafka.run_check`](check.md) also checks programs, and returns a `Verdict`. Import it and `Finding` from `minikafka`.\n",
        *map(_returned, (Verdict, Finding)),
        "## `Simulation`\n",
        described("Simulation", sim.Simulation),
        *_members("s", sim.Simulation),
        "## `Host`\n",
        "`s.host(name)` returns a host.\n",
        _text(sim.Host),
        *_members("host", sim.Host, _for_users(sim.Host, "up", "spawn", "start")),
        "## Brokers\n",
        "`s.broker(id)` returns a `BrokerHost`, and `s.brokers` all of them.\n",
        _text(BrokerHost),
        *_members("broker", BrokerHost, _for_users(BrokerHost, "up", "running")),
        "## Disks\n",
        "`s.broker(id).disk` is a `SimDisk`.\n",
        _text(SimDisk),
        *_members("disk", SimDisk, _for_users(SimDisk)),
        "## Network\n",
        "`s.network`, a `SimNetwork`, has these methods. Pass a broker id, the name of a host, or the `Host`.\n",
        *_members("network", SimNetwork, _for_users(SimNetwork, "is_cut")),
        "## Faults\n",
        "Pass these to `s.chaos`. `sim.ALL_KINDS` holds all of them, but there is no `sim.reassign`.",
        "`sim.crash` is an alias of `kill`.\n",
        _table(kinds),
        "`s.at` takes these kinds of `Fault` from `minikafka.faults`, and `s.on_fault` gets them.\n",
        _table({_call(kind): kind for kind in FAULTS}),
        "## Checks\n",
        "Pass these to `s.check`.\n",
        _table({check.__name__: check for check in checks}),
        "## Errors\n",
        _table({error.__name__: error for error in errors}),
    ]
    return "\n".join(parts)


def _for_users(kind: type, *others: str) -> list[str]:
    """Return the members that cause a fault, and `others`; the rest serve the simulator itself."""
    names = {fault.name for fault in FAULTS}.union(others)
    return [name for name in members(kind) if name in names]


def _members(owner: str, kind: type, names: Iterable[str] | None = None) -> Iterator[str]:
    """Render some members of a class, or all, under headings such as `owner.name`."""
    found = members(kind)
    for name in found if names is None else names:
        yield f"### `{owner}.{name}`\n\n{described(name, found[name])}"


def _call(kind: Any) -> str:
    return f"{kind.__name__}({', '.join(kind.__struct_fields__)})"


def _is_error(value: object) -> bool:
    return inspect.isclass(value) and issubclass(value, BaseException)


def _table(named: dict[str, Any]) -> str:
    rows = [f"| `{name}` | {first_sentence(value)} |" for name, value in named.items()]
    return "\n".join(["| | |", "|---|---|", *rows, ""])
