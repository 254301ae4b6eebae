"""Decides which mechanisms and users the listeners with SASL have.

The default user exists only if the configs name no user, no JAAS file and no key set. Its password is
public, so only then do listeners also accept unsigned OAuth tokens without being asked to. Counterpart:
JaasContext.loadServerContext.
"""

import re
from collections.abc import Mapping, Sequence
from functools import cached_property

from msgspec import Struct

from minikafka.cluster.listeners.provider_keys import KEY_SET
from minikafka.cluster.listeners.sasl_listener import jwks_endpoint_url, token_validation_rules
from minikafka.cluster.security.java_options import read_jaas_file
from minikafka.core.config.own import JAAS_FILE
from minikafka.core.config.values import ConfigError
from minikafka.core.security.listener_configs import MECHANISMS, ListenerConfigs
from minikafka.core.security.sasl.login_modules import (
    OAUTH_MODULE,
    PLAIN_MODULE,
    SCRAM_MODULE,
    LoginModule,
    login_module_class_name,
    parse_login_module,
)
from minikafka.core.security.sasl.scram_exchange import SCRAM_MECHANISMS

DEFAULT_USERS: Mapping[str, str] = {"app": "secret"}
"""The users of a cluster with SASL that names none, with their passwords."""

_JAAS = "sasl.jaas.config"
_ENABLED = "sasl.enabled.mechanisms"
_OAUTH = "OAUTHBEARER"
_SECTION = "KafkaServer"
_NAMES_A_USER = re.compile(r"""[\s"'/](user_|username["']?\s*=)""")
_ADD_USERS = "or name users with --user or users="


class ListenerLogins(Struct, frozen=True):
    """How clients log in at one listener.

    Args:
        modules: the login module of each enabled mechanism, in the order of `MECHANISMS`.
        is_signed: True if OAuth tokens need a signature.
        lacking: the enabled mechanisms that minikafka lacks.
    """

    modules: Mapping[str, LoginModule]
    is_signed: bool
    lacking: tuple[str, ...]


