"""Renders the reference pages from the signatures and docstrings of what `public_api.py` lists."""

import ast
import inspect
import re
import textwrap
from annotationlib import Format
from collections.abc import Collection, Iterable, Iterator, Mapping
from typing import Any

from minikafka import faults, sim
from tools.public_api import CALLED, IN_OTHER_PAGES, MEMBERS, has_member, public_parameters, resolve

__all__ = ["cluster_reference", "simulation_reference"]

SIGNATURE_WIDTH = 96
_SECTION = re.compile(r"^(Args|Attributes|Raises|Cancellation):(.*)$")
_TITLES = {"Args": "Arguments", "Attributes": "Attributes", "Raises": "Raises"}
_ENTRY = re.compile(r"\n    ([\w, ]+): .*(?:\n        .*)*")
_NAMED_ENTRIES = re.compile(rf"\n\n(Args|Attributes):((?:{_ENTRY.pattern})+)")
_LIST = re.compile(rf"\n\n(Args|Attributes|Raises):((?:{_ENTRY.pattern})+)")

CONVENTIONS = """\
In all methods, `topic` is a topic's name, `partition` a partition's number from 0, `group` a group id, and `broker` a broker's id. A `timeout` is in
seconds, and has [the default of `wait_until`](#wait_until) unless the signature shows another.

You get a `RuntimeError` if you ask for an address, a client or its settings before the start, or use a schema registry that the cluster does not have. A method that
needs a running broker also raises it if that broker is down or does not exist.
"""

_COVERED_BY_CONVENTIONS = {
    "topic: name of the topic.",
    "topic: name of a topic.",
    "partition: number of the partition, counted from 0.",
    "partition: number of the partition.",
    "partition: number of a partition.",
    "group: the group id.",
    "group: group id.",
    "group: id of a group.",
    "broker: id of the broker.",
    "timeout: seconds to wait.",
    "timeout: seconds to wait; see `wait_until` for the default.",
    "a: a broker id, the client id of a client that has sent a request, or a list of them.",
    "a: a broker id, a host, the name of a host, or several of them.",
    "b: the other side, in the same form.",
    "b: the other side, in the same forms as `a`.",
    "RuntimeError: the broker is not running.",
    "RuntimeError: the broker is not running or does not exist.",
    "RuntimeError: the cluster is not started.",
    "RuntimeError: the cluster has no registry, or is not started.",
}
"""Entries that each docstring needs for `help`, but that a page states only once."""


def _methods(name: str) -> dict[str, Any]:
    """Return the listed methods and properties of a class. Its other listed members are attributes."""
    kind = resolve(name)
    if missing := [each for each in MEMBERS[name] if not has_member(kind, each)]:
        raise ValueError(f"{name} has no {', '.join(missing)}; correct its list in tools/public_api.py")
    found = {each: getattr(kind, each, None) for each in MEMBERS[name]}
    return {each: value for each, value in found.items() if inspect.isfunction(value) or isinstance(value, property)}


def _field_types(kind: type) -> dict[str, str]:
    """Return the annotations of a class as its source has them. Named tuples and structs keep only their values."""
    (definition,) = ast.parse(inspect.getsource(kind)).body
    assert isinstance(definition, ast.ClassDef)
    fields = (each for each in definition.body if isinstance(each, ast.AnnAssign))
    return {ast.unparse(each.target): ast.unparse(each.annotation) for each in fields}


def signature(path: str) -> str:
    """Return a call as it is written, one argument a line if it is long."""
    name, value = path.rpartition(".")[2], resolve(path)
    if isinstance(value, property):
        returns = inspect.signature(value.fget, annotation_format=Format.STRING).return_annotation if value.fget else ""
        return f"{name}: {returns}"
    found = inspect.signature(value, annotation_format=Format.STRING)
    name = f"async {name}" if inspect.iscoroutinefunction(value) else name
    arguments, keywords_began = [], False
    for argument in public_parameters(path):
        if argument.kind is argument.KEYWORD_ONLY and not keywords_began:
            arguments.append("*")
            keywords_began = True
        text = argument.name
        if argument.kind is argument.VAR_POSITIONAL:
            text, keywords_began = f"*{text}", True
        if argument.kind is argument.VAR_KEYWORD:
            text = f"**{text}"
        if argument.annotation is not argument.empty:
            text += f": {argument.annotation}"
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


