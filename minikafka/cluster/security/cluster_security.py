"""The security of a cluster that its configs, `security=` and `users=` describe.

DIVERGENCE(security-defaults): listeners get certificates and mechanisms that the configs lack.
"""

from collections.abc import Callable, Mapping
from contextlib import suppress

from msgspec.structs import replace

from minikafka.broker.net.listening import is_beyond_loopback
from minikafka.cluster.runtime.seed_and_clock import wall_ms
from minikafka.cluster.security.client_settings import ConnectionDetails
from minikafka.cluster.security.listener_logins import DEFAULT_USERS, ListenerLogins, LoginPlan
from minikafka.cluster.security.unenforced_configs import refuse_unenforced_configs, unused_security_configs
from minikafka.core.base.addresses import EVERY_INTERFACE, ClientListener
from minikafka.core.base.arguments import require_one_of
from minikafka.core.config.authorizer import authorizer_config
from minikafka.core.config.own import JAAS_FILE
from minikafka.core.config.values import NEWEST_RELEASE, ConfigError
from minikafka.core.security.listener_configs import MECHANISMS, ListenerConfigs
from minikafka.core.security.tls.certificate_names import check_principal_mapping_rules
from minikafka.unpatched.files import Path
from minikafka.unpatched.sockets import socket
lazy from minikafka.cluster.security.run_certificates import (
    BROKER_NAME,
    GeneratedCertificates,
    process_wide_certificates,
)

_LOCAL_NAMES = ("localhost", "127.0.0.1", "::1")
_OAUTH = "OAUTHBEARER"
_KEYS = ("ssl.keystore.location", "ssl.keystore.key", "ssl.keystore.certificate.chain")
_TRUSTED = ("ssl.truststore.location", "ssl.truststore.certificates")
_CLIENT_AUTH = "ssl.client.auth"


