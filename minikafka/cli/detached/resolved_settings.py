"""The settings of `minikafka up`, in a form in which two starts can be compared."""

import ast
import hashlib
import os
from collections.abc import Mapping
from contextlib import suppress

from msgspec.structs import asdict, replace

from minikafka.cli.arguments.parsing import parse_key_value_pairs, parse_topic
from minikafka.cli.discovery.start_request import StartRequest, input_file_path
from minikafka.cli.serving import up
from minikafka.cli.settings.broker_settings import merge_broker_config_sources
from minikafka.cli.settings.up_options import LOG_DIR_CONFIGS, flags_for_field
from minikafka.cli.terminal.log_output import parse_log_level
from minikafka.cluster.nodes.file_hosting import read_stored_cluster
from minikafka.core.base.cluster_variables import TOKEN_VARIABLE
from minikafka.core.config.names import is_broker_config
from minikafka.core.config.unused import configs_without_effect
from minikafka.harness.image_variables import parse_container_environment
from minikafka.harness.user_files import FILE_BYTES_MAX
from minikafka.system import expand_home
lazy from minikafka.cli.serving.container_clients import address_for_containers

_ADDITIONS = ("--topic ", "--input ")
"""Settings for which a restart can do nothing that the running cluster cannot do."""
_DEFAULTS = {"--controllers": "0", "--defaults": "minikafka", "--security": "plaintext"}
"""What these options mean if they are left out."""
_READ_BY_UP = ("--", TOKEN_VARIABLE, "config.providers.", "advertised.port")
"""Settings that have an effect although they are not broker configs."""


def resolve_settings(request: StartRequest) -> dict[str, str]:
    """Return what the options, files and variables amount to, by the names for messages.

    Raises:
        ValueError: an option or a file is invalid.
    """
    options = with_topics_of_environment(request).readable_options
    image = parse_container_environment(os.environ) if options.from_env else None
    config = merge_broker_config_sources(
        options.properties,
        parse_key_value_pairs("--config", options.config),
        has_address=options.host is not None or options.port is not None,
        has_security=bool(options.security),
        variables=image.config if image else None,
    )
    host, port = up.listener_address(options, config)
    if options.containers is not None:
        host = address_for_containers(options)  # Docker may have been started since
    log_level = parse_log_level(options.log_level)
    values = asdict(options) | {
        "host": host,
        "port": options.listed_ports or port,
        "brokers": options.brokers or up.default_broker_count(options, image),
        "data": options.data and os.path.realpath(expand_home(options.data)),
        "log_level": None if log_level == "info" else log_level,
        "users": sorted(options.users),
        "from_env": image and (image.cluster_id, sorted(image.users.items()), image.topics),
    }
    if options.data and (stored := read_stored_cluster(options.data)):
        values["voters"] = options.voters or len(stored.first_voters)
        values["controllers"] = options.controllers or len(stored.controllers)
    settings = {
        flags_for_field(name)[0]: str(value)
        for name, value in values.items()
        if name not in ("config", "properties", "topics", "input", "command", "no_project_file")
        and value not in (None, (), [])
        and value is not False
    }
    settings[TOKEN_VARIABLE] = os.environ.get(TOKEN_VARIABLE, "")
    for text in options.topics:
        spec = parse_topic(text)
        shape = spec.partitions, spec.replication_factor, sorted(spec.config.items())
        settings[topic_setting_name(text)] = str(shape)
    for typed, readable in zip(request.options.input, options.input, strict=True):
        settings[input_setting_name(typed)] = _hash_file(input_file_path(readable))
    return settings | config


def with_topics_of_environment(request: StartRequest) -> StartRequest:
    """Add a `--topic` for each topic of `KAFKA_CREATE_TOPICS`, because a running cluster has other variables."""
    options = request.options
    if not options.from_env:
        return request
    image = parse_container_environment(os.environ)
    brokers = options.brokers or up.default_broker_count(options, image)
    added = (
        f"{spec.name}:{spec.partitions}:{spec.replication_factor}"
        + "".join(f":{key}={value}" for key, value in spec.config.items())
        for spec in up.topics_from_environment(image, list(map(parse_topic, options.topics)), brokers)
    )
    return replace(request, options=replace(options, topics=(*options.topics, *added)))


def topic_setting_name(text: str) -> str:
    """Return the name under which `resolve_settings` lists a `--topic`."""
    return f"--topic {parse_topic(text).name}"


def input_setting_name(text: str) -> str:
    """Return the name under which `resolve_settings` lists an `--input`."""
    return f"--input {text}"


def _hash_file(path: str) -> str:
    with suppress(OSError), open(path, "rb") as file:
        return hashlib.sha256(file.read(FILE_BYTES_MAX)).hexdigest()
    return ""


def changed_settings(running: Mapping[str, str], wanted: Mapping[str, str]) -> list[str]:
    """Return the names of the settings that only a new start can apply."""
    return [
        name
        for name in {**running, **wanted}
        if not name.startswith(_ADDITIONS) and _has_effect(name) and _differs(name, running, wanted)
    ]


def edited_topics_and_inputs(running: Mapping[str, str], wanted: Mapping[str, str]) -> list[str]:
    """Return the names of each `--topic` and `--input` that both sides have, with different values."""
    return [name for name in running if name.startswith(_ADDITIONS) and wanted.get(name) not in (None, running[name])]


def _differs(name: str, running: Mapping[str, str], wanted: Mapping[str, str]) -> bool:
    """Compare a setting, which one side may state and the other may leave to its default."""
    if name == "--from-env" and name in running and name in wanted:
        # Its last part lists the topics, which count as `--topic`.
        return bool(ast.literal_eval(running[name])[:-1] != ast.literal_eval(wanted[name])[:-1])
    defaults = [_default_value(name, settings) for settings in (running, wanted)]
    values = [running.get(name, defaults[0]), wanted.get(name, defaults[1])]
    # The default number of voters follows from other settings, and the message names those.
    return values[0] != values[1] and not (name == "--voters" and values == defaults)


def _default_value(name: str, settings: Mapping[str, str]) -> str | None:
    if name == "--schema-registry" and "--schema-registry-port" in settings:
        return "True"
    if name == "--voters":
        controllers = int(settings.get("--controllers", 0))
        return str(controllers or (3 if int(settings["--brokers"]) >= 3 else 1))
    return _DEFAULTS.get(name)


def _has_effect(name: str) -> bool:
    if name.startswith(_READ_BY_UP):
        return True
    return is_broker_config(name) and not configs_without_effect([name]) and name not in LOG_DIR_CONFIGS
