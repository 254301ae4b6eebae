"""Runs pytest or a program in a process of its own, as a user's project does."""

import os
import subprocess
import sys
from pathlib import Path
from textwrap import dedent

HANG_S = 240
"""Only for hangs, so no load of the machine may reach it."""


def run_python(*arguments, folder=None, **variables):
    """Run Python, require that it succeeds, and return the finished process."""
    done = subprocess.run(
        [sys.executable, *map(str, arguments)],
        cwd=folder,
        env={**os.environ, "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1", **variables},
        capture_output=True,
        text=True,
        check=False,
        timeout=HANG_S,
    )
    assert done.returncode == int(variables.get("EXIT_CODE", 0)), done.stdout + done.stderr
    return done


def run_program(code, *options):
    """Run the text of a program, and return the finished process."""
    return run_python(*options, "-c", dedent(code))


def run_pytest(folder: Path, files, *arguments, **variables):
    """Write files, and run pytest on them with our plugin and only those in `arguments`."""
    for name, text in {"pytest.ini": "[pytest]\n", **files}.items():
        (folder / name).write_text(dedent(text))
    return run_python("-m", "pytest", "-q", "--tb=short", "-pminikafka", *arguments, folder=folder, **variables)
