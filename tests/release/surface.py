"""Lists what users depend on: Python names and parameters, commands, pytest options, HTTP routes.

python -m tests.release.surface     print the surface of the installed package

Each line is `NAME has MEMBERS` or `NAME takes PARAMETERS`, continued on indented lines.
Parameters are written `required`, `optional=`, `*keyword_only` and `*optional_keyword_only=`.
`f().x` is the member x of the object that f returns.
"""

from __future__ import annotations

import importlib
import inspect
import re
import sys
import textwrap
from collections.abc import Iterator, Mapping
from typing import Any, TypeAlias

__all__ = ["Surface", "current_surface", "read_surface", "removals", "surface_text"]

Surface: TypeAlias = Mapping[str, tuple[str, ...]]
"""The members or parameters by name; each key ends in ` has` or ` takes`."""
Found: TypeAlias = Iterator[tuple[str, list[str]]]

MODULES = ("minikafka", "minikafka.sim", "minikafka.testcontainers")
RETURNED = frozenset({"broker", "init_producer_id", "list_offsets", "network", "overview"})
"""Members whose results have a class that no module exports, but that users work with."""
INTERNAL = frozenset(
    [
        "alone",
        "connection_taps",
        "cuts",
        "default",
        "default_route",
        "forwarded",
        "hosts",
        "loop",
        "noted",
        "on_crash",
        "powered",
        "program",
        "random",
        "skew_ns",
        "taps",
        "unreached",
    ]
)
"""Members of simulated networks, hosts and clusters that only the simulator uses."""
ASSIGNED = re.compile(r"^ +self\.(\w+)(?:: .+)? = ", re.MULTILINE)
DOCUMENTED = re.compile(r"^ +(\w+): ", re.MULTILINE)
"""An attribute is public if methods assign it and the docstring of the class describes it."""


def python_surface() -> Found:
    """Yield the exported names, with their members and parameters."""
    for module_name in MODULES:
        module = importlib.import_module(module_name)
        yield f"{module_name} has", sorted({*module.__all__, *getattr(module, "_HOMES", ())})
        for name in module.__all__:
            value = getattr(module, name)
            label = f"{module_name}.{name}"
            if inspect.isclass(value):
                yield from class_surface(label, value)
            if callable(value) and (not inspect.isclass(value) or is_ours(value.__init__)):
                yield f"{label} takes", parameters(value)


def class_surface(label: str, cls: type) -> Found:
    """Yield the members of a class, and those of the objects in RETURNED."""
    names: set[str] = set()
    for base in filter(is_ours, cls.__mro__):
        names.update(vars(base), inspect.get_annotations(base))
        documented = DOCUMENTED.findall(base.__doc__ or "")
        names.update(set(documented) & set(ASSIGNED.findall(inspect.getsource(base))))
    public = sorted(name for name in names - INTERNAL if not name.startswith("_"))
    yield f"{label} has", public
    for name in public:
        member = inspect.getattr_static(cls, name, None)
        function = member.fget if isinstance(member, property) else getattr(cls, name, None)
        if not inspect.isroutine(function):
            continue
        path = f"{label}.{name}"
        if not isinstance(member, property):
            yield f"{path} takes", parameters(function)
            path += "()"
        if name in RETURNED:
            yield from class_surface(path, class_returned(inspect.unwrap(function)))


def class_returned(function: Any) -> type:
    """Return the class of a function's result; some load with the first object."""
    name = function.__annotations__["return"]
    if name in function.__globals__:
        return function.__globals__[name]
    for module in ("client", "overview"):
        found = getattr(importlib.import_module(f"minikafka.cluster.{module}"), name, None)
        if inspect.isclass(found):
            return found
    raise LookupError(f"no module of a cluster has the class {name}")


def is_ours(value: Any) -> bool:
    """Return True for classes and functions that minikafka defines."""
    return str(getattr(value, "__module__", "")).partition(".")[0] == "minikafka"


