"""What a client sends to log in: the example of RFC 7677, and brokers that cannot prove the password."""

import random

import pytest

from minikafka.core.security.sasl.client_tokens import (
    BrokerWithoutPassword,
    plain_client_exchange,
    scram_client_exchange,
)
from minikafka.core.security.sasl.exchange import PlainExchange
from minikafka.core.security.sasl.scram_exchange import ScramAccount, ScramExchange
from tests.unit.core.security.sasl.test_scram_exchange import BARE_FINAL, FIRST, PROOF, SERVER_FIRST, keys

NONCE = "rOprNGfwEbeRWgbNEkqO"


def test_scram_client_matches_the_rfc_7677_example() -> None:
    client = scram_client_exchange("SCRAM-SHA-256", "user", "pencil", NONCE)
    assert next(client) == FIRST
    assert client.send(SERVER_FIRST) == f"{BARE_FINAL},p={PROOF}".encode()
    with pytest.raises(StopIteration):
        client.send(b"v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=")


@pytest.mark.parametrize("by_token", [False, True])
@pytest.mark.parametrize(("mechanism", "name"), [("SCRAM-SHA-256", "sha256"), ("SCRAM-SHA-512", "sha512")])
def test_scram_client_authenticates_with_the_broker(mechanism: str, name: str, by_token: bool) -> None:
    """A name may have commas and equals signs; the broker learns of delegation tokens."""
    account = ScramAccount("owner", keys("pässword", name))
    accounts = {("a,b=", by_token): account}
    server = ScramExchange(mechanism, lambda *key: accounts.get(key), random.Random(1))
    client = scram_client_exchange(mechanism, "a,b=", "pässword", NONCE, is_delegation_token=by_token)
    final = client.send(server.respond_to_token(next(client), 0))
    with pytest.raises(StopIteration):
        client.send(server.respond_to_token(final, 0))
    assert (server.user, server.by_token) == ("owner", by_token)


@pytest.mark.parametrize(
    "challenge",
    [
        b"",
        b"r=x,s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096",
        f"r={NONCE}x,s=?,i=4096".encode(),
        f"r={NONCE}x,s=W22ZaJ0SNY7soEsUEjb6gQ==,i=1".encode(),
        f"r={NONCE}x,s=W22ZaJ0SNY7soEsUEjb6gQ==,i=2000000000".encode(),
    ],
)
def test_scram_client_rejects_an_invalid_server_challenge(challenge: bytes) -> None:
    """A weak hash would reveal the password, and a long one would take hours."""
    client = scram_client_exchange("SCRAM-SHA-256", "user", "pencil", NONCE)
    next(client)
    with pytest.raises(BrokerWithoutPassword, match=r"^the broker sent an invalid challenge"):
        client.send(challenge)


def test_scram_client_rejects_a_wrong_server_signature() -> None:
    client = scram_client_exchange("SCRAM-SHA-256", "user", "pencil", NONCE)
    next(client)
    client.send(SERVER_FIRST)
    with pytest.raises(BrokerWithoutPassword, match="does not have the credential"):
        client.send(b"v=AAAA")


def test_sasl_plain_client_authenticates_with_the_broker() -> None:
    server = PlainExchange({"app": "pässword"})
    assert server.respond_to_token(next(plain_client_exchange("app", "pässword")), 0) == b""
    assert server.user == "app"