def described(path: str, known: Collection[str] = ()) -> str:
    """Return the signature and the docstring of a callable or a property, without the `known` entries."""
    value = resolve(path)
    parameters = [] if isinstance(value, property) else [each.name for each in public_parameters(path)]
    text = _only(inspect.getdoc(value) or "", Args=parameters, Attributes=MEMBERS.get(path, ()))
    return f"```text\n{signature(path)}\n```\n\n{_markdown(_without(text, {*known, *_COVERED_BY_CONVENTIONS}))}"


def _entries(text: str) -> list[str]:
    """Return the entries in the sections of a docstring."""
    return [each[0].strip() for found in _LIST.finditer(text) for each in _ENTRY.finditer(found[2])]


def _without(text: str, known: Collection[str]) -> str:
    """Return a docstring without these entries, and without the sections that have no others."""

    def section(found: re.Match[str]) -> str:
        entries = [each[0] for each in _ENTRY.finditer(found[2]) if each[0].strip() not in known]
        return f"\n\n{found[1]}:{''.join(entries)}" if entries else ""

    return _LIST.sub(section, text)


def _only(text: str, **kept: Collection[str]) -> str:
    """Return a docstring with only these entries in the sections `Args` and `Attributes`."""

    def section(found: re.Match[str]) -> str:
        names = kept.get(found[1], ())
        entries = [each[0] for each in _ENTRY.finditer(found[2]) if each[1].split(", ")[0] in names]
        return f"\n\n{found[1]}:{''.join(entries)}" if entries else ""

    return _NAMED_ENTRIES.sub(section, text)


def _text(name: str) -> str:
    """Return the docstring of a class that users never create, with its listed attributes."""
    text = inspect.getdoc(resolve(name)) or ""
    if "\nAttributes:" not in text:  # the arguments of a dataclass are its attributes
        text = text.replace("\nArgs:", "\nAttributes:")
    return _markdown(_without(_only(text, Attributes=MEMBERS[name]), _COVERED_BY_CONVENTIONS))


def _details(name: str) -> str:
    """Return the docstring of a class without its first paragraph, for a class that the page introduces itself."""
    return _text(name).partition("\n\n")[2]


def _returned(name: str) -> str:
    """Return the entry of a class that users never create, so without its constructor."""
    return f"### `{resolve(name).__name__}`\n\n{_text(name)}"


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

