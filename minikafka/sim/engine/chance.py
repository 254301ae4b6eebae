"""The simulator's random generators. Their type distinguishes them from those of clients."""

import random


class SeededRandom(random.Random):
    """A random generator of the simulator, seeded by the run's seed and a name."""

    def __init__(self, seed: int | str, name: str) -> None:
        super().__init__(f"{seed}:{name}")
