"""OAUTHBEARER: tokens without a signature, signed ones, and the answers to wrong ones."""

import json
from base64 import urlsafe_b64encode
from contextlib import nullcontext, suppress
from functools import partial

import pytest
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec, padding, rsa
from cryptography.hazmat.primitives.asymmetric.utils import decode_dss_signature
from hypothesis import given, settings
from hypothesis import strategies as st

from minikafka.core.config.values import ConfigError
from minikafka.core.security.sasl.bearer_tokens import (
    TokenRejected,
    TokenRules,
    UnknownKey,
    verify_signed_token,
    verify_unsecured_token,
)
from minikafka.core.security.sasl.exchange import AuthenticationRefused, InvalidCredentials, OauthExchange
from minikafka.core.security.sasl.json_web_keys import build_signature_verifier

NOW_MS = 1_000_000_000
NOW_S = NOW_MS // 1000
GOOD: dict[str, object] = {"sub": "bob", "iat": NOW_S, "exp": NOW_S + 60}
RSA = rsa.generate_private_key(65537, 2048)
EC = ec.generate_private_key(ec.SECP256R1())


def coded(data: bytes) -> str:
    """Return Base64 without padding."""
    return urlsafe_b64encode(data).decode().rstrip("=")


def number(value: int) -> str:
    """Return a number as a JSON web key has it."""
    return coded(value.to_bytes((value.bit_length() + 7) // 8))


def key_set() -> bytes:
    """Return the public keys `r` and `e`."""
    numbers, point = RSA.public_key().public_numbers(), EC.public_key().public_numbers()
    keys = [
        {"kid": "r", "kty": "RSA", "n": number(numbers.n), "e": number(numbers.e)},
        {"kid": "e", "kty": "EC", "crv": "P-256", "x": number(point.x), "y": number(point.y)},
    ]
    return json.dumps({"keys": keys}).encode()


def token(claims: dict[str, object], algorithm: str = "none", kid: str | None = "r") -> str:
    """Return a token, signed with the key of the algorithm."""
    header = json.dumps({"alg": algorithm, "kid": kid}).encode()
    signed = f"{coded(header)}.{coded(json.dumps(claims).encode())}"
    signature = b""
    if algorithm == "RS256":
        signature = RSA.sign(signed.encode(), padding.PKCS1v15(), hashes.SHA256())
    if algorithm == "ES256":
        parts = decode_dss_signature(EC.sign(signed.encode(), ec.ECDSA(hashes.SHA256())))
        signature = b"".join(part.to_bytes(32) for part in parts)
    return f"{signed}.{coded(signature)}"


def exchange(rules: TokenRules | None = None) -> OauthExchange:
    """Return a new exchange of tokens without a signature."""
    return OauthExchange(lambda text, wall_ms: verify_unsecured_token(text, rules or TokenRules(), wall_ms))


def first(text: str, acts_as: str = "") -> bytes:
    """Return the first message of a client."""
    return f"n,{acts_as},\x01auth=Bearer {text}\x01traceId=1\x01\x01".encode()


def test_valid_token_sets_the_user_and_session_expiry() -> None:
    server = exchange()
    assert server.respond_to_token(first(token(GOOD), "a=bob"), NOW_MS) == b""
    assert (server.user, server.expires_ms) == ("bob", NOW_MS + 60_000)


@pytest.mark.parametrize(
    ("rules", "claims", "answer"),
    [
        (TokenRules(), GOOD | {"exp": NOW_S}, '{"status":"invalid_token"}'),
        (TokenRules(), GOOD | {"exp": "soon"}, '{"status":"invalid_token"}'),
        (TokenRules(), {"sub": "bob"}, '{"status":"invalid_token"}'),
        (TokenRules(), {"exp": NOW_S + 9}, '{"status":"invalid_token"}'),
        (TokenRules(), GOOD | {"iat": NOW_S + 5}, '{"status":"invalid_token"}'),
        (TokenRules("name"), GOOD, '{"status":"invalid_token"}'),
        (TokenRules(scope=("a", "b")), GOOD | {"scope": ["a"]}, '{"status":"insufficient_scope", "scope":"[a, b]"}'),
    ],
)
def test_invalid_token_gets_an_error_challenge_and_the_clients_reply_fails_authentication(
    rules: TokenRules, claims: dict[str, object], answer: str
) -> None:
    """RFC 7628."""
    server = exchange(rules)
    assert server.respond_to_token(first(token(claims)), NOW_MS) == answer.encode()
    assert server.user is None
    with pytest.raises(AuthenticationRefused) as raised:
        server.respond_to_token(b"\x01", NOW_MS)
    assert str(raised.value) == answer


def test_validator_honors_clock_skew_scope_and_principal_claim_options() -> None:
    rules = TokenRules("name", scope=("a",), skew_ms=2_000)
    server = exchange(rules)
    server.respond_to_token(first(token({"name": "eve", "exp": NOW_S - 1, "scope": "a"})), NOW_MS)
    assert server.user == "eve"


@pytest.mark.parametrize("message", [b"nonsense", b"n,,\x01x=y\x01\x01", b"n,,\x01auth=Basic a\x01\x01"])
def test_malformed_first_message_is_rejected(message: bytes) -> None:
    with pytest.raises(InvalidCredentials):
        exchange().respond_to_token(message, NOW_MS)


def test_authorization_id_that_differs_from_the_token_subject_is_rejected() -> None:
    with pytest.raises(AuthenticationRefused, match=r"\(eve\) that is different .* \(bob\)"):
        exchange().respond_to_token(first(token(GOOD), "a=eve"), NOW_MS)


@pytest.mark.parametrize(("algorithm", "kid"), [("RS256", "r"), ("ES256", "e")])
def test_signed_token_needs_a_valid_signature_audience_and_issuer(algorithm: str, kid: str) -> None:
    check, rules = (build_signature_verifier(key_set()), TokenRules(audience=("kafka",), issuer="me"))
    claims = GOOD | {"aud": ["kafka", "x"], "iss": "me"}
    good = token(claims, algorithm, kid)
    assert verify_signed_token(good, rules, NOW_MS, check).name == "bob"
    header, _, signature = good.split(".")
    forged = token(claims | {"sub": "eve"}).split(".")[1]
    for bad in (
        f"{header}.{forged}.{signature}",
        token(claims, algorithm, "unknown"),
        token(claims),
        token(claims | {"aud": "y"}, algorithm, kid),
        token(claims | {"iss": "you"}, algorithm, kid),
        token({"sub": "bob", "exp": NOW_S + 1}, algorithm, kid),
        "a.b",
        "a.b.c",
    ):
        with pytest.raises(TokenRejected):
            verify_signed_token(bad, rules, NOW_MS, check)


def test_signed_token_is_rejected_without_a_jwks_and_a_malformed_jwks_is_a_config_error() -> None:
    """Without one, only unsecured tokens are accepted."""
    with pytest.raises(TokenRejected, match="must have 'none' for an algorithm"):
        verify_unsecured_token(token(GOOD, "RS256"), TokenRules(), NOW_MS)
    with pytest.raises(ConfigError, match="key set is malformed"):
        build_signature_verifier(b"[]")


@pytest.mark.parametrize(
    ("claims", "is_accepted"),
    [
        ({"iat": NOW_S + 30}, True),
        ({"scope": 1}, True),
        ({"sub": " bob "}, True),
        ({"iat": NOW_S + 61}, False),
        ({"iat": -1}, False),
        ({"nbf": NOW_S + 30}, False),
        ({"exp": 1e30}, False),
        ({"scope": ["a", "a"]}, False),
        ({"jti": 1}, False),
        ({"aud": "any"}, False),
    ],
)
def test_signed_token_claims_are_validated_as_in_kafka(claims: dict[str, object], is_accepted: bool) -> None:
    """The verdicts are those of Kafka 4.4. Without an expected audience, a token must name none."""
    signed, check = token(GOOD | claims, "RS256"), build_signature_verifier(key_set())
    with nullcontext() if is_accepted else pytest.raises(TokenRejected):
        assert verify_signed_token(signed, TokenRules(), NOW_MS, check).name == "bob"


def test_token_without_kid_uses_a_matching_signing_key() -> None:
    of_rsa, of_ec = json.loads(key_set())["keys"]
    unknown = [{"kty": "EC", "crv": "BP-256", "x": "AQ", "y": "AQ"}, {"kty": "oct"}, {}, 1]
    signed = token(GOOD, "RS256", None)
    check = build_signature_verifier(json.dumps({"keys": [*unknown, of_ec, of_rsa]}))
    assert verify_signed_token(signed, TokenRules(), NOW_MS, check).name == "bob"
    for change in ({"use": "enc"}, {"key_ops": ["encrypt"]}):
        check = build_signature_verifier(json.dumps({"keys": [of_ec, of_rsa | change]}))
        with pytest.raises(UnknownKey):
            verify_signed_token(signed, TokenRules(), NOW_MS, check)


JSON = st.recursive(
    st.none() | st.booleans() | st.floats() | st.integers(-(10**400), 10**400) | st.text(max_size=3),
    lambda inner: st.lists(inner, max_size=2) | st.dictionaries(st.just("a"), inner),
    max_leaves=3,
)
CLAIMS = st.sampled_from(["sub", "exp", "iat", "nbf", "aud", "iss", "scope"])


@settings(derandomize=True, max_examples=200, deadline=None)
@given(st.dictionaries(CLAIMS, JSON, max_size=2))
@pytest.mark.long
def test_token_with_arbitrary_claims_is_accepted_or_rejected_without_crashing(changed: dict[str, object]) -> None:
    text = token(GOOD | changed)
    for check in (verify_unsecured_token, partial(verify_signed_token, check_signature=lambda *_: None)):
        with suppress(TokenRejected):
            assert NOW_MS <= check(text, TokenRules(), NOW_MS).expires_ms < 2**63


@pytest.mark.long
@settings(derandomize=True, max_examples=200, deadline=None)
@given(st.integers(0, 150), st.binary(min_size=1, max_size=3))
def test_corrupted_message_raises_only_authentication_errors(position: int, data: bytes) -> None:
    message, server = first(token(GOOD)), exchange()
    with suppress(InvalidCredentials, AuthenticationRefused):
        answer = server.respond_to_token(message[:position] + data + message[position:], NOW_MS)
        assert (answer == b"") == (server.user is not None)
