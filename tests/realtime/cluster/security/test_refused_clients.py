"""What clients report if their credentials are wrong. The same clients report it of Apache Kafka 4.4."""

import asyncio
import socket
import ssl
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

import pytest

from minikafka import Cluster
from minikafka.cluster.security.client_settings import ConnectionDetails, client_settings
from tests.support.patience import until
from tests.support.tls_files import TlsFiles

aiokafka = pytest.importorskip("aiokafka", reason="aiokafka is not installed")
AdminClient = pytest.importorskip("confluent_kafka.admin").AdminClient
kafka = pytest.importorskip("kafka", reason="kafka-python is not installed")

pytestmark = pytest.mark.client

LISTENERS = {"PASSWORD": "SASL_PLAINTEXT", "GOOD": "SSL", "ELSEWHERE": "SSL", "EXPIRED": "SSL", "STRICT": "SSL"}
GENERIC = "Authentication failed during authentication due to invalid credentials with SASL"
UNVERIFIED = "error:0A000086:SSL routines::certificate verify failed"
CASES = {
    # listener, mechanism, what librdkafka reports; its code for TLS depends on its timing
    "wrong password": ("PASSWORD", "PLAIN", "Invalid username or password"),
    "wrong proof": ("PASSWORD", "SCRAM-SHA-256", GENERIC),
    "unknown authority": ("GOOD", "", UNVERIFIED),
    "other host": ("ELSEWHERE", "", UNVERIFIED),
    "expired": ("EXPIRED", "", UNVERIFIED),
    "no certificate": ("STRICT", "", "alert"),
}


class Secured(NamedTuple):
    """A cluster with one listener for each mistake, and the authority of its certificates."""

    cluster: Cluster
    files: TlsFiles
    stranger: TlsFiles

    def settings(self, client: str, case: str) -> dict[str, object]:
        """Return the settings of a client that makes this mistake."""
        listener, mechanism, *_ = CASES[case]
        trusted = self.stranger if case == "unknown authority" else self.files
        access = ConnectionDetails(
            self.cluster.addresses(listener),
            LISTENERS[listener],
            trusted.ca_file,
            None,
            mechanism,
            ("app", "wrong") if mechanism else None,
        )
        return client_settings(client, access)


@pytest.fixture(scope="module")
def secured(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Secured]:
    """One broker."""
    folder: Path = tmp_path_factory.mktemp("certificates")
    files = TlsFiles(folder)
    good = files.issue("broker", "localhost", "127.0.0.1")
    config = {
        "listeners": ",".join(f"{name}://127.0.0.1:0" for name in LISTENERS),
        "listener.security.protocol.map": ",".join(map(":".join, LISTENERS.items())),
        "inter.broker.listener.name": "GOOD",
        "ssl.keystore.location": good,
        "ssl.truststore.location": str(files.ca_file),
        "listener.name.elsewhere.ssl.keystore.location": files.issue("broker", "elsewhere"),
        "listener.name.expired.ssl.keystore.location": files.issue("broker", "localhost", "127.0.0.1", days=-1),
        "listener.name.strict.ssl.client.auth": "required",
    }
    with Cluster(1, config) as cluster:
        yield Secured(cluster, files, TlsFiles(folder, "stranger"))


@pytest.mark.parametrize("case", CASES)
def test_librdkafka_reports_why_authentication_failed(secured: Secured, case: str) -> None:
    found: list[str] = []
    settings = secured.settings("confluent-kafka", case)
    admin = AdminClient({**settings, "error_cb": lambda error: found.append(error.str())})
    until(lambda: admin.poll(0.1) is None or bool(found), "no error was reported")
    assert any(CASES[case][2] in words for words in found), found


@pytest.mark.long
@pytest.mark.parametrize("case", CASES)
def test_kafka_python_fails_to_bootstrap_with_bad_credentials(
    secured: Secured, case: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    """It raises the same error for all reasons."""
    opened: list[socket.socket] = []
    make_pair = socket.socketpair
    wrap = ssl.SSLContext.wrap_socket

    def wrap_socket(*arguments: object, **named: object) -> socket.socket:
        opened.append(wrap(*arguments, **named))  # type: ignore[arg-type]
        return opened[-1]

    def socketpair() -> tuple[socket.socket, socket.socket]:
        pair = make_pair()
        opened.extend(pair)
        return pair

    monkeypatch.setattr(ssl.SSLContext, "wrap_socket", wrap_socket)
    monkeypatch.setattr(socket, "socketpair", socketpair)
    with pytest.raises(kafka.errors.KafkaTimeoutError, match="Unable to bootstrap from"):
        kafka.KafkaAdminClient(**secured.settings("kafka-python", case), bootstrap_timeout_ms=1000)
    for each in opened:
        # kafka-python leaves them open.
        each.close()


@pytest.mark.wide
@pytest.mark.parametrize("case", CASES)
def test_aiokafka_fails_to_bootstrap_with_bad_credentials(secured: Secured, case: str) -> None:
    """It raises the same error for all reasons."""

    async def start() -> None:
        producer = aiokafka.AIOKafkaProducer(**secured.settings("aiokafka", case))
        try:
            await producer.start()
        finally:
            await producer.stop()

    with pytest.raises(aiokafka.errors.KafkaConnectionError, match="Unable to bootstrap from"):
        asyncio.run(start())
