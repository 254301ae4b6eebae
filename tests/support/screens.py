"""Runs commands on an emulated terminal, and compares their whole screens with golden files.

    def test_help(terminal):
        terminal.run("minikafka --help").check("help")

`tests/screens/conftest.py` has the fixture, and `make goldens` rewrites the files. Where a line
breaks depends on the lengths of paths and ports. So each terminal has a folder whose path has a
fixed length, and a network of its own, in which the default ports are free.
"""

import os
import re
import subprocess
import sys
import tempfile
from collections.abc import Iterator, Mapping
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path

import pyte

from tests.support.projects import Project, private_network, project_in

GOLDENS = Path(__file__).parents[1] / "screens" / "golden"
SHOWN_HOME = "/path/to/all-my-projects"
"""Stands for the temporary folder, whose path is just as long."""
_ROWS = 1_000
_SAME_LENGTH = {r"(?<=127\.0\.0\.1:)[3-6]\d{4}\b": "41237", r"(?<=/minikafka/)[0-9a-f]{16}": "0123456789abcdef"}
"""Replacements for a free port, and for the name of a project's state folder."""
_DISPLAY_VARIABLES = ("COLUMNS", "LINES", "NO_COLOR", "FORCE_COLOR", "COLORTERM", "TTY_COMPATIBLE", "TTY_INTERACTIVE")


@dataclass(frozen=True)
class Screen:
    """What a command has written to its terminal.

    Args:
        raw: stdout and stderr with their escape sequences, including progress bars that were erased.
    """

    command: str
    raw: str
    columns: int

    @property
    def text(self) -> str:
        """The rows that are visible after the command has exited."""
        screen = pyte.Screen(self.columns, _ROWS)
        pyte.Stream(screen).feed(self.raw)
        return "\n".join(row.rstrip() for row in screen.display).rstrip()

    @property
    def written_lines(self) -> list[str]:
        """Each line and each state of a progress bar, without colours, before the terminal folds or erases it."""
        return re.sub(r"\x1b\[[0-9;?]*[A-Za-z]", "", self.raw).splitlines()

    def check(self, name: str, varying: Mapping[str, str] | None = None) -> None:
        """Fail unless the screen equals its golden file, or rewrite the file with GOLDENS=rewrite.

        Args:
            varying: regular expressions for values that differ between runs, with their replacements.
        """
        text = self.text
        for pattern, replacement in (varying or {}).items():
            text = re.sub(pattern, replacement, text, flags=re.MULTILINE)
        shown = f"$ {self.command}\n{text}\n"
        path = GOLDENS / f"{name}.txt"
        if os.environ.get("GOLDENS") == "rewrite":
            GOLDENS.mkdir(exist_ok=True)
            path.write_text(shown, "utf-8")
        golden = path.read_text("utf-8")
        assert shown == golden, f"the screen is:\n{shown}\nbut {path.name} has:\n{golden}"


def run_on_terminal(arguments: list[str], columns: int, folder: Path, variables: Mapping[str, str]) -> tuple[int, str]:
    """Return the exit code of a program, and all that it has written to its terminal."""
    import termios  # Windows lacks it

    inherited = {name: value for name, value in os.environ.items() if name not in _DISPLAY_VARIABLES}
    environment = {**inherited, "TERM": "xterm-256color", "PYTHONUTF8": "1", **variables}
    ours, theirs = os.openpty()
    termios.tcsetwinsize(theirs, (_ROWS, columns))
    output = bytearray()
    with (
        open(ours, "rb", buffering=0) as reader,
        subprocess.Popen(arguments, cwd=folder, env=environment, stdin=theirs, stdout=theirs, stderr=theirs) as process,
    ):
        os.close(theirs)
        with suppress(OSError):  # Linux reports the end of a terminal's output as EIO
            while chunk := reader.read(65_536):
                output += chunk
    return process.returncode, output.decode()


class Terminal:
    """A shell in the folder of a project. Use `project.run` for the steps whose screens do not matter."""

    def __init__(self, project: Project) -> None:
        self.project = project

    def run(self, command: str, code: int = 0, columns: int = 80, **variables: str) -> Screen:
        """Run a line of the shell, check its exit code, and return its screen."""
        project = self.project
        path = f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}"
        arguments = [*project.network, "sh", "-c", command]
        exit_code, raw = run_on_terminal(
            arguments, columns, project.folder, project.variables | {"PATH": path} | variables
        )
        raw = raw.replace(str(project.folder.parent), SHOWN_HOME)
        for pattern, replacement in _SAME_LENGTH.items():
            raw = re.sub(pattern, replacement, raw)
        screen = Screen(command, raw, columns)
        assert exit_code == code, screen.text
        return screen


@contextmanager
def open_terminal() -> Iterator[Terminal]:
    """Yield a terminal in the empty project `shop`, and stop the project's cluster afterwards."""
    # The folders of pytest and of TMPDIR can be longer than SHOWN_HOME.
    with private_network() as network, tempfile.TemporaryDirectory(prefix="", dir="/tmp") as folder:
        home = Path(f"{os.path.realpath(folder)}/".ljust(len(SHOWN_HOME), "x"))
        home.mkdir()
        with project_in(home / "shop", network) as project:
            (project.folder / ".git").mkdir()
            yield Terminal(project)
