"""The broker's side of a SASL exchange, with PLAIN (RFC 4616) and OAUTHBEARER (RFC 7628).

Counterparts: PlainSaslServer, PlainServerCallbackHandler, OAuthBearerSaslServer,
OAuthBearerClientInitialResponse.
"""

import re
from collections.abc import Callable, Mapping
from typing import override

from minikafka.core.security.sasl.bearer_tokens import BearerUser, TokenRejected

_TOKENS = 3
_NAME = r"(?:[\x01-\x2B\x2D-\x3C\x3E-\x7F]|=2C|=3D)+"
_FIRST = re.compile(
    rf"n,(?:a=(?P<acts_as>{_NAME}))?,\x01"
    r"(?P<pairs>(?:[A-Za-z]+=[\x21-\x7E \t\r\n]+\x01)*)\x01"
)
_BEARER = re.compile(r"(?P<scheme>\w+) +(?P<token>[-_~+/.a-zA-Z0-9]+=*)", re.ASCII)
_ACKNOWLEDGED = b"\x01"


class InvalidCredentials(Exception):
    """The client is rejected, and does not get the reason: it could reveal that a user exists.

    Counterpart: javax.security.sasl.SaslException.
    """


class AuthenticationRefused(Exception):
    """The client is rejected, and gets the message. Counterpart: SaslAuthenticationException."""


class SaslExchange:
    """The server's side of one authentication.

    Attributes:
        user: the authenticated user; None before the exchange is complete.
        expires_ms: wall-clock time at which the credentials expire, or None.
        by_token: True if the client has used a delegation token.
    """

    user: str | None = None
    expires_ms: int | None = None
    by_token = False

    def respond_to_token(self, token: bytes, wall_ms: int) -> bytes:
        """Return the response to a token of the client.

        Raises:
            AuthenticationRefused, InvalidCredentials: the client is rejected.
        """
        raise NotImplementedError


class PlainExchange(SaslExchange):
    """Compares a password.

    Args:
        passwords: the password of each user, by name.
    """

    def __init__(self, passwords: Mapping[str, str]) -> None:
        self._passwords = passwords

    @override
    def respond_to_token(self, token: bytes, wall_ms: int) -> bytes:
        """Check the only token: authorization id, name and password."""
        parts = token.decode("utf-8", "replace").split("\0", _TOKENS)
        if len(parts) != _TOKENS:
            raise AuthenticationRefused(f"Invalid SASL/PLAIN response: expected 3 tokens, got {len(parts)}")
        acts_as, user, password = parts
        if not user:
            raise AuthenticationRefused("Authentication failed: username not specified")
        if not password:
            raise AuthenticationRefused("Authentication failed: password not specified")
        if self._passwords.get(user) != password:
            raise AuthenticationRefused("Authentication failed: Invalid username or password")
        if acts_as not in ("", user):
            raise AuthenticationRefused(
                "Authentication failed: Client requested an authorization id that is different from username"
            )
        self.user = user
        return b""


class OauthExchange(SaslExchange):
    """Checks a token.

    Args:
        check: returns the user of a token at a time of the wall clock, or raises TokenRejected.
    """

    def __init__(self, check: Callable[[str, int], BearerUser]) -> None:
        self._check = check
        self._problem: str | None = None

    @override
    def respond_to_token(self, token: bytes, wall_ms: int) -> bytes:
        """Check the token. If it is rejected, the client first acknowledges the reason."""
        if token == _ACKNOWLEDGED and self._problem is not None:
            raise AuthenticationRefused(self._problem)
        acts_as, bearer = _parse_oauth_message(token.decode("utf-8", "replace"))
        try:
            user = self._check(bearer, wall_ms)
        except TokenRejected as error:
            self._problem = '{"status":"invalid_token"}'
            if error.scope is not None:
                self._problem = f'{{"status":"insufficient_scope", "scope":"{error.scope}"}}'
            return self._problem.encode()
        if acts_as not in ("", user.name):
            raise AuthenticationRefused(
                f"Authentication failed: Client requested an authorization id ({acts_as}) that is "
                f"different from the token's principal name ({user.name})"
            )
        self.user = user.name
        self.expires_ms = user.expires_ms
        return b""


def _parse_oauth_message(text: str) -> tuple[str, str]:
    """Return the authorization id, which may be empty, and the token."""
    message = _FIRST.fullmatch(text)
    if message is None:
        raise InvalidCredentials("Invalid OAUTHBEARER client first message")
    pairs = dict(pair.split("=", 1) for pair in message["pairs"].split("\x01") if pair)
    bearer = _BEARER.fullmatch(pairs.get("auth", ""))
    if bearer is None or bearer["scheme"].lower() != "bearer":
        raise InvalidCredentials("Invalid OAUTHBEARER client first message: invalid 'auth'")
    return message["acts_as"] or "", bearer["token"]