class ClusterSecurity:
    """Checks the configs of listeners with TLS and SASL, and adds those that they lack.

    Args:
        listeners: the client listeners of broker 1.
        user_config: the configs of the cluster.
        users: passwords by name. None is `DEFAULT_USERS`, unless the configs name logins.
        certificates: returns the certificates to use; the default are those of this process.
        link: the listener for brokers, if it has a port and the configs give it TLS or SASL.
            Otherwise `broker_link.py` can add one.
        is_simulated: the listeners have no real addresses.

    Attributes:
        given: `user_config`.
        is_link_private: nothing but a broker can log in to `link`.
        certified_names: the common names that a listener accepts in certificates, by its name. The
            authority outlasts a start, so its signature alone would admit the users of earlier ones.
        configs: the security configs by Kafka's names; they replace the given ones.
        users: the given ones or the default one.
        scram_users: `users` and the brokers' own logins; empty if no listener has SASL.
        logins: the logins of each listener with SASL, by its name.
        unread_configs: the given configs of security that no listener and no authorizer reads.
        warnings: one line for each thing that protects less than it seems to.
        ca_file: certificate of the authority that signed the brokers' certificate; None if the
            cluster has a keystore of its own, or no TLS.

    Raises:
        ConfigError: a config is invalid or cannot be enforced, or other machines can reach the default user.
        ValueError: `users` is empty, or no listener has users.
    """

    def __init__(
        self,
        listeners: tuple[ClientListener, ...],
        user_config: Mapping[str, str],
        users: Mapping[str, str] | None,
        certificates: Callable[[], GeneratedCertificates] | None = None,
        *,
        link: ClientListener | None = None,
        release: str = NEWEST_RELEASE,
        is_simulated: bool = False,
    ) -> None:
        self.listeners = listeners
        self.given = user_config
        self._certificates = certificates
        self._made: GeneratedCertificates | None = None
        self._plan = LoginPlan(user_config, users)
        self.link = link
        self.is_link_private = False
        self.certified_names: dict[str, tuple[str, ...]] = {}
        self._with_generated_keystore: set[str] = set()
        self.configs: dict[str, str] = {}
        self.logins: dict[str, ListenerLogins] = {}
        self.ca_file: Path | None = None
        opened = (*listeners, link) if link else listeners
        self._certified = _mutual_tls_users(listeners, opened, users)
        for listener in opened:
            if listener.protocol != "PLAINTEXT":
                refuse_unenforced_configs(listener, user_config)
            if listener.protocol.startswith("SASL_"):
                self.logins[listener.name] = self._plan.configure_listener(
                    listener.name, release, for_brokers=listener is link
                )
        self.configs |= self._plan.configs
        for listener in opened:
            if listener.protocol.endswith("SSL"):
                self._configure_listener_certificates(listener)
        self.users = self._plan.users
        self.scram_users = self._plan.scram_users if self.logins else {}
        self._require_certificate_on_link()
        for listener in () if is_simulated else opened:
            self.refuse_exposed_default_user(listener)
        unread = unused_security_configs(self.given, opened, {name: each.modules for name, each in self.logins.items()})
        self.unread_configs = [name for name in unread if not (name == JAAS_FILE and self._plan.uses_file)]
        self.warnings = [] if is_simulated else self._security_config_warnings(opened)

    def requires_login(self, listener: ClientListener) -> bool:
        """Return True if the clients of a listener need a password, a token or a certificate."""
        if listener.protocol != "SSL":
            return listener.protocol != "PLAINTEXT"
        wanted = self.configs_of(listener).ssl_client_auth("SSL")
        return wanted == "required" or (wanted == "requested" and authorizer_config(self.given) is not None)

    @property
    def accepts_default_user(self) -> bool:
        """True if a listener for clients has SASL, and the start has named no user of its own."""
        return self._plan.has_default_users and any(listener.name in self.logins for listener in self.listeners)

    def passwords_by_mechanism(self, listener: ClientListener) -> dict[str, Mapping[str, str]]:
        """Return the passwords, by user, for each mechanism of a listener that checks passwords."""
        logins = self.logins.get(listener.name)
        if logins is None:
            return {}
        return {name: self._passwords_by_user(logins, name) for name in logins.modules if name != _OAUTH}

    def refuse_exposed_default_user(self, listener: ClientListener) -> None:
        """Raise ConfigError if other machines could log in with the password that the manual prints."""
        if self._plan.has_default_users and self.passwords_by_mechanism(listener) and is_beyond_loopback(listener.host):
            raise ConfigError(
                f"other machines can reach the listener {listener.name}, and the password of the default user app "
                "is public: name your own users with --user NAME=PASSWORD, or users= in Python"
            )

    def copy_tls_configs(self, model: ClientListener, link: ClientListener) -> None:
        """Give the listener for brokers the TLS configs of a listener for clients, unless it has its own."""
        source = self.configs_of(model).listener_prefixed_name("ssl.")
        target = self.configs_of(link).listener_prefixed_name("ssl.")
        copied = {
            target + name.removeprefix(source): text
            for name, text in {**self.given, **self.configs}.items()
            if name.startswith(source)
        }
        if self.has_generated_keystore(model):
            assert self._made is not None
            self._with_generated_keystore.add(link.name)
            # Brokers must trust each other, even if the user's truststore has only the clients' authority.
            copied |= {
                f"{target}keystore.location": str(self._made.broker_pem_file(_certificate_hosts(link))),
                f"{target}truststore.location": str(self._made.ca_file),
                f"{target}truststore.certificates": "",
            }
        self.configs |= {name: text for name, text in copied.items() if name not in self.given}

    def admit_only_brokers_by_certificate(self) -> None:
        """Make the listener for brokers require one of the certificates that were generated for them."""
        assert self.link is not None
        self.configs[self.configs_of(self.link).listener_prefixed_name(_CLIENT_AUTH)] = "required"
        self.certified_names[self.link.name] = (BROKER_NAME,)
        self.is_link_private = BROKER_NAME not in self._certified

    def _require_certificate_on_link(self) -> None:
        """Close a listener for brokers with TLS, on which neither a login nor an authorizer would stop a client."""
        link = self.link
        if link is None or link.protocol != "SSL" or not any(map(self.requires_login, self.listeners)):
            return
        configs = self.configs_of(link)
        if configs.is_set(_CLIENT_AUTH) or authorizer_config(self.given) is not None:
            return
        if self.has_generated_keystore(link):
            self.admit_only_brokers_by_certificate()
        else:
            self.configs[configs.listener_prefixed_name(_CLIENT_AUTH)] = "required"

    def configs_of(self, listener: ClientListener) -> ListenerConfigs:
        """Return the given and the added configs of a listener."""
        return ListenerConfigs(listener.name, (self.configs, self.given))

    def has_generated_keystore(self, listener: ClientListener) -> bool:
        """Return True if the certificate of a listener is from the authority in `ca_file`."""
        return listener.name in self._with_generated_keystore

    def issue_key_and_certificate(self, listener: ClientListener, *, expired: bool, trusted: bool) -> bytes:
        """Return a new key with its certificate for a listener; see `issue_broker_pem`.

        Raises:
            ValueError: the listener has a keystore of its own.
        """
        if self._made is None or not self.has_generated_keystore(listener):
            raise ValueError(
                f"the listener {listener.name} has a keystore of its own: "
                "replace that file, which new connections then use"
            )
        return self._made.issue_broker_pem(_certificate_hosts(listener), expired=expired, trusted=trusted)

    def connection_details(
        self,
        listener: ClientListener,
        servers: str,
        *,
        user: str | None = None,
        mechanism: str | None = None,
        clock: Callable[[], int] = wall_ms,
    ) -> ConnectionDetails:
        """Return how a client reaches a listener; `lacks` names what the client must add.

        Args:
            servers: addresses, comma separated.
            user: the default is the first one.
            mechanism: the default is the first one with which the user can log in.
            clock: returns the time of the brokers, in ms since 1970.

        Raises:
            ValueError: there is no such user or mechanism.
        """
        if mechanism is not None:
            mechanism = require_one_of("mechanism", mechanism, MECHANISMS)
        access = ConnectionDetails(servers, listener.protocol, clock=clock)
        if listener.name in self.logins:
            access = self._with_sasl_credentials(access, self.logins[listener.name], user, mechanism)
            user = None
        if access.has_tls:
            access = self._with_tls_certificates(access, listener, user)
        if user is not None and access.client_file is None:
            raise ValueError(
                f"the listener {listener.name} has no users, because it has no SASL and asks for "
                f"no certificates of minikafka: give the cluster users, or {_CLIENT_AUTH}=required"
            )
        return access

    def _with_sasl_credentials(
        self, access: ConnectionDetails, logins: ListenerLogins, user: str | None, requested_mechanism: str | None
    ) -> ConnectionDetails:
        users = {enabled: self._passwords_by_user(logins, enabled) for enabled in logins.modules}
        usable = (enabled for enabled in users if (user in users[enabled] if user else users[enabled]))
        mechanism = requested_mechanism or next(usable, next(iter(users)))
        # A test may ask for a login that fails, such as one with a mechanism that is not enabled.
        known = {name: password for passwords in users.values() for name, password in passwords.items()}
        known = self.scram_users | known if requested_mechanism and mechanism not in users else known
        access = replace(access, mechanism=mechanism)
        if mechanism == _OAUTH and logins.is_signed:
            if user is not None:
                raise ValueError("the listener needs signed tokens: get them from your provider")
            return replace(access, lacks=("a token of the OAuth provider",))
        name = user or next(iter(users.get(mechanism) or known), None)
        if name is None:
            return replace(access, lacks=(f"a login for {mechanism} in sasl.jaas.config",))
        if name not in known:
            raise ValueError(f"there is no user {name!r}; the users are: {', '.join(known) or 'none'}")
        return replace(access, user=(name, users.get(mechanism, {}).get(name, known[name])))

    def _passwords_by_user(self, logins: ListenerLogins, mechanism: str) -> Mapping[str, str]:
        """Return the passwords, by name, of the users who can log in with a mechanism."""
        module = logins.modules[mechanism]
        if mechanism != _OAUTH:
            users = module.passwords if mechanism == "PLAIN" else self.scram_users
            return {name: password for name, password in users.items() if name and password}
        special = ("unsecuredValidatorPrincipalClaimName", "unsecuredValidatorRequiredScope")
        if logins.is_signed or any(module.options.get(option, "sub") != "sub" for option in special):
            return {}
        own = module.options.get("unsecuredLoginStringClaim_sub", next(iter(DEFAULT_USERS)))
        return self.scram_users or {own: ""}

    def _with_tls_certificates(
        self, access: ConnectionDetails, listener: ClientListener, user: str | None
    ) -> ConnectionDetails:
        configs = self.configs_of(listener)
        if self.has_generated_keystore(listener):
            access = replace(access, ca_file=self.ca_file)
        else:
            lacks = "a truststore with the authority of the brokers' certificate"
            access = replace(access, lacks=(*access.lacks, lacks))
        wanted = configs.ssl_client_auth(listener.protocol)
        if wanted != "none" and configs.listener_prefixed_name(_TRUSTED[0]) in self.configs:
            assert self._made is not None
            if self._certified and user is not None and user not in self._certified:
                known = ", ".join(self._certified)
                raise ValueError(f"there is no user {user!r}; the users are: {known}")
            name = user or next(iter(self._certified), None)
            return replace(access, client_file=self._made.client_pem_file(name, access.broker_clock_ahead_s))
        if wanted == "required":
            return replace(access, lacks=(*access.lacks, "a keystore that the brokers trust"))
        return access

    def _configure_listener_certificates(self, listener: ClientListener) -> None:
        configs = ListenerConfigs(listener.name, (self.given,))
        if listener.protocol == "SSL":
            check_principal_mapping_rules(configs.get_text("ssl.principal.mapping.rules") or "DEFAULT")
        if self._certified and listener is not self.link and not configs.is_set(_CLIENT_AUTH):
            self.configs[configs.listener_prefixed_name(_CLIENT_AUTH)] = "required"
        if any(map(configs.is_set, _KEYS)):
            return
        made = self._made = self._made or (self._certificates or process_wide_certificates)()
        self.ca_file = made.ca_file
        self._with_generated_keystore.add(listener.name)
        added = {
            "ssl.keystore.location": str(made.broker_pem_file(_certificate_hosts(listener))),
            "ssl.keystore.type": "PEM",
        }
        if not any(map(configs.is_set, _TRUSTED)):
            added |= {"ssl.truststore.location": str(made.ca_file), "ssl.truststore.type": "PEM"}
            if self._certified and listener is not self.link:
                self.certified_names[listener.name] = self._certified
        self.configs |= {configs.listener_prefixed_name(name): text for name, text in added.items()}

    def _security_config_warnings(self, listeners: tuple[ClientListener, ...]) -> list[str]:
        warnings = []
        if self.unread_configs:
            opened = ", ".join(f"{listener.name}:{listener.protocol}" for listener in listeners)
            warnings.append(
                f"these settings protect nothing, because no listener ({opened}) and no "
                f"authorizer reads them: {', '.join(self.unread_configs)}"
            )
        for listener in listeners:
            logins = self.logins.get(listener.name)
            if logins is not None and logins.lacking:
                lacking = ", ".join(logins.lacking)
                warnings.append(f"the listener {listener.name} does not offer {lacking}, which minikafka lacks")
            has_unsigned_tokens = logins is not None and _OAUTH in logins.modules and not logins.is_signed
            if has_unsigned_tokens and is_beyond_loopback(listener.host):
                warnings.append(
                    f"other machines can reach the listener {listener.name}, and log in as any user with an unsigned "
                    f"token; set sasl.enabled.mechanisms without {_OAUTH}, or set sasl.oauthbearer.jwks.endpoint.url"
                )
        return warnings


def _certificate_hosts(listener: ClientListener) -> set[str]:
    """Return the names and addresses by which clients may reach a listener."""
    hosts = {*_LOCAL_NAMES, socket.gethostname(), listener.advertised_listener.host, listener.host}
    names = set()
    for host in hosts.difference(EVERY_INTERFACE):
        with suppress(UnicodeError):  # a computer can have a name that no client could look up
            names.add(host if host.isascii() else host.encode("idna").decode())  # certificates allow only ASCII
    return names - {""}


def _mutual_tls_users(
    listeners: tuple[ClientListener, ...], open_listeners: tuple[ClientListener, ...], users: Mapping[str, str] | None
) -> tuple[str, ...]:
    """Return the users who log in with a certificate, because no listener for clients has SASL."""
    if users is None:
        return ()
    if not users:
        raise ValueError("users is empty: name a user, for example {'app': 'secret'}")
    protocols = [listener.protocol for listener in listeners]
    if "SSL" in protocols and not any(protocol.startswith("SASL_") for protocol in protocols):
        return tuple(users)
    if not any(listener.protocol.startswith("SASL_") for listener in open_listeners):
        raise ValueError("users need a listener with SASL or TLS: set security to sasl_plaintext")
    return ()
