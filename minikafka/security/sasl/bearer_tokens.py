"""Reads and checks OAuth tokens: JSON web tokens, signed or not.

A broker accepts tokens without a signature, unless it has a key set. Counterparts:
OAuthBearerUnsecuredValidatorCallbackHandler, OAuthBearerValidatorCallbackHandler; KIP-255, KIP-768.
"""

from __future__ import annotations

import binascii
import json
from base64 import urlsafe_b64decode, urlsafe_b64encode
from collections.abc import Callable, Collection, Sequence
from typing import Any, TypeAlias

from msgspec import Struct

__all__ = [
    "BearerUser",
    "SignatureCheck",
    "TokenRejected",
    "TokenRules",
    "check_signed",
    "check_unsecured",
    "unsecured_token",
]

SignatureCheck: TypeAlias = Callable[[dict[str, Any], bytes, bytes], None]
"""Raises TokenRejected if the signature is invalid: (header, signed data, signature)."""

_PARTS = 3


class TokenRejected(Exception):
    """A token is rejected; `scope` is the missing scope, as it is sent to the client."""

    def __init__(self, reason: str, scope: str | None = None) -> None:
        super().__init__(reason)
        self.scope = scope


class BearerUser(Struct, frozen=True):
    """The user that a token names, and when the token expires, in ms of the wall clock."""

    name: str
    expires_ms: int


class TokenRules(Struct, frozen=True):
    """The requirements for the claims of a token.

    Args:
        user_claim: the claim with the name of the user.
        scope_claim: the claim with the scope, a text or a list.
        scope: each of these must be in the scope of the token.
        skew_ms: how far the clocks of brokers and issuers may differ.
        audience: the token must be for one of these, if there are any.
        issuer: the required issuer of the token, or None.
    """

    user_claim: str = "sub"
    scope_claim: str = "scope"
    scope: Sequence[str] = ()
    skew_ms: int = 0
    audience: Collection[str] = ()
    issuer: str | None = None


def unsecured_token(user: str, expires_ms: int) -> str:
    """Return a token without a signature."""
    claims = {"sub": user, "exp": expires_ms / 1000}
    parts = (json.dumps(each).encode() for each in ({"alg": "none"}, claims))
    return ".".join([*(urlsafe_b64encode(each).decode().rstrip("=") for each in parts), ""])


def check_unsecured(token: str, rules: TokenRules, wall_ms: int) -> BearerUser:
    """Return the user of a token without a signature.

    Raises:
        TokenRejected: the token is malformed, signed, expired or incomplete.
    """
    header, claims, _, signature = _parsed(token)
    if header.get("alg") != "none" or signature:
        raise TokenRejected("Unsecured JWS must have 'none' for an algorithm")
    return _user(claims, rules, wall_ms)


def check_signed(
    token: str, rules: TokenRules, wall_ms: int, check_signature: SignatureCheck
) -> BearerUser:
    """Return the user of a signed token.

    Raises:
        TokenRejected: the signature is wrong, or the token is malformed, expired or incomplete.
    """
    header, claims, signed, signature = _parsed(token)
    check_signature(header, signed, signature)
    if "iat" not in claims:
        raise TokenRejected("Required claim missing: iat")
    found = claims.get("aud")
    audience = found if isinstance(found, list) else [found]
    if rules.audience and not set(rules.audience).intersection(map(str, audience)):
        raise TokenRejected("the token is for another audience")
    if rules.issuer is not None and claims.get("iss") != rules.issuer:
        raise TokenRejected("the token is from another issuer")
    return _user(claims, rules, wall_ms)


def _parsed(token: str) -> tuple[dict[str, Any], dict[str, Any], bytes, bytes]:
    """Return the header, the claims, the signed data and the signature."""
    parts = token.split(".")
    if len(parts) != _PARTS:
        raise TokenRejected("a token must have three parts with dots between them")
    try:
        header, claims = json.loads(_decoded(parts[0])), json.loads(_decoded(parts[1]))
        signature = _decoded(parts[2])
    except (binascii.Error, ValueError) as error:
        raise TokenRejected("malformed JSON or Base64") from error
    if not isinstance(header, dict) or not isinstance(claims, dict):
        raise TokenRejected("header and claims must be JSON objects")
    return header, claims, f"{parts[0]}.{parts[1]}".encode(), signature


def _decoded(part: str) -> bytes:
    return urlsafe_b64decode(part + "=" * (-len(part) % 4))


def _user(claims: dict[str, Any], rules: TokenRules, wall_ms: int) -> BearerUser:
    user = claims.get(rules.user_claim)
    if not isinstance(user, str) or not user.strip():
        raise TokenRejected(f"No principal name in JWT claim: {rules.user_claim}")
    expires_ms, issued_ms = _time_ms(claims, "exp"), _time_ms(claims, "iat")
    if expires_ms is None:
        raise TokenRejected("No expiration time in JWT")
    starts_ms = [each for each in (issued_ms, _time_ms(claims, "nbf")) if each is not None]
    if any(each > wall_ms + rules.skew_ms for each in starts_ms):
        raise TokenRejected("the token is not valid yet")
    if wall_ms - rules.skew_ms >= expires_ms:
        raise TokenRejected("the token has expired")
    if issued_ms is not None and expires_ms <= issued_ms:
        raise TokenRejected("the token expires before it was issued")
    scope = claims.get(rules.scope_claim) or ()
    granted = [scope] if isinstance(scope, str) else list(scope)
    if any(each not in granted for each in rules.scope):
        raise TokenRejected("the scope is too small", f"[{', '.join(rules.scope)}]")
    return BearerUser(user, expires_ms)


def _time_ms(claims: dict[str, Any], name: str) -> int | None:
    value = claims.get(name)
    if value is None:
        return None
    if isinstance(value, bool) or not isinstance(value, int | float):
        raise TokenRejected(f"The '{name}' claim was not of type Number")
    return round(value * 1000)
