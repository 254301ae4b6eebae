"""Checks signatures with a key set of an OAuth provider (RFC 7517, RFC 7518, RFC 8037).

PyJWT reads the keys and verifies the signatures. This module chooses the key, because PyJWT's
choice differs from Kafka's: it needs a `kid`, and binds a key to one algorithm.
Counterpart: VerificationJwkSelector of jose4j, which Kafka uses.
"""

import json
from collections.abc import Mapping
from typing import Any

from minikafka.core.config.values import ConfigError
from minikafka.core.security.extra import require_jwt
from minikafka.core.security.sasl.bearer_tokens import SignatureCheck, TokenRejected, UnknownKey, decode_base64url

require_jwt()

import jwt  # noqa: E402 - see the line above
from jwt.utils import base64url_encode  # noqa: E402

_ALGORITHMS: Mapping[str, tuple[str, ...]] = frozendict(
    {
        "RSA": ("RS256", "RS384", "RS512", "PS256", "PS384", "PS512"),
        "P-256": ("ES256",),
        "P-384": ("ES384",),
        "P-521": ("ES512",),
        "Ed25519": ("EdDSA",),
        "Ed448": ("EdDSA",),
    }
)
"""The algorithms of RSA keys, and of the keys on each curve."""

_PUBLIC_FIELDS = ("kty", "crv", "n", "e", "x", "y")
_RSA_BITS_MIN = 2048
_NAMES_OF_KEYS = ("kid", "x5t", "x5t#S256")
_TO_URL_SAFE = str.maketrans("+/", "-_")


def build_signature_verifier(key_set: bytes | str, *, may_be_empty: bool = False) -> SignatureCheck:
    """Return a check with the keys of a JSON web key set. Unusable keys are left out.

    Args:
        may_be_empty: accept a set without a key for signatures, and reject every token then.

    Raises:
        ConfigError: the key set is malformed, or has no key for signatures.
    """
    try:
        given = list(json.loads(key_set)["keys"])
    except (ValueError, KeyError, TypeError, RecursionError) as error:
        form = 'it must be JSON like {"keys": [...]}'
        raise ConfigError(f"the JSON web key set is malformed: {form}") from error
    keys = [(jwk, *loaded) for jwk in given if (loaded := _load_verification_key(jwk))]
    if not keys and not may_be_empty:
        raise ConfigError("the JSON web key set has no public key for signatures: RSA, EC or OKP")

    def verify_signature(header: dict[str, Any], signed: bytes, signature: bytes) -> None:
        if header.get("crit") or str(header.get("cty")).lower() in ("jwt", "application/jwt"):
            raise TokenRejected("the token has a critical header, or is nested")
        algorithm = header.get("alg")
        fitting = [
            (fields, key)
            for fields, key, algorithms in keys
            if algorithm in algorithms and _key_matches_header(fields, header)
        ]
        if len(fitting) > 1:
            fitting = [candidate for candidate in fitting if candidate[0].get("alg") in (None, algorithm)]
        if not fitting:
            raise UnknownKey("the token is signed with an unknown key or algorithm")
        if not _is_signature_valid(fitting[0][1], str(algorithm), signed, signature):
            raise TokenRejected("the signature of the token is wrong")

    return verify_signature


def _key_matches_header(fields: Mapping[str, Any], header: Mapping[str, Any]) -> bool:
    """Return True unless the header names another key. A key need not have a thumbprint."""
    return all(
        header.get(name) in (None, fields.get(name)) or (name != "kid" and name not in fields)
        for name in _NAMES_OF_KEYS
    )


def _is_signature_valid(key: Any, algorithm: str, signed: bytes, signature: bytes) -> bool:
    if algorithm.startswith("ES"):
        # jose4j accepts the two numbers without their leading zeros; PyJWT does not.
        size = (key.key_size + 7) // 8
        half = len(signature) // 2
        signature = signature[:half].rjust(size, b"\0") + signature[half:].rjust(size, b"\0")
    return jwt.get_algorithm_by_name(algorithm).verify(signed, key, signature)


def _load_verification_key(fields: Any) -> tuple[Any, tuple[str, ...]] | None:
    """Return a key for signatures and its algorithms; None for other keys (RFC 7517, 5)."""
    try:
        operations = fields.get("key_ops")
        may_verify = operations is None or "verify" in operations
        if fields.get("use") not in (None, "sig") or not may_verify:
            return None
        is_rsa = fields["kty"] == "RSA"
        algorithms = _ALGORITHMS["RSA" if is_rsa else fields["crv"]]
        public = {name: fields[name] for name in _PUBLIC_FIELDS if name in fields}
        if fields["kty"] == "EC":
            # jose4j accepts a coordinate with more or fewer leading zeros; PyJWT does not.
            size = (int(fields["crv"].removeprefix("P-")) + 7) // 8
            for name in ("x", "y"):
                # A key in the standard alphabet has only one meaning, so it is accepted too.
                number = int.from_bytes(decode_base64url(str.translate(fields[name], _TO_URL_SAFE)))
                public[name] = base64url_encode(number.to_bytes(size)).decode()
        key = jwt.PyJWK(public, algorithms[0]).key
    except jwt.PyJWTError, ValueError, KeyError, TypeError, AttributeError, OverflowError:
        return None
    return None if is_rsa and key.key_size < _RSA_BITS_MIN else (key, algorithms)
