"""Which requests a client can send before it is authenticated, and when it must do it again."""

import pytest

from minikafka.core.base.principal import ANONYMOUS, Principal
from minikafka.core.security.sasl.exchange import AuthenticationRefused, InvalidCredentials, SaslExchange
from minikafka.core.security.sasl.sasl_session import SaslRequest, SaslSession

VERSIONS, HANDSHAKE = SaslRequest.API_VERSIONS, SaslRequest.HANDSHAKE
AUTHENTICATE, OTHER = SaslRequest.AUTHENTICATE, SaslRequest.OTHER


class Name:
    """An exchange whose tokens are the user's name, and `+` to continue."""

    def __init__(self, expires_ms: int | None) -> None:
        self.user: str | None = None
        self.expires_ms = expires_ms
        self.by_token = False

    def respond_to_token(self, token: bytes, wall_ms: int) -> bytes:
        if token == b"wrong":
            raise InvalidCredentials
        self.user = None if token == b"+" else token.decode()
        return token


class Names:
    """A listener with two mechanisms."""

    def __init__(self, max_reauth_ms: int = 0, expires_ms: int | None = None) -> None:
        self._session_ms_max, self._expires_ms = max_reauth_ms, expires_ms

    def enabled_mechanisms(self) -> tuple[str, ...]:
        return ("PLAIN", "OAUTHBEARER")

    def create_exchange(self, mechanism: str) -> SaslExchange:
        return Name(self._expires_ms)

    def max_reauth_ms(self, mechanism: str) -> int:
        return self._session_ms_max


def new_session(max_reauth_ms: int = 0, expires_ms: int | None = None) -> SaslSession:
    """Return the session of a new connection."""
    return SaslSession(Names(max_reauth_ms, expires_ms), lambda: None)


def log_in(session: SaslSession, user: bytes = b"bob", now_ms: int = 0) -> int:
    """Authenticate and return the lifetime."""
    assert session.admit_request(HANDSHAKE, now_ms)
    assert session.select_mechanism("PLAIN", raw_tokens=False)
    assert session.admit_request(AUTHENTICATE, now_ms)
    return session.authenticate(user, now_ms, 1_000_000 + now_ms)[1]


def test_sasl_session_requires_handshake_then_authenticate_before_ordinary_requests() -> None:
    session = new_session()
    assert [session.admit_request(each, 0) for each in (OTHER, AUTHENTICATE)] == [False, False]
    assert session.admit_request(VERSIONS, 0, is_version_supported=False)
    assert session.admit_request(VERSIONS, 0)
    assert not session.admit_request(VERSIONS, 0)
    assert session.admit_request(HANDSHAKE, 0)
    session.select_mechanism("PLAIN", raw_tokens=False)
    assert [session.admit_request(each, 0) for each in (OTHER, VERSIONS, HANDSHAKE)] == [False] * 3
    assert session.authenticate(b"+", 0, 0) == (b"+", 0)
    assert session.principal == ANONYMOUS
    assert session.authenticate(b"bob", 0, 0) == (b"bob", 0)
    assert session.principal == Principal("bob")
    assert all(session.admit_request(each, 10**9) for each in SaslRequest)


def test_mechanism_that_is_not_enabled_ends_the_session() -> None:
    """The connection closes; nothing more is handled."""
    session = new_session()
    assert not session.select_mechanism("GSSAPI", raw_tokens=False)
    assert not any(session.admit_request(each, 0) for each in SaslRequest)


def test_wrong_credentials_get_a_generic_error() -> None:
    """It does not reveal whether the user exists."""
    session = new_session()
    session.select_mechanism("PLAIN", raw_tokens=True)
    assert session.takes_raw_tokens
    with pytest.raises(AuthenticationRefused) as raised:
        session.authenticate(b"wrong", 0, 0)
    assert str(raised.value) == (
        "Authentication failed during authentication due to invalid credentials with SASL mechanism PLAIN"
    )
    assert not any(session.admit_request(each, 0) for each in SaslRequest)


@pytest.mark.parametrize(
    ("max_reauth_ms", "expires_ms", "lifetime_ms"),
    [(0, None, 0), (500, None, 500), (0, 1_000_300, 300), (200, 1_000_300, 200), (200, 5, 0)],
)
def test_session_lifetime_is_the_lower_of_max_reauth_and_credential_expiry(
    max_reauth_ms: int, expires_ms: int | None, lifetime_ms: int
) -> None:
    session = new_session(max_reauth_ms, expires_ms)
    assert log_in(session) == lifetime_ms
    assert session.admit_request(OTHER, lifetime_ms)
    assert session.admit_request(OTHER, lifetime_ms + 1) is (lifetime_ms == 0 and expires_ms is None)


def test_reauthentication_extends_the_session() -> None:
    """A second handshake within one second does not start another reauthentication."""
    session = new_session(5_000)
    log_in(session)
    assert log_in(session, now_ms=4_000) == 5_000
    assert session.admit_request(OTHER, 9_000)
    assert session.admit_request(HANDSHAKE, 4_999)
    assert session.is_complete
    assert not session.admit_request(OTHER, 9_001)
    assert session.has_expired(9_001)


def test_reauthentication_cannot_change_user_or_mechanism() -> None:
    session = new_session(5_000)
    log_in(session)
    with pytest.raises(AuthenticationRefused, match=r"from User\.bob: User\.eve"):
        log_in(session, b"eve", 2_000)
    session = new_session(5_000)
    log_in(session)
    assert session.admit_request(HANDSHAKE, 2_000)
    assert session.select_mechanism("OAUTHBEARER", raw_tokens=False)
    with pytest.raises(AuthenticationRefused, match="not supported for re-authentication"):
        session.authenticate(b"bob", 2_000, 0)
