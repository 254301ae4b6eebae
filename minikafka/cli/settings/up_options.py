"""Options of `minikafka up` and `minikafka broker`.

`UP_OPTIONS` is the one definition from which the command line and the project file take the type
and the limits of each option.
"""

from annotationlib import get_annotations
from collections.abc import Mapping
from typing import NamedTuple

from msgspec import Struct

from minikafka.cli.settings.up_help import BROKER_HELP, RUN_HELP, UP_HELP, Help

CONTAINER_VARIABLE = "MINIKAFKA_IN_CONTAINER"
"""The image sets this variable, which also applies if arguments replace its command."""
OWN_DATA_DIRECTORY = "/data"
"""The image keeps its logs here, if this is a volume."""
LOG_DIR_CONFIGS = ("log.dir", "log.dirs", "metadata.log.dir")
"""Settings of a node with files; `up` has `--data` instead."""
DOCKER_HOST_NAME = "host.docker.internal"

_SPELLINGS = {
    "topics": ("--topic",),
    "import_from": ("--import",),
    "http_allowed_hosts": ("--http-allowed-host",),
    "users": ("--user",),
    "detach": ("--detach", "-d"),
    "command": (),
}
"""The options of the fields whose option is not named after them."""


class UpOptions(Struct, frozen=True):
    """Options of `minikafka up`, with the defaults of the command line.

    Args:
        brokers: None is 3, or as many as the variables of `from_env` describe.
        host: None is the one in `listeners`, or 127.0.0.1.
        port: None is the one in `listeners`, or 9092. Only a project file can list a port for each broker.
        http_port: a number or `off`; None is 8080, or a free port if 8080 is in use.
        version: the emulated release of Kafka; None is the newest one.
        import_from: log directories of Apache Kafka whose topics the cluster gets.
        http_allowed_hosts: host names in requests to the HTTP API, besides localhost.
        security: protocol of the listener for clients; None is plaintext.
        users: the users of SASL, as NAME=PASSWORD.
        schema_registry: start a schema registry on port 8081, or a free port if 8081 is in use.
        schema_registry_port: start a schema registry on this port; 0 is a free one.
        input: records for topics, as TOPIC=@FILE or TOPIC=TEMPLATE.
        defaults: "kafka" for Kafka's default of every config.
        races: clients lose the races that Kafka has without any fault.
        data: the folder for the files of all brokers; None keeps the logs in memory.
        racks: the racks of the brokers, comma separated.
        from_env: read the variables of Kafka's container images.
        in_container: this is the process of the container image.
        detach: run the cluster in the background.
        exit_with: the id of a process whose exit stops the cluster.
        containers: the name by which clients in containers reach this machine.
        log_level: the least level of messages on stderr; None is warning, or info if detached.
        no_project_file: ignore `minikafka.toml`.
        command: the name at the start of messages.
    """

    brokers: int | None = None
    host: str | None = None
    port: int | tuple[int, ...] | None = None
    http_port: str | None = None
    topics: tuple[str, ...] = ()
    config: tuple[str, ...] = ()
    seed: int | None = None
    advertised_host: str | None = None
    http_host: str = "127.0.0.1"
    properties: str | None = None
    http_without_token: bool = False
    version: str | None = None
    import_from: tuple[str, ...] = ()
    http_allowed_hosts: tuple[str, ...] = ()
    security: str | None = None
    users: tuple[str, ...] = ()
    schema_registry: bool = False
    schema_registry_port: int | None = None
    input: tuple[str, ...] = ()
    defaults: str | None = None
    from_env: bool = False
    in_container: bool = False
    data: str | None = None
    racks: str | None = None
    voters: int | None = None
    controllers: int | None = None
    transport: str = "memory"
    detach: bool = False
    exit_with: int | None = None
    containers: str | None = None
    command: str = "minikafka up"
    log_level: str | None = None
    no_project_file: bool = False
    races: bool = False

    @property
    def listed_ports(self) -> tuple[int, ...]:
        """The port of each broker; empty unless `port` is a list."""
        return self.port if isinstance(self.port, tuple) else ()

    @property
    def first_port(self) -> int | None:
        """The port that `port` gives to the first broker."""
        return self.port[0] if isinstance(self.port, tuple) else self.port


class BrokerArguments(Struct, frozen=True):
    """Options of `minikafka broker`, as typed."""

    node_id: int | None = None
    voters: str | None = None
    listen: str | None = None
    broker_listen: str | None = None
    advertised_host: str | None = None
    data: str | None = None
    cluster_id: str | None = None
    config: tuple[str, ...] = ()
    properties: str | None = None
    version: str | None = None
    import_from: tuple[str, ...] = ()
    security: str | None = None
    users: tuple[str, ...] = ()
    from_env: bool = False
    log_level: str | None = None
    in_container: bool = False  # no option: `up --in-container` sets it


def flags_for_field(field: str) -> tuple[str, ...]:
    """Return the options that set a field."""
    return _SPELLINGS.get(field, ("--" + field.replace("_", "-"),))


class OptionDefinition(NamedTuple):
    """All that a parser needs to know about an option.

    Args:
        kind: `bool` for a flag, `int`, `str`, or `tuple` for a text that can be repeated.
        section: the title under which the help lists the option.
    """

    flags: tuple[str, ...]
    kind: type
    help: Help
    section: str

    def describe_exceeded_limit(self, number: int) -> str | None:
        """Return the limit that a number exceeds, such as "at least 1"; None if it is valid."""
        if self.help.least is not None and number < self.help.least:
            return f"at least {self.help.least}"
        if self.help.most is not None and number > self.help.most:
            return f"at most {self.help.most}"
        return None


def _define_options(
    options_class: type[Struct], sections: Mapping[str, Mapping[str, Help]]
) -> dict[str, OptionDefinition]:
    """Return the definition of each field that has a help, by the field's name."""
    kinds = {
        bool | None: bool,
        int | None: int,
        int | tuple[int, ...] | None: int,
        str | None: str,
        tuple[str, ...] | None: tuple,
    }
    annotations = get_annotations(options_class)
    return {
        name: OptionDefinition(flags_for_field(name), kinds[annotations[name] | None], text, title)
        for title, section in sections.items()
        for name, text in section.items()
    }


UP_OPTIONS = _define_options(UpOptions, UP_HELP)
RUN_OPTIONS = _define_options(UpOptions, RUN_HELP)
BROKER_OPTIONS = _define_options(BrokerArguments, BROKER_HELP)
