"""Small programs that act as services, and a judge that finds their processes by their command lines."""

import sys
from contextlib import suppress
from pathlib import Path

import psutil

WORKER = "import time; print('ready'); time.sleep(600)"
LAUNCHER = "import subprocess, sys; sys.exit(subprocess.call(sys.argv[1:]))"


def python(code: str, *arguments: object) -> list[str]:
    """Return a command that starts quickly, because it has only the standard library."""
    return [sys.executable, "-S", "-c", code, *map(str, arguments)]


def processes_with(mark: Path) -> list[psutil.Process]:
    """Return the running processes that have this argument."""
    found = []
    for process in psutil.process_iter():
        with suppress(psutil.Error, OSError):
            if str(mark) in process.cmdline():
                found.append(process)
    return found
