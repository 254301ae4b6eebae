"""TLS starts whatever the computer's name is. The names are imitated, and never looked up."""

import socket
import ssl

import pytest

from minikafka import Cluster
from minikafka.unpatched import sockets


@pytest.mark.parametrize(
    ("computer", "verified"),
    [("Büro-PC", "Büro-PC"), *((name, "localhost") for name in ("ü" * 70, "b\udcfcro", "Ann's Mac", "a..b", ""))],
)
def test_client_verifies_the_certificate_of_a_computer_with_an_unusual_name(monkeypatch, computer, verified):
    monkeypatch.setattr(sockets.socket, "gethostname", lambda: computer)
    with Cluster(brokers=1, security="ssl") as kafka:
        context = ssl.create_default_context(cafile=kafka.ca_file)
        host, port = kafka.bootstrap_server.split(":")
        with (
            socket.create_connection((host, port)) as plain,
            context.wrap_socket(plain, server_hostname=verified) as tls,
        ):
            assert ("DNS", "localhost") in tls.getpeercert()["subjectAltName"]
