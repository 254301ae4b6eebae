"""A state that can hold a client up, with its time and its weight as an explanation. Pure."""

import math
from collections.abc import Callable, Iterable
from enum import IntEnum
from typing import NamedTuple

from minikafka.bench.run.hold_up_kinds import HoldUp
from minikafka.bench.run.pause_states import State
from minikafka.core.base.ids import TopicPartition


class Rank(IntEnum):
    """Of several states at one time, the one with the lowest rank is named."""

    BLOCKS = 0  # no work is possible in this state
    INJECTED = 1  # a fault or a setting of the file delays the client's requests
    REPORTED = 2  # a symptom of the client, or a quota whose effect the run cannot see
    REMAINING = 3  # the state explains a pause only if nothing else does


class Obstacle(NamedTuple):
    """A state that may hold during some time.

    Attributes:
        describe: returns the state at a time; None if it did not hold then.
        partition: the partition whose changes can change that state.
    """

    describe: Callable[[float], HoldUp | State | None]
    rank: Rank = Rank.BLOCKS
    from_s: float = 0.0
    to_s: float = math.inf
    partition: TopicPartition | None = None


def lasting(state: State, from_s: float, to_s: float | None, rank: Rank = Rank.BLOCKS) -> Obstacle:
    """Return a state that held throughout a time; None means that it did not end."""
    return Obstacle(lambda _: state, rank, from_s, math.inf if to_s is None else to_s)


def during(from_s: float, to_s: float, obstacles: Iterable[Obstacle]) -> list[Obstacle]:
    """Return the parts of some obstacles that lie within a time."""
    return [
        obstacle._replace(from_s=max(from_s, obstacle.from_s), to_s=min(to_s, obstacle.to_s))
        for obstacle in obstacles
        if obstacle.from_s < to_s and obstacle.to_s > from_s
    ]
