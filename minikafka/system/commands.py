"""Command lines: how to quote, split, find and start them."""

# ruff: noqa: RET505 - the type checker skips the branch of another system only after `else`

import re
import sys
from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress
from typing import Any
lazy import shlex
lazy import subprocess

from minikafka.system.identity import IS_WINDOWS
from minikafka.unpatched.files import Path, os


def join_shell_command(words: Iterable[str]) -> str:
    """Return the words as a line for the shell of this system."""
    if not IS_WINDOWS:
        return shlex.join(words)
    lines = (subprocess.list2cmdline([word]) for word in words)
    # cmd.exe and PowerShell read these characters outside of quotes.
    return " ".join(
        f'"{line}"' if '"' not in line and any(character in line for character in "&|<>^();") else line
        for line in lines
    )


def shell_command_in_directory(directory: str, line: str) -> str:
    """Return what a user must type to run a command line in another directory."""
    # The `cd` of cmd.exe does not change the drive.
    return chain_shell_commands(join_shell_command(["pushd" if IS_WINDOWS else "cd", directory]), line)


def chain_shell_commands(first: str, second: str) -> str:
    """Return what a user must type to run two command lines in order."""
    # PowerShell 5 has no `&&`, and cmd.exe has no `;`.
    return f"{first} and then: {second}" if IS_WINDOWS else f"{first} && {second}"


def quote_for_shell(value: str, preceding_text: str) -> str:
    """Return text that the shell reads as exactly `value` when it follows `preceding_text`."""
    quote = _unclosed_quote(preceding_text)
    script = re.search(rf"\b(?:ba|da|k|z)?sh +-\w*c +{quote}([^{quote}]*)$", preceding_text) if quote else None
    if script and not IS_WINDOWS:  # a second shell reads the quoted text again
        value = quote_for_shell(value, script[1])
    word = join_shell_command([value])
    if word == value or (quote and IS_WINDOWS):
        return value
    return f"{quote}{word}{quote}"


def _unclosed_quote(line: str) -> str:
    """Return the quote that is open at the end of a line of the shell, or an empty string."""
    if IS_WINDOWS:
        return '"' if line.count('"') % 2 else ""
    opened = [""]
    characters = iter(line)
    previous = ""
    for character in characters:
        inside = opened[-1]
        if character == {"(": ")"}.get(inside, inside):
            opened.pop()
        elif inside == "'":
            pass
        elif character == "\\":
            next(characters, None)
        elif character in '"`' or (character in "'(" and inside != '"') or previous + character == "$(":
            opened.append(character)
        previous = character
    return opened[-1] if opened[-1] in "'\"" else ""


def shell_command_to_delete(files: Iterable[str]) -> str:
    """Return a line for the shell of this system that deletes files, given by relative paths."""
    if not IS_WINDOWS:
        return join_shell_command(["rm", "--", *files])
    # cmd.exe needs backslashes. PowerShell needs commas, and reads `-x` as an option.
    return "del " + ", ".join(join_shell_command([f"./{name}".replace("/", "\\")]) for name in files)


def split_command(line: str) -> list[str]:
    """Return the words of a line. On Windows a backslash is part of a path, not an escape.

    Raises:
        ValueError: a quote is not closed.
    """
    words = shlex.shlex(line, posix=True)
    words.whitespace_split = True
    words.commenters = ""
    if IS_WINDOWS:
        words.escape = ""
    return list(words)


def resolve_command(command: Sequence[str], environment: Mapping[str, str], folder: str | None = None) -> list[str]:
    """Return a command whose program the system finds as a shell in `folder` would.

    Windows itself does not find `npm.cmd` for `npm`, ignores the folder and the PATH of the new
    process, and prefers the Python installation to a virtual environment.
    """
    program, *arguments = command
    if IS_WINDOWS:
        here = os.path.abspath(folder or ".")
        directories = [here, *os.get_exec_path(environment)]
        endings = os.environ.get("PATHEXT", ".COM;.EXE;.BAT;.CMD").lower().split(";")
        endings = [""] if program.lower().endswith(tuple(endings)) else endings
        files = (
            os.path.join(directory, program + ending)
            for directory in (directories[:1] if os.path.dirname(program) else directories)
            for ending in endings
        )
        program = next(map(os.path.normpath, filter(os.path.isfile, files)), program)
    return [program, *arguments]


def is_python_program(program: str, environment: Mapping[str, str], folder: str | None) -> bool:
    """Return True if a program is named like a Python interpreter, or is a script whose first line names one."""
    description = os.fsencode(os.path.basename(program))
    for directory in [""] if os.path.dirname(program) else os.get_exec_path(environment):
        with suppress(OSError), Path(folder or "", directory, program).open("rb") as file:
            first_line = file.readline(512)
            description += first_line if first_line.startswith(b"#!") else b""
            break
    return any(name in description.lower() for name in (b"python", b"pypy"))


def detached_popen_options() -> dict[str, Any]:
    """Return the arguments of `Popen` for a process that does not get the terminal's Ctrl-C."""
    if sys.platform == "win32":
        from subprocess import CREATE_NEW_PROCESS_GROUP

        return {"creationflags": CREATE_NEW_PROCESS_GROUP}
    else:
        return {"start_new_session": True}


def background_popen_options() -> dict[str, Any]:
    """Return the arguments of `Popen` for a process that outlives the terminal."""
    if sys.platform == "win32":
        from subprocess import CREATE_NEW_PROCESS_GROUP, CREATE_NO_WINDOW

        # With DETACHED_PROCESS, the launcher of a virtual environment would open a new window.
        return {"creationflags": CREATE_NEW_PROCESS_GROUP | CREATE_NO_WINDOW}
    else:
        return detached_popen_options()
