"""Lists what the manual shows: Python names and parameters, commands, pytest options and HTTP routes.

python -m tests.release.surface [FOLDER]     print the surface, according to the manual in this checkout

Each line is `NAME has MEMBERS` or `NAME takes PARAMETERS`, continued on indented lines.
Parameters are written `required`, `optional=`, `*keyword_only` and `*optional_keyword_only=`.
"""

import enum
import importlib
import inspect
import re
import sys
import textwrap
from collections.abc import Iterable, Iterator, Mapping
from pathlib import Path
from typing import Any

import minikafka
from minikafka import faults
from tests.house.tree import ROOT
from tests.release.documented import code_in_manual, shows
from tools.public_api import CALLED, IN_OTHER_PAGES, MEMBERS, has_member, public_parameters, resolve

__all__ = ["Surface", "current_surface", "read_surface", "removals", "surface_text"]

type Surface = Mapping[str, tuple[str, ...]]
"""The members or parameters by name; each key ends in ` has` or ` takes`."""
type Found = Iterator[tuple[str, list[str]]]

MODULES = ("minikafka", "minikafka.sim", "minikafka.faults", "minikafka.testcontainers")


def exported_surface(manual: str) -> Found:
    """Yield the exported names that the manual shows, the members of enums, and the fields of faults."""
    for module in map(importlib.import_module, MODULES):
        shown = sorted(name for name in module.__all__ if shows(manual, name))
        yield f"{module.__name__} has", shown
        for name in shown:
            value, label = getattr(module, name), f"{module.__name__}.{name}".removeprefix("minikafka.")
            if isinstance(value, enum.EnumType):
                yield f"{label} has", sorted(value.__members__)
            elif module is faults and inspect.isclass(value) and issubclass(value, faults.Fault):
                yield f"{label} takes", parameters(value)


def listed_surface() -> Found:
    """Yield what `tools/public_api.py` lists, as far as the code has it."""
    called = list(CALLED)
    for name in {*MEMBERS, *IN_OTHER_PAGES}:
        kind = resolve(name)
        present = [each for each in MEMBERS.get(name, []) + IN_OTHER_PAGES.get(name, []) if has_member(kind, each)]
        yield f"{name} has", sorted(present)
        called += [f"{name}.{each}" for each in present if inspect.isfunction(getattr(kind, each, None))]
    for name in called:
        yield f"{name} takes", _written(public_parameters(name))


def event_surface(root: Path) -> Found:
    """Yield the attributes of each kind of event. Their page is generated from the classes."""
    page = (root / "docs/reference/events.md").read_text("utf-8").partition("\n## Reasons")[0]
    attributes: dict[str, set[str]] = {}
    for kinds, names in re.findall(r"(?m)^\| (`.+?`) \|.*\|(.*)\|$", page):
        for kind in re.findall(r"\w+", kinds):
            attributes.setdefault(kind, set()).update(re.findall(r"`(\w+)`", names))
    yield from ((f"event {kind} has", sorted(names)) for kind, names in attributes.items())


def parameters(function: Any) -> list[str]:
    """Return the parameters of a function or class, in their order."""
    return _written(inspect.signature(function).parameters.values())


def _written(parameters: Iterable[inspect.Parameter]) -> list[str]:
    found = []
    for each in parameters:
        several = each.kind in (each.VAR_POSITIONAL, each.VAR_KEYWORD)
        optional = several or each.default is not each.empty
        star = "*" if several or each.kind is each.KEYWORD_ONLY else ""
        if each.name != "self":
            found.append(f"{star}{each.name}{'=' if optional else ''}")
    return found


def command_surface(manual: str) -> Found:
    """Yield the commands, with their arguments and options.

    What `--help` hides counts only if the manual shows it.
    """
    from tests.support.commands import find_command, subcommands

    pending: list[tuple[str, Any]] = [("minikafka", find_command())]
    while pending:
        label, command = pending.pop()
        found = []
        for each in command.params:
            names = [*each.opts, *each.secondary_opts]
            if getattr(each, "hidden", False) and not shows(manual, names[0]):
                continue
            if not names[0].startswith("-"):
                # Users see the position of an argument, not its name.
                names = [f"<{sum('<' in name for name in found) + 1}>"]
            found += [name if each.required else f"{name}=" for name in names]
        yield f"{label} takes", found
        for name, each in subcommands(command).items():
            if not each.hidden or shows(manual, f"{label} {name}"):
                pending.append((f"{label} {name}", each))


def environment_surface(manual: str) -> Found:
    """Yield the environment variables that the manual shows, as far as the code names them."""
    variable = re.compile(r"\bMINIKAFKA_\w+")
    code = "".join(path.read_text("utf-8") for path in Path(minikafka.__file__).parent.rglob("*.py"))
    yield "environment has", sorted(set(variable.findall(manual)) & set(variable.findall(code)))


