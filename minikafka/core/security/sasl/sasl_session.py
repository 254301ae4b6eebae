"""The authentication of one connection: which requests are allowed, and when it must be repeated.

Before a client is authenticated, it can send ApiVersions, SaslHandshake and SaslAuthenticate only.
If the session can expire, the client first authenticates again over the same connection.
Counterparts: SaslServerAuthenticator, KafkaChannel; KIP-43, KIP-152, KIP-368.
"""

from collections.abc import Callable
from enum import Enum, auto
from typing import Protocol

from minikafka.core.base.principal import Principal
from minikafka.core.security.sasl.exchange import AuthenticationRefused, InvalidCredentials, SaslExchange
from minikafka.core.security.session import Session

_REAUTHENTICATION_MS_MIN = 1000
"""A client can authenticate again at most once in this time."""
_SESSION_MS_MAX = 100 * 365 * 86_400_000
"""Clients count the lifetime of a session in 64 bits of nanoseconds."""


class SaslRequest(Enum):
    """The kinds of requests that the authentication distinguishes."""

    API_VERSIONS = auto()
    HANDSHAKE = auto()
    AUTHENTICATE = auto()
    OTHER = auto()


class SaslService(Protocol):
    """The SASL mechanisms of a listener."""

    def enabled_mechanisms(self) -> tuple[str, ...]:
        """Return the names of the enabled mechanisms."""
        ...

    def create_exchange(self, mechanism: str) -> SaslExchange:
        """Return a new exchange."""
        ...

    def max_reauth_ms(self, mechanism: str) -> int:
        """Return `connections.max.reauth.ms`; 0 if sessions do not expire."""
        ...


class _State(Enum):
    NEW = auto()
    VERSIONS_KNOWN = auto()
    AUTHENTICATING = auto()
    COMPLETE = auto()
    FAILED = auto()


class SaslSession(Session):
    """The session of a connection to a listener with SASL.

    Args:
        end: closes the connection after the responses to earlier requests.

    Attributes:
        mechanisms: the enabled ones.
        takes_raw_tokens: True if the client sends tokens without a request around them.
    """

    __slots__ = (
        "_again",
        "_begun_ms",
        "_ends_ms",
        "_exchange",
        "_mechanism",
        "_problem",
        "_service",
        "_state",
        "end",
        "mechanisms",
        "takes_raw_tokens",
    )

    def __init__(self, service: SaslService, end: Callable[[], None]) -> None:
        super().__init__()
        self.end = end
        self.mechanisms = service.enabled_mechanisms()
        self.takes_raw_tokens = False
        self._service = service
        self._state = _State.NEW
        self._mechanism = ""
        self._exchange: SaslExchange | None = None
        self._problem: str | None = None
        self._again = False
        self._begun_ms: int | None = None
        self._ends_ms: int | None = None

    @property
    def is_complete(self) -> bool:
        """True if the client is authenticated."""
        return self._state is _State.COMPLETE

    def has_expired(self, now_ms: int) -> bool:
        """Return True if the client did not authenticate again in time."""
        return self.is_complete and self._ends_ms is not None and now_ms > self._ends_ms

    def admit_request(self, request: SaslRequest, now_ms: int, *, is_version_supported: bool = True) -> bool:
        """Return True if the client can send this request now.

        Args:
            is_version_supported: False for a version of ApiVersions that the broker does not serve; the client
                then asks again.
        """
        if self.is_complete:
            if request is SaslRequest.HANDSHAKE and self._try_begin_reauthentication(now_ms):
                return True
            return not self.has_expired(now_ms)
        if self._state is _State.AUTHENTICATING:
            return request is SaslRequest.AUTHENTICATE
        if request is SaslRequest.API_VERSIONS and self._state is _State.NEW:
            if is_version_supported:
                self._state = _State.VERSIONS_KNOWN
            return True
        return request is SaslRequest.HANDSHAKE and self._state is not _State.FAILED

    def _try_begin_reauthentication(self, now_ms: int) -> bool:
        """Begin to authenticate again, if the session can expire and it is not too soon."""
        if self._ends_ms is None:
            return False
        if self._begun_ms is not None and now_ms - self._begun_ms < _REAUTHENTICATION_MS_MIN:
            return False
        self._begun_ms = now_ms
        self._again = True
        self._state = _State.VERSIONS_KNOWN
        return True

    def select_mechanism(self, mechanism: str, *, raw_tokens: bool) -> bool:
        """Begin an exchange; return False if the mechanism is not enabled.

        Args:
            raw_tokens: True if the client sends its tokens without a request around them.
        """
        if mechanism not in self.mechanisms:
            self._state = _State.FAILED
            return False
        if self._again and mechanism != self._mechanism:
            self._problem = (
                f"SASL mechanism '{mechanism}' requested by client is not supported for "
                f"re-authentication of mechanism '{self._mechanism}'"
            )
        self._mechanism = mechanism
        self._exchange = self._service.create_exchange(mechanism)
        self._state = _State.AUTHENTICATING
        self.takes_raw_tokens = raw_tokens
        return True

    def authenticate(self, token: bytes, now_ms: int, wall_ms: int) -> tuple[bytes, int]:
        """Return the response to a token, and for how many milliseconds the session lasts.

        The duration is 0 if the session does not expire, or the client must send more tokens.

        Raises:
            AuthenticationRefused: the client is rejected; the message is for the client.
        """
        exchange = self._exchange
        assert exchange is not None
        try:
            if self._problem is not None:
                raise AuthenticationRefused(self._problem)
            response = exchange.respond_to_token(token, wall_ms)
            if exchange.user is None:
                return response, 0
            self._check_same_principal(Principal(exchange.user))
        except AuthenticationRefused:
            self._mark_failed()
            raise
        except InvalidCredentials as error:
            self._mark_failed()
            attempt = "re-authentication" if self._again else "authentication"
            raise AuthenticationRefused(
                f"Authentication failed during {attempt} due to invalid credentials with SASL "
                f"mechanism {self._mechanism}"
            ) from error
        self.principal = Principal(exchange.user)
        self.token_authenticated = exchange.by_token
        self._state = _State.COMPLETE
        self._exchange = None
        self.takes_raw_tokens = False
        return response, self._start_session_lifetime(exchange.expires_ms, now_ms, wall_ms)

    def _mark_failed(self) -> None:
        self._state = _State.FAILED
        self._exchange = None

    def _check_same_principal(self, user: Principal) -> None:
        before = self.principal
        if self._again and user != before:
            raise AuthenticationRefused(
                "Cannot change principals during re-authentication from "
                f"{before.type}.{before.name}: {user.type}.{user.name}"
            )

    def _start_session_lifetime(self, expires_ms: int | None, now_ms: int, wall_ms: int) -> int:
        limit_ms = self._service.max_reauth_ms(self._mechanism)
        limits = [limit_ms] if limit_ms > 0 else []
        if expires_ms is not None:
            limits.append(expires_ms - wall_ms)
        if not limits:
            self._ends_ms = None
            return 0
        lifetime_ms = max(0, min(*limits, _SESSION_MS_MAX))
        self._ends_ms = now_ms + lifetime_ms
        return lifetime_ms
