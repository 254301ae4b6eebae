"""`minikafka up`: a cluster in the foreground."""

import asyncio
import contextlib
import errno
import os
import sys
import warnings
from collections.abc import Awaitable, Callable, Coroutine, Iterator, Mapping, Sequence
from functools import partial
from typing import Any, cast

from msgspec import Struct
from msgspec.structs import asdict, replace
lazy import psutil

from minikafka.broker.apis.registry import REGISTERED
from minikafka.broker.net.network import Transport
from minikafka.cli.arguments.parsing import TopicSpec, is_whole_number, parse_key_value_pairs, parse_topic
from minikafka.cli.serving.container_health import answer_health_checks
from minikafka.cli.serving.printed_login import PrintedLogin
from minikafka.cli.serving.up_quorum import report_quorum_difference, restore_lost_votes, voter_count
from minikafka.cli.settings.up_options import CONTAINER_VARIABLE, LOG_DIR_CONFIGS, OWN_DATA_DIRECTORY, UpOptions
from minikafka.cli.terminal.failures import CommandFailed, UsageFailed
from minikafka.cli.terminal.log_output import format_default_warnings, log_to_stderr, parse_log_level
from minikafka.cli.terminal.output import print_to_stderr
from minikafka.cli.terminal.running import (
    collect_garbage_after_restart,
    reduce_garbage_collection,
    run_until_signal,
    run_while_condition_holds,
)
from minikafka.cluster.cluster import AsyncCluster
from minikafka.cluster.importing.segment_files import ImportRefused
from minikafka.cluster.internals import brokers_of, schema_registry_of, security_of
from minikafka.cluster.nodes.hosting import DataDirectoryRefused
from minikafka.cluster.polling import cancel_and_wait
from minikafka.core.base.addresses import LISTENER_CONFIGS, check_host
from minikafka.core.base.cluster_variables import TOKEN_VARIABLE
from minikafka.core.base.words import escape_control_characters, format_count
from minikafka.core.config.keys import ConfigWarning
from minikafka.core.config.names import mistaken_configs
from minikafka.core.config.unused import configs_without_effect
from minikafka.core.config.values import BROKER_KEYS, ConfigError
from minikafka.core.wire.codec import preload_message_schemas
from minikafka.core.wire.versions import ApiKey
from minikafka.http.server import HttpServer
from minikafka.system import is_alive
lazy from minikafka.cli.discovery.port_owner import describe_port_owner
lazy from minikafka.cli.serving import container_clients
lazy from minikafka.cli.serving.container import start_from_container_environment
lazy from minikafka.cli.serving.container_clients import describe_opened_ports, registry_url_for_containers
lazy from minikafka.cli.serving.container_volumes import find_volume_for_logs
lazy from minikafka.cli.serving.installation import keep_code_in_memory
lazy from minikafka.cli.serving.stored_topic_notes import StoredTopicNotes
lazy from minikafka.cli.serving.up_topics import create_topics, read_declared_input
lazy from minikafka.cli.serving.without_docker import (
    avoid_used_unpublished_ports,
    forward_advertised_ports,
    min_brokers_for_replication,
    rewrite_listeners_for_localhost,
)
lazy from minikafka.cli.settings.broker_settings import (
    merge_broker_config_sources,
    read_container_settings,
    warn_about_unused_settings,
)
lazy from minikafka.cli.settings.loopback_listeners import keep_listeners_on_loopback
lazy from minikafka.cli.settings.typed_configs import refuse_harmful_typed_configs, refuse_unread_security_configs
lazy from minikafka.cluster.nodes.file_hosting import read_stored_cluster
lazy from minikafka.core.config.listeners import client_listeners
lazy from minikafka.harness.image_variables import ImageSettings
lazy from minikafka.schema_registry.registry_server import SchemaRegistryServer

BROKERS = 3
HOST = "127.0.0.1"
PORT = 9092
HTTP_PORT = 8080
REGISTRY_PORT = 8081
_FIRST_CLIENTS_S = 2.0
"""Work that is not urgent waits this long, so that it does not delay the first clients."""

