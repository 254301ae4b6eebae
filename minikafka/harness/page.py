"""Builds the pages of `check` and `bench`: one file each, without scripts, in the console's look.

A user's text stays text, because each string that is not `Markup` is escaped.
"""

import re
from collections.abc import Callable, Iterable, Sequence
from html import escape

NARROW = 340
"""The width of a drawing on a phone, in pixels."""
_COLOURS = {
    "back": ("#f6f6f3", "#131516"),
    "panel": ("#ffffff", "#1b1e1f"),
    "line": ("#e2e1dc", "#303536"),
    "text": ("#1c1d1b", "#e9e7e2"),
    "dim": ("#64635e", "#a09e98"),
    "accent": ("#0b6b6b", "#58c0ba"),
    "good": ("#27683a", "#80d197"),
    "warn": ("#8a4f00", "#f2b75f"),
    "bad": ("#b1271d", "#ff8b80"),
    "blue": ("#0b62b8", "#6cb2ff"),
    "violet": ("#8648c7", "#c7a0fa"),
}
"""Light and dark, by the names of `http/console/console.css`."""
_HEAD = """<!doctype html>
<html lang="en"><meta charset="utf-8"><meta name="viewport" content="width=device-width">
<meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'unsafe-inline'">
"""
_STYLE = """
body { font: 14px/1.5 system-ui, sans-serif; max-width: 82rem; margin: 1.5rem auto; padding: 0 .75rem;
  background: var(--back); color: var(--text); overflow-wrap: anywhere }
h1 { font-size: 1.4rem; line-height: 1.25; margin-bottom: .3rem } h2 { font-size: 1.1rem; margin: 1.8rem 0 .5rem }
h3 { font-size: 1rem; margin: 0 0 .5rem } h4 { margin: 1rem 0 .3rem } p { margin: .4rem 0 }
a { color: var(--accent) } .dim { color: var(--dim) } .bad { color: var(--bad) }
.warn { color: var(--warn) } .good { color: var(--good) }
.panel { background: var(--panel); border: 1px solid var(--line); border-radius: 8px; padding: .75rem; margin: .75rem 0 }
.panel.harmed { border-color: var(--bad) }
.badge { display: inline-block; font-size: 13px; font-weight: 600; padding: 0 .5rem; margin: 0 .3rem .2rem 0;
  border-radius: 1rem; white-space: nowrap; background: color-mix(in srgb, currentColor 14%, transparent) }
.wide { overflow-x: auto } table { border-collapse: collapse; font-variant-numeric: tabular-nums }
th, td { padding: .25rem .5rem; text-align: left; vertical-align: top; overflow-wrap: break-word }
th { vertical-align: bottom; color: var(--dim); border-bottom: 1px solid var(--line) }
.number { text-align: right } td.number { white-space: nowrap } summary { cursor: pointer; margin-top: .5rem }
pre { white-space: pre-wrap; font-size: 13px; margin: .5rem 0; padding: .6rem; border-radius: 6px; background: var(--back) }
svg { display: block; width: 100% } svg.phone { display: none }
@media (max-width: 560px) { svg.phone { display: block } svg.screen { display: none } }
"""
DRAWING_STYLE = """
svg text { font: 12px system-ui, sans-serif; fill: var(--text) } svg .head { font-weight: 600 }
svg .tick, svg .quiet { fill: var(--dim) } svg .onset { stroke: var(--bad) } svg .named { fill: var(--bad) }
svg .grid { stroke: var(--dim); stroke-opacity: .22; fill: none }
"""
_NOT_XML = re.compile("[\x00-\x08\x0b-\x1f\x7f-\x9f\u202a-\u202e\u2066-\u2069\ud800-\udfff\ufffe\uffff]")


class Markup(str):
    """Finished HTML or SVG. Each other string is escaped when it enters an element."""

    __slots__ = ()


def escape_unsafe_xml_characters(text: str) -> str:
    """Spell out the characters that XML forbids, and those that reverse the text after them."""
    return _NOT_XML.sub(lambda match: ascii(match[0])[1:-1], text.replace("\r\n", "\n"))


def _escape_text(text: str) -> str:
    return escape(escape_unsafe_xml_characters(text))


def join_markup(parts: Iterable[str]) -> Markup:
    """Concatenate the parts, and escape those that are not `Markup`."""
    return Markup("".join(p if isinstance(p, Markup) else _escape_text(p) for p in parts))


def html_element(tag: str, css_class: str, /, *children: str, **attributes: str | float) -> Markup:
    """Return an element.

    Args:
        tag: its tag.
        css_class: its class, or "".
        children: text and markup.
        attributes: an underscore in a name becomes a hyphen.
    """
    values = {"class": css_class, **attributes} if css_class else attributes
    written = "".join(
        f' {key.replace("_", "-")}="{_escape_text(value) if isinstance(value, str) else format(round(value, 1), "g")}"'
        for key, value in values.items()
    )
    return Markup(f"<{tag}{written}>{join_markup(children)}</{tag}>")


def render_html_document(title: str, style: str, parts: Iterable[str]) -> str:
    """Return a whole page, with further CSS."""
    colours = "".join(f"--{name}: light-dark({a}, {b}); " for name, (a, b) in _COLOURS.items())
    css = Markup(f":root {{ color-scheme: light dark; {colours}}}{_STYLE}{DRAWING_STYLE}{style}")
    head = [html_element("title", "", title), html_element("style", "", css), html_element("h1", "", title)]
    return _HEAD + "\n".join(join_markup([part]) for part in (*head, *parts)) + "\n</html>\n"


def inline_light_theme_colours(style: str) -> Markup:
    """Return CSS without variables, which many viewers of SVG files do not know."""
    return Markup(re.sub(r"var\(--(\w+)\)", lambda match: _COLOURS[match[1]][0], style))


def responsive_svg(label: str, width: int, draw: Callable[[int], tuple[Markup, int]]) -> Markup:
    """Return a drawing for screens and one for phones; `draw` returns shapes and their height."""
    made = []
    for kind, pixels in (("screen", width), ("phone", NARROW)):
        shapes, height = draw(pixels)
        box = f"0 0 {pixels} {height}"
        made.append(html_element("svg", kind, shapes, viewBox=box, role="img", aria_label=label))
    return join_markup(made)


def render_html_table(titles: Sequence[str], lines: Iterable[Sequence[str]], *text_columns: int) -> Markup:
    """Return a table of numbers with some columns of text, and without the empty columns."""
    lines = list(lines)
    used = [index for index in range(len(titles)) if any(line[index] for line in lines)]

    def render_row(tag: str, line: Sequence[str]) -> Markup:
        made = [html_element(tag, "" if i in text_columns else "number", line[i]) for i in used]
        return html_element("tr", "", *made)

    head = html_element("thead", "", render_row("th", titles))
    body = html_element("tbody", "", *(render_row("td", line) for line in lines))
    return html_element("div", "wide", html_element("table", "", head, body))


def collapsible_section(title: str, *content: Markup) -> Markup:
    """Return a `<details>` element, which shows its content when the title is clicked."""
    return html_element("details", "", html_element("summary", "", title), *content)
