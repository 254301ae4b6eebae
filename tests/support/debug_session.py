"""Drives the real debugpy through the Debug Adapter Protocol, as VS Code does."""

import json
import os
import socket
import subprocess
import sys
import time
from contextlib import contextmanager
from itertools import count

from tests.support.processes import free_ports

HANG_S = 90


class DebugSession:
    """The editor's side of the connection to a Python process."""

    def __init__(self, process, stream):
        self._process = process
        self._stream = stream
        self._numbers = count(1)
        self._unread = []
        self._thread = self._frame = None

    def attach(self, breakpoints, settings):
        self._ask("initialize", adapterID="test")
        # Without `justMyCode`, the result does not depend on whether minikafka is installed as a library.
        self._send("attach", **{**settings, "justMyCode": False})
        self._receive("initialized")
        for path, lines in breakpoints.items():
            self._ask("setBreakpoints", source={"path": str(path)}, breakpoints=[{"line": line} for line in lines])
        self._ask("configurationDone")

    @contextmanager
    def next_child(self, breakpoints):
        """Wait until the process starts a Python program, and yield the session of that program."""
        settings = self._receive("debugpyAttach")
        with _attached(self._process, settings["connect"]["port"], breakpoints, settings) as session:
            yield session

    def wait_for_breakpoint(self):
        """Return the name of the function in which the process has stopped."""
        self._thread = self._receive("stopped")["threadId"]
        self._frame = self._ask("stackTrace", threadId=self._thread)["stackFrames"][0]
        return self._frame["name"]

    def evaluate(self, expression):
        """Return what the debug console shows for an expression."""
        return self._ask("evaluate", expression=expression, frameId=self._frame["id"], context="repl")["result"]

    def resume(self, command="continue"):
        self._ask(command, threadId=self._thread)

    def resume_until_exit(self):
        """Resume without waiting for the response, because the process may be killed before it is sent."""
        self._send("continue", threadId=self._thread)
        self._receive("terminated")

    def output(self):
        """Wait until the process has succeeded, and return both of its streams."""
        self._receive("terminated")
        self._send("disconnect")
        streams = self._process.communicate(timeout=HANG_S)
        assert self._process.returncode == 0, streams
        return streams

    def _ask(self, command, **arguments):
        self._send(command, **arguments)
        return self._receive(command)

    def _send(self, command, **arguments):
        request = {"seq": next(self._numbers), "type": "request", "command": command, "arguments": arguments}
        body = json.dumps(request).encode()
        self._stream.write(b"Content-Length: %d\r\n\r\n%s" % (len(body), body))
        self._stream.flush()

    def _receive(self, name):
        while True:
            for message in self._unread:
                if name in (message.get("event"), message.get("command")):
                    self._unread.remove(message)
                    assert message.get("success", True), message
                    return message.get("body")
            size = int(self._stream.readline().split()[1])
            self._stream.readline()
            self._unread.append(json.loads(self._stream.read(size)))


@contextmanager
def debugging(*arguments, folder=None, breakpoints=None, listens_itself=False, follows_children=False):
    """Run Python under debugpy, and yield the session.

    Args:
        listens_itself: the program starts the debugger, on the port in the variable DEBUG_PORT.
        follows_children: each Python program that it starts waits for `next_child`.
    """
    (port,) = free_ports(1)
    debugger = [
        "-m",
        "debugpy",
        "--listen",
        f"127.0.0.1:{port}",
        "--configure-subProcess",
        str(follows_children),
        "--wait-for-client",
    ]
    command = [sys.executable, "-Xfrozen_modules=off", *([] if listens_itself else debugger), *arguments]
    variables = {**os.environ, "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1", "DEBUG_PORT": str(port)}
    pipe = subprocess.PIPE
    with subprocess.Popen(command, cwd=folder, env=variables, stdout=pipe, stderr=pipe, text=True) as process:
        try:
            with _attached(process, port, breakpoints or {}, {"subProcess": follows_children}) as session:
                yield session
        finally:
            process.kill()


@contextmanager
def _attached(process, port, breakpoints, settings):
    with _connect(process, port) as link, link.makefile("rwb") as stream:
        session = DebugSession(process, stream)
        session.attach(breakpoints, settings)
        yield session


def _connect(process, port):
    while process.poll() is None:
        try:
            return socket.create_connection(("127.0.0.1", port), timeout=HANG_S)
        except ConnectionRefusedError:
            time.sleep(0.1)
    raise AssertionError(process.communicate())
