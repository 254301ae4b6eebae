"""Installs click's script for tab completion in the user's shell."""

import subprocess
from pathlib import Path

import click
import psutil
from click.shell_completion import get_completion_class

from minikafka.cli.terminal.failures import CommandFailed, translate_errors
from minikafka.cli.terminal.output import show_data, show_text

_SHELLS = {"bash": "bash", "zsh": "zsh", "fish": "fish", "powershell": "powershell", "pwsh": "powershell"}
"""click's name for each shell, by the name of its program."""


def show_completion(root: click.Command, variable: str) -> None:
    """Print the script for the shell that runs this command."""
    show_data(_completion_script(root, variable, _find_shell()))


def install_completion(root: click.Command, variable: str) -> None:
    """Write the script to a file, and make the shell load it at each start."""
    shell = _find_shell()
    script = _completion_script(root, variable, shell)
    home = Path.home()
    with translate_errors("minikafka"):
        if shell == "bash":
            file = home / ".bash_completions" / "minikafka.sh"
            _add_line(
                home / ".bashrc", "source ~/.bash_completions/minikafka.sh", unless=".bash_completions/minikafka.sh"
            )
        elif shell == "zsh":
            file = home / ".zfunc" / "_minikafka"
            _add_line(home / ".zshrc", "fpath+=~/.zfunc; autoload -Uz compinit; compinit", unless="fpath+=~/.zfunc;")
        elif shell == "fish":
            file = home / ".config" / "fish" / "completions" / "minikafka.fish"
        else:
            ask = "[Console]::OutputEncoding = [Text.Encoding]::UTF8; $PROFILE"
            answer = subprocess.check_output([shell, "-NoProfile", "-Command", ask], encoding="utf-8-sig")
            profile = Path(answer.strip())
            file = profile.with_name("minikafka.ps1")
            _add_line(profile, '. "$PSScriptRoot/minikafka.ps1"', unless=file.name)
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(f"{script}\n", "utf-8", newline="\n")
    show_text(f"{shell} completion is installed in {file}. It takes effect in a new terminal.")


def _find_shell() -> str:
    """Return the nearest shell among our parents. The variable SHELL names only the login shell."""
    for parent in psutil.Process().parents():
        if (name := str(parent.name()).lower().removesuffix(".exe")) in _SHELLS:
            return name
    raise CommandFailed("minikafka", "completion needs bash, zsh, fish or PowerShell; run this command in one of them")


def _completion_script(root: click.Command, variable: str, shell: str) -> str:
    completion = get_completion_class(_SHELLS[shell])
    if completion is None:
        raise CommandFailed("minikafka", 'completion in PowerShell needs a newer click; install "click>=8.5"')
    try:
        return completion(root, {}, "minikafka", variable).source().rstrip()
    except RuntimeError as error:  # bash is too old
        raise CommandFailed("minikafka", str(error)) from error


def _add_line(startup_file: Path, line: str, *, unless: str) -> None:
    """Append a line to a file of any encoding, unless the file already contains a text."""
    startup_file.parent.mkdir(parents=True, exist_ok=True)
    with startup_file.open("a+b") as file:
        file.seek(0)
        if unless.encode() not in file.read():
            file.write(f"\n{line}\n".encode())