class LoginPlan:
    """The users of a cluster, and the configs that its listeners with SASL lack.

    Args:
        user_config: the configs of the cluster.
        users: passwords by name, in addition to the users that the configs name.

    Attributes:
        configs: the configs to add to the given ones, which they replace.
        users: the users of PLAIN and SCRAM: the given ones or the default one.
        scram_users: `users`, and the logins in the JAAS options of SCRAM.
        has_default_users: True if `users` are `DEFAULT_USERS`.
        uses_file: True if a listener has a section in the JAAS file.
    """

    def __init__(self, user_config: Mapping[str, str], users: Mapping[str, str] | None) -> None:
        self._given = user_config
        self._names_logins = any(
            name == JAAS_FILE
            or (name.endswith(KEY_SET) and text.strip())
            or (name.endswith(_JAAS) and _NAMES_A_USER.search(text))
            for name, text in user_config.items()
        )
        self.has_default_users = users is None and not self._names_logins
        self.users = dict(DEFAULT_USERS if self.has_default_users else users or {})
        self.scram_users = dict(self.users)
        self.configs: dict[str, str] = {}
        self.uses_file = False

    def configure_listener(self, listener: str, release: str, *, for_brokers: bool = False) -> ListenerLogins:
        """Return the logins of a listener, and add its configs.

        Args:
            for_brokers: True if only brokers use the listener.

        Raises:
            ConfigError: a setting is malformed, or a mechanism has no login module.
        """
        configs = ListenerConfigs(listener, (self._given,))
        has_signed_tokens = jwks_endpoint_url(configs) is not None
        enabled = self._enabled_mechanisms(configs, listener, has_signed_tokens=has_signed_tokens)
        modules = {}
        for mechanism in (name for name in MECHANISMS if name in enabled):
            module = self._find_login_module(configs, listener, mechanism)
            if module is None:
                self._raise_if_login_module_required(configs, listener, mechanism, has_signed_tokens=has_signed_tokens)
            is_complete = for_brokers and module is not None
            module = module or LoginModule(login_module_class_name(mechanism), {})
            if mechanism == "PLAIN":
                own = [module.username_and_password] if module.username_and_password and not module.passwords else []
                module = _with_users(module, dict(own) if is_complete else self.users)
            if mechanism in SCRAM_MECHANISMS and module.username_and_password is not None:
                self.scram_users.setdefault(*module.username_and_password)
            if module.options:
                self.configs[configs.listener_prefixed_name(_JAAS, mechanism)] = module.jaas_config
            modules[mechanism] = module
        if not modules:
            raise ConfigError(
                f"{_ENABLED} of the listener {listener} must have one of {', '.join(MECHANISMS)}; "
                f"minikafka lacks {', '.join(enabled) or 'other mechanisms'}"
            )
        if _OAUTH in modules:
            token_validation_rules(ListenerConfigs(listener, (self.configs, self._given)), release)
        lacking = tuple(name for name in enabled if name not in MECHANISMS)
        return ListenerLogins(modules, has_signed_tokens, lacking)

    def _enabled_mechanisms(self, configs: ListenerConfigs, listener: str, *, has_signed_tokens: bool) -> Sequence[str]:
        """Return the mechanisms that are set, or else those that have logins."""
        if configs.is_set(_ENABLED):
            return configs.get_list(_ENABLED)
        if self.has_default_users:
            self.configs[_ENABLED] = ",".join(MECHANISMS)
            return MECHANISMS
        mechanisms = [
            mechanism
            for mechanism in MECHANISMS
            if (has_signed_tokens if mechanism == _OAUTH else self.users)
            or self._find_login_module(configs, listener, mechanism)
        ]
        if not mechanisms:
            raise self._no_users_error(configs, listener)
        self.configs[configs.listener_prefixed_name(_ENABLED)] = ",".join(mechanisms)
        return mechanisms

    def _find_login_module(self, configs: ListenerConfigs, listener: str, mechanism: str) -> LoginModule | None:
        """Return the module in the listener's config, or else in the JAAS file."""
        name = configs.listener_prefixed_name(_JAAS, mechanism)
        if name in self._given:
            module = parse_login_module(self._given[name], name)
            needed = login_module_class_name(mechanism)
            if module.name != needed and (mechanism == "PLAIN" or module.name not in _KAFKA_MODULES):
                raise ConfigError(
                    f"{name} must begin with {needed}, not {module.name}: brokers run no other Java classes"
                )
            return module
        modules = [
            module for module in self._jaas_section(listener) if module.name == login_module_class_name(mechanism)
        ]
        if not modules:
            return None
        self.uses_file = True
        # As in Kafka, the first module that has an option decides.
        options = {key: value for module in reversed(modules) for key, value in module.options.items()}
        return LoginModule(modules[0].name, options)

    @cached_property
    def _jaas_sections(self) -> Mapping[str, list[LoginModule]]:
        return read_jaas_file(self._given[JAAS_FILE]) if JAAS_FILE in self._given else {}

    def _jaas_section(self, listener: str) -> list[LoginModule]:
        sections = self._jaas_sections
        return sections.get(f"{listener.lower()}.{_SECTION}") or sections.get(_SECTION, [])

    def _raise_if_login_module_required(
        self, configs: ListenerConfigs, listener: str, mechanism: str, *, has_signed_tokens: bool
    ) -> None:
        """Refuse a mechanism that would have no users, or would accept every user."""
        if mechanism == _OAUTH and self._names_logins and not has_signed_tokens:
            raise ConfigError(
                f"the listener {listener} would accept OAuth tokens without a signature, for any "
                f"user: set {KEY_SET}, or allow them with {configs.listener_prefixed_name(_JAAS, _OAUTH)}="
                f"{OAUTH_MODULE} required;"
            )
        has_scram = mechanism in SCRAM_MECHANISMS and self._can_create_scram_users(configs)
        if mechanism != _OAUTH and not (self.users or has_scram or self._jaas_section(listener)):
            raise self._no_users_error(configs, listener, mechanism)

    def _can_create_scram_users(self, configs: ListenerConfigs) -> bool:
        """Return True if a client can log in by another mechanism, and create users of SCRAM."""
        return any(configs.listener_prefixed_name(_JAAS, mechanism) in self._given for mechanism in MECHANISMS)

    def _no_users_error(self, configs: ListenerConfigs, listener: str, mechanism: str = "PLAIN") -> ConfigError:
        name = configs.listener_prefixed_name(_JAAS, mechanism)
        fix = f"set {name}"
        if JAAS_FILE in self._given:
            fix = f"add {login_module_class_name(mechanism)} to a section {_SECTION} of {self._given[JAAS_FILE]}"
        others = [key for key in self._given if key.endswith(_JAAS)]
        instead = f" (the listener does not read {', '.join(others)} for that)" if others else ""
        return ConfigError(f"the listener {listener} has no users for {mechanism}{instead}: {fix}, {_ADD_USERS}")


_KAFKA_MODULES = (PLAIN_MODULE, SCRAM_MODULE, OAUTH_MODULE)


def _with_users(module: LoginModule, users: Mapping[str, str]) -> LoginModule:
    """Return a module of PLAIN with further users; its own passwords take precedence."""
    added = {f"user_{name}": password for name, password in users.items()}
    return LoginModule(module.name, {**added, **module.options})
