"""The story of a record: sentences with their times. Each command chooses its own steps."""

from collections.abc import Callable, Iterable
from operator import itemgetter
from typing import TypeAlias

STORY_LINES_MAX = 15

Story: TypeAlias = list[tuple[float | None, str]]
"""A time in seconds, or None for a step that has none, and a sentence."""


def sort_by_time(story: Story) -> Story:
    """Return the steps by their times in whole milliseconds, and those without a time last."""
    timed = [(round(at_s, 3), text) for at_s, text in story if at_s is not None]
    return [*sorted(timed, key=itemgetter(0)), *(step for step in story if step[0] is None)]


def format_timestamped_lines(
    story: Story, ending: Iterable[str] = (), format_time: Callable[[float], str] = "{:.3f} s".format, width: int = 9
) -> list[str]:
    """Return a story as text, followed by lines without a time.

    >>> format_timestamped_lines([(1.5, "worker was killed")], ["order-7 has no result"])
    ['  1.500 s  worker was killed', '           order-7 has no result']
    """
    steps = [*story, *((None, text) for text in ending)]
    return [f"{'' if at_s is None else format_time(at_s):>{width}}  {text}" for at_s, text in steps]


def clip_text(text: str, length_max: int) -> str:
    """Return a text, or its beginning if it is too long for a line."""
    return text if len(text) <= length_max else f"{text[: length_max - 1]}…"
