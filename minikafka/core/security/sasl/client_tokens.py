"""The tokens that a client sends to log in with PLAIN, SCRAM and OAUTHBEARER.

Counterparts: PlainLoginModule, ScramSaslClient.
"""

import hashlib
import hmac
from base64 import b64decode, b64encode
from collections.abc import Generator

from minikafka.core.security.sasl.scram_exchange import SCRAM_HASHES

type ClientTokens = Generator[bytes, bytes]
"""A generator that yields the client's tokens and receives the broker's tokens."""

# The lower limit is that of Kafka's clients. The upper limit bounds the time for hashing.
_ITERATIONS = range(4096, 1_000_001)


class BrokerWithoutPassword(Exception):
    """The broker did not prove that it has the user's credential."""


def plain_client_exchange(user: str, password: str) -> ClientTokens:
    r"""Send name and password.

    >>> next(plain_client_exchange("app", "secret"))
    b'\x00app\x00secret'
    """
    yield f"\0{user}\0{password}".encode()


def oauth_client_exchange(token: str) -> ClientTokens:
    """Send a token, and acknowledge it if the broker rejects the token (RFC 7628)."""
    if (yield f"n,,\x01auth=Bearer {token}\x01\x01".encode()):
        yield b"\x01"


def scram_client_exchange(
    mechanism: str, user: str, password: str, nonce: str, *, is_delegation_token: bool = False
) -> ClientTokens:
    """Prove the password, and check that the broker has its credential.

    Args:
        mechanism: a name in `SCRAM_MECHANISMS`.
        nonce: random printable characters without a comma.
        is_delegation_token: `user` is the id of a delegation token, and `password` its HMAC.

    Raises:
        BrokerWithoutPassword: a token of the broker is malformed or wrong.
    """
    function = SCRAM_HASHES[mechanism]
    name = user.replace("=", "=3D").replace(",", "=2C")
    first = f"n={name},r={nonce}" + (",tokenauth=true" if is_delegation_token else "")
    challenge = (yield f"n,,{first}".encode()).decode("utf-8", "replace")
    whole_nonce, salt, iterations = _parse_scram_challenge(challenge)
    if not whole_nonce.startswith(nonce) or iterations not in _ITERATIONS:
        raise BrokerWithoutPassword(f"the broker sent an invalid challenge: {challenge}")
    salted = hashlib.pbkdf2_hmac(function, password.encode(), salt, iterations)
    client_key = hmac.digest(salted, b"Client Key", function)
    final = f"c=biws,r={whole_nonce}"
    signed = f"{first},{challenge},{final}".encode()
    signature = hmac.digest(hashlib.new(function, client_key).digest(), signed, function)
    proof = bytes(a ^ b for a, b in zip(client_key, signature, strict=True))
    answer = yield f"{final},p={b64encode(proof).decode()}".encode()
    server_key = hmac.digest(salted, b"Server Key", function)
    expected = b"v=" + b64encode(hmac.digest(server_key, signed, function))
    if not hmac.compare_digest(answer, expected):
        raise BrokerWithoutPassword("the broker does not have the credential of this user")


def _parse_scram_challenge(text: str) -> tuple[str, bytes, int]:
    """Return nonce, salt and iterations."""
    fields = {part[:2]: part[2:] for part in text.split(",")}
    try:
        salt = b64decode(fields["s="], validate=True)
        return fields["r="], salt, int(fields["i="])
    except KeyError, ValueError:
        raise BrokerWithoutPassword(f"the broker sent an invalid challenge: {text}") from None
