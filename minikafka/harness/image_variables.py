"""Reads `KAFKA_*` and `KAFKA_CFG_*` as the container images of Apache, Confluent and Bitnami do.

Counterparts: `configure` and KafkaDockerWrapper of apache/kafka, `configure` of
confluentinc/cp-kafka, `libkafka.sh` of bitnami/kafka.
"""

import re
from collections.abc import Mapping
from pathlib import Path

from msgspec import Struct

from minikafka.core.base.properties import parse_properties
from minikafka.core.base.text_files import decode_text_file
from minikafka.core.config.listeners import listener_protocols
from minikafka.core.config.own import JAAS_FILE, LIKE_ZOOKEEPER
from minikafka.core.security.sasl.login_modules import PLAIN_MODULE, SCRAM_MODULE, LoginModule
from minikafka.system import read_limited

_SECRETS = "etc/kafka/secrets"
_MOUNTED = "mnt/shared/config/server.properties"
_BITNAMI_FOLDERS = ("bitnami/kafka/config", "opt/bitnami/kafka/config")
_ADVERTISED = "advertised.listeners"

# Options of Java and of the images' scripts.
_NO_CONFIG = re.compile(r"KAFKA_(\w+_OPTS|VERSION|(TOOLS_)?LOG4J_\w+|JMX_\w+|ENABLE_KRAFT)")

_ONLY_BITNAMI = (
    "ALLOW_PLAINTEXT_LISTENER",
    "KAFKA_CFG_PROCESS_ROLES",
    "KAFKA_CFG_ZOOKEEPER_CONNECT",
    "KAFKA_CFG_LISTENERS",
    "KAFKA_CFG_ADVERTISED_LISTENERS",
    "KAFKA_CLIENT_USERS",
)
_BITNAMI_ALIASES = {
    "KAFKA_LOGS_DIRS": "KAFKA_LOG_DIRS",
    "KAFKA_SEGMENT_BYTES": "KAFKA_LOG_SEGMENT_BYTES",
    "KAFKA_MAX_MESSAGE_BYTES": "KAFKA_MESSAGE_MAX_BYTES",
    "KAFKA_BROKER_USER": "KAFKA_CLIENT_USERS",
    "KAFKA_BROKER_PASSWORD": "KAFKA_CLIENT_PASSWORDS",
}
# Bitnami starts with the server.properties that Kafka ships.
_BITNAMI_CONFIG = {
    "listeners": "PLAINTEXT://:9092",
    "offsets.topic.replication.factor": "1",
    "transaction.state.log.replication.factor": "1",
    "transaction.state.log.min.isr": "1",
    "share.coordinator.state.topic.replication.factor": "1",
    "share.coordinator.state.topic.min.isr": "1",
}


class ImageSettings(Struct, frozen=True):
    """The settings of the broker that an image would start.

    Args:
        config: broker configs by Kafka's names.
        users: passwords by name, for SCRAM.
        topics: the topics of `KAFKA_CREATE_TOPICS`, in the form of `--topic`.
        without_effect: variables that are not broker configs.
    """

    config: dict[str, str] = {}
    cluster_id: str | None = None
    users: dict[str, str] = {}
    without_effect: tuple[str, ...] = ()
    topics: tuple[str, ...] = ()

    @property
    def voters(self) -> list[str]:
        """The ids or addresses of the cluster's voters; none for a cluster with ZooKeeper."""
        text = self.config.get("controller.quorum.voters") or self.config.get("controller.quorum.bootstrap.servers", "")
        return [voter.strip() for voter in text.split(",") if voter.strip()]


