"""Protects the listener for brokers if the configs give it no protocol.

That listener serves all records, so it must not be easier to use than those for clients. Brokers in
separate processes have only their configs in common, so they use the protocol and a user of the
clients. Brokers in one process share a password that nothing else knows.
"""

from collections.abc import Mapping

from minikafka.cluster.runtime.seed_and_clock import fresh_seed
from minikafka.cluster.security.listener_logins import ListenerLogins
from minikafka.core.base.addresses import ClientListener
from minikafka.core.config.authorizer import authorizer_config
from minikafka.core.config.values import ConfigError
from minikafka.core.security.listener_configs import ListenerConfigs
from minikafka.core.security.sasl.login_modules import LoginModule, login_module_class_name
lazy from minikafka.cluster.security.cluster_security import ClusterSecurity

LINK_MECHANISM = "sasl.mechanism.controller.protocol"
_NAMES = "controller.listener.names"
_PROTOCOLS = "listener.security.protocol.map"
_NAMED_AFTER_PROTOCOL = ("PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL")
_OWN_USER = "minikafka-broker"


def _configured_name(config: Mapping[str, str]) -> str:
    return config.get(_NAMES, "").partition(",")[0].strip().upper()


def is_link_mapped(config: Mapping[str, str]) -> bool:
    """Return True if the configs choose the protocol of the controller listener."""
    name = _configured_name(config)
    return bool(name) and (_PROTOCOLS in config or name in _NAMED_AFTER_PROTOCOL)


def _link_name(security: ClusterSecurity) -> str:
    name = _configured_name(security.given) or "CONTROLLER"
    while any(listener.name == name for listener in security.listeners):
        name += "_"
    return name


def protect_link_in_one_process(security: ClusterSecurity, host: str) -> None:
    """Let only the brokers of this process use the listener. It is on loopback, so it needs no TLS."""
    security.link = ClientListener(host, 0, name=_link_name(security), protocol="SASL_PLAINTEXT")
    security.is_link_private = True
    _set_login(security, "PLAIN", _OWN_USER, {_OWN_USER: fresh_seed()})


def inherit_link_from_clients(security: ClusterSecurity, host: str, advertised_host: str, *, is_alone: bool) -> None:
    """Give the listener the protocol, the certificates and the users of the strictest listener for clients.

    Args:
        is_alone: this broker is the only voter, so it can work without logging in anywhere.

    Raises:
        ConfigError: the brokers have no user with which they could log in, or the default user is exposed.
    """
    model = max(security.listeners, key=lambda each: (security.requires_login(each), each.protocol.endswith("SSL")))
    if model.protocol == "PLAINTEXT":
        return
    security.link = link = ClientListener(host, 0, advertised_host, name=_link_name(security), protocol=model.protocol)
    if link.protocol.endswith("SSL"):
        security.copy_tls_configs(model, link)
    if link.protocol == "SSL":
        if security.has_generated_keystore(link):
            security.admit_only_brokers_by_certificate()
    elif login := _choose_login(security, model):
        _set_login(security, *login)
        security.refuse_exposed_default_user(link)
        if not is_alone:
            _require_cluster_action(security.given, login[1])
    elif is_alone:
        _set_login(security, "PLAIN", _OWN_USER, {_OWN_USER: fresh_seed()})
    else:
        raise ConfigError(
            f"brokers log in to each other as a user of the listener {model.name}, which has no password: "
            f"add --user with PLAIN or SCRAM, or give the controller listener a protocol in {_NAMES} and {_PROTOCOLS}"
        )


def _choose_login(security: ClusterSecurity, model: ClientListener) -> tuple[str, str, Mapping[str, str]] | None:
    """Return a mechanism, the first user (a super user if there is one), and the passwords of all users."""
    configs = security.configs_of(model)
    wanted = (configs.get_text(LINK_MECHANISM) or "").strip() if configs.is_set(LINK_MECHANISM) else None
    logins = [
        (mechanism, user, passwords)
        for mechanism, passwords in security.passwords_by_mechanism(model).items()
        if wanted in (None, mechanism)
        for user in passwords
    ]
    authorizer = authorizer_config(security.given)
    permitted = [login for login in logins if authorizer and f"User:{login[1]}" in authorizer.super_users]
    return next(iter(permitted or logins), None)


def _require_cluster_action(config: Mapping[str, str], user: str) -> None:
    """Refuse a user whom the other brokers would turn away. They have no ACLs before they have metadata."""
    authorizer = authorizer_config(config)
    if authorizer and not authorizer.allow_everyone_if_no_acl_found and f"User:{user}" not in authorizer.super_users:
        raise ConfigError(
            f"brokers log in to each other as {user}, whom the authorizer would deny: add User:{user} to super.users"
        )


def _set_login(security: ClusterSecurity, mechanism: str, user: str, passwords: Mapping[str, str]) -> None:
    """Enable one mechanism on the link, with which brokers log in as `user`."""
    assert security.link is not None
    options = {"username": user, "password": passwords[user]}
    if mechanism == "PLAIN":
        options |= {f"user_{name}": password for name, password in passwords.items()}
    module = LoginModule(login_module_class_name(mechanism), options)
    prefixed = ListenerConfigs(security.link.name, ()).listener_prefixed_name
    security.logins[security.link.name] = ListenerLogins({mechanism: module}, is_signed=False, lacking=())
    security.configs |= {
        prefixed("sasl.enabled.mechanisms"): mechanism,
        prefixed(LINK_MECHANISM): mechanism,
        prefixed("sasl.jaas.config", mechanism): module.jaas_config,
    }
