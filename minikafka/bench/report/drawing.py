"""What the pictures of an experiment have in common: their parts, and text that fits into them."""

from collections.abc import Iterator, Sequence
from typing import NamedTuple
from unicodedata import east_asian_width

from minikafka.core.base.words import format_list
from minikafka.harness.page import Markup, html_element

LINE = 17
"""The height of a line of text, in pixels."""
BOLD = 1.1
"""How much wider a bold text is."""
_CHARACTER_WIDTH = 7.2


class Drawing(NamedTuple):
    """Shapes, their height, and the sentences that a reader needs to understand them."""

    shapes: list[Markup]
    height: int
    remarks: Sequence[str] = ()


def placed(kind: str, x: float, y: float, *shapes: Markup) -> Markup:
    """Return a group of shapes whose upper left corner is at a point."""
    return html_element("g", kind, *shapes, transform=f"translate({x:.0f} {y:.0f})")


def draw_lines(kind: str, lines: Sequence[str], x: float, top: float) -> Iterator[Markup]:
    """Yield lines of text, one below the other."""
    for index, line in enumerate(lines):
        yield html_element("text", kind, line, x=x, y=top + index * LINE + 12)


def describe_omitted_figures(titles: Sequence[str]) -> list[str]:
    """Return the remark that names the figures for which a drawing has no room, if there are any."""
    return [f"Only the table has {format_list(titles)}."] if titles else []


def text_width(text: str) -> float:
    """Return an estimate of the width in pixels, for a wide font of 12 pixels."""
    return _CHARACTER_WIDTH * sum(2 if east_asian_width(c) in "WF" else 1 for c in text)


def truncate_to_width(text: str, width: float) -> str:
    """Return the text, or as much of its start as fits into `width` pixels."""
    if text_width(text) <= width:
        return text
    text = text[: int(width / _CHARACTER_WIDTH)]
    while text and text_width(f"{text}…") > width:
        text = text[:-1]
    return f"{text}…"


def wrap_to_width(text: str | Sequence[str], width: float, lines_max: int) -> list[str]:
    """Break a text between its words, or between the phrases of a list. SVG does not do that.

    >>> wrap_to_width("one two three four five six", 70, 2), wrap_to_width("", 70, 2)
    (['one two', 'three fo…'], [])
    """
    lines: list[str] = []
    phrases = [text] if isinstance(text, str) else text
    is_whole = not isinstance(text, str) and all(text_width(phrase) <= width for phrase in phrases)
    for word in phrases if is_whole else " ".join(phrases).split():
        if lines and (len(lines) == lines_max or text_width(f"{lines[-1]} {word}") <= width):
            lines[-1] += f" {word}"
        else:
            lines.append(word)
    return [truncate_to_width(line, width) for line in lines]
