"""The layout of `--help`: titled panels with two columns.

Typer's own tables have five columns, which leave a quarter of a terminal for the text.
"""

from __future__ import annotations

import inspect
import sys
import textwrap
from collections.abc import Iterator, Mapping, Sequence
from functools import partial
from typing import Any

from minikafka.cli.terminal.text import create_console, terminal_width

_WIDTH_MIN = 50
_WIDTH_MAX = 100
_FRAME_WIDTH = 4
_NAME_WIDTH_MAX = 22
"""A longer name gets a line of its own."""


def use_help_layout(command: Any) -> None:
    """Apply the layout to a command and its subcommands."""
    command.format_help = partial(_format_help, command)
    for subcommand in getattr(command, "commands", {}).values():
        use_help_layout(subcommand)


def _format_help(command: Any, context: Any, formatter: Any) -> None:
    width = min(max(terminal_width(sys.stdout), _WIDTH_MIN), _WIDTH_MAX) - 1
    parameters = [parameter for parameter in command.get_params(context) if not parameter.hidden]
    subcommands = getattr(command, "commands", {})
    usage = ["Usage:", context.command_path, "COMMAND [OPTIONS]" if subcommands else "[OPTIONS]"]
    sections: dict[str, list[tuple[str, str]]] = {}
    for name, subcommand in subcommands.items():
        if not subcommand.hidden:
            summary = _help_paragraphs(subcommand)[0]
            sections.setdefault(_panel_title(subcommand, "Commands"), []).append((name, summary))
    for parameter in parameters:
        if parameter.param_type_name == "argument":
            title = "Arguments"
            name = parameter.metavar or parameter.name.upper()
            usage.append(name if parameter.required or name.startswith("[") else f"[{name}]")
        else:
            title = _panel_title(parameter, "Options")
            name = _option_name(parameter)
        sections.setdefault(title, []).append((name, _describe_parameter(parameter)))
    blocks = [" ".join(usage)]
    for paragraph in _help_paragraphs(command):
        is_example = paragraph.startswith(" ")
        blocks.append(paragraph if is_example else "\n".join(_wrap(paragraph, width)))
    blocks.append(_render_panels(sections, width))
    formatter.write("\n\n".join(blocks))


def _render_panels(sections: Mapping[str, Sequence[tuple[str, str]]], width: int) -> str:
    """Return the sections in typer's frames, which scripts that read the help rely on."""
    from rich.panel import Panel

    console = create_console(width=width, color_system=None, markup=False, emoji=False)
    with console.capture() as capture:
        for title, rows in sections.items():
            text = "\n".join(_format_rows(rows, width - _FRAME_WIDTH))
            console.print(Panel(text, title=title, title_align="left"))
    return capture.get()


def _help_paragraphs(command: Any) -> list[str]:
    return inspect.cleandoc(command.help or "").split("\n\n")


def _panel_title(entry: Any, default: str) -> str:
    title = getattr(entry, "rich_help_panel", None)
    return title if isinstance(title, str) else default


def _option_name(option: Any) -> str:
    spellings = sorted([*option.opts, *option.secondary_opts], key=lambda name: not name.startswith("--"))
    if option.is_flag:
        return ", ".join(spellings)
    return f"{', '.join(spellings)} {option.metavar or option.name.upper()}"


def _describe_parameter(parameter: Any) -> str:
    sentences = [parameter.help or ""]
    default = parameter.default
    if parameter.required and parameter.param_type_name == "option":
        sentences.append("Required.")
    elif type(default) in (str, int, float) and default != "":
        sentences.append(f"Default: {default:g}." if isinstance(default, float) else f"Default: {default}.")
    if parameter.envvar:
        sentences.append(f"Environment variable: {parameter.envvar}.")
    return " ".join(sentences)


def _format_rows(rows: Sequence[tuple[str, str]], width: int) -> Iterator[str]:
    name_width = min(max(len(name) for name, _ in rows), _NAME_WIDTH_MAX)
    for name, text in rows:
        if len(name) > name_width:
            yield name
            name = ""
        for line in _wrap(text, width - name_width - 2) or [""]:
            yield f"{name:{name_width}}  {line}".rstrip()
            name = ""


def _wrap(text: str, width: int) -> list[str]:
    return textwrap.wrap(text, width, break_long_words=False, break_on_hyphens=False)