def pytest_surface() -> Found:
    """Yield the fixtures and options of the pytest plugin."""
    import pytest

    from minikafka import pytest_plugin

    parser = pytest.Parser(_ispytest=True)
    pytest_plugin.pytest_addoption(parser)
    added = [*group.options for group in parser._groups]
    yield "pytest takes", [f"{option.names()[0]}=" for option in added]
    yield "pytest.ini has", sorted(parser._inidict)
    yield "pytest has", [name for name in pytest_plugin.__all__ if "pytest_" not in name]


def openapi() -> dict[str, Any]:
    """Return the OpenAPI document of the HTTP API."""
    from minikafka.http.openapi import describe_api
    from minikafka.http.routes.route_table import ROUTES

    return describe_api(ROUTES)


def http_surface(document: Mapping[str, Any]) -> Found:
    """Yield each route with the parameters of its query and its body, and with the fields of its response."""
    schemas = document["components"]["schemas"]

    def fields(schema: Mapping[str, Any], path: str, within: tuple[str, ...]) -> Iterator[tuple[str, bool]]:
        """Yield the path of each field, and whether each body must have it."""
        if (name := schema.get("$ref", "").rpartition("/")[2]) and name not in within:
            yield from fields(schemas[name], path, (*within, name))
        for key, field in schema.get("properties", {}).items():
            yield path + key, not path and key in schema.get("required", ())
            yield from fields(field, f"{path}{key}.", within)
        for part in (*schema.get("anyOf", ()), schema.get("items"), schema.get("additionalProperties")):
            if isinstance(part, dict):
                yield from fields(part, path, within)

    def of_json(message: Mapping[str, Any]) -> dict[str, bool]:
        return dict(fields(message.get("content", {}).get("application/json", {}).get("schema", {}), "", ()))

    for path, operations in document["paths"].items():
        for method, operation in operations.items():
            taken = {f"?{each['name']}": each["required"] for each in operation["parameters"] if each["in"] == "query"}
            taken |= {f"*{name}": required for name, required in of_json(operation.get("requestBody", {})).items()}
            route = f"{method.upper()} {path}"
            yield f"{route} takes", [name if required else f"{name}=" for name, required in taken.items()]
            if returned := of_json(operation["responses"][min(operation["responses"])]):
                yield f"{route} has", sorted(returned)


def current_surface(root: Path = ROOT) -> Surface:
    """Return the surface of the installed package, whose manual is in `root`."""
    manual = code_in_manual(root)
    found = [
        *exported_surface(manual),
        *listed_surface(),
        *event_surface(root),
        *command_surface(manual),
        *environment_surface(manual),
        *pytest_surface(),
        *http_surface(openapi()),
    ]
    return {name: tuple(items) for name, items in sorted(found)}


def surface_text(surface: Surface) -> str:
    """Return a surface as text."""
    wrap = textwrap.TextWrapper(100, subsequent_indent="    ", break_on_hyphens=False, break_long_words=False)
    return "".join(f"{wrap.fill(' '.join((name, *items)))}\n" for name, items in surface.items())


def read_surface(text: str) -> Surface:
    """Return the surface that `surface_text` wrote."""
    found = {}
    for line in text.replace("\n    ", " ").splitlines():
        name, verb, items = line.partition(" takes" if " takes" in line else " has")
        found[name + verb] = tuple(items.split())
    return found


def removals(old: Surface, new: Surface) -> dict[str, str]:
    """Return what worked with the old surface and fails with the new one, each with its problem."""
    found = {}
    for name, items in old.items():
        if name not in new:
            found[name] = "is gone"
        elif name.endswith(" has"):
            found |= {f"{name} {item}": "is gone" for item in items if item not in new[name]}
        else:
            found |= {f"{name} {item}": problem for item, problem in call_problems(items, new[name]).items()}
    return found


def call_problems(old: tuple[str, ...], new: tuple[str, ...]) -> dict[str, str]:
    """Return the parameters because of which a call that was right may fail, each with its problem."""
    before = {item.strip("*="): item for item in old}
    now = {item.strip("*="): item for item in new}
    problems = {name: "is gone" for name in before if name not in now}
    for name, item in now.items():
        if not item.endswith("=") and before.get(name, "=").endswith("="):
            problems[name] = "is required now"
        elif (
            name in before
            and name.isidentifier()
            and not before[name].startswith("*")
            and (item.startswith("*") or list(now).index(name) != list(before).index(name))
        ):
            problems[name] = "has another position"
    return problems


if __name__ == "__main__":
    sys.stdout.write(surface_text(current_surface(*map(Path, sys.argv[1:]))))
