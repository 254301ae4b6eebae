"""Lets only authenticated clients of a listener send requests.

The handlers of SaslHandshake and SaslAuthenticate do the authentication itself, and this module
decides which requests reach them. It also handles tokens that old clients send without a request
around them (KIP-43).
"""

from collections.abc import Callable, Mapping
from functools import partial

from minikafka.broker.broker import Broker
from minikafka.broker.net.connection import LENGTH, Connection, FrameHandler, ResponseSlot
from minikafka.cluster.listeners.provider_keys import KEY_SET, OauthProviderKeys
from minikafka.core.base.ids import java_hash
from minikafka.core.base.logs import BrokerLogger
from minikafka.core.base.seeds import Generator
from minikafka.core.config.values import BrokerConfig, ConfigError
from minikafka.core.security.listener_configs import MECHANISMS, ListenerConfigs
from minikafka.core.security.sasl.bearer_tokens import (
    BearerUser,
    TokenRejected,
    TokenRules,
    verify_signed_token,
    verify_unsecured_token,
)
from minikafka.core.security.sasl.exchange import AuthenticationRefused, OauthExchange, PlainExchange, SaslExchange
from minikafka.core.security.sasl.login_modules import parse_login_module
from minikafka.core.security.sasl.sasl_session import SaslRequest, SaslSession
from minikafka.core.security.sasl.scram_exchange import SCRAM_MECHANISMS, ScramAccount, ScramExchange
from minikafka.core.wire.versions import SERVED, ApiKey
lazy from minikafka.core.metadata.delegation_tokens import scram_account_for_token
lazy from minikafka.core.metadata.scram_credentials import scram_credential

_MECHANISM = "OAUTHBEARER"
_PREFIX = "sasl.oauthbearer."
_OPTION = "unsecuredValidator"
_HANDLER = "sasl.server.callback.handler.class"
_ANY_AUDIENCE = "sasl.oauthbearer.allow.unverified.audience"
_ANY_ISSUER = "sasl.oauthbearer.allow.unverified.issuer"
_VERIFIES_FROM = "4.4"
"""The first release that needs an expected audience and issuer."""
logger = BrokerLogger(__name__)

_REQUESTS: Mapping[int, SaslRequest] = frozendict(
    {
        ApiKey.API_VERSIONS: SaslRequest.API_VERSIONS,
        ApiKey.SASL_HANDSHAKE: SaslRequest.HANDSHAKE,
        ApiKey.SASL_AUTHENTICATE: SaslRequest.AUTHENTICATE,
    }
)
_SALT_LENGTH = 16
_JAAS = "sasl.jaas.config"
_SIZE_MAX = "sasl.server.max.receive.size"


def jwks_endpoint_url(configs: ListenerConfigs) -> str | None:
    """Return the URL of the keys that sign tokens; None if tokens have no signature.

    Raises:
        ConfigError: the callback handler needs a key set, and there is none.
    """
    handler = (configs.get_text(_HANDLER, _MECHANISM) or "").strip()
    if handler.endswith(".OAuthBearerUnsecuredValidatorCallbackHandler"):
        return None
    url = (configs.get_text(KEY_SET, _MECHANISM) or "").strip()
    if not url and handler.endswith(".OAuthBearerValidatorCallbackHandler"):
        raise ConfigError(f"OAuthBearerValidatorCallbackHandler needs keys: set {KEY_SET}")
    return url or None


def token_validation_rules(configs: ListenerConfigs, release: str) -> TokenRules:
    """Return the rules for signed tokens if there is a key set, otherwise for unsigned ones.

    Raises:
        ConfigError: a setting is missing or invalid.
    """
    if jwks_endpoint_url(configs) is None:
        return _unsigned_token_rules(configs)

    def config_text(name: str) -> str:
        return (configs.get_text(_PREFIX + name, _MECHANISM) or "").strip()

    def may_skip_claim_check(claim: str, opt_out_config: str) -> bool:
        expected = f"{_PREFIX}expected.{claim}"
        if config_text(f"expected.{claim}") or release < _VERIFIES_FROM:
            return False
        if not configs.get_parsed(opt_out_config, _MECHANISM):
            raise ConfigError(
                f"a listener with {KEY_SET} must verify the {claim} of tokens: set {expected}, "
                f"or set {opt_out_config}=true to accept every {claim}"
            )
        return True

    audience = configs.get_list(f"{_PREFIX}expected.audience", _MECHANISM)
    return TokenRules(
        config_text("sub.claim.name") or "sub",
        config_text("scope.claim.name") or "scope",
        skew_ms=configs.get_int(f"{_PREFIX}clock.skew.seconds", _MECHANISM) * 1000,
        audience=None if may_skip_claim_check("audience", _ANY_AUDIENCE) else audience,
        issuer=None if may_skip_claim_check("issuer", _ANY_ISSUER) else config_text("expected.issuer") or None,
    )