The public API is what the manual describes: the names in `minikafka`, `minikafka.sim`, `minikafka.faults` and `minikafka.testcontainers`, and their documented
members. Everything else is internal, even without an underscore. Import the types on this page from `minikafka`.
"""

RESULTS = [
    "Record",
    "MissedRange",
    "Duplicate",
    "PartitionState",
    "ReplicaState",
    "Overview",
    "BrokerState",
    "TopicState",
    "Group",
    "GroupMember",
    "GroupOffset",
    "ConnectionRecord",
    "PushedMetrics",
    "ClientMetric",
    "ProduceResult",
    "FetchResult",
    "ListOffsetsResult",
    "ProducerIdResult",
    "TopicPartition",
    "KafkaError",
]


def cluster_reference() -> str:
    """Return the whole text of docs/reference/cluster.md."""
    found = _methods("AsyncCluster")
    decided = {*found, *IN_OTHER_PAGES["Cluster"]}
    # `Cluster` serves only users, so a member that is missing here has been forgotten.
    if unlisted := [name for name in dir(resolve("Cluster")) if not name.startswith("_") and name not in decided]:
        raise ValueError(f"add {', '.join(unlisted)} of Cluster to tools/public_api.py, or give it an underscore")
    parts = [
        CLUSTER_HEAD,
        _constructor(),
        "## Methods\n",
        CONVENTIONS,
        *_links_by_kind(list(found), found),
        *(_member(f"AsyncCluster.{name}") for name in found),
        "## One broker\n",
        "`cluster.broker(2)` returns a `SyncBroker` or a `BrokerHandle` with these methods, without the argument `broker`:",
        _links(_methods("SyncBroker")),
        "## A service\n",
        "`cluster.service(...)` returns a `Service`, or with `AsyncCluster` an `AsyncService`, whose methods you await.\n",
        _details("AsyncService"),
        *_members("service", "AsyncService"),
        "## Links\n",
        "`cluster.network`, a `SyncNetwork` or a `ClusterNetwork`, has these methods. The sides `a` and `b` of a link are each a broker id,",
        "the client id of a client that has sent a request, or a list of them.\n",
        *_members("network", "ClusterNetwork"),
        "## Time\n",
        "`cluster.clock`, a `ClusterClock`, has one method. The `SyncClock` of a `Cluster` blocks until the brokers are done.\n",
        *_members("clock", "ClusterClock"),
        "## Faults of single requests\n",
        "`cluster.faults.add` takes a rule.\n",
        described("FaultRule"),
        "`cluster.faults`, a `RequestFaults`, has these methods.\n",
        *_members("faults", "RequestFaults"),
        "### `ActiveFault`\n",
        "`faults.add`, `fail_next` and `lose_response` return an `ActiveFault`. If you use it in a `with` block, the end of the block removes its rule.\n",
        _details("ActiveFault"),
        *_members("fault", "ActiveFault"),
        "## Recorded requests\n",
        "`cluster.requests` is a `RequestLog`: a sequence of the clients' most recent requests, oldest first.\n",
        _details("RequestLog"),
        *_members("requests", "RequestLog"),
        _returned("RecordedRequest"),
        _returned("RecordedPartition"),
        "## Events\n",
        "`cluster.events` is an `EventLog`, a sequence of the latest 50,000 `Event` objects. [Events](events.md) lists the kinds and reasons.\n",
        *_members("events", "EventLog"),
        "## `Client`\n",
        _text("Client"),
        *_members("client", "Client"),
        "## Servers\n",
        *map(_class, ("HttpServer", "SchemaRegistryServer")),
        "## Results and errors\n",
        *map(_class, RESULTS),
        "With `--kafka-bootstrap`, an unreachable broker raises `ConnectionLost`, which is `retriable`. A failed service raises `ServiceFailed`, a `RuntimeError`.\n",
        f"### `ClusterSnapshot`\n\n{first_sentence(resolve('ClusterSnapshot'))} Pass it to `restore`.\n",
    ]
    return "\n".join(parts)


def _class(name: str) -> str:
    """Return the entry of a class: its constructor or else its fields, and a table of its methods and properties."""
    methods = _methods(name)
    if name in CALLED:
        entry = _member(name)
    else:
        types = _field_types(resolve(name))
        fields = "".join(f"{each}: {types[each]}\n" for each in MEMBERS[name] if each not in methods)
        entry = f"### `{name}`\n\n```text\n{fields}```\n\n{_text(name)}"
    calls = {_short_call(name, each): value for each, value in methods.items()}
    return f"{entry}\n{_table(calls)}" if calls else entry


def _short_call(owner: str, name: str) -> str:
    """Return the name of a property, or a method's call without types."""
    value = resolve(f"{owner}.{name}")
    if isinstance(value, property):
        return name
    parameters = public_parameters(f"{owner}.{name}")
    arguments = ", ".join("**" * (each.kind is each.VAR_KEYWORD) + each.name for each in parameters)
    return f"{'await ' * inspect.iscoroutinefunction(value)}{name}({arguments})"


def _constructor() -> str:
    """Return the arguments of `Cluster`, which the docstring of `AsyncCluster` describes."""
    text = _only(
        inspect.getdoc(resolve("AsyncCluster")) or "", Args=[each.name for each in public_parameters("Cluster")]
    )
    _, _, details = text.partition("\n\n")
    return f"```text\n{signature('Cluster')}\n```\n\n{_markdown(details)}"


def _member(path: str, known: Collection[str] = ()) -> str:
    return f"### `{path.rpartition('.')[2]}`\n\n{described(path, known)}"


