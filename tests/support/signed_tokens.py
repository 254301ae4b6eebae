"""An OAuth provider for tests: its keys, and the tokens that it signs."""

import json
import time

import jwt
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey

from tests.conformance.raw_client import ConnectionClosedError, RawClient

__all__ = ["EXPECTED", "Provider", "accepts_password", "accepts_token"]

EXPECTED = {"sasl.oauthbearer.expected.audience": "kafka", "sasl.oauthbearer.expected.issuer": "idp"}
"""The configs that fit the tokens."""


class Provider:
    """Has one key with the id `kid`."""

    def __init__(self, kid: str = "one") -> None:
        private = Ed25519PrivateKey.generate()
        self._key, self._kid = jwt.PyJWK(jwt.algorithms.OKPAlgorithm.to_jwk(private, as_dict=True)), kid
        key = jwt.algorithms.OKPAlgorithm.to_jwk(private.public_key(), as_dict=True)
        self.key_set = json.dumps({"keys": [key | {"kid": kid}]})

    def token(self, **changed: object) -> str:
        """Return a token of the user `shop` that is valid for a day."""
        now = int(time.time())
        claims = {"sub": "shop", "aud": "kafka", "iss": "idp", "iat": now, "exp": now + 86_400}
        return jwt.encode(claims | changed, self._key, "EdDSA", {"kid": self._kid})


def _accepts(servers: str, mechanism: str, message: str) -> bool:
    with RawClient.to(servers) as client:
        try:
            if client.send(17, 1, mechanism=mechanism).error_code != 0:
                return False
            answer = client.send(36, 2, auth_bytes=message.encode())
        except ConnectionClosedError:
            return False
    return bool(answer.error_code == 0 and not answer.auth_bytes)


def accepts_token(servers: str, token: str) -> bool:
    """Return True if the first broker accepts an OAuth token."""
    return _accepts(servers, "OAUTHBEARER", f"n,,\x01auth=Bearer {token}\x01\x01")


def accepts_password(servers: str, user: str, password: str) -> bool:
    """Return True if the first broker accepts a login with PLAIN."""
    return _accepts(servers, "PLAIN", f"\0{user}\0{password}")
