"""Lets only authenticated clients of a listener send requests.

The handlers of SaslHandshake and SaslAuthenticate do the authentication itself, and this module
decides which requests reach them. It also handles tokens that old clients send without a request
around them (KIP-43).
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from functools import partial
from types import MappingProxyType

from minikafka.base.errors import ErrorCode, KafkaError
from minikafka.base.java_hash import java_hash
from minikafka.base.seeds import Generator
from minikafka.broker.broker import Broker
from minikafka.net.connection import LENGTH, Connection, FrameHandler, Slot
from minikafka.security.listener_configs import ListenerConfigs
from minikafka.security.sasl.exchange import AuthenticationRefused, SaslExchange
from minikafka.security.sasl.login_modules import plain_passwords
from minikafka.security.sasl.plain_exchange import PlainExchange
from minikafka.security.sasl.sasl_session import SaslRequest, SaslSession
from minikafka.security.sasl.scram_exchange import (
    SCRAM_MECHANISMS,
    ScramAccount,
    ScramExchange,
)
from minikafka.wire.versions import SERVED, ApiKey

__all__ = ["SaslListener"]

_REQUESTS: Mapping[int, SaslRequest] = MappingProxyType(
    {
        ApiKey.API_VERSIONS: SaslRequest.API_VERSIONS,
        ApiKey.SASL_HANDSHAKE: SaslRequest.HANDSHAKE,
        ApiKey.SASL_AUTHENTICATE: SaslRequest.AUTHENTICATE,
    }
)
_SALT_LENGTH = 16
_JAAS = "sasl.jaas.config"
_MECHANISMS = ("PLAIN", *SCRAM_MECHANISMS, "OAUTHBEARER")


def _java_order(text: str) -> int:
    """Return the bucket of a text in a small Java HashSet; responses sort mechanisms by it."""
    value = java_hash(text) & 0xFFFFFFFF
    return (value ^ value >> 16) % 16


class SaslListener:
    """The SASL mechanisms of a listener, and the frames of its connections.

    Args:
        configs: returns the present configs of the listener.
        broker: returns the running broker.
        handler: receives the requests that are allowed.
        chance: draws nonces.
    """

    def __init__(
        self,
        configs: Callable[[], ListenerConfigs],
        broker: Callable[[], Broker],
        handler: FrameHandler,
        chance: Generator,
    ) -> None:
        self._configs = configs
        self._broker = broker
        self._handler = handler
        self._chance = chance

    # the frames

    def on_frame(self, frame: memoryview, connection: Connection, slot: Slot) -> None:
        """Pass on a frame, unless the client must authenticate first."""
        session, broker = connection.session, self._broker()
        assert isinstance(session, SaslSession)
        now_ms = broker.clock.monotonic_ms()
        if session.takes_raw_tokens:
            self._on_token(bytes(frame), session, slot)
            return
        key, version = int.from_bytes(frame[:2]), int.from_bytes(frame[2:4])
        request = _REQUESTS.get(key, SaslRequest.OTHER)
        is_served = key in SERVED and version <= SERVED[key].max
        if session.admits(request, now_ms, is_served=is_served):
            self._handler.on_frame(frame, connection, slot)
        elif session.has_expired(now_ms):
            # As in Kafka, clients that do not authenticate again in time just lose the connection.
            slot.close()
        else:
            name = SERVED[key].name if key in SERVED else str(key)
            self._refuse(
                slot, f"Unexpected Kafka request of type {name} during SASL handshake."
            )

    def _on_token(self, token: bytes, session: SaslSession, slot: Slot) -> None:
        clock = self._broker().clock
        try:
            response, _ = session.authenticate(token, clock.monotonic_ms(), clock.wall_ms())
        except AuthenticationRefused as error:
            self._refuse(slot, str(error))
        else:
            slot.answer([LENGTH.pack(len(response)) + response])

    def _refuse(self, slot: Slot, reason: str) -> None:
        """Close a connection after the delay that slows down guessing."""

        async def close() -> None:
            await broker.purgatory.pause(delay_ms)
            slot.refuse(reason)

        broker = self._broker()
        delay_ms = self._configs().whole("connection.failed.authentication.delay.ms")
        broker.work.spawn(close())

    # the mechanisms

    def mechanisms(self) -> tuple[str, ...]:
        """Return the names of the enabled mechanisms that minikafka has."""
        enabled = self._configs().items("sasl.enabled.mechanisms")
        return tuple(sorted((each for each in enabled if each in _MECHANISMS), key=_java_order))

    def session_ms_max(self, mechanism: str) -> int:
        """Return for how long a client is authenticated; 0 if there is no limit."""
        return self._configs().whole("connections.max.reauth.ms", mechanism)

    def exchange(self, mechanism: str) -> SaslExchange:
        """Return a new exchange of an enabled mechanism."""
        if mechanism == "PLAIN":
            return PlainExchange(plain_passwords(self._configs().own_text(_JAAS, mechanism)))
        if mechanism in SCRAM_MECHANISMS:
            number = SCRAM_MECHANISMS[mechanism]
            return ScramExchange(mechanism, partial(self._scram_account, number), self._chance)
        if mechanism == "OAUTHBEARER":
            from minikafka.cluster.listening.bearer_token_rules import token_check
            from minikafka.security.sasl.oauth_exchange import OauthExchange

            return OauthExchange(token_check(self._configs()))
        raise KafkaError(ErrorCode.UNSUPPORTED_SASL_MECHANISM)

    def _scram_account(self, mechanism: int, name: str, is_token: bool) -> ScramAccount | None:
        image = self._broker().image
        if is_token:
            from minikafka.metadata.delegation_tokens import token_account

            salt = self._chance.randbytes(_SALT_LENGTH)
            return token_account(image, name, mechanism, salt)
        found = image.scram_credentials.get((name, mechanism))
        return None if found is None else ScramAccount(name, found)