SIMULATION_HEAD = """\
# Reference: simulation

Made from docstrings by `tools/gen_docs.py`; do not edit.

Import these names with `from minikafka import sim`. [Simulation](../guides/simulation.md) explains how they work together.
Arguments such as `topic` have the same meaning as in [the cluster's methods](cluster.md#methods).

A *scenario* is an async function that gets a [`Simulation`](#simulation), called `s` on this page. A *run* executes the scenario with one seed, in virtual time.
A *host* is a simulated machine, for a broker or for your application. This scenario kills a broker after 5 virtual seconds, and checks the logs once the cluster has recovered:

```python
from minikafka import faults, sim


async def scenario(s: sim.Simulation) -> None:
    s.at(5, faults.Crash(2))
    await s.chaos(until=20)  # restarts the broker at the end
    await s.converged()
    s.check(sim.replicas_agree)


assert sim.run(scenario, seed=1, topics={"orders": 3}).error is None
```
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
    checks: list[Any] = [sim.no_acked_lost, sim.no_duplicates, sim.offsets_monotonic, sim.replicas_agree]
    errors = [value for name in sim.__all__ if _is_error(value := getattr(sim, name))]
    of_test, of_run = (_entries(inspect.getdoc(each) or "") for each in (sim.test, sim.run))
    shared = {each.name for each in public_parameters("Cluster")} - {"seed", "topics"}  # these two differ
    of_cluster = [entry for entry in (*of_test, *of_run) if entry.partition(":")[0] in shared]
    common = faults.cluster_faults()
    parts = [
        SIMULATION_HEAD,
        "## Run a scenario\n",
        _member("sim.test", known=of_cluster),
        "The other arguments are those of [`Cluster`](cluster.md).\n",
        _member("sim.sometimes"),
        _member("sim.run", known=[*of_test, *of_cluster]),
        "The other arguments are those of [`test`](#test) and [`Cluster`](cluster.md).\n",
        _returned("sim.Result"),
        *_members("result", "sim.Result"),
        _member("sim.simulate"),
        "An `Outcome` has `value`, `error` and `hash`, as a `Result` does.\n",
        "## Check an application\n",
        _member("sim.check_application"),
        "[`minikafka.run_check`](check.md) also checks programs, and returns a `Verdict`. Import it and `Finding` from `minikafka`.\n",
        *map(_returned, ("Verdict", "Finding")),
        "## `Simulation`\n",
        _text("sim.Simulation"),
        *_members("s", "sim.Simulation"),
        "## `Host`\n",
        "`s.host(name)` returns a simulated machine, whose name works as a host name in the simulation.\n",
        _details("sim.Host"),
        *_members("host", "sim.Host"),
        "## Brokers\n",
        "`s.broker(id)` returns a `BrokerHost`: a broker and its machine.\n",
        _details("sim.BrokerHost"),
        *_members("broker", "sim.BrokerHost"),
        "## Disks\n",
        "`s.broker(id).disk` is a `SimDisk`.\n",
        _text("sim.SimDisk"),
        *_members("disk", "sim.SimDisk"),
        "## Network\n",
        "`s.network` is a `SimNetwork`. Name a machine by its broker id, its name or its `Host`. The arguments `a` and `b` can also be lists,",
        'as in `s.network.partition("shop", [1, 2])`.\n',
        *_members("network", "sim.SimNetwork"),
        "## Faults\n",
        "These are the kinds of random faults for `s.chaos`, as in `s.chaos(sim.kill, sim.pause)`. `sim.ALL_KINDS` holds all of them.",
        "`reassign` is only in that collection, so you cannot write `sim.reassign`. `sim.crash` is an alias of `sim.kill`.\n",
        _table(kinds),
        "To inject one particular fault, pass a `Fault` from `minikafka.faults` to `s.at`, as in `s.at(5, faults.Crash(2))`. The callbacks in `s.on_fault` get such values too.",
        "These work like [the faults of a cluster](faults.md):",
        ",\n".join(f"`{_call(kind)}`" for kind in FAULTS if kind in common) + ".\n",
        "A simulation also has these:\n",
        _table({_call(kind): kind for kind in FAULTS if kind not in common}),
        "## Checks\n",
        "Pass these to `s.check`, as in `s.check(sim.no_acked_lost, sim.no_duplicates)`.\n",
        _table({check.__name__: check for check in checks}),
        "## Errors\n",
        _table({error.__name__: error for error in errors}),
    ]
    return "\n".join(parts)


def _members(owner: str, kind: str) -> Iterator[str]:
    """Render the methods and properties of a class under headings such as `owner.name`."""
    for name, member in _methods(kind).items():
        path = f"{kind}.{name}"
        if name in MEMBERS["AsyncCluster"] and member.__doc__ == resolve(f"AsyncCluster.{name}").__doc__:
            text = f"```text\n{signature(path)}\n```\n\nWorks like [the cluster's method](cluster.md#{name}).\n"
        else:
            text = described(path)
        yield f"### `{owner}.{name}`\n\n{text}"


def _call(kind: Any) -> str:
    return f"{kind.__name__}({', '.join(kind.__struct_fields__)})"


def _is_error(value: object) -> bool:
    return inspect.isclass(value) and issubclass(value, BaseException)


def _table(named: dict[str, Any]) -> str:
    rows = [f"| `{name}` | {first_sentence(value)} |" for name, value in named.items()]
    return "\n".join(["| | |", "|---|---|", *rows, ""])
