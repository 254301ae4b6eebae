"""Finds the configs of security that brokers would not enforce.

A config that Kafka enforces and minikafka cannot is refused. A config that no listener reads has no
effect in Kafka either, and gets a warning.
"""

from collections.abc import Collection, Mapping, Sequence

from minikafka.core.base.addresses import ClientListener
from minikafka.core.config.authorizer import AUTHORIZER_KEYS
from minikafka.core.config.own import ALLOWED_URLS, JAAS_FILE
from minikafka.core.config.unused import unimplemented_feature_of_config
from minikafka.core.config.values import BROKER_KEYS, ConfigError
from minikafka.core.security.listener_configs import MECHANISMS, ListenerConfigs

_PREFIX = "listener.name."
_KEY_SET = "sasl.oauthbearer.jwks.endpoint.url"
_JAAS = "sasl.jaas.config"
_CLIENT_AUTH = "ssl.client.auth"
_SECURITY = "org.apache.kafka.common.security."
_OAUTH = _SECURITY + "oauthbearer."
_HANDLERS: Mapping[str, tuple[str, ...]] = {
    "PLAIN": (_SECURITY + "plain.internals.PlainServerCallbackHandler",),
    "OAUTHBEARER": (
        _OAUTH + "OAuthBearerValidatorCallbackHandler",
        _OAUTH + "secured.OAuthBearerValidatorCallbackHandler",
        _OAUTH + "internals.unsecured.OAuthBearerUnsecuredValidatorCallbackHandler",
    ),
}
_SCRAM_HANDLER = _SECURITY + "scram.internals.ScramServerCallbackHandler"
_OF_TLS: Mapping[str, tuple[str, ...]] = {
    "ssl.engine.factory.class": (_SECURITY + "ssl.DefaultSslEngineFactory",),
    "ssl.keymanager.algorithm": ("SunX509", "PKIX", "NewSunX509"),
    "ssl.trustmanager.algorithm": ("PKIX", "SunX509", "SunPKIX", "X509", "X.509"),
}
"""The classes and algorithms whose work the brokers do themselves."""
_VALIDATORS = (_OAUTH + "DefaultJwtValidator", _OAUTH + "BrokerJwtValidator")
_BUILDER = "principal.builder.class"


def refuse_unenforced_configs(listener: ClientListener, user_config: Mapping[str, str]) -> None:
    """Check the configs of a listener with TLS or SASL.

    Raises:
        ConfigError: a value is invalid, a name has the wrong case, or a config names a plugin.
    """
    configs = ListenerConfigs(listener.name, (user_config,))
    prefix = configs.listener_prefixed_name("")
    for name, text in user_config.items():
        if name.lower().startswith(prefix):
            _check_listener_config(name, name.lower().removeprefix(prefix), text)
    _require_supported_value(configs, _BUILDER, (BROKER_KEYS[_BUILDER].default or "",))
    if listener.protocol.endswith("SSL"):
        for name, allowed in _OF_TLS.items():
            _require_supported_value(configs, name, allowed)
    if listener.protocol.startswith("SASL_"):
        _refuse_unsupported_sasl_configs(configs, user_config)


def _check_listener_config(name: str, unprefixed_name: str, text: str) -> None:
    key = BROKER_KEYS.get(unprefixed_name) or BROKER_KEYS.get(unprefixed_name.partition(".")[2])
    if key is None:
        return
    if name != name.lower():
        raise ConfigError(f"Kafka ignores {name}: write it in lower case, {name.lower()}")
    key.parse(text)


