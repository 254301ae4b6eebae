"""The help for the options of `minikafka up`, `run` and `broker`.

Their names, types and defaults are those of the fields in `up_options.py`.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from inspect import Parameter, Signature
from typing import Annotated, Any, NamedTuple, TypeVar

import typer
from msgspec import Struct, structs

from minikafka.cli.up_options import BrokerArguments, UpOptions, spellings

S = TypeVar("S", bound=Struct)


class _Help(NamedTuple):
    text: str
    metavar: str | None = None
    least: int | None = None
    most: int | None = None


_UP = {
    "brokers": _Help(
        "Number of brokers. Default: 3, or as many as --data has or --from-env describes.",
        least=1,
    ),
    "host": _Help(
        "Address for Kafka clients; :: for all interfaces, IPv4 and IPv6. Default: 127.0.0.1."
    ),
    "port": _Help(
        "Port of the first broker; each further broker uses the next port. 0 picks free "
        "ports. Default: 9092.",
        least=0,
        most=65_535,
    ),
    "http_port": _Help(
        "Port of the HTTP API. Default of up: 8080, or a free port if 8080 is in use. Default "
        "of run: a free port.",
        "PORT|off",
    ),
    "http_host": _Help(
        "Address for the HTTP API. Set MINIKAFKA_HTTP_TOKEN to use one that other machines "
        "can reach."
    ),
    "http_allowed_hosts": _Help(
        "Host name under which clients and proxies reach the HTTP API, besides localhost and "
        "IP addresses; repeatable.",
        "NAME",
    ),
    "http_without_token": _Help(
        "Let other machines use the HTTP API without a token, for example in a container."
    ),
    "data": _Help(
        "Folder in which topics, groups and schemas stay for the next start. Default: they "
        "are in memory.",
        "DIR",
    ),
    "topics": _Help(
        "Topic to create; repeatable. Configs can follow: orders:3:cleanup.policy=compact.",
        "NAME[:PARTITIONS[:RF]]",
    ),
    "input": _Help(
        "Records that the topic has from the start: one value a line, or the lines of "
        "minikafka consume --format json; repeatable.",
        "TOPIC=@FILE",
    ),
    "config": _Help("Broker config under Kafka's name; repeatable.", "KEY=VALUE"),
    "properties": _Help(
        "Kafka's own server.properties. Other options replace its settings.", "FILE"
    ),
    "from_env": _Help(
        "Read broker configs from KAFKA_* and KAFKA_CFG_*, as the container images of Apache, "
        "Confluent and Bitnami do."
    ),
    "defaults": _Help(
        "kafka: every config has Kafka's default. Default: minikafka, with shorter times for "
        "groups and failovers.",
        "minikafka|kafka",
    ),
    "seed": _Help(
        "Seed of all ids and random choices. Default: other ids and choices in each run."
    ),
    "advertised_host": _Help(
        "Host name that clients connect to. Default: --host, or localhost if --host is "
        "0.0.0.0 or ::."
    ),
    "version": _Help(
        "Release of Apache Kafka to behave as, for example 3.9. Default: the newest one.",
        "RELEASE",
    ),
    "import_from": _Help(
        "Start with the topics in this log directory of Apache Kafka, or with a single "
        "partition, such as DIR/orders-0; repeatable. The files are only read.",
        "DIR",
    ),
    "security": _Help(
        "ssl, sasl_plaintext or sasl_ssl: security of the listener for clients. Saved as a "
        "file, the output has the settings for --command-config. Default: plaintext.",
        "PROTOCOL",
    ),
    "users": _Help("User for SASL; repeatable. Default: app=secret.", "NAME=PASSWORD"),
    "schema_registry": _Help(
        "Start a schema registry on port 8081, or a free port if 8081 is in use."
    ),
    "schema_registry_port": _Help(
        "Start a schema registry on this port; 0 picks a free port.",
        "PORT",
        least=0,
        most=65_535,
    ),
    "racks": _Help("The broker.rack of each broker.", "RACK,..."),
    "voters": _Help(
        "Number of voters of the metadata quorum. Default: 3, or 1 below 3 brokers."
    ),
    "transport": _Help("How the brokers reach each other.", "memory|tcp"),
}
_BROKER = {
    "node_id": _Help("Id of this broker; it votes if --voters has this id.", least=0),
    "voters": _Help(
        "The metadata quorum: the id and --broker-listen address of each voter. Give every "
        "broker the same list.",
        "ID@HOST:PORT,...",
    ),
    "listen": _Help(
        "Address for clients; port 0 picks a free port. Default: 127.0.0.1:9092.", "HOST:PORT"
    ),
    "broker_listen": _Help(
        "Address for other brokers. Default: a voter's address in --voters, otherwise a free "
        "port.",
        "HOST:PORT",
    ),
    "advertised_host": _Help(
        "Host name that clients connect to. Default: the host of --listen, or localhost if "
        "that is 0.0.0.0 or ::."
    ),
    "data": _Help(
        "Directory for the logs. Default: log.dirs in --properties. Without it they are in "
        "memory and end with the process: a restarted voter has lost its votes and the "
        "cluster's metadata.",
        "DIR",
    ),
    "cluster_id": _Help(
        "Id of the cluster. Default: the id stored in --data, or one derived from --voters."
    ),
    **{
        name: _UP[name]
        for name in (
            "config",
            "properties",
            "version",
            "import_from",
            "security",
            "users",
            "from_env",
        )
    },
}


def _options(kind: type[S], helps: Mapping[str, _Help]) -> Callable[..., S]:
    """Return a function for `with_options_of`, with an option for each field that has a help."""

    def options(**given: Any) -> S:
        values = {name: value for name, value in given.items() if value is not None}
        lists = {name: tuple(each) for name, each in values.items() if isinstance(each, list)}
        return kind(**values | lists)

    fields, parameters = {field.name: field for field in structs.fields(kind)}, []
    for name, (text, metavar, least, most) in helps.items():
        # `broker` had only `--set` at first, so its help keeps that spelling in front.
        flags = spellings(name)[::-1] if kind is BrokerArguments else spellings(name)
        option = typer.Option(*flags, metavar=metavar, help=text, min=least, max=most)
        field = fields[name]
        shown, default = (
            (list[str] | None, None) if field.default == () else (field.type, field.default)
        )
        annotation = Annotated[shown, option]  # type: ignore[valid-type]
        parameters.append(
            Parameter(name, Parameter.KEYWORD_ONLY, default=default, annotation=annotation)
        )
    vars(options)["__signature__"] = Signature(parameters)
    return options


cluster_options = _options(UpOptions, _UP)
broker_options = _options(BrokerArguments, _BROKER)
