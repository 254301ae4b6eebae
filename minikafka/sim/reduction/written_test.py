"""A failing run as a pytest file: the cluster, the faults as calls, and the scenario."""

import json
import math
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import MISSING, dataclass, fields, is_dataclass, replace
from textwrap import wrap
from typing import Any, ClassVar, NamedTuple, Self, override

from msgspec import structs

from minikafka.sim.engine.trace import escape_unprintable
from minikafka.sim.reduction.recorded_faults import FaultFunctionCall, RecordedFaultRun, TimedFault

WIDTH = 88
_INDENT = "    "
type Edit = Callable[[Any], "GeneratedTest | None"]
"""Takes a test and returns a simpler one, or None if there is nothing to simplify."""

_ABOUT_LINES = 4
"""The most lines that describe the failure, so that a test file stays short."""


class SourceName(str):
    """Source that is written as it is, for example `s.broker(1).crash`."""

    __slots__ = ()


class SourceCall(NamedTuple):
    """A call: its function, its arguments, and its keyword arguments."""

    function: str
    args: Sequence[object] = ()
    options: Mapping[str, object] = {}


class _Group(NamedTuple):
    """A bracketed list of parts. Each part is (prefix, source), such as ("seed=", "1")."""

    head: str
    parts: Sequence[tuple[str, _Source]]
    tail: str

    @override
    def __str__(self) -> str:
        inner = ", ".join(f"{before}{part}" for before, part in self.parts)
        comma = "," if self.head == "(" and len(self.parts) == 1 else ""
        return f"{self.head}{inner}{comma}{self.tail}"


type _Source = str | _Group


def _to_source(value: object) -> _Source:
    """Return the source of a value."""
    if isinstance(value, SourceName):
        return str(value)
    if isinstance(value, SourceCall):
        named = [(f"{name}=", _to_source(item)) for name, item in value.options.items()]
        return _Group(f"{value.function}(", [*_positional_argument_sources(value.args), *named], ")")
    if isinstance(value, tuple):
        return _Group("(", _positional_argument_sources(value), ")")
    if isinstance(value, list):
        return _Group("[", _positional_argument_sources(value), "]")
    if isinstance(value, Mapping):
        pairs = [(f"{_to_source(name)}: ", _to_source(item)) for name, item in value.items()]
        return _Group("{", pairs, "}")
    if is_dataclass(value) and not isinstance(value, type):
        given = {
            field.name: field_value
            for field in fields(value)
            if (field_value := getattr(value, field.name)) != field.default or field.default is MISSING
        }
        return _to_source(SourceCall(type(value).__name__, (), given))
    return _format_literal(value)


def _format_literal(value: object) -> str:
    if isinstance(value, str):
        return json.dumps(value, ensure_ascii=False) if value.isprintable() else repr(str(value))
    if isinstance(value, float) and not math.isfinite(value):
        return f'float("{value}")'
    return repr(value)


def _positional_argument_sources(values: Iterable[object]) -> list[tuple[str, _Source]]:
    return [("", _to_source(value)) for value in values]


def format_source(value: object, *, prefix: str = "", depth: int = 0) -> list[str]:
    """Return the lines of a value, which begin with `prefix` and are indented `depth` times."""
    return _wrap_lines(_to_source(value), prefix, "", depth)


def _wrap_lines(source: _Source, before: str, after: str, depth: int) -> list[str]:
    indent = _INDENT * depth
    line = f"{indent}{before}{source}{after}"
    if isinstance(source, str) or len(line) <= WIDTH or not source.parts:
        return [line]
    first = f"{indent}{before}{source.head}"
    last = f"{indent}{source.tail}{after}"
    is_call = len(source.head) > 1
    inner = ", ".join(f"{name}{part}" for name, part in source.parts)
    if is_call and len(indent) + len(_INDENT) + len(inner) <= WIDTH:
        return [first, f"{indent}{_INDENT}{inner}", last]
    body = [*_wrap_lines(part, name, ",", depth + 1) for name, part in source.parts]
    return [first, *body, last]


