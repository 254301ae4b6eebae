"""Records which lines of the package a process executes; see `tools/line_coverage.py`.

The gate forks about twenty thousand processes. coverage.py writes a database for each of them, which
more than doubles the processor time of such tests. This module appends only the lines that are new in a process.
Python imports it before pytest does, hence PYTEST_DONT_REWRITE.
"""

import atexit
import os
import sys
from collections.abc import Callable
from contextlib import suppress
from types import CodeType
from typing import NoReturn

_SAVERS: list[Callable[[], None]] = []


def pytest_sessionfinish() -> None:
    """Save the lines early, because xdist kills a worker whose exit takes long."""
    for save in _SAVERS:
        save()


def start(package: str, file: str) -> None:
    """Append `path:line` to `file` for each executed line below `package`, when the process exits."""
    monitoring = sys.monitoring
    tool, events = monitoring.COVERAGE_ID, monitoring.events
    executed: list[tuple[str, int]] = []
    real_exit, real_open = os._exit, open

    def on_start(code: CodeType, offset: int) -> object:
        if code.co_filename.startswith(package):
            monitoring.set_local_events(tool, code, events.LINE)
        return monitoring.DISABLE

    def on_line(code: CodeType, line: int) -> object:
        executed.append((code.co_filename, line))
        return monitoring.DISABLE  # so each line costs one call

    def save() -> None:
        text = "".join(f"{path[len(package) :]}:{line}\n" for path, line in executed)
        # One unbuffered write keeps the lines of different processes apart. Some tests take
        # the disk away from a process.
        with suppress(OSError), real_open(file, "ab", buffering=0) as output:
            output.write(text.encode())

    def save_and_exit(code: int) -> NoReturn:
        save()
        real_exit(code)

    if monitoring.get_tool(tool) is not None:
        return  # in a virtual environment, Python may read its .pth files twice
    monitoring.use_tool_id(tool, "line coverage")
    monitoring.register_callback(tool, events.PY_START, on_start)
    monitoring.register_callback(tool, events.LINE, on_line)
    monitoring.set_events(tool, events.PY_START)
    os.register_at_fork(after_in_child=executed.clear)  # the parent saves those itself
    atexit.register(save)
    _SAVERS.append(save)
    os._exit = save_and_exit  # type: ignore[assignment]
