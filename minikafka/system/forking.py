"""Forked processes, on the systems that have them."""

import signal
import socket
import sys
from collections.abc import Callable, Sequence
from typing import Any
lazy import ctypes

from minikafka.system.identity import IS_LINUX
from minikafka.unpatched.files import os

_ADDR_NO_RANDOMIZE = 0x0040000
_ASK_ONLY = 0xFFFFFFFF


def register_after_fork_in_child(work: Callable[[], object]) -> None:
    """Call a function in each process that is forked from now on."""
    if sys.platform != "win32":
        os.register_at_fork(after_in_child=work)


def can_fork() -> bool:
    """Return True if the system has `fork`, and the user has not set MINIKAFKA_NO_FORK.

    Only then may the other functions of this module be called.
    """
    refused = os.environ.get("MINIKAFKA_NO_FORK", "").strip().lower()
    return hasattr(os, "fork") and refused in ("", "0", "false", "no")


if sys.platform == "win32":
    _absent: Any = None
    fork = detach_from_terminal = kill_process = set_child_reaping = _absent
    send_descriptors = receive_descriptors = _absent
else:

    def fork() -> int:
        """Copy this process; return 0 in the copy, and the copy's id in this process."""
        return os.fork()

    def detach_from_terminal() -> None:
        """Leave the terminal's process group, so that this process does not get its Ctrl-C."""
        os.setsid()

    def kill_process(pid: int) -> None:
        """Kill a process with SIGKILL."""
        os.kill(pid, signal.SIGKILL)

    def set_child_reaping(*, by_kernel: bool) -> None:
        """Choose whether the kernel removes the children that have ended, or `os.waitpid`."""
        signal.signal(signal.SIGCHLD, signal.SIG_IGN if by_kernel else signal.SIG_DFL)

    def send_descriptors(channel: socket.socket, descriptors: Sequence[int]) -> None:
        """Send descriptors to another process.

        Keep them open until that process has answered: macOS can lose a descriptor that is closed
        on its way (bpo-14669).
        """
        socket.send_fds(channel, [b"+"], descriptors)

    def receive_descriptors(channel: socket.socket, descriptors_max: int) -> list[int]:
        """Return the descriptors of one call of `send_descriptors`."""
        return socket.recv_fds(channel, 1, descriptors_max)[1]


def disable_address_randomization() -> None:
    """Execute this process again without address randomization, if permitted (Linux).

    Sets of plain objects are ordered by address.
    """
    personality = getattr(ctypes.CDLL(None), "personality", None) if IS_LINUX else None
    if personality is None:
        return
    personality.argtypes = [ctypes.c_ulong]
    now = personality(_ASK_ONLY)
    # Containers commonly refuse the call. Addresses then stay random.
    if now == -1 or now & _ADDR_NO_RANDOMIZE or personality(now | _ADDR_NO_RANDOMIZE) == -1:
        return
    if personality(_ASK_ONLY) & _ADDR_NO_RANDOMIZE:
        os.execv(sys.executable, [sys.executable, *sys.orig_argv[1:]])
