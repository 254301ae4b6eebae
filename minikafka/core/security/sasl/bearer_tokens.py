"""Reads and checks OAuth tokens: JSON web tokens, signed or not.

A broker accepts tokens without a signature, unless it has a key set. Counterparts:
OAuthBearerUnsecuredValidatorCallbackHandler, BrokerJwtValidator; KIP-255, KIP-768.
"""

import json
from base64 import urlsafe_b64encode
from binascii import URLSAFE_BASE64_ALPHABET, a2b_base64
from collections.abc import Callable, Collection, Sequence
from typing import Any

from msgspec import Struct

type SignatureCheck = Callable[[dict[str, Any], bytes, bytes], None]
"""Raises TokenRejected if the signature is invalid: (header, signed data, signature)."""

_PARTS = 3
_SECONDS_MAX = (2**63 - 1) // 1000
"""Java has times as 64 bits of milliseconds."""


class TokenRejected(Exception):
    """A token is rejected; `scope` is the missing scope, as it is sent to the client."""

    def __init__(self, reason: str, scope: str | None = None) -> None:
        super().__init__(reason)
        self.scope = scope


class UnknownKey(TokenRejected):
    """The key set has no key for a token; its provider may have a newer set."""


class BearerUser(Struct, frozen=True):
    """The user that a token names, and when the token expires, in ms of the wall clock."""

    name: str
    expires_ms: int


class TokenRules(Struct, frozen=True):
    """The requirements for the claims of a token.

    Args:
        user_claim: the claim with the name of the user.
        scope_claim: the claim with the scope, a text or a list.
        scope: each of these must be in the scope of a token without a signature.
        skew_ms: how far the clocks of brokers and issuers may differ.
        audience: a signed token must be for one of these. If there are none, the token must name
            no audience. None accepts every token.
        issuer: the required issuer of a signed token, or None.
    """

    user_claim: str = "sub"
    scope_claim: str = "scope"
    scope: Sequence[str] = ()
    skew_ms: int = 0
    audience: Collection[str] | None = ()
    issuer: str | None = None


def build_unsecured_jwt(user: str, expires_ms: int) -> str:
    """Return a token without a signature."""
    claims = {"sub": user, "exp": expires_ms / 1000}
    parts = (json.dumps(part).encode() for part in ({"alg": "none"}, claims))
    return ".".join([*(urlsafe_b64encode(part).decode().rstrip("=") for part in parts), ""])


def verify_unsecured_token(token: str, rules: TokenRules, wall_ms: int) -> BearerUser:
    """Return the user of a token without a signature.

    Raises:
        TokenRejected: the token is malformed, signed, expired or incomplete.
    """
    header, claims, _, signature = _parse_token(token, dict)
    if header.get("alg") != "none" or signature:
        raise TokenRejected("Unsecured JWS must have 'none' for an algorithm")
    user = BearerUser(_principal_name(claims, rules), _validate_expiry_ms(claims, rules, wall_ms))
    issued_ms = _time_claim_ms(claims, "iat")
    if issued_ms is not None and issued_ms > wall_ms + rules.skew_ms:
        raise TokenRejected("the token is not valid yet")
    if issued_ms is not None and user.expires_ms <= issued_ms:
        raise TokenRejected("the token expires before it was issued")
    scope = claims.get(rules.scope_claim)
    if type(scope) in (int, float):
        raise TokenRejected(f"The '{rules.scope_claim}' claim was not of type List")
    granted = [name.strip() for name in _as_list(scope) if isinstance(name, str)]
    if any(name not in granted for name in rules.scope):
        raise TokenRejected("the scope is too small", f"[{', '.join(rules.scope)}]")
    return user


