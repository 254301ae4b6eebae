"""Random generators that are all derived from one seed.

Each use has its own generator, seeded with `<seed>:<name>`, so that a new use does not change
the numbers of the others.
"""

import random
import uuid

type Generator = random.Random


class Seeds:
    """A family of named random generators.

    Args:
        seed: any text or number; equal seeds give equal numbers in every process.
    """

    __slots__ = ("_seed",)

    def __init__(self, seed: int | str) -> None:
        self._seed = str(seed)

    def new_generator(self, name: str) -> random.Random:
        """Return a new generator for `name`; the same name starts the same sequence again."""
        return random.Random(f"{self._seed}:{name}")  # noqa: S311 - reproducible by intent

    def for_component(self, name: str) -> Seeds:
        """Return the generators of a component, for example of one broker."""
        return Seeds(f"{self._seed}:{name}")


def random_id(generator: random.Random) -> uuid.UUID:
    """Return a random version 4 UUID; it never equals one of Kafka's reserved ids."""
    return uuid.UUID(int=generator.getrandbits(128), version=4)
