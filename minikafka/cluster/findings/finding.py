"""A finding, and the rule that makes it."""

from collections.abc import Callable, Iterable
from dataclasses import dataclass, replace
from enum import Enum, auto
from string.templatelib import Template
from typing import NamedTuple

from minikafka.advice.cure import Cure
from minikafka.advice.wording import ANY_PROGRAM, Program


class Level(Enum):
    """How much a finding explains, which decides its place in the summary."""

    CAUSE = auto()
    """A likely cause: harm that still shows. These begin the summary."""
    HINT = auto()
    """It may explain a failure, but the brokers see no harm. These come directly after the causes."""
    NOTE = auto()
    """It is usually intended. These come after the clients."""
    DOUBT = auto()
    """A gap in the cluster's knowledge, because of which a cause may be missing. These come with the notes."""


class Advice(NamedTuple):
    """A cure for one program.

    Args:
        condition: the beginning of its sentence, such as "Unless that was intended".
    """

    cure: Cure
    program: Program = ANY_PROGRAM
    condition: str = ""


@dataclass(frozen=True, slots=True)
class Finding:
    """Something that the brokers have seen.

    Attributes:
        evidence: a template string, which keeps the values of the finding apart from its words. `sentences.py` says how
            each type of value is written.
        advice: the cures that are safe for every program that could have sent these requests.
        groups: the groups that it is about. `groups describe` shows the causes of one group.
        kind: the name of its rule, which the rule fills in.
    """

    evidence: Template
    advice: tuple[Advice, ...] = ()
    groups: tuple[str, ...] = ()
    level: Level = Level.CAUSE
    kind: str = ""


@dataclass(frozen=True, slots=True)
class Rule[F]:
    """A function from facts to the findings of one kind.

    Attributes:
        sign: what the brokers have seen, as a sentence for `docs/reference/causes.md`.
        cures: those that its findings can have, for the same page.
        level: the level of its findings, unless one has a lower level.
    """

    kind: str
    sign: str
    cures: tuple[Cure, ...]
    level: Level
    find: Callable[[F], Iterable[Finding]]

    def apply(self, facts: F) -> list[Finding]:
        """Return the findings, each with the kind of this rule and at most its level."""
        return [
            replace(each, kind=self.kind, level=self.level if each.level is Level.CAUSE else each.level)
            for each in self.find(facts)
        ]


def rule[F](
    kind: str, sign: str, *cures: Cure, level: Level = Level.CAUSE
) -> Callable[[Callable[[F], Iterable[Finding]]], Rule[F]]:
    """Return a decorator that turns a function into a rule."""
    return lambda find: Rule(kind, sign, cures, level, find)