def verify_signed_token(token: str, rules: TokenRules, wall_ms: int, check_signature: SignatureCheck) -> BearerUser:
    """Return the user of a signed token.

    Raises:
        TokenRejected: the signature is wrong, or the token is malformed, expired or incomplete.
    """
    header, claims, signed, signature = _parse_token(token, _reject_duplicate_keys)
    check_signature(header, signed, signature)
    _check_issuer_and_audience(claims, rules)
    # Signed tokens count whole seconds.
    expires_ms = _validate_expiry_ms(claims, rules, wall_ms) // 1000 * 1000
    issued_ms = _time_claim_ms(claims, "iat")
    starts_ms = _time_claim_ms(claims, "nbf")
    if issued_ms is None or issued_ms < 0:
        raise TokenRejected("Required claim missing: iat")
    if expires_ms >= _SECONDS_MAX * 1000:
        raise TokenRejected("the expiration time is out of range")
    if starts_ms is not None and starts_ms > wall_ms + rules.skew_ms:
        raise TokenRejected("the token is not valid yet")
    if expires_ms < max(issued_ms, starts_ms or 0) // 1000 * 1000:
        raise TokenRejected("the token expires before it is valid")
    scope = claims.get(rules.scope_claim)
    items = _as_list(scope) if isinstance(scope, str | list) else []
    if len({name.strip() for name in items if isinstance(name, str)} - {""}) < len(items):
        raise TokenRejected("the scope must have different texts that are not empty")
    return BearerUser(_principal_name(claims, rules).strip(), expires_ms)


def decode_base64url(text: str) -> bytes:
    """Decode URL-safe Base64 without padding.

    Raises:
        ValueError: the text is malformed.
    """
    return a2b_base64(text + "=" * (-len(text) % 4), alphabet=URLSAFE_BASE64_ALPHABET, strict_mode=True)


def _parse_token(
    token: str, to_object: Callable[[list[tuple[str, Any]]], dict[str, Any]]
) -> tuple[dict[str, Any], dict[str, Any], bytes, bytes]:
    """Return the header, the claims, the signed data and the signature."""
    parts = token.split(".")
    if len(parts) != _PARTS:
        raise TokenRejected("a token must have three parts with dots between them")
    try:
        header, claims = (
            json.loads(decode_base64url(part).decode(), object_pairs_hook=to_object, parse_constant=int)
            for part in parts[:2]
        )
        signature = decode_base64url(parts[2])
    except (ValueError, RecursionError) as error:
        raise TokenRejected("malformed JSON or Base64") from error
    if not isinstance(header, dict) or not isinstance(claims, dict):
        raise TokenRejected("header and claims must be JSON objects")
    return header, claims, f"{parts[0]}.{parts[1]}".encode(), signature


def _reject_duplicate_keys(members: list[tuple[str, Any]]) -> dict[str, Any]:
    by_name = dict(members)
    if len(by_name) < len(members):
        raise TokenRejected("a name occurs twice in the token")
    return by_name


def _as_list(value: object) -> list[Any]:
    return value if isinstance(value, list) else [] if value is None else [value]


def _check_issuer_and_audience(claims: dict[str, Any], rules: TokenRules) -> None:
    """Check the audience and the issuer."""
    for name in ("iss", "sub", "jti"):
        if not isinstance(claims.get(name), str | None):
            raise TokenRejected(f"The '{name}' claim was not of type String")
    if rules.issuer is not None and claims.get("iss") != rules.issuer:
        raise TokenRejected("the token is from another issuer")
    if rules.audience is None or (not rules.audience and claims.get("aud") is None):
        return
    audience = _as_list(claims.get("aud"))
    is_text = all(isinstance(recipient, str) for recipient in audience)
    if not is_text or not any(recipient in rules.audience for recipient in audience):
        raise TokenRejected("the token is for another audience")


def _principal_name(claims: dict[str, Any], rules: TokenRules) -> str:
    user = claims.get(rules.user_claim)
    if not isinstance(user, str) or not user.strip():
        raise TokenRejected(f"No principal name in JWT claim: {rules.user_claim}")
    # As in Java, half of a surrogate pair becomes a question mark.
    return user.encode(errors="replace").decode()


def _validate_expiry_ms(claims: dict[str, Any], rules: TokenRules, wall_ms: int) -> int:
    expires_ms = _time_claim_ms(claims, "exp")
    if expires_ms is None:
        raise TokenRejected("No expiration time in JWT")
    if wall_ms - rules.skew_ms >= expires_ms:
        raise TokenRejected("the token has expired")
    return expires_ms


def _time_claim_ms(claims: dict[str, Any], name: str) -> int | None:
    value = claims.get(name)
    if value is None:
        return None
    if isinstance(value, bool) or not isinstance(value, int | float):
        raise TokenRejected(f"The '{name}' claim was not of type Number")
    return round(max(-_SECONDS_MAX, min(value, _SECONDS_MAX)) * 1000)