def parse_container_environment(environment: Mapping[str, str], root: Path = Path("/")) -> ImageSettings:
    """Return the settings in the variables of a container, and in the files that it mounts.

    DIVERGENCE(image-variables): both kinds of names apply, because the image is not known.

    Args:
        root: the root of the paths at which the images expect files.

    Raises:
        ValueError: a file cannot be read, or variables contradict each other.

    >>> parse_container_environment({"KAFKA_NUM_PARTITIONS": "5", "KAFKA_CFG_NODE_ID": "0"}).config
    {'node.id': '0', 'num.partitions': '5'}
    """
    variables = _EnvironmentVariables(environment)
    bitnami = None
    if any(name in environment for name in _ONLY_BITNAMI):
        variables.rename(_BITNAMI_ALIASES)
        bitnami = _BitnamiConfigReader(variables, root)
    cluster_id = variables.pop_value("KAFKA_CLUSTER_ID", variables.pop_value("KAFKA_KRAFT_CLUSTER_ID"))
    cluster_id = environment.get("CLUSTER_ID", "").strip() or cluster_id
    # ID@HOST:PORT:DIRECTORY-ID. Brokers in several processes have fixed voters.
    if initial := re.findall(r"\d+@[^,]+?:\d+(?=:)", variables.pop_value("KAFKA_INITIAL_CONTROLLERS")):
        variables.values.setdefault("KAFKA_CONTROLLER_QUORUM_VOTERS", ",".join(initial))
    # NAME:PARTITIONS:REPLICAS[:POLICY], as in the image wurstmeister/kafka.
    separator = variables.pop_value("KAFKA_CREATE_TOPICS_SEPARATOR", ",").replace("$'\\n'", "\n")
    topics = tuple(
        re.sub(r":(?=compact|delete)", ":cleanup.policy=", topic.strip(" \n\"'"))
        for topic in variables.pop_value("KAFKA_CREATE_TOPICS").split(separator)
        if topic.strip()
    )
    if bitnami is None:
        _derive_listeners_from_advertised(variables)
        config = _read_mounted_properties(root / _MOUNTED) | _ssl_configs_from_secrets(variables, root / _SECRETS)
        config = config | variables.to_broker_configs()
    else:
        config = bitnami.config()
    if "zookeeper.connect" in config:
        config.setdefault(LIKE_ZOOKEEPER, "true")
    users = {} if bitnami is None else bitnami.scram_users
    return ImageSettings(config, cluster_id or None, users, tuple(variables.without_effect), topics)


class _EnvironmentVariables:
    """The variables `KAFKA_*`. Those that no rule has taken are broker configs."""

    def __init__(self, environment: Mapping[str, str]) -> None:
        self.values = {
            name: text
            for name, text in sorted(environment.items())
            if name.startswith("KAFKA_") and name != "KAFKA_OPTS"
            # Compose files switch these off with an empty text.
            if text.strip() or not name.endswith("_LISTENERS")
        }
        self.names_jaas_file = JAAS_FILE in environment.get("KAFKA_OPTS", "")
        self.without_effect: dict[str, None] = {}

    def rename(self, names: Mapping[str, str]) -> None:
        """Give variables other names."""
        for old, new in names.items():
            if old in self.values:
                self.values[new] = self.values.pop(old)

    def pop_value(self, name: str, default: str = "") -> str:
        """Remove a variable and return its text, or the text of the file in `NAME_FILE`."""
        text = self.values.pop(name, "")
        file = self.values.pop(f"{name}_FILE", "")
        return (_read_text_file(Path(file), f"{name}_FILE") if file else text) or default

    def to_broker_configs(self) -> dict[str, str]:
        """Return the remaining variables as configs. `KAFKA_X` replaces `KAFKA_CFG_X`."""
        configs = {}
        for name in sorted(self.values, key=lambda name: not name.startswith("KAFKA_CFG_")):
            if _NO_CONFIG.fullmatch(name):
                self.without_effect[name] = None
                continue
            # The images write a properties file, so its escapes and continued lines apply.
            line = f"value={self.values[name]}".encode(errors="surrogateescape")
            try:
                lines = parse_properties(line)
            except ValueError as error:
                raise ValueError(f"{name} is not a valid value for a properties file: {error}") from error
            if len(lines) > 1:
                self.without_effect[f"the lines of {name} after one that lacks a final \\"] = None
            configs[_config_name(name)] = lines["value"]
        return configs


def _config_name(variable: str) -> str:
    """Return the config that a variable sets.

    >>> _config_name("KAFKA_LISTENER_NAME_SASL__SSL_SCRAM___SHA___256_SASL_JAAS_CONFIG")
    'listener.name.sasl_ssl.scram-sha-256.sasl.jaas.config'
    """
    name = variable.removeprefix("KAFKA_").lower().replace("_", ".")
    if name.startswith("cfg."):
        return re.sub(r"sasl\.(ssl|plaintext)", r"sasl_\1", name.removeprefix("cfg."))
    return name.replace("...", "-").replace("..", "_")