# Versions that current clients send, by API; Produce and Fetch need no schemas.
_PRELOADED_VERSIONS: Mapping[ApiKey, Sequence[int]] = {
    ApiKey.API_VERSIONS: (3, 4, 0),
    ApiKey.METADATA: (13, 12, 5, 8, 10),
    ApiKey.LIST_OFFSETS: (7, 10, 3, 2),
    ApiKey.INIT_PRODUCER_ID: (4, 5),
    ApiKey.FIND_COORDINATOR: (2, 6, 1),
    ApiKey.CREATE_TOPICS: (4, 7),
    ApiKey.JOIN_GROUP: (5, 7),
    ApiKey.SYNC_GROUP: (3, 5),
    ApiKey.HEARTBEAT: (3, 4, 1),
    ApiKey.OFFSET_FETCH: (9, 8, 3),
    ApiKey.OFFSET_COMMIT: (9, 8, 3),
}


class StartedCluster(Struct, frozen=True):
    """A cluster that accepts clients, with the addresses of its servers; None if one is off.

    Args:
        token: the token of the HTTP API and the registry, if one of them needs it.
        console_url: it can contain the token, so only a terminal may show it.
    """

    cluster: AsyncCluster
    http_url: str | None
    registry_url: str | None
    login: PrintedLogin
    registry_url_for_containers: str | None = None
    token: str | None = None
    console_url: str | None = None


_Work = Callable[[StartedCluster], Awaitable[None]]


def run_cluster_until_signal(options: UpOptions, work: _Work) -> int:
    """Run a cluster until a signal; 0 after a controlled shutdown.

    Args:
        work: serves the started cluster; see `serve_in_foreground`.

    Raises:
        UsageFailed: an option or a config is invalid.
        CommandFailed: a port is in use, files cannot be imported, or a topic could not be created.
    """
    if options.in_container:
        return start_from_container_environment(options, partial(_run_in_foreground, work))
    if os.environ.get(CONTAINER_VARIABLE) and options.data is None:
        options = replace(options, data=find_volume_for_logs(options))
    return _run_in_foreground(work, options)


def _run_in_foreground(work: _Work, options: UpOptions) -> int:
    return run_until_signal(serve_cluster(options, work, typed=asdict(options)))


async def serve_in_foreground(started: StartedCluster) -> None:
    """Print the addresses of a cluster, and serve until the task is cancelled."""
    async with answer_health_checks(started.cluster):
        await _print_addresses_and_wait(started)


def serve_cluster(
    options: UpOptions,
    work: _Work,
    *,
    has_client: bool = False,
    before_start: Callable[[AsyncCluster], None] = lambda cluster: None,
    up_command: str | None = None,
    keep_notes: Callable[[StoredTopicNotes], None] = lambda notes: None,
    typed: Mapping[str, Any] = frozendict(),
) -> Coroutine[None, None, int]:
    """Check the options; return a coroutine that runs the cluster until `work` has ended.

    Args:
        has_client: `work` starts a client on this machine.
        before_start: gets the cluster before it listens on any port.
        up_command: the command line that has detached this cluster, which notes recommend.
        keep_notes: gets the object in which the start lists the topics and inputs that it leaves out.
        typed: the options on the command line, by field. The output shows only their passwords.

    Raises:
        UsageFailed: an option or a config is invalid.
        CommandFailed: files cannot be imported.
    """
    cluster, server, image, config = check_options(
        options, has_client=has_client, up_command=up_command, keep_notes=keep_notes
    )
    before_start(cluster)
    log_to_stderr(parse_log_level(options.log_level))

    async def serve() -> int:
        async with contextlib.AsyncExitStack() as stack:
            with _forget_failed_first_start(cluster, options):
                await start_cluster_or_fail_command(cluster, options, config.get("listeners"))
                stack.push_async_callback(cluster.close)
                if image and not options.in_container:
                    await stack.enter_async_context(forward_advertised_ports(cluster, options.command))
                if server is not None:
                    stack.push_async_callback(server.close)
                    await _listen_with_port_fallback(options, server)
            if problem := await restore_lost_votes(cluster, options.command):
                print_to_stderr(f"{options.command}: {problem}")
            report_quorum_difference(options, config, cluster)
            stored = brokers_of(cluster).cluster_id
            if image and image.cluster_id not in (None, stored):
                print_to_stderr(f"{options.command}: the cluster in {options.data} keeps its id {stored}")
            login = stack.enter_context(contextlib.closing(PrintedLogin(options.command, typed)))
            await _serve_http_while_work_runs(cluster, server, options, login, work)
        return 0

    if options.exit_with is None:
        return serve()
    return run_while_condition_holds(make_process_liveness_check(options.exit_with), serve())


