"""The public keys of an OAuth provider, from a file or from its URL.

Counterparts: JwksFileVerificationKeyResolver, RefreshingHttpsJwks; KIP-768.
"""

from collections.abc import Callable
from typing import Any
from urllib.parse import urlsplit
lazy import http.client
lazy import ssl
lazy import urllib.error
lazy import urllib.request

from minikafka.core.base.logs import BrokerLogger
from minikafka.core.base.text_files import decode_text_file
from minikafka.core.config.values import ConfigError
from minikafka.core.security.listener_configs import ListenerConfigs
from minikafka.core.security.sasl.bearer_tokens import SignatureCheck, UnknownKey
from minikafka.core.security.sasl.login_modules import parse_login_module
from minikafka.system import read_limited
from minikafka.unpatched import asyncio
from minikafka.unpatched.files import Path
lazy from minikafka.broker.broker import Broker
lazy from minikafka.broker.net.tls.client_context import client_context
lazy from minikafka.core.security.sasl.json_web_keys import build_signature_verifier

logger = BrokerLogger(__name__)

KEY_SET = "sasl.oauthbearer.jwks.endpoint.url"
_TIMEOUT_S = 10.0
_BYTES_MAX = 1 << 20
_PAUSE_MS_MIN = 1000
"""Tokens with unknown keys cause at most one request in this time."""


def file_url_to_path(url: str) -> Path:
    """Return the path of a `file:` URL, also of one with a drive of Windows (RFC 8089)."""
    return Path(urllib.request.url2pathname(urlsplit(url).path))


class OauthProviderKeys:
    """The key set of one listener.

    A file is read at each login. A URL is read periodically, and after a token with an unknown key.
    As in Kafka, that token is rejected, and the client's next attempt meets the new keys.

    Args:
        broker: returns the running broker.

    Raises:
        ConfigError: the URL is invalid, or the truststore for it cannot be read.
    """

    def __init__(self, url: str, configs: ListenerConfigs, broker: Callable[[], Broker]) -> None:
        self._url = url
        self._broker = broker
        scheme = url.partition(":")[0].lower()
        if scheme not in ("file", "http", "https"):
            raise ConfigError(f"{KEY_SET} must begin with https:, http: or file:, not {url}")
        self._is_file = scheme == "file"
        self._context = _provider_tls_context(configs) if scheme == "https" else None
        self._period_ms = configs.get_int("sasl.oauthbearer.jwks.endpoint.refresh.ms", "OAUTHBEARER")
        self._data: bytes | None = None
        self._check: SignatureCheck | None = None
        self._next_request_ms: int | None = None

    async def load(self) -> None:
        """Read the keys; raise ConfigError if they cannot be read or used."""
        if self._is_file:
            self._update_verifier_from_jwks(self._read_jwks())
        else:
            # The provider may be a server in the same event loop.
            self._update_verifier_from_jwks(await asyncio.get_running_loop().run_in_executor(None, self._read_jwks))

    async def refresh_periodically(self) -> None:
        """Read a URL again after each period of the broker's clock, until the broker stops."""
        while not self._is_file:
            await self._broker().purgatory.sleep(max(self._period_ms, _PAUSE_MS_MIN))
            await self._reload()

    def verify_signature(self, header: dict[str, Any], signed_data: bytes, signature: bytes) -> None:
        """Check a signature; see `SignatureCheck`."""
        try:
            if self._is_file:
                self._update_verifier_from_jwks(self._read_jwks())
        except ConfigError as error:
            logger.warning("the former keys stay in use: %s", error)
        assert self._check is not None
        try:
            self._check(header, signed_data, signature)
        except UnknownKey:
            broker = self._broker()
            now_ms = broker.clock.monotonic_ms()
            is_due = self._next_request_ms is None or now_ms >= self._next_request_ms
            if is_due and not self._is_file:
                self._next_request_ms = now_ms + _PAUSE_MS_MIN
                broker.work.spawn(self._reload())
            raise

    async def _reload(self) -> None:
        try:
            await self.load()
        except ConfigError as error:
            logger.warning("the former keys stay in use: %s", error)

    def _update_verifier_from_jwks(self, data: bytes) -> None:
        if data == self._data:
            return
        try:
            # An empty set is a mistake at the start. Later, it means that the provider has revoked all its keys.
            self._check = build_signature_verifier(decode_text_file(data), may_be_empty=self._check is not None)
            self._data = data
        except ValueError as error:
            hint = "; use the jwks_uri that it names" if b'"jwks_uri"' in data else ""
            raise ConfigError(f"{KEY_SET}={self._url}: {error}{hint}") from error

    def _read_jwks(self) -> bytes:
        try:
            if self._is_file:
                return read_limited(file_url_to_path(self._url))
            return _download(self._url, self._context)
        except (OSError, ValueError, http.client.HTTPException) as error:
            cause = error if hasattr(error, "code") else getattr(error, "reason", None) or error
            reason = " ".join(str(getattr(cause, "strerror", None) or cause).split())
            fix = "" if self._is_file else "; start the provider, or name a file: with its keys"
            if "CERTIFICATE_VERIFY_FAILED" in reason:
                fix = '; add ssl.truststore.location="..." to the JAAS options of OAUTHBEARER'
            raise ConfigError(f"cannot read {KEY_SET}={self._url}: {reason}{fix}") from error


def _provider_tls_context(configs: ListenerConfigs) -> ssl.SSLContext:
    """Return the TLS settings for the provider: as in Kafka, the `ssl.*` options of JAAS."""
    text = configs.get_listener_override("sasl.jaas.config", "OAUTHBEARER")
    options = {} if text is None else parse_login_module(text).options
    return client_context(ListenerConfigs("PROVIDER", (options,)))


def _download(url: str, context: ssl.SSLContext | None) -> bytes:
    # Java ignores the proxies of the environment, too.
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=context))
    try:
        with opener.open(url, timeout=_TIMEOUT_S) as response:
            data: bytes = response.read(_BYTES_MAX)
    except urllib.error.HTTPError as refusal:
        refusal.close()
        raise
    return data
