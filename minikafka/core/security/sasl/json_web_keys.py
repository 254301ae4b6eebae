"""Checks signatures with a key set of an OAuth provider (RFC 7517, RFC 7518, RFC 8037).

Counterpart: VerificationJwkSelector of jose4j, which Kafka uses.
"""

from __future__ import annotations

import json
from collections.abc import Mapping
from types import MappingProxyType
from typing import Any, TypeAlias

from minikafka.core.base.config import ConfigError
from minikafka.core.security.extra import require_cryptography
from minikafka.core.security.sasl.bearer_tokens import (
    SignatureCheck,
    TokenRejected,
    UnknownKey,
    decoded,
)

require_cryptography("a signed OAuth token")

from cryptography.exceptions import InvalidSignature  # noqa: E402 - see the line above
from cryptography.hazmat.primitives import hashes  # noqa: E402
from cryptography.hazmat.primitives.asymmetric import ec, padding, rsa  # noqa: E402
from cryptography.hazmat.primitives.asymmetric.ed448 import Ed448PublicKey  # noqa: E402
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PublicKey  # noqa: E402
from cryptography.hazmat.primitives.asymmetric.utils import (  # noqa: E402
    encode_dss_signature,
)

__all__ = ["signature_check"]

_Key: TypeAlias = (
    rsa.RSAPublicKey | ec.EllipticCurvePublicKey | Ed25519PublicKey | Ed448PublicKey
)

_HASHES: Mapping[str, hashes.HashAlgorithm] = MappingProxyType(
    {"256": hashes.SHA256(), "384": hashes.SHA384(), "512": hashes.SHA512()}
)
_CURVES: Mapping[str, tuple[ec.EllipticCurve, str]] = MappingProxyType(
    {
        "P-256": (ec.SECP256R1(), "ES256"),
        "P-384": (ec.SECP384R1(), "ES384"),
        "P-521": (ec.SECP521R1(), "ES512"),
    }
)
_OF_RSA = tuple(kind + bits for kind in ("RS", "PS") for bits in _HASHES)
_RSA_BITS_MIN = 2048
_NAMES_OF_KEYS = ("kid", "x5t", "x5t#S256")


def signature_check(key_set: bytes | str) -> SignatureCheck:
    """Return a check with the keys of a JSON web key set. Unusable keys are left out.

    Raises:
        ConfigError: the key set is malformed, or has no key for signatures.
    """
    try:
        given = list(json.loads(key_set)["keys"])
    except (ValueError, KeyError, TypeError, RecursionError) as error:
        form = 'it must be JSON like {"keys": [...]}'
        raise ConfigError(f"the JSON web key set is malformed: {form}") from error
    keys = [(each, *found) for each in given if (found := _usable(each))]
    if not keys:
        raise ConfigError(
            "the JSON web key set has no public key for signatures: RSA, EC or OKP"
        )

    def check(header: dict[str, Any], signed: bytes, signature: bytes) -> None:
        if header.get("crit") or str(header.get("cty")).lower() in ("jwt", "application/jwt"):
            raise TokenRejected("the token has a critical header, or is nested")
        algorithm = header.get("alg")
        fitting = [
            (fields, key)
            for fields, key, algorithms in keys
            if algorithm in algorithms and _is_named(fields, header)
        ]
        if len(fitting) > 1:
            fitting = [each for each in fitting if each[0].get("alg") in (None, algorithm)]
        if not fitting:
            raise UnknownKey("the token is signed with an unknown key or algorithm")
        try:
            _verify(fitting[0][1], str(algorithm), signed, signature)
        except (InvalidSignature, ValueError) as error:
            raise TokenRejected("the signature of the token is wrong") from error

    return check


def _is_named(fields: Mapping[str, Any], header: Mapping[str, Any]) -> bool:
    """Return True unless the header names another key. A key need not have a thumbprint."""
    return all(
        header.get(name) in (None, fields.get(name)) or (name != "kid" and name not in fields)
        for name in _NAMES_OF_KEYS
    )


def _verify(key: _Key, algorithm: str, signed: bytes, signature: bytes) -> None:
    if isinstance(key, rsa.RSAPublicKey):
        digest = _HASHES[algorithm[2:]]
        pss = padding.PSS(padding.MGF1(digest), digest.digest_size)
        key.verify(
            signature, signed, pss if algorithm[0] == "P" else padding.PKCS1v15(), digest
        )
    elif isinstance(key, ec.EllipticCurvePublicKey):
        half = len(signature) // 2
        numbers = (int.from_bytes(signature[:half]), int.from_bytes(signature[half:]))
        key.verify(encode_dss_signature(*numbers), signed, ec.ECDSA(_HASHES[algorithm[2:]]))
    else:
        key.verify(signature, signed)


def _usable(fields: Any) -> tuple[_Key, tuple[str, ...]] | None:
    """Return a key for signatures and its algorithms; None for other keys (RFC 7517, 5)."""
    try:
        is_for_signatures = fields.get("use") in (None, "sig")
        operations = fields.get("key_ops")
        if is_for_signatures and (operations is None or "verify" in operations):
            return _public_key(fields)
    except (ValueError, KeyError, TypeError, AttributeError, OverflowError):
        return None
    return None


def _public_key(fields: Mapping[str, str]) -> tuple[_Key, tuple[str, ...]] | None:
    def number(name: str) -> int:
        return int.from_bytes(decoded(fields[name]))

    if fields["kty"] == "RSA":
        key = rsa.RSAPublicNumbers(number("e"), number("n")).public_key()
        return (key, _OF_RSA) if key.key_size >= _RSA_BITS_MIN else None
    if fields["kty"] == "EC":
        curve, algorithm = _CURVES[fields["crv"]]
        point = ec.EllipticCurvePublicNumbers(number("x"), number("y"), curve)
        return point.public_key(), (algorithm,)
    if (fields["kty"], fields["crv"]) == ("OKP", "Ed25519"):
        return Ed25519PublicKey.from_public_bytes(decoded(fields["x"])), ("EdDSA",)
    if (fields["kty"], fields["crv"]) == ("OKP", "Ed448"):
        return Ed448PublicKey.from_public_bytes(decoded(fields["x"])), ("EdDSA",)
    return None
