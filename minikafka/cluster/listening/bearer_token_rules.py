"""Builds a listener's check of OAuth tokens from Kafka's configs."""

from __future__ import annotations

import os
from collections.abc import Callable
from functools import lru_cache
from pathlib import Path
from urllib.parse import unquote, urlsplit

from minikafka.base.config import ConfigError
from minikafka.security.listener_configs import ListenerConfigs
from minikafka.security.sasl.bearer_tokens import (
    BearerUser,
    SignatureCheck,
    TokenRules,
    check_signed,
    check_unsecured,
)
from minikafka.security.sasl.login_modules import login_module

__all__ = ["token_check"]

_KEY_SET = "sasl.oauthbearer.jwks.endpoint.url"
_OPTION = "unsecuredValidator"


def token_check(configs: ListenerConfigs) -> Callable[[str, int], BearerUser]:
    """Return the check of tokens: signed ones if there is a key set, otherwise unsecured ones.

    Raises:
        ConfigError: the key set cannot be read.
    """
    url = configs.text(_KEY_SET)
    if url:
        signature_check = _signature_check(url)
        rules = TokenRules(
            configs.text("sasl.oauthbearer.sub.claim.name") or "sub",
            configs.text("sasl.oauthbearer.scope.claim.name") or "scope",
            skew_ms=configs.whole("sasl.oauthbearer.clock.skew.seconds") * 1000,
            audience=configs.items("sasl.oauthbearer.expected.audience"),
            issuer=configs.text("sasl.oauthbearer.expected.issuer"),
        )
        return lambda token, wall_ms: check_signed(token, rules, wall_ms, signature_check)
    text = configs.own_text("sasl.jaas.config", "OAUTHBEARER")
    options = {} if text is None else login_module(text).options
    rules = TokenRules(
        options.get(f"{_OPTION}PrincipalClaimName", "sub"),
        options.get(f"{_OPTION}ScopeClaimName", "scope"),
        options.get(f"{_OPTION}RequiredScope", "").split(),
        int(options.get(f"{_OPTION}AllowableClockSkewMs", 0)),
    )
    return lambda token, wall_ms: check_unsecured(token, rules, wall_ms)


def _signature_check(url: str) -> SignatureCheck:
    parts = urlsplit(url)
    if parts.scheme != "file":
        raise ConfigError(
            f"{_KEY_SET} must be a file, for example file:///tmp/jwks.json, not {url}"
        )
    path = unquote(parts.path)
    try:
        return _check_of(path, os.stat(path).st_mtime_ns)
    except OSError as error:
        raise ConfigError(f"cannot read {_KEY_SET}={url}: {error.strerror}") from error


@lru_cache(maxsize=8)
def _check_of(path: str, _changed_ns: int) -> SignatureCheck:
    from minikafka.security.sasl.json_web_keys import signature_check

    return signature_check(Path(path).read_bytes())
