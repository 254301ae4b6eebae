"""Checks signatures with a key set of an OAuth provider (RFC 7517)."""

from __future__ import annotations

import json
from base64 import urlsafe_b64decode
from collections.abc import Mapping
from types import MappingProxyType
from typing import Any

from minikafka.base.config import ConfigError
from minikafka.security.extra import require_cryptography
from minikafka.security.sasl.bearer_tokens import SignatureCheck, TokenRejected

require_cryptography("a signed OAuth token")

from cryptography.exceptions import InvalidSignature  # noqa: E402 - see the line above
from cryptography.hazmat.primitives import hashes  # noqa: E402
from cryptography.hazmat.primitives.asymmetric import ec, padding, rsa  # noqa: E402
from cryptography.hazmat.primitives.asymmetric.utils import (  # noqa: E402
    encode_dss_signature,
)

__all__ = ["signature_check"]

_HASHES: Mapping[str, hashes.HashAlgorithm] = MappingProxyType(
    {"256": hashes.SHA256(), "384": hashes.SHA384(), "512": hashes.SHA512()}
)
_CURVES: Mapping[str, ec.EllipticCurve] = MappingProxyType(
    {"P-256": ec.SECP256R1(), "P-384": ec.SECP384R1(), "P-521": ec.SECP521R1()}
)


def signature_check(key_set: bytes) -> SignatureCheck:
    """Return a check with the keys of a JSON web key set.

    Raises:
        ConfigError: the key set is malformed.
    """
    try:
        keys = {each.get("kid"): _public_key(each) for each in json.loads(key_set)["keys"]}
    except (ValueError, KeyError, TypeError, AttributeError) as error:
        raise ConfigError(f"the JSON web key set is malformed: {error!r}") from error

    def check(header: dict[str, Any], signed: bytes, signature: bytes) -> None:
        key = keys.get(header.get("kid"))
        algorithm = str(header.get("alg"))
        digest = _HASHES.get(algorithm[2:])
        try:
            if isinstance(key, rsa.RSAPublicKey) and algorithm[:2] == "RS" and digest:
                key.verify(signature, signed, padding.PKCS1v15(), digest)
                return
            if isinstance(key, ec.EllipticCurvePublicKey) and algorithm[:2] == "ES" and digest:
                half = len(signature) // 2
                numbers = (int.from_bytes(signature[:half]), int.from_bytes(signature[half:]))
                key.verify(encode_dss_signature(*numbers), signed, ec.ECDSA(digest))
                return
        except InvalidSignature as error:
            raise TokenRejected("the signature of the token is wrong") from error
        raise TokenRejected("the token is signed with an unknown key or algorithm")

    return check


def _public_key(key: Mapping[str, str]) -> rsa.RSAPublicKey | ec.EllipticCurvePublicKey | None:
    """Return a public key, or None for a kind of key that is not supported."""
    if key["kty"] == "RSA":
        return rsa.RSAPublicNumbers(_number(key["e"]), _number(key["n"])).public_key()
    if key["kty"] == "EC":
        x, y = _number(key["x"]), _number(key["y"])
        return ec.EllipticCurvePublicNumbers(x, y, _CURVES[key["crv"]]).public_key()
    return None


def _number(text: str) -> int:
    return int.from_bytes(urlsafe_b64decode(text + "=" * (-len(text) % 4)))
