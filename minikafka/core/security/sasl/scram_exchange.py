"""SASL/SCRAM (RFC 5802). Counterparts: ScramSaslServer, ScramMessages, ScramFormatter; KIP-84."""

import binascii
import hashlib
import hmac
import re
from base64 import b64decode, b64encode
from collections.abc import Callable, Mapping
from typing import override

from msgspec import Struct

from minikafka.core.base.principal import ScramCredential
from minikafka.core.base.seeds import Generator
from minikafka.core.config.values import NEWEST_RELEASE
from minikafka.core.security.sasl.exchange import AuthenticationRefused, InvalidCredentials, SaslExchange

SCRAM_MECHANISMS: Mapping[str, int] = frozendict({"SCRAM-SHA-256": 1, "SCRAM-SHA-512": 2})
"""Kafka's numbers of the mechanisms, by name."""

SCRAM_HASHES: Mapping[str, str] = frozendict({"SCRAM-SHA-256": "sha256", "SCRAM-SHA-512": "sha512"})
_NONCE_BITS = 130
_NAME = r"(?:[\x01-\x2B\x2D-\x3C\x3E-\x7F]|=2C|=3D)+"
_VALUE = r"[\x01-\x2B\x2D-\x7F]+"
_FIRST = re.compile(
    rf"n,(?:a=(?P<acts_as>{_NAME}))?,(?P<bare>(?:m={_VALUE},)?n=(?P<name>{_NAME}),"
    rf"r=(?P<nonce>[\x21-\x2B\x2D-\x7E]+)(?P<extensions>(?:,[A-Za-z]+={_VALUE})*))"
)
_FINAL = re.compile(
    rf"(?P<bare>c=[A-Za-z0-9/+=]*,r=(?P<nonce>[\x21-\x2B\x2D-\x7E]+)(?:,[A-Za-z]+={_VALUE})*?)"
    r",p=(?P<proof>[A-Za-z0-9/+=]+)"
)


class ScramAccount(Struct, frozen=True):
    """A user whose credential was found; `expires_ms` is that of a delegation token."""

    user: str
    keys: ScramCredential
    expires_ms: int | None = None


class ScramExchange(SaslExchange):
    """Checks a proof of the password.

    Args:
        mechanism: a name in `SCRAM_MECHANISMS`.
        find: returns the account for a name, or None; the second argument is True if the name is
            the id of a delegation token.
        chance: draws the nonce.
        release: the release of Kafka, which decides how the nonce of the final message is compared.
    """

    def __init__(
        self,
        mechanism: str,
        find: Callable[[str, bool], ScramAccount | None],
        chance: Generator,
        release: str = NEWEST_RELEASE,
    ) -> None:
        self._release = release
        self._hash = SCRAM_HASHES[mechanism]
        self._find = find
        self._chance = chance
        self._account: ScramAccount | None = None
        self._messages = ""
        self._nonce = ""

    @override
    def respond_to_token(self, token: bytes, wall_ms: int) -> bytes:
        """Handle the first or the final message of the client."""
        text = token.decode("utf-8", "replace")
        return (
            self._handle_client_first(text) if self._account is None else self._handle_client_final(text, self._account)
        )

    def _handle_client_first(self, text: str) -> bytes:
        message = _FIRST.fullmatch(text)
        if message is None:
            raise InvalidCredentials("Invalid SCRAM client first message format")
        name = message["name"].replace("=2C", ",").replace("=3D", "=")
        extensions = message["extensions"].lower().split(",")
        self.by_token = "tokenauth=true" in extensions
        account = self._find(name, self.by_token)
        if account is None:
            raise InvalidCredentials("Authentication failed: Invalid user credentials")
        if message["acts_as"] not in (None, name):
            raise AuthenticationRefused(
                "Authentication failed: Client requested an authorization id that is different from username"
            )
        self._account = account
        self._nonce = f"{message['nonce']}{self._chance.getrandbits(_NONCE_BITS):x}"
        salt = b64encode(account.keys.salt).decode()
        response = f"r={self._nonce},s={salt},i={account.keys.iterations}"
        self._messages = f"{message['bare']},{response}"
        return response.encode()

    def _accepts_nonce(self, nonce: str) -> bool:
        """Compare as the release does: librdkafka up to 2.6.0 sends its own nonce twice."""
        if self._release >= "4.0":
            return nonce == self._nonce
        return self._release < "3.7" or nonce.endswith(self._nonce)

    def _handle_client_final(self, text: str, account: ScramAccount) -> bytes:
        message = _FINAL.fullmatch(text)
        if message is None:
            raise InvalidCredentials("Invalid SCRAM client final message format")
        if not self._accepts_nonce(message["nonce"]):
            raise InvalidCredentials("Invalid client nonce in the final client message.")
        signed = f"{self._messages},{message['bare']}".encode()
        signature = hmac.digest(account.keys.stored_key, signed, self._hash)
        try:
            proof = b64decode(message["proof"], validate=True)
        except binascii.Error:
            proof = b""
        if len(proof) != len(signature):
            raise InvalidCredentials("Invalid client credentials")
        client_key = bytes(a ^ b for a, b in zip(proof, signature, strict=True))
        stored_key = hashlib.new(self._hash, client_key).digest()
        if not hmac.compare_digest(stored_key, account.keys.stored_key):
            raise InvalidCredentials("Invalid client credentials")
        self.user = account.user
        self.expires_ms = account.expires_ms
        server_signature = hmac.digest(account.keys.server_key, signed, self._hash)
        return b"v=" + b64encode(server_signature)
