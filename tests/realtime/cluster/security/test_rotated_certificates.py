"""`rotate_certificate` gives one broker a new, an expired or a foreign certificate."""

import asyncio
import socket
import ssl

import pytest
from confluent_kafka import Producer

from minikafka import AsyncCluster, Cluster, faults, sim
from minikafka.cli import main
from tests.support.http_api import api_of


def handshake(cluster, broker=1):
    """Return the serial number of a broker's certificate, or why OpenSSL rejects it."""
    host, port = cluster.bootstrap_servers.split(",")[broker - 1].split(":")
    context = ssl.create_default_context(cafile=cluster.ca_file)
    try:
        with (
            socket.create_connection((host, int(port))) as plain,
            context.wrap_socket(plain, server_hostname=host) as tls,
        ):
            return tls.getpeercert()["serialNumber"]
    except ssl.SSLCertVerificationError as error:
        return error.verify_message
    except ConnectionRefusedError:
        return None


@pytest.mark.long
def test_rotated_certificate_affects_one_broker_and_lasts_until_a_restore():
    """The certificate is like a file: a restart does not repair it."""
    with Cluster(2, security="sasl_ssl") as cluster:
        first, snapshot = handshake(cluster), cluster.snapshot()
        cluster.rotate_certificate(2)
        assert int(handshake(cluster, 2), 16) != int(first, 16)
        cluster.broker(2).rotate_certificate(trusted=False)
        assert handshake(cluster, 2) == "unable to get local issuer certificate"
        cluster.stop(2)
        faults.RotateCertificate(2, expired=True).apply(cluster)
        cluster.restart(2)
        cluster.wait_until(lambda: handshake(cluster, 2), 120)
        assert (handshake(cluster), handshake(cluster, 2)) == (first, "certificate has expired")
        cluster.restore(snapshot)
        assert handshake(cluster, 2) == first


@pytest.mark.long
def test_librdkafka_rejects_an_expired_certificate_only_when_it_reconnects(capfd):
    with Cluster(1, security="ssl") as cluster:
        cluster.create_topic("orders")
        producer = Producer({**cluster.client_settings("confluent-kafka"), "client.id": "shop"})
        for _ in range(2):
            producer.produce("orders", b"x")
            assert producer.flush(120) == 0
            cluster.rotate_certificate(1, expired=True)
        cluster.network.disconnect("shop")
        producer.produce("orders", b"x")
        cluster.wait_until(lambda: "certificate verify failed" in capfd.readouterr().err, 60)
        cluster.rotate_certificate(1)
        assert producer.flush(120) == 0
        assert len(cluster.records("orders")) == 3


async def test_rotate_certificate_command_works_over_http():
    async with AsyncCluster(1, security="ssl") as cluster, api_of(cluster) as api:
        words = ["rotate-certificate", "1", "--no-trusted", "--http", api.server.url]
        assert await asyncio.to_thread(main, words) == 0
        assert "issuer" in await asyncio.to_thread(handshake, cluster)


@pytest.mark.long
def test_rotation_is_refused_unless_the_cluster_issued_the_certificate():
    with Cluster(1) as cluster, pytest.raises(ValueError, match="has no TLS: create it"):
        cluster.rotate_certificate(1)
    with Cluster(1, security="ssl") as cluster:
        store = cluster._cluster._nodes[1].config.explicit["listener.name.ssl.ssl.keystore.location"]
    own = {"ssl.keystore.type": "PEM", "ssl.keystore.location": store}
    with Cluster(1, own, security="ssl") as cluster, pytest.raises(ValueError, match="of its own"):
        cluster.rotate_certificate(1)

    async def scenario(s):
        s.at(s.now, faults.RotateCertificate(1))
        await s.sleep(1)

    assert "a simulated network has no TLS" in str(sim.run(scenario, seed=1, brokers=1).error)
