"""Errors that end a simulated run, and the advice for code that a simulation cannot run."""

from collections.abc import Iterable
from itertools import islice

RUN_AS_PROGRAM = "run it as a program: minikafka check -- COMMAND"

_SERVERS_SHOWN_MAX = 3
_NO_LOOP = ("no current event loop", "no running event loop", "within an async function")
"""Parts of the messages of asyncio and aiokafka."""


def explain_outside_servers(addresses: Iterable[str]) -> str:
    """Return why an application has not reached these addresses, and the way out."""
    return (
        f"the application tried to connect to {', '.join(islice(addresses, _SERVERS_SHOWN_MAX))}, but a simulation "
        f"reaches no outside server. Its Kafka is at localhost:9092; if it needs another server, {RUN_AS_PROGRAM}"
    )


def advice_for_failed_import(error: BaseException) -> str:
    """Return a clause with the way out if a module needs an event loop at import, and else nothing."""
    if isinstance(error, RuntimeError) and any(words in str(error) for words in _NO_LOOP):
        return " (a module needs the event loop at import, so import it inside an async function that starts it)"
    return ""


class SimError(RuntimeError):
    """Base class of the errors that the simulator itself raises."""


class Deadlock(SimError):
    """The scenario waits, but no event is left that could wake it."""


class Livelock(SimError):
    """Code keeps running without waiting, so virtual time does not advance."""


class TimeLimit(SimError):
    """The run reached its limit of virtual time."""


class TaskDied(SimError):
    """A task of an application ended with an exception that no code has retrieved."""


class IdleFault(SimError):
    """A fault of the scenario never acted, so the run has not tested it."""


class Leak(SimError):
    """Code used something that the seed does not control; the message names the line."""


class Unsupported(SimError):
    """Code needs something that is not simulated, such as a certain method of the event loop."""