def check_options(
    options: UpOptions,
    *,
    has_client: bool = False,
    up_command: str | None = None,
    keep_notes: Callable[[StoredTopicNotes], None] = lambda notes: None,
) -> tuple[AsyncCluster, HttpServer | None, ImageSettings | None, dict[str, str]]:
    """Return the cluster and its HTTP server, not yet started, with their variables and configs."""
    format_default_warnings()
    with translate_option_errors(options.command):
        specs = [parse_topic(text) for text in options.topics]
        _validate_host_options(options)
        parse_log_level(options.log_level)
        image, config = _load_settings(options, has_client=has_client)
        build = _build_cluster if options.containers is None else _build_cluster_for_containers
        cluster = build(options, config, image)
        if options.listed_ports:
            _assign_listed_ports(cluster, options.listed_ports)
        server = _build_http_server(cluster, options)
        specs += topics_from_environment(image, specs, len(cluster.brokers)) if image else []
        if specs or options.input:
            given = read_declared_input(cluster, options, specs)
            notes = StoredTopicNotes(cluster, options.command, up_command, options.topics)
            keep_notes(notes)
            brokers_of(cluster).before_clients = partial(create_topics, cluster, specs, given, notes)
    return cluster, server, image, config


@contextlib.contextmanager
def translate_option_errors(command: str) -> Iterator[None]:
    """Turn a refused folder into `CommandFailed`, and an invalid setting into `UsageFailed`."""
    try:
        yield
    except (ImportRefused, DataDirectoryRefused) as error:
        raise CommandFailed(command, str(error)) from error
    except (ConfigError, ValueError, ImportError) as error:
        raise UsageFailed(command, str(error)) from error


@contextlib.contextmanager
def _forget_failed_first_start(cluster: AsyncCluster, options: UpOptions) -> Iterator[None]:
    """Let a folder count as new until a start has succeeded, so that it fixes no settings."""
    with translate_option_errors(options.command):
        is_new = _stored_broker_count(options) is None
    try:
        yield
    except CommandFailed:
        files = brokers_of(cluster).files
        # Without a started broker, the folder may be locked by another cluster.
        if is_new and files is not None and brokers_of(cluster).starts and files.stored.runs == 1:
            files.stored.runs = 0
            with contextlib.suppress(DataDirectoryRefused):
                files.write_cluster_file()
        raise


def _validate_host_options(options: UpOptions) -> None:
    hosts = [
        ("--host", options.host or ""),
        ("--http-host", options.http_host),
        ("--advertised-host", options.advertised_host or ""),
        ("--containers", options.containers or ""),
        *(("--http-allowed-host", name) for name in options.http_allowed_hosts),
    ]
    for option, host in hosts:
        check_host(option, host)


def make_process_liveness_check(process_id: int) -> Callable[[], bool]:
    """Return a predicate that is not deceived by a later process with the same id."""
    try:
        return partial(is_alive, psutil.Process(process_id))
    except (psutil.Error, OverflowError) as error:
        message = f"--exit-with: there is no process {process_id}; give the id of a running process"
        raise UsageFailed("minikafka up", message) from error


def topics_from_environment(
    image: ImageSettings, explicit_topics: Sequence[TopicSpec], brokers: int
) -> list[TopicSpec]:
    """Return the topics of `KAFKA_CREATE_TOPICS` that no `--topic` replaces."""
    specs = [parse_topic(text, "KAFKA_CREATE_TOPICS") for text in image.topics]
    return [
        replace(spec, replication_factor=min(spec.replication_factor or brokers, brokers))
        for name, spec in {topic.name: topic for topic in specs}.items()
        if all(name != topic.name for topic in explicit_topics)
    ]


def listener_address(options: UpOptions, config: Mapping[str, str]) -> tuple[str | None, int | None]:
    """Return the host and the port of the first broker; None leaves them to `listeners`."""
    if "listeners" in config and not options.host:
        return None, options.first_port
    return options.host or HOST, PORT if options.first_port is None else options.first_port


def _build_cluster_for_containers(
    options: UpOptions, config: dict[str, str], image: ImageSettings | None
) -> AsyncCluster:
    port = container_clients.remove_configured_listeners(options, config) or PORT
    port = port if options.first_port is None else options.first_port
    listeners = container_clients.listener_configs(options, config, port)
    brokers = options.brokers or default_broker_count(options, image)
    others = replace(options, brokers=brokers, host=None, port=None, security=None)
    cluster = _build_cluster(others, {**config, **listeners}, image)
    container_clients.open_ports_to_containers(cluster)
    return cluster