def parameters(function: Any) -> list[str]:
    """Return the parameters of a function or class, in their order."""
    found = []
    for each in inspect.signature(function).parameters.values():
        several = each.kind in (each.VAR_POSITIONAL, each.VAR_KEYWORD)
        optional = several or each.default is not each.empty
        star = "*" if several or each.kind is each.KEYWORD_ONLY else ""
        if each.name != "self":
            found.append(f"{star}{each.name}{'=' if optional else ''}")
    return found


def command_surface() -> Found:
    """Yield the commands, with their arguments, options and environment variables."""
    import typer.main

    from minikafka.cli.command_line import app

    pending: list[tuple[str, Any]] = [("minikafka", typer.main.get_command(app))]
    while pending:
        label, command = pending.pop()
        found = []
        for each in command.params:
            names = [*each.opts, *each.secondary_opts]
            if not names[0].startswith("-"):
                # Users see the position of an argument, not its name.
                names = [f"<{sum('<' in name for name in found) + 1}>"]
            names += [f"${each.envvar}"] if each.envvar else []
            found += [name if each.required else f"{name}=" for name in names]
        yield f"{label} takes", found
        subcommands = getattr(command, "commands", {})
        pending += [(f"{label} {name}", each) for name, each in subcommands.items()]


def pytest_surface() -> Found:
    """Yield the fixtures and options of the pytest plugin."""
    import pytest

    from minikafka import pytest_plugin

    parser = pytest.Parser(_ispytest=True)
    pytest_plugin.pytest_addoption(parser)
    added = [option for group in parser._groups for option in group.options]
    yield "pytest takes", [f"{option.names()[0]}=" for option in added]
    yield "pytest has", [name for name in pytest_plugin.__all__ if "pytest_" not in name]


def http_surface() -> Found:
    """Yield the routes with the parameters of their queries, and the fields of JSON objects."""
    from minikafka.http.openapi import describe_api
    from minikafka.http.route_table import ROUTES

    for route in ROUTES:
        query = [f"?{name}" if each.required else f"?{name}=" for name, each in route.parameters.items()]
        yield f"{route.method} {route.path} takes", query
    for name, schema in describe_api(ROUTES)["components"]["schemas"].items():
        yield f"JSON {name} has", sorted(schema.get("properties", ()))


def current_surface() -> Surface:
    """Return the surface of the installed package."""
    found = [*python_surface(), *command_surface(), *pytest_surface(), *http_surface()]
    return {name: tuple(items) for name, items in sorted(found)}


def surface_text(surface: Surface) -> str:
    """Return a surface as text."""
    wrap = textwrap.TextWrapper(100, subsequent_indent="    ", break_on_hyphens=False)
    return "".join(f"{wrap.fill(' '.join((name, *items)))}\n" for name, items in surface.items())


def read_surface(text: str) -> Surface:
    """Return the surface that `surface_text` wrote."""
    found = {}
    for line in text.replace("\n    ", " ").splitlines():
        name, verb, items = line.partition(" takes" if " takes" in line else " has")
        found[name + verb] = tuple(items.split())
    return found


def removals(old: Surface, new: Surface) -> list[str]:
    """Return what worked with the old surface and fails with the new one."""
    complaints = []
    for name, items in old.items():
        if name not in new:
            complaints.append(f"{name}: gone")
        elif name.endswith(" has"):
            complaints += [f"{name} {item}: gone" for item in items if item not in new[name]]
        else:
            complaints += [f"{name} {problem}" for problem in call_problems(items, new[name])]
    return complaints


def call_problems(old: tuple[str, ...], new: tuple[str, ...]) -> list[str]:
    """Return why a call that was right with the old parameters may fail with the new ones."""
    before = {item.strip("*="): item for item in old}
    now = {item.strip("*="): item for item in new}
    problems = [f"{name}: gone" for name in before if name not in now]
    for name, item in now.items():
        if not item.endswith("=") and before.get(name, "=").endswith("="):
            problems.append(f"{name}: required now")
        elif (
            name in before
            and name.isidentifier()
            and not before[name].startswith("*")
            and (item.startswith("*") or list(now).index(name) != list(before).index(name))
        ):
            problems.append(f"{name}: another position")
    return problems


if __name__ == "__main__":
    sys.stdout.write(surface_text(current_surface()))
