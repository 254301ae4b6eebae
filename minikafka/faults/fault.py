"""The base class of all faults, and the checks of their arguments."""

import re
from collections.abc import Collection
from typing import Any, ClassVar, get_args, override

from msgspec import Struct, structs

from minikafka.faults.effect import Effect, Endpoint

_ENDPOINT_FIELDS = ("a", "b", "broker", "client", "host", "replicas", "to")


class Fault(Struct, frozen=True):
    """A fault, or the repair of one. Its fields are the arguments of its method.

    Attributes:
        name: the name of its method.
        needs_simulation: True if a cluster on sockets does not have the fault.
        needs_sockets: True if a simulation does not have the fault.
        path: the beginning of its HTTP route.
        repair: the name of the method that undoes it; None if there is nothing to undo.
    """

    name: ClassVar[str]
    needs_simulation: ClassVar[bool] = False
    needs_sockets: ClassVar[bool] = False
    path: ClassVar[str]
    repair: ClassVar[str | None] = None

    def apply(self, target: Any) -> Any:
        """Cause the fault on a cluster or simulation; await the result if it is a coroutine."""
        return getattr(getattr(target, "cluster", target), self.name)(**structs.asdict(self))

    def effect(self) -> Effect:
        """Return what the fault does to processes and links. Each fault that an experiment can use declares it."""
        return Effect()

    def describe(self, controllers: Collection[int] = ()) -> str:
        """Return what has happened, in a clause that does not call the dedicated `controllers` brokers."""
        return repr(self)

    @override
    def __str__(self) -> str:
        return self.describe()

    @property
    def endpoints(self) -> tuple[Endpoint, ...]:
        """The brokers and clients that the fault names, in the order of its fields."""
        endpoints: list[Endpoint] = []
        for field, value in structs.asdict(self).items():
            if field in _ENDPOINT_FIELDS and value is not None:
                endpoints += value if isinstance(value, tuple | list) else [value]
        return tuple(endpoints)

    @classmethod
    def summary(cls) -> str:
        """Return the first line of the docstring, for the help of routes and commands."""
        return (cls.__doc__ or "").partition("\n")[0]

    @classmethod
    def arguments(cls) -> list[tuple[structs.FieldInfo, str]]:
        """Return the fields that routes and commands offer: those in `Args`, with their lines."""
        texts = {"broker": "Id of the broker.", "timeout": "Maximum number of seconds to wait."}
        texts |= argument_descriptions(cls)
        return [(field, texts[field.name]) for field in structs.fields(cls) if field.name in texts]


def argument_descriptions(cls: type) -> dict[str, str]:
    """Return each entry in the `Args` of a class's docstring as a sentence."""
    entries = re.findall(r"(?m)^ {4}(\w+): (.+(?:\n {8}.+)*)", cls.__doc__ or "")
    return {name: " ".join((text[0].upper() + text[1:]).split()) for name, text in entries}


def validate_and_lowercase_choice(fault: Fault, field: str, choices: Any) -> None:
    """Check that a field has one of the words of a `Literal`, and write it in lower case."""
    given = getattr(fault, field)
    words = get_args(choices)
    if (word := str(given).strip().lower()) not in words:
        wanted = f"{', '.join(map(repr, words[:-1]))} or {words[-1]!r}"
        raise ValueError(f"{field} must be {wanted}, not {given!r}")
    structs.force_setattr(fault, field, word)


def require_number_in_range(field: str, amount: Any, upper_limit: float | None = None) -> None:
    """Accept None, or a number from 0 on. At `upper_limit`, a link would carry nothing."""
    if amount is None:
        return
    # The numbers of numpy also have `__float__`, and nan differs from itself.
    if isinstance(amount, bool) or not hasattr(amount, "__float__") or amount != amount:
        raise TypeError(f"{field} must be a number, not {amount!r}")
    if amount < 0:
        raise ValueError(f"{field} must not be negative: {amount}")
    if upper_limit is not None and amount >= upper_limit:
        raise ValueError(f"{field} must be less than {upper_limit}, not {amount}: use partition")
