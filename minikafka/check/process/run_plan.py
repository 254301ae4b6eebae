"""The settings of one run of a program."""

from collections.abc import Sequence
from typing import Literal

from msgspec import Struct

from minikafka.check.baselines.baseline import Baseline
from minikafka.check.episode import Episode


class RunPlan(Struct, frozen=True):
    """The settings of one run.

    Args:
        episodes: the episodes, in the order in which they are played; none for a run without faults.
        is_shared: True if each episode takes only a part of the input.
        uses_all_input: True if the episodes divide all input, because the user has chosen its size.
        feed: without a fault, `paced` writes the records over half a second. `burst` writes them
            at once and `single` one at a time, both beginning with the last partition.
        further: the number of records at the end of the input that only a quick program gets.
        baseline: None for the first run.
        topics: more topics to create, which the program needs and does not create.
        is_single: True if two instances of the program cannot run at once.
        wait_factor: a factor for the times that the run waits for a silent program.
    """

    episodes: Sequence[Episode] = ()
    is_shared: bool = False
    uses_all_input: bool = False
    feed: Literal["paced", "burst", "single"] = "paced"
    further: int = 0
    baseline: Baseline | None = None
    topics: Sequence[str] = ()
    is_single: bool = False
    wait_factor: float = 1.0
