"""Defines a planted bug: what it replaces, its origin, and the trials that expose it.

The bugs are in the other files of this folder; `all_mutations` has them all by id.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from functools import partial, wraps
from typing import Any, Literal, TypeAlias

from minikafka.core.config.keys import ConfigInput

type Patch = tuple[Any, str, Any]
"""A class or a module, the name of its attribute, and the attribute's replacement during a run.

The replacement for a module's attribute also reaches all other modules that have that attribute.
"""

type _PatchDecorator = Callable[[Callable[..., Any]], Callable[[], list[Patch]]]

type Acks = Literal["all", 0, 1]

Protocol: TypeAlias = Literal["classic", "consumer", "share", "streams"]
"""The protocol of a group's members."""


RESTLESS: Mapping[str, ConfigInput] = {
    "leader.imbalance.check.interval.seconds": 1,
    "broker.session.timeout.ms": 3_000,
    "broker.heartbeat.interval.ms": 500,
}
"""Configs under which leaders change quickly, and the previous leader soon leads again."""

HASTY: Mapping[str, ConfigInput] = {
    "controller.quorum.election.timeout.ms": 150,
    "controller.quorum.fetch.timeout.ms": 300,
}
"""Timeouts under which the quorum elects a leader every few seconds."""

ELECTING = ("kill", "isolate", "pause")
"""Kinds of faults that make the metadata quorum elect another leader."""


@dataclass(frozen=True)
class Mutation:
    """One planted bug.

    Args:
        name: its effect in a few words.
        caught_by: rules that may detect it: names of docs/maintainers/invariants.md, or anomalies of
            histories.
        patches: returns (owner, attribute, replacement); called at the start of a run.
        kinds: the only kinds of faults in a trial with this bug, as they expose it.
        ancestor: the KIP, JIRA issue or paper that describes such a bug.
        tier: 1 for a bug that must be detected, 2 for others.
        config: broker configs that expose it; they override those that the trial draws.
        acks: setting of every producer of the trial; None to draw it.
        patience_s: virtual seconds in which the cluster must converge after the faults; None
            for the default of trials.
        profile: profile of the trial, unless the caller requests another one.
        groups: trials need consumer groups to expose it; `kinds` may aim at groups.
        protocol: protocol of the last of these groups.
        compacted: the topic of committed offsets is compacted during the trial.
        transactions: trials need transactions to expose it; `kinds` may aim at transactions.
        survives: why no rule detects it yet; empty for a bug that must be detected.
    """

    name: str
    caught_by: tuple[str, ...]
    patches: Callable[[], list[Patch]]
    kinds: tuple[str, ...] = ()
    ancestor: str = ""
    tier: int = 2
    config: Mapping[str, ConfigInput] = field(default_factory=dict)
    acks: Acks | None = None
    patience_s: float | None = None
    profile: str = "default"
    groups: bool = False
    protocol: Protocol = "classic"
    compacted: bool = False
    transactions: bool = False
    survives: str = ""


with_groups = partial(Mutation, profile="groups", groups=True)
"""Returns a planted bug that only trials with consumer groups expose."""

hasty = partial(Mutation, config=HASTY)
"""Returns a planted bug that needs frequent elections of the quorum."""
restless = partial(Mutation, config=RESTLESS)
"""Returns a planted bug that needs frequent changes of leaders."""
transactional = partial(Mutation, profile="transactions", transactions=True)
"""Returns a planted bug that only trials with transactions expose."""


def patch_by_replacing(owner: Any, name: str) -> _PatchDecorator:
    """Turn a function into the `patches` of a bug that puts it in the place of `owner.name`."""
    return lambda function: lambda: [(owner, name, function)]


def patch_to_return(owner: Any, name: str, value: object) -> Callable[[], list[Patch]]:
    """Return the `patches` of a bug in which `owner.name` does nothing but return `value`."""
    return patch_by_replacing(owner, name)(lambda *arguments, **named: value)


def patch_by_wrapping(owner: Any, name: str) -> _PatchDecorator:
    """Do what `patch_by_replacing` does, and pass the replaced function as the first argument."""

    def build_patches(function: Callable[..., Any]) -> list[Patch]:
        with_real = partial(function, getattr(owner, name))

        # Unlike a partial, a plain function in a class receives `self`.
        @wraps(with_real)
        def call_with_original(*arguments: Any, **named: Any) -> Any:
            return with_real(*arguments, **named)

        return [(owner, name, call_with_original)]

    return lambda function: partial(build_patches, function)


class Proxy:
    """Behaves like another object, except for the given attributes."""

    def __init__(self, original: Any, **attributes: Any) -> None:
        vars(self).update(attributes, _real=original)

    def __getattr__(self, name: str) -> Any:
        return getattr(self._real, name)


class UnflushedLog(Proxy):
    """A log that is not flushed."""

    def flush(self) -> None:
        """Make nothing durable."""