def _refuse_unsupported_sasl_configs(configs: ListenerConfigs, user_config: Mapping[str, str]) -> None:
    name = "sasl.enabled.mechanisms"
    enabled = configs.get_list(name) if configs.is_set(name) else MECHANISMS
    known = {*(handler for handlers in _HANDLERS.values() for handler in handlers), _SCRAM_HANDLER}
    for mechanism in (candidate for candidate in MECHANISMS if candidate in enabled):
        handler = "sasl.server.callback.handler.class"
        # Kafka reads it only with the mechanism in its name.
        if configs.get_listener_override(handler, mechanism) or configs.get_text(handler) not in known:
            _require_supported_value(configs, handler, _HANDLERS.get(mechanism, (_SCRAM_HANDLER,)), mechanism)
    if "OAUTHBEARER" not in enabled:
        return
    _require_supported_value(configs, "sasl.oauthbearer.jwt.validator.class", _VALIDATORS, "OAUTHBEARER")
    url = (configs.get_text(_KEY_SET, "OAUTHBEARER") or "").strip()
    if url and url not in map(str.strip, user_config.get(ALLOWED_URLS, url).split(",")):
        raise ConfigError(f"{url} is not allowed. Update system property '{ALLOWED_URLS}' to allow it")


def _require_supported_value(
    configs: ListenerConfigs, name: str, allowed: Sequence[str], mechanism: str | None = None
) -> None:
    text = (configs.get_text(name, mechanism) or "").strip()
    if text and text not in allowed:
        raise ConfigError(f"{name} must be {allowed[0]} or left out, not {text}: brokers run no Java classes")


def unused_security_configs(
    user_config: Mapping[str, str], listeners: Sequence[ClientListener], mechanisms: Mapping[str, Collection[str]]
) -> list[str]:
    """Return the configs of security that none of the listeners reads.

    Args:
        mechanisms: the enabled ones, by name of each listener with SASL.
    """
    opened = {listener.name for listener in listeners}
    names = user_config.get("controller.listener.names", "").upper().split(",")
    if user_config.get("process.roles", "").strip() == "controller":
        names = []
    # Brokers in one process open no listener for controllers, so it needs no protection.
    closed = tuple(f"{_PREFIX}{name.strip()}.".lower() for name in names if name.strip() not in opened)
    return [
        name
        for name, text in user_config.items()
        if _concerns_security(name, text, user_config)
        and not name.startswith(closed)
        and not any(_listener_reads_config(listener, mechanisms.get(listener.name, ()), name) for listener in listeners)
    ]


def _concerns_security(name: str, text: str, user_config: Mapping[str, str]) -> bool:
    """Return True for a config that can protect a listener, unless another line reports it."""
    if name in AUTHORIZER_KEYS:
        return not user_config.get("authorizer.class.name")
    if name.startswith(_PREFIX):
        return (
            (".ssl." in name or ".sasl." in name)
            and not unimplemented_feature_of_config(name)
            and _ends_with_security_config(name)
        )
    if name in ("ssl.endpoint.identification.algorithm", "sasl.mechanism.controller.protocol"):
        return False
    is_default = name in BROKER_KEYS and text == (BROKER_KEYS[name].default or "")
    is_known = name in BROKER_KEYS and name.startswith(("ssl.", "sasl."))
    return name == JAAS_FILE or (is_known and not is_default and not unimplemented_feature_of_config(name))


def _ends_with_security_config(name: str) -> bool:
    """Return True if the name ends with a config of TLS or SASL."""
    return any(name.endswith(f".{key}") for key in BROKER_KEYS if key.startswith(("ssl.", "sasl.")))


def _listener_reads_config(listener: ClientListener, mechanisms: Collection[str], name: str) -> bool:
    rest = name.removeprefix(f"{_PREFIX}{listener.name.lower()}.")
    if rest.startswith("ssl."):
        needs_prefix = name == _CLIENT_AUTH and listener.protocol == "SASL_SSL"
        return listener.protocol.endswith("SSL") and not needs_prefix
    mechanism, _, after = rest.partition(".")
    if rest != name and mechanism.upper() in mechanisms:
        is_of_listener = after in ("sasl.enabled.mechanisms", "sasl.server.max.receive.size")
        return after.startswith("sasl.") and not is_of_listener
    if rest.startswith("sasl.oauthbearer."):
        return "OAUTHBEARER" in mechanisms
    return bool(mechanisms) and rest.startswith("sasl.") and rest != _JAAS
