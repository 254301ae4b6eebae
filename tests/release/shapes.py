"""Reduces an output to facts that do not change from run to run, and compares such facts.

Facts are a flat dictionary. A key that begins with `$` is a path into parsed data, and its value
names the types at that path: `{"$.rows[].lost": "number"}`. Any other fact must stay equal:
`{"exit code": 1, "column 2": "lost"}`.
"""

import re
from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping, Sequence
from typing import Any, TypeAlias
from xml.etree import ElementTree

__all__ = ["Facts", "differences", "differences_of_probes", "json_shape", "lines_shape", "table_shape", "xml_shape"]

Facts: TypeAlias = dict[str, Any]

TYPES = {
    type(None): "null",
    bool: "boolean",
    int: "number",
    float: "number",
    str: "string",
    bytes: "bytes",
    list: "array",
    dict: "object",
}
NO_VALUE = ("-", "none", "never")
"""The words that a piped line has in place of a number."""


def json_shape(value: object, maps: Collection[str] = ()) -> Facts:
    """Return the types at each path of a value.

    Args:
        maps: paths of objects whose keys are data, not names of fields. Their keys become `*`.
    """
    types: dict[str, set[str]] = defaultdict(set)

    def visit(path: str, each: object) -> None:
        types[path].add(TYPES[type(each)])
        if isinstance(each, list):
            for item in each:
                visit(f"{path}[]", item)
        elif isinstance(each, dict):
            for key, item in each.items():
                visit(f"{path}.{'*' if path in maps else key}", item)

    visit("$", value)
    return {path: "|".join(sorted(found - {"null"})) or "null" for path, found in types.items()}


def table_shape(text: str) -> Facts:
    """Return the titles of tab-separated columns in their order, and the types of the cells."""
    titles, *rows = (line.split("\t") for line in text.splitlines() if "\t" in line)
    cells = [dict(zip(titles, map(_cell, row), strict=True)) for row in rows]
    return _columns("column", titles) | json_shape(cells)


def lines_shape(text: str) -> Facts:
    """Return the columns of lines such as `broker 1 state=up leads=2`, for each kind of line.

    The first word and the first name identify the kind. A word without `=` is a column without
    a name.
    """
    facts: Facts = {}
    kinds: dict[str, list[Facts]] = defaultdict(list)
    for line in text.splitlines():
        words = [word.partition("=") for word in line.split()]
        names = [name if equals else "" for name, equals, _ in words]
        if any(names):
            kind = words[0][0] if not names[0] else names[0]
            kind += "" if names[0] else f" {next(filter(None, names))}"
            facts |= _columns(f"{kind}: column", names)
            kinds[kind].append({name: _cell(value) for name, equals, value in words if equals})
    return facts | json_shape(dict(kinds))


def xml_shape(text: str) -> Facts:
    """Return the paths of the elements and attributes of a document."""

    def paths(element: ElementTree.Element, parent: str) -> Iterator[str]:
        path = f"{parent}/{element.tag}"
        yield path
        yield from (f"{path}/@{name}" for name in element.attrib)
        for child in element:
            yield from paths(child, path)

    return dict.fromkeys(paths(ElementTree.fromstring(text), ""), "present")


def _columns(label: str, names: Sequence[str]) -> Facts:
    return {f"{label} {number}": name for number, name in enumerate(names, 1)}


def _cell(text: str) -> float | str | None:
    if text in NO_VALUE:
        return None
    return 0 if re.fullmatch(r"-?\d[\d.,]*", text) else text


def differences(recorded: Mapping[str, Any], present: Mapping[str, Any]) -> dict[str, str]:
    """Return a description of each recorded fact that no longer holds. New facts do no harm."""
    found = {}
    for key, old in recorded.items():
        if key not in present:
            if not _is_unknown(key, present):
                found[key] = f"was {old!r}, is gone"
        elif not _fits(key, old, present[key]):
            found[key] = f"was {old!r}, is {present[key]!r}"
    return found


def differences_of_probes(recorded: Mapping[str, Facts], present: Mapping[str, Facts]) -> dict[str, str]:
    """Return the differences of all probes as `PROBE: FACT`, without those below a key that differs itself."""
    found = {}
    for probe, facts in recorded.items():
        if probe not in present:
            found[probe] = "the probe is gone"
            continue
        changes = differences(facts, present[probe])
        below = tuple(f"{key}{step}" for key in changes if key.startswith("$") for step in (".", "[]"))
        found |= {f"{probe}: {key}": change for key, change in changes.items() if not key.startswith(below)}
    return found


def _fits(key: str, old: Any, new: Any) -> bool:
    if not key.startswith("$"):
        return bool(old == new)
    # A null has no type to compare, and whether a value is null may depend on the moment.
    return "null" in (old, new) or set(new.split("|")) <= set(old.split("|"))


def _is_unknown(path: str, present: Mapping[str, Any]) -> bool:
    """Return True if the path leads through a null, an empty array or an empty map."""
    parents = [each for each in present if path.startswith((f"{each}.", f"{each}[]"))]
    if not path.startswith("$") or not parents:
        return False
    parent = max(parents, key=len)
    rest = path.removeprefix(parent)
    kinds = {"array": "[]", "object": ".*"}
    if present[parent] == "null":
        return True
    step = kinds.get(present[parent])
    has_items = any(each.startswith(f"{parent}{rest[0]}") for each in present)
    return step is not None and rest.startswith(step) and not has_items
