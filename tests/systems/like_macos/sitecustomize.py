"""Gives a Python on Linux the known differences of macOS, if this folder is on PYTHONPATH."""

import errno
import fcntl
import os
import resource
import selectors
import socket
import stat
import struct
import termios
from pathlib import Path

import psutil

import minikafka
from minikafka import system

LISTEN = "0A"
TCP_CLOSE = b"\x07"
linux_socket = socket.SocketType


def refuse(code):
    raise OSError(code, os.strerror(code))


class LikeKqueue(selectors.PollSelector):
    """Refuses devices, and never reports the end of a file or a named pipe (CPython gh-84432)."""

    def register(self, fileobj, events, data=None):
        descriptor = self._fileobj_lookup(fileobj)
        if stat.S_ISCHR(os.fstat(descriptor).st_mode) and not os.isatty(descriptor):
            refuse(errno.EINVAL)
        return super().register(fileobj, events, data)

    def select(self, timeout=None):
        return [ready for ready in super().select(timeout) if not is_at_unreported_end(ready[0].fd)]


def is_at_unreported_end(descriptor):
    has_name = os.readlink(f"/proc/self/fd/{descriptor}").startswith("/")
    return has_name and fcntl.ioctl(descriptor, termios.FIONREAD, bytes(4)) == bytes(4)


def bind(self, address):
    """With SO_REUSEADDR, only the very same address is in use (`in_pcbbind` of XNU)."""
    if self.family == socket.AF_UNIX:
        return linux_socket.bind(self, address)
    host, port = address[:2]
    if host.startswith("127.") and host != "127.0.0.1":
        refuse(errno.EADDRNOTAVAIL)
    if port and self.getsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR):
        if has_listener(self.family, host, port):
            refuse(errno.EADDRINUSE)
        self.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEPORT, 1)
    return linux_socket.bind(self, address)


def has_listener(family, host, port):
    numeric = socket.getaddrinfo(host or None, port, family, flags=socket.AI_PASSIVE)[0][4][0]
    words = struct.iter_unpack("I", socket.inet_pton(family, numeric))
    wanted = "".join(f"{word:08X}" for (word,) in words) + f":{port:04X}"
    table = Path("/proc/net/tcp6" if family == socket.AF_INET6 else "/proc/net/tcp")
    rows = map(str.split, table.read_text().splitlines())
    return any(row[1] == wanted and row[3] == LISTEN for row in rows)


def setsockopt(self, level, option, *value):
    """A connection that the peer has reset takes no SO_LINGER."""
    is_linger = (level, option) == (socket.SOL_SOCKET, socket.SO_LINGER)
    if is_linger and self.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, 1) == TCP_CLOSE:
        refuse(errno.EINVAL)
    linux_socket.setsockopt(self, level, option, *value)


def shutdown(self, how):
    """Only a connected socket can be shut down."""
    self.getpeername()
    linux_socket.shutdown(self, how)


def net_connections(kind="inet"):
    """Only root can list the connections of all processes (`_psosx.py` of psutil)."""
    raise psutil.AccessDenied


selectors.DefaultSelector = LikeKqueue
socket.socket.bind = bind
socket.socket.setsockopt = setsockopt
socket.socket.shutdown = shutdown
socket.socket.proto = 0  # so asyncio sets no TCP_NODELAY (CPython gh-148783)
psutil.net_connections = net_connections
resource.setrlimit(resource.RLIMIT_NOFILE, (256, resource.getrlimit(resource.RLIMIT_NOFILE)[1]))
system.IS_LINUX = system.forking.IS_LINUX = system.processes.IS_LINUX = False
# Otherwise pytest warns that the package of its plugin was imported before it.
minikafka.__doc__ += "PYTEST_DONT_REWRITE"