def _read_text_file(path: Path, source: str) -> str:
    """Return the text of a file without the line ends at its end, as a shell reads it."""
    try:
        return decode_text_file(read_limited(path)).rstrip("\r\n")
    except (OSError, ValueError) as error:
        reason = error.strerror if isinstance(error, OSError) else error
        raise ValueError(f"cannot read {path} for {source}: {reason}") from error


def _read_mounted_properties(path: Path) -> dict[str, str]:
    return parse_properties(_read_text_file(path, "--from-env").encode()) if path.exists() else {}


def _derive_listeners_from_advertised(variables: _EnvironmentVariables) -> None:
    """Without `KAFKA_LISTENERS`, listen at the advertised ports on all interfaces."""
    advertised = variables.values.get("KAFKA_ADVERTISED_LISTENERS")
    if advertised:
        derived = re.sub(r"://(\[[^]]*\]|[^:]*):", "://0.0.0.0:", advertised)
        variables.values.setdefault("KAFKA_LISTENERS", derived)


def _ssl_configs_from_secrets(variables: _EnvironmentVariables, folder: Path) -> dict[str, str]:
    """Return the keystore and the truststore that Apache and Confluent name by their files."""
    if "SSL://" not in variables.values.get("KAFKA_ADVERTISED_LISTENERS", ""):
        return {}
    parts = ["KEYSTORE", "KEY"]
    if re.search("required|requested", variables.values.get("KAFKA_SSL_CLIENT_AUTH", "")):
        parts.append("TRUSTSTORE")
    configs = {}
    for part in parts:
        if file := variables.pop_value(f"KAFKA_SSL_{part}_FILENAME"):
            variables.pop_value(f"KAFKA_SSL_{part}_LOCATION")
            configs[f"ssl.{part.lower()}.location"] = str(folder / file)
        if file := variables.pop_value(name := f"KAFKA_SSL_{part}_CREDENTIALS"):
            variables.pop_value(f"KAFKA_SSL_{part}_PASSWORD")
            configs[f"ssl.{part.lower()}.password"] = _read_text_file(folder / file, name)
    return configs


