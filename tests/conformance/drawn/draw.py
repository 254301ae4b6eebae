"""Draws a program from a seed."""

from collections.abc import Callable, Mapping
from typing import Final

from tests.conformance.drawn import administration, groups, producers, shares, streams, topics
from tests.conformance.drawn.program import Program
from tests.conformance.drawn.world import World

__all__ = ["drawn_program"]

ACTIONS: Final[Mapping[Callable[[World], None], float]] = {
    **topics.ACTIONS,
    **producers.ACTIONS,
    **groups.ACTIONS,
    **shares.ACTIONS,
    **streams.ACTIONS,
    **administration.ACTIONS,
}


def drawn_program(seed: int, length: int, versions: Mapping[str, tuple[int, int]], brokers: int = 1) -> Program:
    """Return a program of at least so many requests."""
    world = World(seed, versions, brokers)
    actions, weights = list(ACTIONS), list(ACTIONS.values())
    topics.create_topic(world)
    while len(world.steps) < length:
        (action,) = world.rng.choices(actions, weights)
        action(world)
    return world.steps