def _unsigned_token_rules(configs: ListenerConfigs) -> TokenRules:
    text = configs.get_listener_override("sasl.jaas.config", _MECHANISM)
    options = {} if text is None else parse_login_module(text).options

    def jaas_option(name: str) -> str:
        return options.get(_OPTION + name, "").strip()

    skew = jaas_option("AllowableClockSkewMs") or "0"
    if not (skew.isdecimal() and len(skew) <= len(str(2**31))):
        raise ConfigError(f"the JAAS option {_OPTION}AllowableClockSkewMs must be a number of at least 0, not {skew!r}")
    return TokenRules(
        jaas_option("PrincipalClaimName") or "sub",
        jaas_option("ScopeClaimName") or "scope",
        jaas_option("RequiredScope").split(),
        int(skew),
    )


def _java_hash_set_bucket(text: str) -> int:
    """Return the bucket of a text in a small Java HashSet; responses sort mechanisms by it."""
    value = java_hash(text) & 0xFFFFFFFF
    return (value ^ value >> 16) % 16


class SaslListener:
    """The SASL mechanisms of a listener, and the frames of its connections.

    Args:
        configs: returns the current configs of the listener.
        broker: returns the running broker.
        handler: receives the requests that are allowed.
        rng: draws nonces.
        link_users: for the listener for brokers, the passwords of SCRAM by name: brokers log in
            before they have the metadata. None for other listeners.
    """

    def __init__(
        self,
        configs: Callable[[], ListenerConfigs],
        broker: Callable[[], Broker],
        handler: FrameHandler,
        rng: Generator,
        link_users: Mapping[str, str] | None = None,
    ) -> None:
        self._link_users = link_users
        self._keys: OauthProviderKeys | None = None
        self._passwords: Mapping[str, str] = {}
        self._rules: TokenRules | None = None
        self._configs = configs
        self._broker = broker
        self._handler = handler
        self._chance = rng

    async def load_jwks(self, listener: str, config: BrokerConfig) -> None:
        """Read the key set, if there is one, before the broker starts.

        Raises:
            ConfigError: it cannot be read.
        """
        configs = ListenerConfigs(listener, (config.explicit,))
        url = jwks_endpoint_url(configs)
        if url is not None and "OAUTHBEARER" in configs.get_list("sasl.enabled.mechanisms"):
            self._keys = OauthProviderKeys(url, configs, self._broker)
            await self._keys.load()

    def start(self) -> None:
        """Read the users, and keep the key set current while the broker runs."""
        for mechanism in self.enabled_mechanisms():
            self._reload_login_configs(mechanism)
        if self._keys is not None:
            self._broker().work.spawn(self._keys.refresh_periodically())

    # the frames

    def on_frame(self, frame: memoryview, connection: Connection, slot: ResponseSlot) -> None:
        """Pass on a frame, unless the client must authenticate first."""
        session = connection.session
        broker = self._broker()
        assert isinstance(session, SaslSession)
        now_ms = broker.clock.monotonic_ms()
        if not session.is_complete and len(frame) > self._configs().get_int(_SIZE_MAX):
            self._close_after_delay(slot, f"it sent {len(frame)} bytes before its login; see {_SIZE_MAX}")
            return
        if session.takes_raw_tokens:
            self._authenticate_with_raw_token(bytes(frame), session, slot)
            return
        key = int.from_bytes(frame[:2])
        version = int.from_bytes(frame[2:4])
        request = _REQUESTS.get(key, SaslRequest.OTHER)
        is_served = key in SERVED and version <= SERVED[key].max
        if session.admit_request(request, now_ms, is_version_supported=is_served):
            self._handler.on_frame(frame, connection, slot)
        elif session.has_expired(now_ms):
            # As in Kafka, clients that do not authenticate again in time just lose the connection.
            slot.close_for_client_error("its SASL session has expired; see connections.max.reauth.ms", frame)
        else:
            name = SERVED[key].name if key in SERVED else str(key)
            reason = f"Unexpected Kafka request of type {name} during SASL handshake."
            self._close_after_delay(slot, reason, frame)

    def _authenticate_with_raw_token(self, token: bytes, session: SaslSession, slot: ResponseSlot) -> None:
        clock = self._broker().clock
        try:
            response, _ = session.authenticate(token, clock.monotonic_ms(), clock.wall_ms())
        except AuthenticationRefused as error:
            self._close_after_delay(slot, str(error))
        else:
            slot.set_response([LENGTH.pack(len(response)) + response])

    def _close_after_delay(self, slot: ResponseSlot, reason: str, frame: memoryview | None = None) -> None:
        """Close a connection after the delay that slows down guessing."""

        async def close() -> None:
            await broker.purgatory.sleep(delay_ms)
            slot.close_for_client_error(reason, frame)

        broker = self._broker()
        delay_ms = self._configs().get_int("connection.failed.authentication.delay.ms")
        broker.work.spawn(close())

    # the mechanisms

    def enabled_mechanisms(self) -> tuple[str, ...]:
        """Return the names of the enabled mechanisms that minikafka has."""
        enabled = self._configs().get_list("sasl.enabled.mechanisms")
        return tuple(sorted((name for name in enabled if name in MECHANISMS), key=_java_hash_set_bucket))

    def max_reauth_ms(self, mechanism: str) -> int:
        """Return for how long a client is authenticated; 0 if there is no limit."""
        if self._link_users is not None:
            # The logins of brokers do not change while they run.
            return 0
        return self._configs().get_int("connections.max.reauth.ms", mechanism)

    def create_exchange(self, mechanism: str) -> SaslExchange:
        """Return a new exchange of an enabled mechanism."""
        self._reload_login_configs(mechanism)
        if mechanism == "PLAIN":
            return PlainExchange(self._passwords)
        if mechanism == "OAUTHBEARER":
            return OauthExchange(self._validate_bearer_token)
        find = partial(self._scram_account, SCRAM_MECHANISMS[mechanism])
        return ScramExchange(mechanism, find, self._chance, self._broker().config.release)

    def _reload_login_configs(self, mechanism: str) -> None:
        """Apply the current configs; keep the former ones if a change has made them invalid."""
        configs = self._configs()
        try:
            if mechanism == "PLAIN":
                text = configs.get_listener_override(_JAAS, mechanism)
                self._passwords = {} if text is None else parse_login_module(text).passwords
            elif mechanism == "OAUTHBEARER":
                is_ready = self._keys is not None or jwks_endpoint_url(configs) is None
                release = self._broker().config.release
                self._rules = token_validation_rules(configs, release) if is_ready else None
        except ConfigError as error:
            logger.warning("%s keeps its former logins: %s", mechanism, error)

    def _validate_bearer_token(self, token: str, wall_ms: int) -> BearerUser:
        try:
            if self._rules is None:
                raise TokenRejected("OAUTHBEARER was not enabled when the broker started")
            if self._keys is None:
                return verify_unsecured_token(token, self._rules, wall_ms)
            return verify_signed_token(token, self._rules, wall_ms, self._keys.verify_signature)
        except TokenRejected as error:
            # The client gets no reason.
            logger.info("rejected an OAuth token: %s", error)
            raise

    def _scram_account(self, mechanism: int, name: str, is_token: bool) -> ScramAccount | None:
        image = self._broker().image
        if self._link_users and name in self._link_users and not is_token:
            salt = self._chance.randbytes(_SALT_LENGTH)
            password = self._link_users[name].encode()
            return ScramAccount(name, scram_credential(mechanism, password, salt))
        if is_token:
            salt = self._chance.randbytes(_SALT_LENGTH)
            return scram_account_for_token(image, name, mechanism, salt)
        credential = image.scram_credentials.get((name, mechanism))
        return None if credential is None else ScramAccount(name, credential)