def _build_cluster(options: UpOptions, config: Mapping[str, str], image: ImageSettings | None) -> AsyncCluster:
    listens = "listeners" in config
    host, port = listener_address(options, config)
    users = parse_key_value_pairs("--user", options.users, "NAME=PASSWORD")
    if users and not (options.security or listens):
        raise ValueError("--user needs a listener with SASL: add --security sasl_plaintext")
    registry = options.schema_registry_port
    if registry is None and options.schema_registry:
        registry = REGISTRY_PORT
    brokers = options.brokers or default_broker_count(options, image)
    mistaken = mistaken_configs(config)  # of a file or a variable, with which Kafka starts too
    with warnings.catch_warnings(record=True) as caught:
        warnings.simplefilter("always", ConfigWarning)
        # `_load_settings` has listed the unknown configs.
        warnings.filterwarnings("ignore", "Kafka does not know", ConfigWarning)
        cluster = AsyncCluster(
            brokers,
            {name: text for name, text in config.items() if name not in mistaken},
            host=host,
            port=port,
            seed=options.seed,
            advertised_host=options.advertised_host,
            version=options.version,
            import_from=options.import_from or None,
            security=options.security,
            users=users or (image.users if image else None) or None,
            defaults=options.defaults,
            races=options.races,
            schema_registry=False if registry is None else registry,
            hosts=() if registry is None else options.http_allowed_hosts,
            data=options.data,
            racks=None if options.racks is None else options.racks.split(","),
            voters=voter_count(options, config, brokers),
            controllers=options.controllers or 0,
            transport=cast("Transport", options.transport),
        )
    schema_registry_of(cluster).token = os.environ.get(TOKEN_VARIABLE) or None
    if unread := security_of(cluster).unread_configs:
        refuse_unread_security_configs(parse_key_value_pairs("--config", options.config), unread)
    schema_registry_of(cluster).listen = partial(_listen_with_port_fallback, options)
    for warning in caught:
        print_to_stderr(f"{options.command}: {escape_control_characters(str(warning.message))}")
    if listens and (host, port) != (None, None):
        _warn_about_replaced_listeners(cluster, options.command)
    if image and image.cluster_id:
        brokers_of(cluster).cluster_id = image.cluster_id
    return cluster


def _assign_listed_ports(cluster: AsyncCluster, ports: Sequence[int]) -> None:
    if len(ports) != len(cluster.brokers):
        raise ValueError(
            f"the project file lists {format_count(len(ports), 'port')}, but the cluster starts with "
            f"{format_count(len(cluster.brokers), 'broker')}; list one port for each broker, or add --port {ports[0]}"
        )
    brokers = brokers_of(cluster)
    brokers.listeners = brokers.listeners.with_ports(ports)


def _warn_about_replaced_listeners(cluster: AsyncCluster, command: str) -> None:
    brokers = brokers_of(cluster)
    kept = [listener.name for listener in brokers.listeners.first]
    for listener in client_listeners(brokers.configs[cluster.brokers[0]].explicit, HOST):
        if listener.name not in kept:
            print_to_stderr(f"{command}: --host and --port leave only one listener, so {listener.name} is not opened")


def _stored_broker_count(options: UpOptions) -> int | None:
    """Return the number of first brokers in `--data`; None if no cluster has run there."""
    if not options.data:
        return None
    stored = read_stored_cluster(options.data)
    return len(stored.first_brokers) if stored is not None and stored.runs else None


def default_broker_count(options: UpOptions, image: ImageSettings | None) -> int:
    """Return the number of brokers without `--brokers`."""
    if stored := _stored_broker_count(options):
        return stored
    if options.racks:
        return len(options.racks.split(","))
    if options.listed_ports:
        return len(options.listed_ports)
    # A volume at the directory of another image belongs to a single broker.
    if not image or not (image.config or (options.in_container and options.data not in (None, OWN_DATA_DIRECTORY))):
        return BROKERS
    # A compose file publishes only the ports of the brokers that it has.
    return max(1, len(image.voters), 1 if options.in_container else min_brokers_for_replication(image.config))


def refuse_harmful_configs(options: UpOptions) -> None:
    """Raise ValueError if a config of the options is unknown, or names a folder that would stay empty."""
    if options.config:
        names = list(parse_key_value_pairs("--config", options.config))
        # `rewrite_listeners_for_localhost` reads this config of Kafka 2.
        names = [name for name in names if not (options.from_env and name == "advertised.port")]
        refuse_harmful_typed_configs(names, options.version, has_data=options.data is not None)