class _BitnamiConfigReader:
    """The configs that Bitnami's image adds, for example from its variables for users.

    Attributes:
        scram_users: passwords by name; valid after `config`.
    """

    def __init__(self, variables: _EnvironmentVariables, root: Path) -> None:
        self._variables = variables
        self._folders = [root / folder for folder in _BITNAMI_FOLDERS]
        self.scram_users: dict[str, str] = {}

    def config(self) -> dict[str, str]:
        """Return all configs of the broker."""
        mounted = _read_mounted_properties(self._folders[0] / "server.properties")
        if mounted:
            self._variables.without_effect |= dict.fromkeys(self._variables.values)
            return mounted
        # The variables that TLS and SASL take are not configs, so the configs are read twice.
        given = _BITNAMI_CONFIG | _EnvironmentVariables(self._variables.values).to_broker_configs()
        protocols = listener_protocols(given)
        added = self._tls_configs([name for name, protocol in protocols.items() if protocol.endswith("SSL")])
        added |= self._sasl_configs([name for name, protocol in protocols.items() if "SASL" in protocol], given)
        return _BITNAMI_CONFIG | added | self._variables.to_broker_configs()

    def _find_config_file(self, name: str) -> Path:
        paths = [folder / name for folder in self._folders]
        return next((path for path in paths if path.exists()), paths[0])

    def _tls_configs(self, listeners: list[str]) -> dict[str, str]:
        if not listeners:
            return {}
        take = self._variables.pop_value
        kind = take("KAFKA_TLS_TYPE", "JKS").upper()
        trusted = self._find_config_file(f"certs/kafka.truststore.{kind.lower()}")
        trusted = Path(take("KAFKA_TLS_TRUSTSTORE_FILE", str(trusted)))
        configs = {"ssl.keystore.type": kind, "ssl.truststore.type": kind}
        configs["ssl.client.auth"] = take("KAFKA_TLS_CLIENT_AUTH", "required")
        for listener in listeners:
            if own := take(f"KAFKA_TLS_{listener}_CLIENT_AUTH"):
                configs[f"listener.name.{listener.lower()}.ssl.client.auth"] = own
        if kind == "PEM":
            files = {
                "ssl.keystore.key": self._find_config_file("certs/kafka.keystore.key"),
                "ssl.keystore.certificate.chain": self._find_config_file("certs/kafka.keystore.pem"),
                "ssl.truststore.certificates": trusted,
            }
            configs |= {name: _read_text_file(path, "KAFKA_TLS_TYPE=PEM") for name, path in files.items()}
        else:
            configs["ssl.keystore.location"] = str(self._find_config_file("certs/kafka.keystore.jks"))
            configs["ssl.truststore.location"] = str(trusted)
        if password := take("KAFKA_CERTIFICATE_PASSWORD"):
            parts = ["key"] if kind == "PEM" else ["key", "keystore", "truststore"]
            configs |= {f"ssl.{part}.password": password for part in parts}
        return configs

    def _sasl_configs(self, listeners: list[str], explicit_configs: Mapping[str, str]) -> dict[str, str]:
        if not listeners:
            return {}
        enabled = explicit_configs.get("sasl.enabled.mechanisms") or "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512"
        configs = {"sasl.enabled.mechanisms": enabled}
        is_named = any(name.startswith("KAFKA_CLIENT_USERS") for name in self._variables.values)
        users = self._client_users()
        jaas_file = self._find_config_file("kafka_jaas.conf")
        has_own = jaas_file.exists() or self._variables.names_jaas_file
        has_own = has_own or any(name.endswith(".jaas.config") for name in explicit_configs)
        if "SCRAM" in enabled and (is_named or not has_own):
            self.scram_users = users
        # The image leaves the listeners to a JAAS file if no config maps them to their protocols.
        for listener in listeners if "listener.security.protocol.map" in explicit_configs else ():
            prefix = f"listener.name.{listener.lower()}"
            mechanisms = enabled
            login = None
            known = users
            if listener == explicit_configs.get("inter.broker.listener.name", "INTERNAL").upper():
                login = self._credentials_for_role("INTER_BROKER", "user")
            elif listener in explicit_configs.get("controller.listener.names", "CONTROLLER").split(","):
                login = self._credentials_for_role("CONTROLLER", "controller_user")
                known = {}
                mechanisms = explicit_configs.get("sasl.mechanism.controller.protocol", "PLAIN")
                configs[f"{prefix}.sasl.enabled.mechanisms"] = mechanisms
            for mechanism in re.findall(r"PLAIN|SCRAM-SHA-\d+", mechanisms):
                configs[f"{prefix}.{mechanism.lower()}.sasl.jaas.config"] = _build_jaas_config(mechanism, login, known)
        if jaas_file.exists():
            configs = {name: text for name, text in configs.items() if ".jaas." not in name}
            configs[JAAS_FILE] = str(jaas_file)
        return configs

    def _client_users(self) -> dict[str, str]:
        names, passwords = (
            re.findall(r"[^,;\s]+", self._variables.pop_value(f"KAFKA_CLIENT_{name}", default))
            for name, default in (("USERS", "user"), ("PASSWORDS", "bitnami"))
        )
        if len(names) != len(passwords):
            raise ValueError(
                f"KAFKA_CLIENT_USERS has {len(names)} names and KAFKA_CLIENT_PASSWORDS has "
                f"{len(passwords)} passwords: give one password for each name"
            )
        return dict(zip(names, passwords, strict=True))

    def _credentials_for_role(self, role: str, name: str) -> tuple[str, str]:
        take = self._variables.pop_value
        return take(f"KAFKA_{role}_USER", name), take(f"KAFKA_{role}_PASSWORD", "bitnami")


def _build_jaas_config(mechanism: str, login: tuple[str, str] | None, users: Mapping[str, str]) -> str:
    """Return the JAAS config of a listener at which brokers log in with `login`."""
    options = {} if login is None else {"username": login[0], "password": login[1]}
    if mechanism != "PLAIN":
        return LoginModule(SCRAM_MODULE, options).jaas_config
    everyone = [*users.items(), *([login] if login else [])]
    options |= {f"user_{name}": password for name, password in everyone}
    return LoginModule(PLAIN_MODULE, options).jaas_config
