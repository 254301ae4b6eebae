"""TLS of a listener: data of any size, and what a client learns if the handshake fails."""

import asyncio
import logging
import socket
import ssl
from pathlib import Path

import pytest

from minikafka.broker.net.connection import Connection, ResponseSlot
from minikafka.broker.net.socket_server import Server
from minikafka.broker.net.tls.tls_transport import TlsTransport
from minikafka.broker.net.turns import CallbackQueue
from tests.support.tls_files import TlsFiles

pytestmark = pytest.mark.realtime

HOST = "127.0.0.1"
LARGE = bytes(range(256)) * 4096


class Echo:
    """Answers each frame with itself, encrypted with `context`; `users` have a certificate."""

    def __init__(self, context: ssl.SSLContext) -> None:
        self._context = context
        self.certificates: list[bytes | None] = []

    def add_tls_and_sasl(self, connection: Connection) -> asyncio.BaseProtocol:
        return TlsTransport(
            self._context, connection, lambda tls: self.certificates.append(tls.getpeercert(binary_form=True))
        )

    def on_frame(self, frame: memoryview, connection: Connection, slot: ResponseSlot) -> None:
        slot.set_response([len(frame).to_bytes(4), frame])


async def listening(echo: Echo) -> Server:
    """Return a started server."""
    turns = CallbackQueue(asyncio.get_running_loop())
    server = Server(echo, 2 * len(LARGE), turns, protection=echo)
    await server.start(HOST, 0)
    return server


def contexts(files: TlsFiles) -> tuple[ssl.SSLContext, ssl.SSLContext]:
    """Return the settings of a server with a certificate, and of a client that trusts it."""
    server = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    server.load_cert_chain(files.issue("broker", "localhost", HOST))
    return server, ssl.create_default_context(cafile=files.ca_file)


@pytest.mark.parametrize("version", [ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3])
async def test_frames_of_any_size_arrive_over_tls(tmp_path: Path, version: ssl.TLSVersion) -> None:
    theirs, ours = contexts(TlsFiles(tmp_path))
    ours.maximum_version = version
    server = await listening(Echo(theirs))
    reader, writer = await asyncio.open_connection(HOST, server.port, ssl=ours)
    sent = [b"a", b"bc", LARGE, b"d"]
    for frame in sent:
        writer.write(len(frame).to_bytes(4) + frame)
    for frame in sent:
        assert await reader.readexactly(4 + len(frame)) == len(frame).to_bytes(4) + frame
    await server.stop()
    assert await reader.read() == b""
    writer.close()
    await writer.wait_closed()


@pytest.mark.long
async def test_slow_tls_client_receives_all_large_responses(tmp_path: Path) -> None:
    theirs, ours = contexts(TlsFiles(tmp_path))
    server = await listening(Echo(theirs))
    reader, writer = await asyncio.open_connection(HOST, server.port, ssl=ours, limit=1024)
    count = 20
    for _ in range(count):
        writer.write(len(LARGE).to_bytes(4) + LARGE)
    for _ in range(count):
        assert await reader.readexactly(4) == len(LARGE).to_bytes(4)
        assert await reader.readexactly(len(LARGE)) == LARGE
    writer.close()
    await server.stop()


async def test_client_certificate_is_available_after_the_handshake(tmp_path: Path) -> None:
    files = TlsFiles(tmp_path)
    theirs, ours = contexts(files)
    theirs.load_verify_locations(files.ca_file)
    theirs.verify_mode = ssl.CERT_REQUIRED
    path = files.issue("alice")
    ours.load_cert_chain(path)
    echo = Echo(theirs)
    server = await listening(echo)
    reader, writer = await asyncio.open_connection(HOST, server.port, ssl=ours)
    writer.write(b"\0\0\0\x01a")
    await reader.readexactly(5)
    assert echo.certificates == [ssl.PEM_cert_to_DER_cert(_certificate(path))]
    writer.close()
    await server.stop()


def _certificate(path: str) -> str:
    text = Path(path).read_text()
    return text[text.index("-----BEGIN CERTIFICATE") :]


async def test_client_without_a_certificate_gets_an_alert(tmp_path: Path, caplog: pytest.LogCaptureFixture) -> None:
    """Without the alert it would see a broken connection, and try again."""
    files = TlsFiles(tmp_path)
    theirs, ours = contexts(files)
    theirs.load_verify_locations(files.ca_file)
    theirs.verify_mode = ssl.CERT_REQUIRED
    server = await listening(Echo(theirs))
    reader, writer = await asyncio.open_connection(HOST, server.port, ssl=ours)
    with pytest.raises(ssl.SSLError, match="CERTIFICATE_REQUIRED"):
        await reader.readexactly(1)
    writer.close()
    await server.stop()
    assert "TLS failed: peer did not return a certificate" in caplog.text


async def test_broker_logs_the_cause_when_a_client_does_not_trust_its_certificate(
    tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    """The log has the reason that the client sent."""
    server = await listening(Echo(contexts(TlsFiles(tmp_path))[0]))
    stranger = contexts(TlsFiles(tmp_path, "other"))[1]

    def connect() -> None:
        # asyncio's client does not send the reason.
        with socket.create_connection((HOST, server.port)) as plain:
            stranger.wrap_socket(plain, server_hostname=HOST)

    with pytest.raises(ssl.SSLCertVerificationError):
        await asyncio.to_thread(connect)
    await server.stop()
    assert "the client must trust the authority of the broker's certificate" in caplog.text


async def test_plaintext_connection_to_a_tls_listener_logs_a_warning(
    tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    """The log has the setting that the client lacks."""
    caplog.set_level(logging.WARNING)
    server = await listening(Echo(contexts(TlsFiles(tmp_path))[0]))
    reader, writer = await asyncio.open_connection(HOST, server.port)
    writer.write(b"\0\0\0\x10\0\x12\0\x03\0\0\0\x01\0\x01a\0\0\0\0\0")
    await reader.read()
    writer.close()
    await server.stop()
    assert "it sent plaintext, and this listener expects TLS" in caplog.text


async def test_server_stop_aborts_an_unfinished_tls_handshake(tmp_path: Path) -> None:
    theirs, ours = contexts(TlsFiles(tmp_path))
    server = await listening(Echo(theirs))
    reader, writer = await asyncio.open_connection(HOST, server.port)
    outgoing = ssl.MemoryBIO()
    with pytest.raises(ssl.SSLWantReadError):
        ours.wrap_bio(ssl.MemoryBIO(), outgoing, server_hostname=HOST).do_handshake()
    hello = outgoing.read()
    writer.write(hello[: len(hello) // 2])
    other_reader, other_writer = await asyncio.open_connection(HOST, server.port, ssl=ours)
    assert len(server.connections) == 2
    await server.stop()
    assert await reader.read() == await other_reader.read() == b""
    writer.close()
    other_writer.close()
