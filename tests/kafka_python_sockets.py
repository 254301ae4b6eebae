"""A pytest plugin that closes the sockets which kafka-python drops.

kafka-python does not close a socket if its connection is refused, or if the client is closed while it connects. The
`ResourceWarning` would fail whichever test runs at the next garbage collection. All other sockets still warn.
"""

import socket
import sys


class _SelfClosingSocket(socket.socket):
    def __del__(self) -> None:
        self.close()


def pytest_runtest_setup() -> None:
    """Replace the factory of sockets, once a test file has imported kafka-python."""
    if (inet := sys.modules.get("kafka.net.inet")) is not None:
        inet.KafkaNetSocket.socket = _SelfClosingSocket
