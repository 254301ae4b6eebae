"""Keeps our threads running while a debugger has suspended the application."""

from __future__ import annotations

import threading


def keep_running_at_breakpoints() -> None:
    """Ask pydevd, the debugger of VS Code and PyCharm, not to suspend this thread together with the others.

    The thread marks itself, because pydevd would ignore all breakpoints in a thread that starts with the mark.
    A thread that is hidden from `threading` can do so only after pydevd has listed it, so call this repeatedly.
    """
    # `current_thread` would list a hidden thread.
    thread = vars(threading)["_active"].get(threading.get_ident())
    if thread is not None:
        thread.pydev_do_not_trace = True