@dataclass(frozen=True)
class GeneratedTest:
    """The content of a generated test file.

    Args:
        cluster: arguments of `sim.test` besides the seed.
        scenario: module and name of a `sim.test` whose scenario runs.
        why: the failure, as text.
    """

    seed: int
    cluster: Mapping[str, Any]
    faults: tuple[RecordedFaultRun, ...]
    scenario: tuple[str, str]
    why: str = ""

    may_drop_configs: ClassVar[bool] = False
    """False if the search must keep the configs, because the scenario may rely on them."""

    @property
    def faults_in_time_order(self) -> list[TimedFault]:
        """The calls of all faults, in the order of their times."""
        steps = [*fault.steps for fault in self.faults]
        return sorted(steps, key=lambda step: step.seconds)

    @property
    def imported_modules(self) -> list[str]:
        """The modules of minikafka that the file imports in any case."""
        return ["minikafka.sim.testing"]

    def shortened(self, failed_s: float) -> list[Self]:
        """Return tests that end soon after a failure at this virtual time, the shortest one first."""
        return [self._with_faults_before(failed_s)]

    def _with_faults_before(self, seconds: float) -> Self:
        return replace(self, faults=tuple(fault for fault in self.faults if fault.steps[0].seconds < seconds))

    def render_source(self, *, time_limit_s: float | None = None) -> str:
        """Return the text of the file.

        Args:
            time_limit_s: virtual seconds after which the run ends; None for the usual limit.
        """
        options = {"seeds": [self.seed], **self.cluster}
        if time_limit_s is not None:
            options["time_limit"] = time_limit_s
        lines = [
            *self._docstring_lines(),
            "",
            *self._import_lines(),
            "",
            "",
            *self._decorator_lines(options),
            f"async def {self.name}(s: sim.Simulation) -> None:",
            *(
                line
                for step in self.faults_in_time_order
                for line in format_source(_build_fault_call_source(step), depth=1)
            ),
            *self._scenario_lines(),
        ]
        return "\n".join(lines) + "\n"

    @property
    def name(self) -> str:
        """The name of the test function."""
        return f"test_seed_{self.seed}".replace("-", "minus_")

    def _docstring_lines(self) -> Iterator[str]:
        """Yield the docstring: the failure, and further paragraphs."""
        first, *others = f"Seed {self.seed} fails: {escape_unprintable(self.why)}".split("\n\n")
        lines = wrap(first, WIDTH - 3)[:_ABOUT_LINES]
        for other in others:
            lines += ["", *wrap(other, WIDTH)]
        # After the wrapping, which could split an escape.
        lines = [line.replace("\\", "\\\\").replace('"', "'") for line in lines]
        yield f'"""{lines[0]}' + ("" if lines[1:] else '"""')
        if lines[1:]:
            yield from lines[1:]
            yield '"""'

    def _import_lines(self) -> Iterator[str]:
        names: dict[str, dict[str, None]] = {"minikafka": {"sim": None}}

        def add_import(module: str, name: str) -> None:
            names.setdefault(module, {})[name] = None

        for module, name in self._scenario_imports():
            add_import(module, name)
        for step in self.faults_in_time_order:
            if isinstance(step.fault, FaultFunctionCall):
                add_import(step.fault.module, step.fault.function)
                add_import("random", "Random")
            else:
                add_import("minikafka", "faults")
        if "random" in names:
            yield "from random import Random"
            yield ""
        for module in sorted(names, key=lambda name: (not name.startswith("minikafka"), name)):
            if module != "random":
                yield f"from {module} import {', '.join(sorted(names[module]))}"

    def _scenario_imports(self) -> list[tuple[str, str]]:
        return [(self.scenario[0], f"{self.scenario[1]} as original")]

    def _decorator_lines(self, options: Mapping[str, Any]) -> list[str]:
        return format_source(SourceCall("sim.test", (), options), prefix="@")

    def _scenario_lines(self) -> list[str]:
        return ["    await original.simulation.scenario(s)"]


def _build_fault_call_source(step: TimedFault) -> SourceCall:
    """Return `s.at(…)` for a step."""
    fault = step.fault
    if isinstance(fault, FaultFunctionCall):
        draws = SourceCall("Random", (fault.seed,))
        return SourceCall("s.at", (step.seconds, SourceName(fault.function), SourceName("s"), draws))
    values = [(field, getattr(fault, field.name)) for field in structs.fields(fault)]
    args = [value for field, value in values if field.required]
    options = {field.name: value for field, value in values if not field.required and value != field.default}
    value = SourceCall(f"faults.{type(fault).__name__}", args, options)
    return SourceCall("s.at", (step.seconds, value))
