"""Keeps our threads and helper processes out of the reach of a debugger."""

import sys
import threading
from contextlib import AbstractContextManager, nullcontext

from minikafka.unpatched.files import os


def keep_running_at_breakpoints() -> None:
    """Ask pydevd, the debugger of VS Code and PyCharm, not to suspend this thread together with the others.

    The thread marks itself, because pydevd would ignore all breakpoints in a thread that starts with the mark.
    A thread that is hidden from `threading` can do so only after pydevd has listed it, so call this repeatedly.
    """
    # `current_thread` would list a hidden thread.
    thread = vars(threading)["_active"].get(threading.get_ident())
    if thread is not None:
        thread.pydev_do_not_trace = True


def debugger_follows_children() -> bool:
    """Return True if pydevd attaches itself to each Python program that this process starts.

    It is not enough that pydevd is loaded, as it is in every Jupyter kernel. If the editor has turned
    off the debugging of subprocesses, pydevd's replacement of `os.execv` only warns.
    """
    module, name = (str(getattr(os.execv, attribute, "")) for attribute in ("__module__", "__name__"))
    return module.endswith("pydev_monkey") and "warn" not in name


def hide_new_processes_from_debugger() -> AbstractContextManager[object]:
    """Return a context in which pydevd does not attach itself to the programs that this thread starts."""
    context: AbstractContextManager[object] = getattr(
        sys.modules.get("pydevd"), "skip_subprocess_arg_patch", nullcontext
    )()
    return context