def _load_settings(options: UpOptions, *, has_client: bool) -> tuple[ImageSettings | None, dict[str, str]]:
    """Return the settings of `--from-env`, and all configs; list those without effect."""
    typed = parse_key_value_pairs("--config", options.config)
    refuse_harmful_configs(options)
    plain = all(name in BROKER_KEYS and name not in (*LISTENER_CONFIGS, *LOG_DIR_CONFIGS) for name in typed)
    is_given = options.properties or options.from_env or "KAFKA_OPTS" in os.environ
    if plain and not is_given and not configs_without_effect(typed):
        return None, typed
    image = read_container_settings(options.command) if options.from_env else None
    config = merge_broker_config_sources(
        options.properties,
        typed,
        has_address=options.host is not None or options.port is not None,
        has_security=bool(options.security),
        variables=image.config if image else None,
    )
    if not options.in_container and options.host is None and options.containers is None:
        keep_listeners_on_loopback(config, typed, options.advertised_host)
    if image and not options.in_container:
        brokers = options.brokers or default_broker_count(options, image)
        rewrite_listeners_for_localhost(config, options, has_client=has_client, brokers=brokers)
        avoid_used_unpublished_ports(config, options, brokers)
    ignored = [name for name in LOG_DIR_CONFIGS if config.get(name, options.data) != options.data]
    warn_about_unused_settings(options.command, config, [*ignored, *(image.without_effect if image else ())])
    return image, config


async def _serve_http_while_work_runs(
    cluster: AsyncCluster, server: HttpServer | None, options: UpOptions, login: PrintedLogin, work: _Work
) -> None:
    reduce_garbage_collection()
    brokers = brokers_of(cluster)
    brokers.events.expects_failures = True  # other programs reassign, time out and retry
    if brokers.watch is not None:
        brokers.watch.close()  # no application shares this loop, and the probes would keep an idle process busy
    cluster.on_fault.append(collect_garbage_after_restart)
    has_registry = options.schema_registry or options.schema_registry_port is not None
    registry_url = cluster.schema_registry_url if has_registry else None
    for_containers = None
    if options.containers is not None:
        print_to_stderr(f"{options.command}: {describe_opened_ports(cluster, options)}")
        for_containers = registry_url and registry_url_for_containers(options.containers, registry_url)
    loading = asyncio.create_task(_preload_request_handlers(server))
    try:
        started = StartedCluster(cluster, None, registry_url, login, for_containers, schema_registry_of(cluster).token)
        if server is not None:
            started = replace(started, http_url=server.url, token=server.token, console_url=server.console_url)
        await work(started)
    finally:
        await cancel_and_wait(loading)


async def _print_addresses_and_wait(started: StartedCluster) -> None:
    """Print the addresses, and wait until the task is cancelled or the data is deleted."""
    # One write: a reader of the first line can also read the others at once.
    sys.stdout.write(format_connection_properties(started))
    sys.stdout.flush()
    if started.console_url is not None and sys.stderr.isatty():
        print_to_stderr(f"The console is at {started.console_url}")
    await asyncio.sleep(_FIRST_CLIENTS_S)
    # If no file descriptor is free, or the package is gone already, modules are loaded on use.
    with contextlib.suppress(OSError, ImportError):
        keep_code_in_memory(has_console=started.http_url is not None, has_registry=started.registry_url is not None)
    await _wait_until_data_is_deleted(started.cluster)


def format_connection_properties(started: StartedCluster) -> str:
    """Return the output of `minikafka up`, which is also a properties file for clients."""
    cluster = started.cluster
    lines = f"bootstrap.servers={cluster.bootstrap_servers}\nhttp={started.http_url or 'off'}\n"
    if started.registry_url is not None:
        lines += f"schema.registry.url={started.registry_url}\n"
    if len(cluster.listeners) > 1 or security_of(cluster).is_secured:
        for name in cluster.listeners[1:]:
            lines += f"bootstrap.servers.{name}={cluster.addresses(name)}\n"
        if started.registry_url_for_containers is not None:
            lines += f"schema.registry.url.CONTAINERS={started.registry_url_for_containers}\n"
        lines += started.login.format(security_of(cluster).connection_details())
    return lines


async def _wait_until_data_is_deleted(cluster: AsyncCluster) -> None:
    """Wait until the task is cancelled; raise `CommandFailed` if the data folder disappears."""
    files = brokers_of(cluster).files
    await (asyncio.Event() if files is None else files.deleted).wait()
    raise CommandFailed("minikafka up", "the cluster has stopped, because its folder is gone")


