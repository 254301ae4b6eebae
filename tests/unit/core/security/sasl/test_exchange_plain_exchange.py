"""SASL/PLAIN: one token, and Kafka's messages for the wrong ones."""

import pytest

from minikafka.core.security.sasl.exchange import AuthenticationRefused, PlainExchange


def test_correct_password_authenticates_the_user() -> None:
    for token in (b"\0bob\0secret", b"bob\0bob\0secret"):
        server = PlainExchange({"bob": "secret"})
        assert server.respond_to_token(token, 0) == b""
        assert server.user == "bob"


@pytest.mark.parametrize(
    ("token", "message"),
    [
        (b"bob\0secret", "Invalid SASL/PLAIN response: expected 3 tokens, got 2"),
        (b"\0a\0b\0c\0d", "Invalid SASL/PLAIN response: expected 3 tokens, got 4"),
        (b"\0\0secret", "Authentication failed: username not specified"),
        (b"\0bob\0", "Authentication failed: password not specified"),
        (b"\0bob\0no", "Authentication failed: Invalid username or password"),
        (b"\0eve\0secret", "Authentication failed: Invalid username or password"),
        (b"eve\0bob\0secret", "an authorization id that is different from username"),
    ],
)
def test_invalid_plain_token_is_rejected_with_kafkas_message(token: bytes, message: str) -> None:
    with pytest.raises(AuthenticationRefused, match=message):
        PlainExchange({"bob": "secret"}).respond_to_token(token, 0)
