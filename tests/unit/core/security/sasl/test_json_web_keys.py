"""Keys and signatures in the forms that jose4j accepts, and the packages that they need."""

import json
import subprocess
import sys
from typing import Any

import jwt
import pytest
from cryptography.hazmat.primitives.asymmetric import ec, ed448, ed25519, rsa
from jwt.utils import base64url_encode

from minikafka.core.base.extras import install_instruction
from minikafka.core.config.values import ConfigError
from minikafka.core.security.sasl.bearer_tokens import TokenRejected, UnknownKey, decode_base64url
from minikafka.core.security.sasl.json_web_keys import build_signature_verifier

RSA = rsa.generate_private_key(65537, 2048)
KEYS: list[tuple[str, Any]] = [
    *((kind + bits, RSA) for kind in ("RS", "PS") for bits in ("256", "384", "512")),
    ("ES256", ec.generate_private_key(ec.SECP256R1())),
    ("ES384", ec.generate_private_key(ec.SECP384R1())),
    ("ES512", ec.generate_private_key(ec.SECP521R1())),
    ("EdDSA", ed25519.Ed25519PrivateKey.generate()),
    ("EdDSA", ed448.Ed448PrivateKey.generate()),
]


def fields_of(key: Any, algorithm: str) -> dict[str, Any]:
    """Return a key as a member of a key set."""
    return jwt.get_algorithm_by_name(algorithm).to_jwk(key, as_dict=True)


def verify(fields: dict[str, Any], algorithm: str, signature: bytes) -> None:
    """Check a signature of `data` with a set of one key."""
    build_signature_verifier(json.dumps({"keys": [fields]}))({"alg": algorithm}, b"data", signature)


@pytest.mark.parametrize(("algorithm", "key"), KEYS)
def test_only_a_signature_made_with_the_matching_key_is_accepted(algorithm: str, key: Any) -> None:
    """A private key in the set counts as its public key. No other algorithm can use the key."""
    fields, signer = (fields_of(key.public_key(), algorithm), jwt.get_algorithm_by_name(algorithm))
    good = signer.sign(b"data", key)
    verify(fields, algorithm, good)
    verify(fields_of(key, algorithm) | {"key_ops": ["verify"]}, algorithm, good)
    half = len(good) // 2
    for bad in (signer.sign(b"other", key), b"", b"\0" + good[:half] + b"\0" + good[half:]):
        with pytest.raises(TokenRejected, match="signature of the token is wrong"):
            verify(fields, algorithm, bad)
    for other in ("none", "HS256", "ES256K"):
        with pytest.raises(UnknownKey):
            verify(fields, other, good)


@pytest.mark.parametrize("zeros", [0, 2])
def test_ec_coordinates_and_signatures_may_have_variable_length(zeros: int) -> None:
    """Some providers write them as Java's BigInteger does."""
    key = ec.derive_private_key(1, ec.SECP521R1())  # its x begins with a zero
    fields = fields_of(key.public_key(), "ES512")
    for name in ("x", "y"):
        number = bytes(zeros) + decode_base64url(fields[name]).lstrip(b"\0")
        fields[name] = base64url_encode(number).decode()
    signatures = (jwt.get_algorithm_by_name("ES512").sign(b"data", key) for _ in range(500))
    full = next(each for each in signatures if each[0] == each[66] == 0)  # one of four
    verify(fields, "ES512", full[1:66] + full[67:])


def test_jwks_key_that_is_too_short_or_has_a_mismatched_type_is_ignored() -> None:
    """RSA needs 2,048 bits, and the type of a key must fit its curve."""
    short = fields_of(rsa.generate_private_key(65537, 1024).public_key(), "RS256")
    on_curve = fields_of(dict(KEYS)["ES256"].public_key(), "ES256")
    wrong = [on_curve | {"kty": "OKP"}, on_curve | {"crv": "RSA"}, on_curve | {"crv": "Ed448"}]
    with pytest.raises(ConfigError, match="no public key for signatures"):
        build_signature_verifier(json.dumps({"keys": [short, *wrong]}))


@pytest.mark.wide
@pytest.mark.parametrize(("module", "package"), [("jwt", "PyJWT"), ("cryptography", "cryptography")])
@pytest.mark.realtime
def test_pyjwt_and_cryptography_are_required_only_for_signed_tokens(module: str, package: str) -> None:
    """The error names the missing package and the command that installs it."""
    program = (
        f"import sys; sys.modules[{module!r}] = None\n"
        "from minikafka.core.security.sasl.bearer_tokens import *\n"
        "print(verify_unsecured_token(build_unsecured_jwt('bob', 9), TokenRules(), 0).name)\n"
        "import minikafka.core.security.sasl.json_web_keys"
    )
    command = [sys.executable, "-c", program]
    result = subprocess.run(command, capture_output=True, text=True, check=False)
    assert result.stdout == "bob\n"
    assert result.stderr.endswith(f"package {package}; {install_instruction('security')}\n")