async def start_cluster_or_fail_command(cluster: AsyncCluster, options: UpOptions, listeners: str | None) -> None:
    """Start the cluster; raise `CommandFailed` with the fix if that fails."""
    try:
        await cluster.start()
    except (ConfigError, ImportError) as error:
        raise UsageFailed(options.command, str(error)) from error
    except TimeoutError as error:
        raise CommandFailed(options.command, f"a broker did not start in time: {error}") from error
    except OSError as error:
        message = _describe_listen_error(error, options, listeners, cluster)
        if error.errno == errno.EADDRINUSE:
            configured = map(brokers_of(cluster).listeners.for_broker, cluster.brokers)
            message += _describe_port_owner(*(listener.port for own in configured for listener in own))
        raise CommandFailed(options.command, message) from error
    except (ImportRefused, DataDirectoryRefused) as error:
        raise CommandFailed(options.command, str(error)) from error


def _build_http_server(cluster: AsyncCluster, options: UpOptions) -> HttpServer | None:
    text = str(HTTP_PORT) if options.http_port is None else options.http_port.strip().lower()
    if text == "off":
        return None
    if not (is_whole_number(text) and int(text) < 65_536):
        raise ValueError(f"--http-port must be a port (0 to 65535) or off, not {text!r}")
    token = os.environ.get(TOKEN_VARIABLE)
    advertised = () if options.advertised_host is None else (options.advertised_host,)
    # The image has one command for all variables, so there the option applies only if they ask for no login.
    is_overruled = options.in_container and security_of(cluster).requires_login
    return HttpServer(
        cluster,
        host=options.http_host,
        port=int(text),
        token=token,
        hosts=(*advertised, *options.http_allowed_hosts),
        without_token=options.http_without_token and not is_overruled,
    )


async def _listen_with_port_fallback(options: UpOptions, server: HttpServer | SchemaRegistryServer) -> None:
    """Start the HTTP API or the registry; if its default port is in use, take a free one."""
    what, option, host, given, default = (
        ("the HTTP API", "--http-port", options.http_host, options.http_port, HTTP_PORT)
        if isinstance(server, HttpServer)
        else (
            "the schema registry", "--schema-registry-port", options.host or HOST,
            options.schema_registry_port, REGISTRY_PORT,
        )
    )  # fmt: skip
    try:
        try:
            await server.start()
        except OSError as error:
            if error.errno != errno.EADDRINUSE or given is not None:
                raise
            message = f"port {default} is in use; {what} uses a free port"
            print_to_stderr(f"{options.command}: {message}{_describe_port_owner(default)}")
            await server.start(port=0)
    except OSError as error:
        reason = error.strerror or error
        if error.errno == errno.EADDRINUSE:
            reason = f"port {given} is in use; {option} 0 picks a free port"
            reason += _describe_port_owner(int(given or default))
        message = f"cannot start {what} on {host}: {reason}"
        raise CommandFailed(options.command, message) from error


async def _preload_request_handlers(server: HttpServer | None) -> None:
    """Load the handlers and schemas of the first requests; let other tasks run in between."""
    # Without free file descriptors, modules are loaded when a client needs them.
    with contextlib.suppress(OSError):
        for key in (ApiKey.PRODUCE, *_PRELOADED_VERSIONS):
            REGISTERED[key]
            await asyncio.sleep(0)
        for key, versions in _PRELOADED_VERSIONS.items():
            for version in versions:
                preload_message_schemas([(key, version)])
                await asyncio.sleep(0)
        if server is not None:
            await server.preload()


def _describe_port_owner(*ports: int) -> str:
    return describe_port_owner(ports)


def _describe_listen_error(error: OSError, options: UpOptions, listeners: str | None, cluster: AsyncCluster) -> str:
    host = options.host or HOST
    port = brokers_of(cluster).listeners.first[0].port
    brokers = len(cluster.brokers)
    if listeners and options.host is None and options.port is None:
        fix = "--port N replaces them with one on this machine, and --port 0 picks free ports"
        return f"cannot listen on {listeners}: {error.strerror or error}; {fix}"
    if error.errno != errno.EADDRINUSE:
        return f"cannot listen on {host}: {error.strerror or error}"
    last = port + brokers - 1
    ports = f"port {last}" if brokers == 1 else f"a port from {port} to {last}"
    if len(options.listed_ports) > 1:
        ports = f"one of the ports {', '.join(map(str, options.listed_ports))}"
    if options.containers is not None:
        ports += ", or one of the ports for containers,"
    return f"cannot listen on {host}: {ports} is in use; --port 0 picks free ports"
