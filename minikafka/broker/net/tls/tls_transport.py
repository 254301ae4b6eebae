"""TLS between a socket and a connection, on the server side.

asyncio has TLS, too. But if a handshake fails, it drops the alert, which shows a client whether
its certificate is missing, unknown or expired. It also does not report connections whose
handshake is under way, so that a stopping server could not close them.

DIVERGENCE(tls-alerts): OpenSSL chooses other alerts than Java.
"""

import ssl
from collections.abc import Callable, Iterable
from contextlib import suppress
from typing import Any, cast, override

from minikafka.broker.net.connection import Buffer, Connection, end_cycle_of_transport
from minikafka.unpatched import asyncio

_PLAINTEXT = ("WRONG_VERSION_NUMBER", "HTTP_REQUEST", "HTTPS_PROXY_REQUEST")


class TlsTransport(asyncio.Transport, asyncio.Protocol):
    """The protocol of a socket, and the transport of a connection.

    Args:
        context: the settings of TLS.
        connection: gets the decrypted data.
        on_open: called after the handshake, with the details of TLS.
    """

    def __init__(
        self, context: ssl.SSLContext, connection: Connection, on_open: Callable[[ssl.SSLObject], None]
    ) -> None:
        super().__init__()
        self._incoming = ssl.MemoryBIO()
        self._outgoing = ssl.MemoryBIO()
        self._tls = context.wrap_bio(self._incoming, self._outgoing, server_side=True)
        self._connection = connection
        self._on_open = on_open
        self._socket: asyncio.Transport | None = None
        self._loop: asyncio.AbstractEventLoop | None = None
        self._open = False
        self._reading = True
        self._closing = False

    # the protocol of the socket

    @override
    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._socket = cast("asyncio.Transport", transport)  # uvloop's is not a subclass
        self._loop = asyncio.get_running_loop()
        self._connection.connection_made(self)

    @override
    def data_received(self, data: bytes) -> None:
        self._incoming.write(data)
        self._process_incoming()

    @override
    def eof_received(self) -> bool:
        return False

    @override
    def pause_writing(self) -> None:
        self._connection.pause_writing()

    @override
    def resume_writing(self) -> None:
        self._connection.resume_writing()

    @override
    def connection_lost(self, exc: Exception | None) -> None:
        self._closing = True
        self._connection.connection_lost(exc)
        # These cycles would keep the buffers until a garbage collection.
        del self._connection, self._on_open
        end_cycle_of_transport(self._socket)

    def _process_incoming(self) -> None:
        """Continue with the data that has arrived."""
        if not self._closing and (self._open or self._try_complete_handshake()):
            self._deliver_plaintext()
            self._send_encrypted_bytes()

    def _try_complete_handshake(self) -> bool:
        """Continue the handshake; return True if it is complete."""
        try:
            self._tls.do_handshake()
        except ssl.SSLWantReadError:
            self._send_encrypted_bytes()
            return False
        except ssl.SSLError as error:
            self._send_encrypted_bytes()
            self._connection.close_for_client_error(_describe_tls_error(error))
            return False
        self._open = True
        self._send_encrypted_bytes()
        self._on_open(self._tls)
        return not self._closing

    def _deliver_plaintext(self) -> None:
        """Pass decrypted data to the connection, until it pauses or no data is left."""
        more = True
        while more and self._reading and not self._closing:
            buffer = self._connection.get_buffer(-1)
            filled = 0
            while more and filled < len(buffer):
                try:
                    count = self._read_into(buffer[filled:])
                except ssl.SSLWantReadError:
                    more = False
                except ssl.SSLError as error:
                    self._connection.close_for_client_error(_describe_tls_error(error))
                    return
                else:
                    filled += count
                    more = count > 0
                    if not count:
                        # The client has ended TLS.
                        self.close()
            if filled:
                self._connection.buffer_updated(filled)

    def _read_into(self, buffer: memoryview) -> int:
        # The stubs of the standard library have only the form without a buffer.
        count: Any = self._tls.read(len(buffer), buffer)  # type: ignore[arg-type, unused-ignore]
        return int(count)

    def _send_encrypted_bytes(self) -> None:
        data = self._outgoing.read()
        if data and self._socket is not None:
            self._socket.write(data)

    # the transport of the connection

    @override
    def get_extra_info(self, name: str, default: Any = None) -> Any:
        return default if self._socket is None else self._socket.get_extra_info(name, default)

    @override
    def is_closing(self) -> bool:
        return self._closing

    @override
    def write(self, data: Buffer) -> None:
        if self._closing:
            return
        rest = memoryview(data)
        while rest:
            # Each call encrypts one record of at most 16 KiB.
            rest = rest[self._tls.write(rest) :]
        self._send_encrypted_bytes()

    @override
    def writelines(self, list_of_data: Iterable[Buffer]) -> None:
        self.write(b"".join(list_of_data))

    @override
    def pause_reading(self) -> None:
        self._reading = False
        if self._socket is not None:
            self._socket.pause_reading()

    @override
    def resume_reading(self) -> None:
        self._reading = True
        if self._socket is not None and self._loop is not None:
            self._socket.resume_reading()
            # Data that has arrived already does not wake the socket.
            self._loop.call_soon(self._process_incoming)

    @override
    def close(self) -> None:
        if self._closing or self._socket is None:
            return
        self._closing = True
        if self._open:
            with suppress(ssl.SSLError):
                self._tls.unwrap()  # sends close_notify, which marks an orderly end
        self._send_encrypted_bytes()
        self._socket.close()

    @override
    def abort(self) -> None:
        self._closing = True
        if self._socket is not None:
            self._socket.abort()


def _describe_tls_error(error: ssl.SSLError) -> str:
    """Return why a client cannot use TLS here."""
    reason = error.reason or str(error)
    if reason in _PLAINTEXT:
        return "it sent plaintext, and this listener expects TLS: use security.protocol=SSL or SASL_SSL"
    text = reason.lower().replace("_", " ")
    if isinstance(error, ssl.SSLCertVerificationError):
        # DIVERGENCE(weak-certificates): OpenSSL refuses some certificates that Java accepts.
        text += f" ({error.verify_message})"
    elif "unknown ca" in text or "bad certificate" in text:
        text += "; the client must trust the authority of the broker's certificate"
    return f"TLS failed: {text}"
