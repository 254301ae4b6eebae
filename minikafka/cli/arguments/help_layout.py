"""The layout of `--help`: titled panels with two columns, which leave most of a terminal to the text."""

import inspect
import sys
import textwrap
from collections.abc import Iterator, Mapping, Sequence
from typing import Any, NamedTuple

import click
from rich.panel import Panel

from minikafka.cli.terminal.text import create_console, terminal_width

_WIDTH_MIN = 50
_WIDTH_MAX = 100
_FRAME_WIDTH = 4
_NAME_WIDTH_MAX = 22
"""A longer name gets a line of its own."""


class Overview(NamedTuple):
    """How the help of the root command fits on one screen.

    Attributes:
        described: the titles of the panels that keep a summary for each command.
        named: for further panels, rows of a label and the names of commands. A last line names all others.
    """

    described: Sequence[str]
    named: Mapping[str, Mapping[str, Sequence[str]]]


def format_help(context: click.Context, panels: Mapping[str, str] = {}, overview: Overview | None = None) -> str:
    """Return the help of a context's command.

    Args:
        panels: the title under which each subcommand is listed, if it is not "Commands".
    """
    command = context.command
    width = min(max(terminal_width(sys.stdout), _WIDTH_MIN), _WIDTH_MAX) - 1
    usage = ["Usage:", context.command_path, "COMMAND [OPTIONS]" if isinstance(command, click.Group) else "[OPTIONS]"]
    sections: dict[str, list[tuple[str, str]]] = {}
    if isinstance(command, click.Group):
        for name in command.list_commands(context):
            if (subcommand := command.get_command(context, name)) and not subcommand.hidden:
                sections.setdefault(panels.get(name, "Commands"), []).append((name, _help_paragraphs(subcommand)[0]))
    for parameter in command.get_params(context):
        if not isinstance(parameter, click.Option):
            name = _value_name(parameter)
            usage.append(name if parameter.required or name.startswith("[") else f"[{name}]")
            sections.setdefault("Arguments", []).append((name, _describe_parameter(parameter)))
        elif not parameter.hidden:
            title = getattr(parameter, "panel", "Options")  # --help and --version are click's own
            sections.setdefault(title, []).append((_option_name(parameter), _describe_parameter(parameter)))
    blocks = [" ".join(usage)]
    for paragraph in _help_paragraphs(command):
        is_example = paragraph.startswith(" ")
        blocks.append(paragraph if is_example else "\n".join(_wrap(paragraph, width)))
    if overview is not None:
        return "\n".join([blocks[0], "", *blocks[1:], "", _render_overview(sections, overview, width)])
    return "\n\n".join([*blocks, _render_panels(sections, width)])


def _render_overview(sections: Mapping[str, Sequence[tuple[str, str]]], overview: Overview, width: int) -> str:
    panels = {title: sections[title] for title in overview.described}
    for title, rows in overview.named.items():
        panels[title] = [(label, ", ".join(names)) for label, names in rows.items()]
    others = [name for title, rows in sections.items() if title not in (*panels, "Options") for name, _ in rows]
    lines = [
        f"Other commands: {', '.join(others)}",
        "Options:",  # scripts that read the help expect options at the start of a line
        f"  {', '.join(name for name, _ in sections['Options'])}",
        "Run `minikafka COMMAND --help` for the details of a command.",
    ]
    return _render_panels(panels, width) + "\n".join(part for line in lines for part in _wrap(line, width))


def _render_panels(sections: Mapping[str, Sequence[tuple[str, str]]], width: int) -> str:
    """Return the sections in frames, which scripts that read the help rely on."""
    console = create_console(width=width, color_system=None, markup=False, emoji=False)
    with console.capture() as capture:
        for title, rows in sections.items():
            text = "\n".join(_format_rows(rows, width - _FRAME_WIDTH))
            console.print(Panel(text, title=title, title_align="left"))
    return capture.get()


def _help_paragraphs(command: click.Command) -> list[str]:
    return inspect.cleandoc(command.help or "").split("\n\n")


def _value_name(parameter: click.Parameter) -> str:
    return parameter.metavar or str(parameter.name).upper()


def _option_name(option: click.Option) -> str:
    spellings = sorted([*option.opts, *option.secondary_opts], key=lambda name: not name.startswith("--"))
    if option.is_flag:
        return ", ".join(spellings)
    return f"{', '.join(spellings)} {_value_name(option)}"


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
