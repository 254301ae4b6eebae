"""Real sockets, also while HTTPretty, Mocket, pytest-socket or a mock replaces `socket.socket`.

Such tools change the module `socket` and the methods of its class. Nothing can change the class in
C from which that one derives.
"""

import _socket
import socket as _replaceable
from types import BuiltinFunctionType, SimpleNamespace
from typing import TYPE_CHECKING, Any, Self  # noqa: TID251 - mypy sees the originals

from minikafka.unpatched.functions import with_globals

__all__ = ["as_standard_socket", "socket"]


class _Socket(_socket.socket):
    """Adds to the class in C what asyncio and the brokers need of `socket.socket`."""

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *exc_info: object) -> None:
        self.close()

    def accept(self) -> tuple[_Socket, Any]:
        """Return the socket of a new connection, and the address of its peer."""
        descriptor, address = self._accept()  # type: ignore[attr-defined]
        return _Socket(self.family, self.type, self.proto, descriptor), address

    def dup(self) -> _Socket:
        """Return another socket object for the same socket."""
        copy = _Socket(self.family, self.type, self.proto, _socket.dup(self.fileno()))
        copy.settimeout(self.gettimeout())
        return copy


def _socket_pair() -> tuple[_Socket, ...]:
    return tuple(_Socket(end.family, end.type, end.proto, end.detach()) for end in _C_FUNCTIONS["socketpair"]())


def as_standard_socket(sock: _replaceable.socket) -> _replaceable.socket:
    """Move the descriptor of a socket to an object of the class `socket.socket`."""
    return _replaceable.socket(sock.family, sock.type, sock.proto, sock.detach())


_C_FUNCTIONS = {name: value for name, value in vars(_socket).items() if type(value) is BuiltinFunctionType}

if TYPE_CHECKING:
    import socket
else:
    socket = SimpleNamespace(**{**vars(_replaceable), **_C_FUNCTIONS, "socket": _Socket, "socketpair": _socket_pair})
    socket.has_dualstack_ipv6 = with_globals(_replaceable.has_dualstack_ipv6, socket=_Socket)
    del socket.create_connection, socket.create_server  # they would use the replaced class
