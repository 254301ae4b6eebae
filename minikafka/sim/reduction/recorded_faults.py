"""Records what the faults of `Simulation.chaos` do, as calls that a test can repeat.

A fault is a coroutine that chooses its target from the state of the cluster. Without the other
faults it would choose differently, so a reduced run repeats its calls and not its choices.
"""

from __future__ import annotations

from collections.abc import Callable, Coroutine, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from functools import partial, wraps
from inspect import iscoroutinefunction, signature
from random import Random
from typing import Any, NamedTuple, TypeAlias

from minikafka.cluster.cluster import AsyncCluster
from minikafka.sim.engine.disk import SimDisk
from minikafka.sim.engine.hosts import NS, Host
from minikafka.sim.engine.loop import TIMER_SLACK_NS
from minikafka.sim.engine.sim_network import SimNetwork
from minikafka.sim.simulation import BrokerHost, Simulation

__all__ = ["Fault", "FaultCall", "recording"]


class FaultCall(NamedTuple):
    """One call of a fault.

    Args:
        seconds: virtual time of the call.
        place: the object whose method is called, as source code; a module for a whole fault.
        name: the name of the method, or of the fault's function.
        args: values that can be written as source code.
    """

    seconds: float
    place: str
    name: str
    args: tuple[object, ...] = ()
    options: tuple[tuple[str, object], ...] = ()


class Fault(NamedTuple):
    """One fault of `chaos`.

    Args:
        steps: the fault's calls. If they cannot be repeated, one call of the fault's function.
    """

    kind: str
    steps: tuple[FaultCall, ...]


class _Recorder:
    """Collects the calls of one fault."""

    def __init__(self, simulation: Simulation, kind: Callable[..., Any], number: int) -> None:
        self._loop = simulation.loop
        self._kind = kind
        self._whole = FaultCall(self._now(), kind.__module__, kind.__qualname__, (number,))
        self._steps: list[FaultCall] = []
        self._is_whole = False

    def _now(self) -> float:
        """Return the time for `Simulation.at`: now, minus the slack that its timer adds."""
        return round((self._loop.now_ns - TIMER_SLACK_NS) / NS, 9)

    def add(
        self, place: str, name: str, args: tuple[Any, ...], options: dict[str, Any]
    ) -> None:
        """Add a call that the fault makes now."""
        values = tuple((key, _value(value)) for key, value in options.items())
        step = FaultCall(self._now(), place, name, tuple(map(_value, args)), values)
        self._steps.append(step)

    def add_unrepeatable(self, *_: object) -> None:
        """Mark the fault as repeatable only by calling its function."""
        self._is_whole = True

    def fault(self) -> Fault:
        """Return the fault with its calls so far."""
        steps = (self._whole,) if self._is_whole else tuple(self._steps)
        return Fault(self._kind.__name__, steps)


def _value(given: Any) -> object:
    """Return an argument as a value that can be written: hosts by their names."""
    if isinstance(given, Host):
        return given.name
    if isinstance(given, (list, tuple)):
        return type(given)(map(_value, given))
    return given


_FAULT: ContextVar[_Recorder | None] = ContextVar("recorded_fault", default=None)


def _host_source(name: str) -> str:
    is_broker = name[:1] == "b" and name[1:].isdecimal()
    return f"s.broker({name[1:]})" if is_broker else f's.host("{name}")'


_Place: TypeAlias = Callable[[Any], str]

_REPEATABLE: tuple[tuple[type, _Place, tuple[str, ...]], ...] = (
    (SimNetwork, lambda _: "s.network", ("partition", "heal", "set_link", "reset", "refuse")),
    (
        Host,
        lambda host: _host_source(host.name),
        ("crash", "restart", "pause", "resume", "clock_skew"),
    ),
    (
        BrokerHost,
        lambda broker: f"s.broker({broker.id})",
        ("shut_down", "replace_disk"),
    ),
    (
        SimDisk,
        lambda disk: f"{_host_source(disk._host.name)}.disk",
        ("slow_fsync", "fail_next", "mend", "rot"),
    ),
    (AsyncCluster, lambda _: "s.cluster", ("reassign", "create_topic", "delete_topic")),
)
_UNREPEATABLE = (
    (AsyncCluster, ("client", "add_voter", "remove_voter")),
    (Host, ("spawn",)),
)


def _recorded(original: Callable[..., Any], place: _Place) -> Callable[..., Any]:
    """Wrap a method so that it records each call that a fault makes."""

    parameters = signature(original).parameters

    def begun(self: Any, args: tuple[Any, ...], options: dict[str, Any]) -> None:
        recorder = _FAULT.get()
        if recorder is not None:
            given = {
                name: value
                for name, value in options.items()
                if value != parameters[name].default
            }
            recorder.add(place(self), original.__name__, args, given)

    if iscoroutinefunction(original):

        @wraps(original)
        async def call(self: Any, *args: Any, **options: Any) -> Any:
            begun(self, args, options)
            # Do not record nested calls: repeating this call repeats them.
            token = _FAULT.set(None)
            try:
                return await original(self, *args, **options)
            finally:
                _FAULT.reset(token)

        return call

    @wraps(original)
    def call_now(self: Any, *args: Any, **options: Any) -> Any:
        begun(self, args, options)
        token = _FAULT.set(None)
        try:
            return original(self, *args, **options)
        finally:
            _FAULT.reset(token)

    return call_now


def _refused(original: Callable[..., Any]) -> Callable[..., Any]:
    """Wrap a method so that it marks the calling fault as unrepeatable."""

    @wraps(original)
    def call(*args: Any, **options: Any) -> Any:
        recorder = _FAULT.get()
        if recorder is not None:
            recorder.add_unrepeatable()
        return original(*args, **options)

    return call


@contextmanager
def recording(*, whole: Callable[[Callable[..., Any]], bool]) -> Iterator[list[Fault]]:
    """Record the faults of the runs in this block. The list is filled when the block ends.

    Recording does not change the runs.

    Args:
        whole: returns True for kinds whose function is to be called again, because it does more
            than breaking hosts, disks and links.
    """
    recorders: list[_Recorder] = []

    def fault(
        simulation: Simulation, kind: Callable[..., Any], draws: Random
    ) -> Coroutine[Any, Any, Any]:
        async def recorded() -> None:
            recorder = _Recorder(simulation, kind, len(recorders))
            recorders.append(recorder)
            if whole(kind):
                recorder.add_unrepeatable()
            _FAULT.set(recorder)
            await kind(simulation, draws)

        return recorded()

    patches: list[tuple[type, str, Callable[..., Any]]] = [(Simulation, "_fault", fault)]
    for owner, place, names in _REPEATABLE:
        patches += [(owner, name, _recorded(getattr(owner, name), place)) for name in names]
    for owner, names in _UNREPEATABLE:
        patches += [(owner, name, _refused(getattr(owner, name))) for name in names]
    undo = [partial(_restore, owner, name, vars(owner).get(name)) for owner, name, _ in patches]
    faults: list[Fault] = []
    try:
        for owner, name, replacement in patches:
            setattr(owner, name, replacement)
        yield faults
    finally:
        for each in undo:
            each()
        faults += [found for each in recorders if (found := each.fault()).steps]


def _restore(owner: type, name: str, original: Callable[..., Any] | None) -> None:
    if original is None:  # the method is inherited
        delattr(owner, name)
    else:
        setattr(owner, name, original)
