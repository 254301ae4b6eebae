"""Combines the command line of `minikafka up` with the project file, and starts the cluster."""

import os
from collections.abc import Collection, Mapping
from contextlib import chdir
from functools import partial
from pathlib import Path
from typing import Any

from minikafka.cli.discovery.project_search import SkipReason, find_project_file, repository_root
from minikafka.cli.discovery.start_request import StartRequest, format_command_in, format_up_command, input_file_path
from minikafka.cli.settings.up_options import UpOptions
from minikafka.cli.terminal.failures import UsageFailed
from minikafka.cli.terminal.output import print_to_stderr
from minikafka.core.base.cluster_variables import TOKEN_VARIABLE
from minikafka.core.base.words import escape_control_characters
from minikafka.system import chain_shell_commands, expand_home
lazy from minikafka.cli.detached.detach import join_project, start_background_cluster
lazy from minikafka.cli.detached.foreground_project import run_project_in_foreground, serve_with_recorded_token
lazy from minikafka.cli.serving.up import StartedCluster, run_cluster_until_signal, serve_in_foreground
lazy from minikafka.cli.serving.up_rescue import advise_rescue
lazy from minikafka.cli.settings.outside_paths import describe_outside_paths
lazy from minikafka.cli.settings.project_file import read_declared_options


def start_cluster(options: UpOptions, typed_fields: Collection[str]) -> int:
    """Run `minikafka up`. With `--detach`, this process does not load the brokers.

    Args:
        typed_fields: the options on the command line, even if they have their default value.
    """
    typed = {name: getattr(options, name) for name in typed_fields}
    ignores_file = options.no_project_file or options.in_container
    path = None if ignores_file else find_project_file(partial(_report_skipped_file, typed))
    if path is None:
        return _start(StartRequest(options, typed=typed))
    try:
        declared = read_declared_options(path)
    except ValueError as error:
        raise UsageFailed(options.command, str(error)) from error
    _print_note(f"using {path}")
    if Path.cwd() != path.parent:
        typed = _with_absolute_paths(typed)
    if typed.get("detach", declared.get("detach")):
        join_project(path.parent)
    with chdir(path.parent):
        options = UpOptions(**_override(declared, typed))
        for note in describe_outside_paths(options, declared, repository_root(path.parent) or path.parent):
            _print_note(note)
        return _start(StartRequest(options, typed=typed, has_project_file=True))


def _start(request: StartRequest) -> int:
    if request.options.detach:
        return start_background_cluster(request)
    with advise_rescue(request.options.data, request.typed):
        if not request.options.in_container and (file := find_project_file()):
            return run_project_in_foreground(request, file.parent)
        return run_cluster_until_signal(request.options, partial(_serve_without_project_file, request.options))


async def _serve_without_project_file(options: UpOptions, started: StartedCluster) -> None:
    if started.token is None or os.environ.get(TOKEN_VARIABLE):
        await serve_in_foreground(started)
    else:
        await serve_with_recorded_token(options, started)


def _report_skipped_file(typed: Mapping[str, Any], path: Path, reason: SkipReason) -> None:
    if reason == "other purpose":
        _print_note(f"{path} has no [up] table, so it is ignored")
        return
    command = format_command_in(str(path.parent), format_up_command(_with_absolute_paths(typed)))
    # The cluster that starts now would keep the ports, and commands here would prefer it.
    fix = (
        f"run: {chain_shell_commands('minikafka down', command)}"
        if typed.get("detach")
        else f"stop this cluster, and run: {command}"
    )
    _print_note(f"{path} belongs to another user, so it is ignored outside of its own folder; to use it, {fix}")


def _print_note(note: str) -> None:
    print_to_stderr(f"minikafka up: {escape_control_characters(note)}")


def _with_absolute_paths(typed: Mapping[str, Any]) -> dict[str, Any]:
    """Keep the meaning of typed paths, although the cluster runs in the folder of the file."""

    def make_absolute(path: str) -> str:
        return path and os.path.join(os.getcwd(), expand_home(path))

    values = dict(typed)
    for name in typed.keys() & {"data", "properties"}:
        values[name] = make_absolute(typed[name])
    if "import_from" in typed:
        values["import_from"] = tuple(map(make_absolute, typed["import_from"]))
    if "input" in typed:
        values["input"] = tuple(
            f"{text.partition('@')[0]}@{make_absolute(file)}" if (file := input_file_path(text)) else text
            for text in typed["input"]
        )
    return values


def _override(declared: Mapping[str, Any], typed: Mapping[str, Any]) -> dict[str, Any]:
    """Replace single values, and add to lists. A typed topic or input replaces its declaration."""
    values = {**declared, **typed}
    for name, added in typed.items():
        if isinstance(added, tuple):
            replaced = {_identify_item(name, item) for item in added}
            kept = (item for item in declared.get(name, ()) if _identify_item(name, item) not in replaced)
            values[name] = (*kept, *added)
    return values


def _identify_item(name: str, item: str) -> object:
    """Return what two items of a list have in common if they declare the same thing."""
    if name == "topics":
        return item.partition(":")[0]
    if name == "input" and (file := input_file_path(item)):
        return item.partition("@")[0], os.path.realpath(file)
    return item
