"""SCRAM: the example of RFC 7677, and every wrong message."""

import hashlib
import hmac
import random
from base64 import b64decode, b64encode
from contextlib import suppress

import pytest

from minikafka.core.base.principal import ScramCredential
from minikafka.core.security.sasl.exchange import AuthenticationRefused, InvalidCredentials
from minikafka.core.security.sasl.scram_exchange import ScramAccount, ScramExchange

SERVER_NONCE = "%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0"
FIRST = b"n,,n=user,r=rOprNGfwEbeRWgbNEkqO"
SERVER_FIRST = f"r=rOprNGfwEbeRWgbNEkqO{SERVER_NONCE},s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096".encode()
BARE_FINAL = f"c=biws,r=rOprNGfwEbeRWgbNEkqO{SERVER_NONCE}"
PROOF = "dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ="


class Nonce(random.Random):
    """Draws the nonce of the example."""

    def getrandbits(self, k: int) -> int:
        class Text(int):
            def __format__(self, form: str) -> str:
                return SERVER_NONCE

        return Text()


def keys(password: str = "pencil", name: str = "sha256") -> ScramCredential:
    """Return the credential of the example."""
    salt = b64decode("W22ZaJ0SNY7soEsUEjb6gQ==")
    salted = hashlib.pbkdf2_hmac(name, password.encode(), salt, 4096)
    client_key = hmac.digest(salted, b"Client Key", name)
    return ScramCredential(4096, salt, hashlib.new(name, client_key).digest(), hmac.digest(salted, b"Server Key", name))


def exchange(password: str = "pencil") -> ScramExchange:
    """Return a new exchange with the users `user` and `a,b=`, and a token."""
    accounts = {
        ("user", False): ScramAccount("user", keys(password)),
        ("a,b=", False): ScramAccount("a,b=", keys(password)),
        ("user", True): ScramAccount("owner", keys(password), 5),
    }
    return ScramExchange("SCRAM-SHA-256", lambda *key: accounts.get(key), Nonce())


def test_scram_server_matches_the_rfc_7677_example() -> None:
    server = exchange()
    assert server.respond_to_token(FIRST, 0) == SERVER_FIRST
    assert server.user is None
    final = server.respond_to_token(f"{BARE_FINAL},p={PROOF}".encode(), 0)
    assert final == b"v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4="
    assert (server.user, server.by_token, server.expires_ms) == ("user", False, None)


def test_scram_server_accepts_escaped_user_names_and_unknown_extensions() -> None:
    """Commas and equals signs have codes."""
    assert exchange().respond_to_token(b"n,,n=a=2Cb=3D,r=x,unknown=1", 0).startswith(b"r=x")


def test_delegation_token_authenticates_as_its_owner() -> None:
    server = exchange()
    server.respond_to_token(FIRST + b",tokenauth=true", 0)
    messages = f"n=user,r=rOprNGfwEbeRWgbNEkqO,tokenauth=true,{SERVER_FIRST.decode()},{BARE_FINAL}"
    salted = hashlib.pbkdf2_hmac("sha256", b"pencil", keys().salt, 4096)
    client_key = hmac.digest(salted, b"Client Key", "sha256")
    signature = hmac.digest(keys().stored_key, messages.encode(), "sha256")
    proof = bytes(a ^ b for a, b in zip(client_key, signature, strict=True))
    server.respond_to_token(f"{BARE_FINAL},p={b64encode(proof).decode()}".encode(), 0)
    assert (server.user, server.by_token, server.expires_ms) == ("owner", True, 5)


@pytest.mark.wide
@pytest.mark.parametrize(
    ("first", "final"),
    [
        (b"y,,n=user,r=x", None),
        (b"n,,n=,r=x", None),
        (b"\xff\xfe", None),
        (b"n,,n=nobody,r=x", None),
        (FIRST, b"nonsense"),
        (FIRST, f"c=biws,r=other,p={PROOF}".encode()),
        (FIRST, f"{BARE_FINAL},p=AAAA".encode()),
        (FIRST, f"{BARE_FINAL},p=A".encode()),
        (FIRST, f"{BARE_FINAL},p={PROOF.replace('d', 'e')}".encode()),
    ],
)
def test_invalid_scram_message_is_rejected(first: bytes, final: bytes | None) -> None:
    server = exchange()
    if final is not None:
        server.respond_to_token(first, 0)
    with pytest.raises(InvalidCredentials):
        server.respond_to_token(first if final is None else final, 0)
    assert server.user is None


def test_authorization_id_that_differs_from_the_scram_user_name_is_rejected() -> None:
    """The only authorization id is the user's own."""
    assert exchange().respond_to_token(b"n,a=user,n=user,r=x", 0)
    with pytest.raises(AuthenticationRefused, match="an authorization id that is different"):
        exchange().respond_to_token(b"n,a=other,n=user,r=x", 0)


def test_wrong_password_is_rejected() -> None:
    server = exchange("pen")
    server.respond_to_token(FIRST, 0)
    with pytest.raises(InvalidCredentials):
        server.respond_to_token(f"{BARE_FINAL},p={PROOF}".encode(), 0)


@pytest.mark.parametrize(("release", "accepted"), [("3.6", 3), ("3.7", 2), ("3.9", 2), ("4.0", 1), ("4.4", 1)])
def test_mismatched_scram_nonce_is_tolerated_only_when_emulating_kafka_before_4_0(release: str, accepted: int) -> None:
    """The forms are the right nonce, that of librdkafka 2.6.0, and another one."""
    credential, whole = keys(), BARE_FINAL.removeprefix("c=biws,r=")
    salted = hashlib.pbkdf2_hmac("sha256", b"pencil", credential.salt, 4096)
    client_key = hmac.digest(salted, b"Client Key", "sha256")
    users = []
    for nonce in (whole, f"rOprNGfwEbeRWgbNEkqO{whole}", "other"):
        server = ScramExchange("SCRAM-SHA-256", lambda name, _: ScramAccount(name, credential), Nonce(), release)
        final = f"c=biws,r={nonce}".encode()
        signed = b",".join([FIRST[3:], server.respond_to_token(FIRST, 0), final])
        mask = hmac.digest(credential.stored_key, signed, "sha256")
        proof = bytes(a ^ b for a, b in zip(client_key, mask, strict=True))
        with suppress(InvalidCredentials):
            server.respond_to_token(final + b",p=" + b64encode(proof), 0)
        users.append(server.user)
    assert users == ["user"] * accepted + [None] * (3 - accepted)
