"""Describes the calls of faults in plain words, a line each."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any

from minikafka.sim.reduction.recorded_faults import FaultCall

__all__ = ["fault_line"]


def fault_line(step: FaultCall) -> str:
    """Return the time and the effect of a call, for example `  4.2 s  broker 2 loses power`."""
    words = _WORDS.get(step.name)
    text = f"{step.name.replace('_', ' ')}" if words is None else words(step, *step.args)
    return f"{step.seconds:9.3f} s  {text}"


def _host(step: FaultCall) -> str:
    """Return the broker or host whose method is called."""
    name = step.place.partition("(")[2].partition(")")[0].strip('"')
    return f"broker {name}" if step.place.startswith("s.broker") else name


def _named(hosts: Any) -> str:
    """Return the names of hosts on a network, where `b1` is broker 1."""
    names = [hosts] if isinstance(hosts, str) else list(hosts)
    brokers = [name[1:] for name in names if name[:1] == "b" and name[1:].isdecimal()]
    if len(brokers) < len(names):
        return _joined(names)
    return f"broker{'s' if len(brokers) > 1 else ''} {_joined(brokers)}"


def _joined(names: Sequence[str]) -> str:
    *others, last = names
    return f"{', '.join(others)} and {last}" if others else last


def _crash(step: FaultCall, mode: str = "kill") -> str:
    return f"{_host(step)} {'loses power' if mode == 'power' else 'is killed'}"


def _pause(step: FaultCall, seconds: float | None = None) -> str:
    return f"{_host(step)} is paused" + ("" if seconds is None else f" for {seconds:g} s")


def _skew(step: FaultCall, seconds: float) -> str:
    if not seconds:
        return f"the clock of {_host(step)} is right again"
    return (
        f"the clock of {_host(step)} is {abs(seconds):g} s {'ahead' if seconds > 0 else 'late'}"
    )


def _partition(step: FaultCall, ones: Any, others: Any) -> str:
    if dict(step.options).get("oneway"):
        return f"data from {_named(ones)} to {_named(others)} is lost"
    return f"the link between {_named(ones)} and {_named(others)} is cut"


def _heal(_: FaultCall, ones: Any = None, others: Any = None) -> str:
    if ones is None or others is None:
        return "all links work again"
    return f"the link between {_named(ones)} and {_named(others)} works again"


def _set_link(step: FaultCall, ones: Any, others: Any) -> str:
    changes = ", ".join(f"{name} {value}" for name, value in step.options)
    return f"the link between {_named(ones)} and {_named(others)} has {changes}"


def _reset(_: FaultCall, ones: Any, others: Any = None) -> str:
    whose = f"of {_named(ones)}"
    if others is not None:
        whose = f"between {_named(ones)} and {_named(others)}"
    return f"the connections {whose} are reset"


def _refuse(step: FaultCall, host: str) -> str:
    refuses = dict(step.options).get("refuse", True)
    return f"{_named(host)} {'refuses' if refuses else 'accepts'} new connections"


def _slow_fsync(step: FaultCall, _: float, greatest: float) -> str:
    if not greatest:
        return f"the disk of {_host(step)} is fast again"
    return f"each fsync of {_host(step)} takes up to {greatest:g} s"


def _reassign(_: FaultCall, topic: str, partition: int, brokers: Sequence[int] | None) -> str:
    if brokers is None:
        return f"the reassignment of {topic}-{partition} is cancelled"
    return f"{topic}-{partition} is reassigned to {_named([f'b{each}' for each in brokers])}"


_WORDS: dict[str, Callable[..., str]] = {
    "crash": _crash,
    "restart": lambda step: f"{_host(step)} starts again",
    "pause": _pause,
    "resume": lambda step: f"{_host(step)} continues",
    "clock_skew": _skew,
    "shut_down": lambda step: f"{_host(step)} shuts down",
    "replace_disk": lambda step: f"{_host(step)} gets an empty disk",
    "partition": _partition,
    "heal": _heal,
    "set_link": _set_link,
    "reset": _reset,
    "refuse": _refuse,
    "slow_fsync": _slow_fsync,
    "fail_next": lambda step, what: f"the next {what} on the disk of {_host(step)} fails",
    "mend": lambda step: f"the disk of {_host(step)} works again",
    "rot": lambda step, name, *_: f"a bit of {name} on the disk of {_host(step)} flips",
    "reassign": _reassign,
    "create_topic": lambda _, name, *__: f"the topic {name} is created",
    "delete_topic": lambda _, name: f"the topic {name} is deleted",
}
"""The descriptions by method name, or by function name for a fault repeated as a whole."""
