"""Listeners with TLS and SASL: who the client is, changes at run time, and old clients."""

import asyncio
import logging
import ssl
from pathlib import Path

import pytest

from minikafka import AsyncCluster
from minikafka.cluster.local_requests import call_broker
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.principal import Principal
from minikafka.core.wire.shapes import build_request
from minikafka.core.wire.versions import ApiKey
from tests.support.tls_files import TlsFiles

pytestmark = pytest.mark.realtime

VERSIONS = b"\0\x12\0\0\0\0\0\x07\0\x01x"
METADATA = b"\0\x03\0\x01\0\0\0\x07\0\x01x\0\0\0\0"


async def connect(
    cluster: AsyncCluster, context: ssl.SSLContext | None = None
) -> tuple[asyncio.StreamReader, asyncio.StreamWriter]:
    """Connect to the first broker."""
    host, port = cluster.bootstrap_servers.split(",")[0].split(":")
    return await asyncio.open_connection(host, int(port), ssl=context)


async def ask(reader: asyncio.StreamReader, writer: asyncio.StreamWriter, frame: bytes) -> bytes:
    """Send one frame and return the response; empty if the connection closes."""
    writer.write(len(frame).to_bytes(4) + frame)
    try:
        return await reader.readexactly(int.from_bytes(await reader.readexactly(4)))
    except asyncio.IncompleteReadError:
        return b""


def handshake(mechanism: bytes, version: int = 0) -> bytes:
    """Return a SaslHandshake request."""
    head = b"\0\x11" + version.to_bytes(2) + b"\0\0\0\x08\0\x01x"
    return head + len(mechanism).to_bytes(2) + mechanism


def users(cluster: AsyncCluster) -> list[Principal]:
    """Return the users of the open connections of the first broker."""
    server = cluster._view.nodes[1].client_servers[0]
    return [each.session.principal for each in server._connections]


async def test_client_certificate_is_mapped_to_the_principal(tmp_path: Path) -> None:
    files = TlsFiles(tmp_path)
    config = {
        "ssl.keystore.location": files.issue("broker", "127.0.0.1"),
        "ssl.truststore.location": str(files.ca_file),
        "ssl.client.auth": "requested",
        "ssl.principal.mapping.rules": "RULE:^CN=(a.*)$/$1/U",
    }
    async with AsyncCluster(1, config, security="ssl") as cluster:
        context = ssl.create_default_context(cafile=files.ca_file)
        reader, writer = await connect(cluster, context)
        assert await ask(reader, writer, VERSIONS)
        assert users(cluster) == [Principal("ANONYMOUS")]
        writer.close()
        await writer.wait_closed()
        context.load_cert_chain(files.issue("alice"))
        reader, writer = await connect(cluster, context)
        assert await ask(reader, writer, VERSIONS)
        assert Principal("ALICE") in users(cluster)
        writer.close()
        await writer.wait_closed()
        context.load_cert_chain(files.issue("bob"))
        reader, writer = await connect(cluster, context)
        assert await ask(reader, writer, VERSIONS) == b""
        writer.close()
        await writer.wait_closed()


async def test_keystore_config_change_replaces_the_certificate_without_a_restart(
    tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    """`kafka-configs` changes it; a file that becomes unreadable leaves the current one."""
    caplog.set_level(logging.WARNING)
    files = TlsFiles(tmp_path)
    first, second = (files.issue("broker", "127.0.0.1") for _ in range(2))
    async with AsyncCluster(1, {"ssl.keystore.location": first}, security="ssl") as cluster:
        for path, expected in ((None, first), (second, second), ("/none", second)):
            certificate = text_of(expected)
            if path == second:
                await set_config(cluster, "listener.name.ssl.ssl.keystore.location", path)
            elif path is not None:
                Path(second).unlink()  # noqa: ASYNC240 - a small file
            context = ssl.create_default_context(cafile=files.ca_file)
            _, writer = await connect(cluster, context)
            found = writer.get_extra_info("ssl_object").getpeercert(binary_form=True)
            assert ssl.DER_cert_to_PEM_cert(found) in certificate
            writer.close()
            await writer.wait_closed()
    assert "listener SSL keeps its certificate: cannot read" in caplog.text


@pytest.mark.parametrize("store", ["keystore", "truststore"])
@pytest.mark.parametrize("broker", [1, 2])
async def test_config_change_to_an_unreadable_keystore_or_truststore_gets_invalid_request(
    store: str, broker: int
) -> None:
    name = f"listener.name.ssl.ssl.{store}.location"
    async with AsyncCluster(2, security="ssl") as cluster:
        with pytest.raises(KafkaError, match=r"update of SSLFactory failed: cannot read .*/none") as refusal:
            await cluster.set_config({name: "/none"}, broker=broker)
        assert refusal.value.code == ErrorCode.INVALID_REQUEST
        assert name not in cluster._view.image().broker_overrides(broker)


def text_of(path: str) -> str:
    """Return the content of a small file."""
    return Path(path).read_text()


async def set_config(cluster: AsyncCluster, name: str, value: str) -> None:
    """Change a config of broker 1."""
    shape = {
        "resources": [
            {
                "resource_type": 4,
                "resource_name": "1",
                "configs": [{"name": name, "config_operation": 0, "value": value}],
            }
        ],
        "validate_only": False,
    }
    key = ApiKey.INCREMENTAL_ALTER_CONFIGS
    answer = await call_broker(cluster._view, 1, key, 1, build_request(key, 1, shape))
    assert answer.responses[0].error_code == 0, answer
    await cluster.wait_until(lambda: cluster._view.nodes[1].broker.image.broker_overrides(1).get(name) == value)


async def test_sasl_handshake_v0_is_followed_by_raw_tokens() -> None:
    async with AsyncCluster(1, security="sasl_plaintext") as cluster:
        reader, writer = await connect(cluster)
        assert (await ask(reader, writer, handshake(b"PLAIN")))[4:6] == b"\0\0"
        assert await ask(reader, writer, b"\0app\0secret") == b""
        assert await ask(reader, writer, METADATA)
        assert users(cluster) == [Principal("app")]
        writer.close()
        await writer.wait_closed()


@pytest.mark.parametrize(
    "frames",
    [
        [METADATA],
        [VERSIONS, METADATA],
        [handshake(b"PLAIN"), b"\0app\0wrong"],
        [handshake(b"PLAIN", 1), METADATA],
        [handshake(b"GSSAPI", 1), METADATA],
    ],
)
async def test_client_that_is_not_authenticated_is_disconnected(frames: list[bytes]) -> None:
    """After a delay, as in Kafka."""
    config = {"connection.failed.authentication.delay.ms": 1}
    async with AsyncCluster(1, config, security="sasl_plaintext") as cluster:
        reader, writer = await connect(cluster)
        *allowed, last = frames
        for frame in allowed:
            assert await ask(reader, writer, frame)
        assert await ask(reader, writer, last) == b""
        assert reader.at_eof()
        writer.close()
        await writer.wait_closed()
