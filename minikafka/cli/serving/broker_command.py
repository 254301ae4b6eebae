"""`minikafka broker`: one broker of a cluster that has one process per broker."""

import asyncio
import contextlib
import errno
import os
import re
import sys
from collections.abc import Mapping
from dataclasses import replace
from pathlib import Path
from typing import Any

from msgspec.structs import asdict

from minikafka.cli.arguments.parsing import is_whole_number, parse_address, parse_key_value_pairs, parse_voters
from minikafka.cli.serving.printed_login import PrintedLogin
from minikafka.cli.settings.broker_settings import (
    merge_broker_config_sources,
    read_container_settings,
    show_warnings,
    warn_about_unused_settings,
)
from minikafka.cli.settings.loopback_listeners import keep_listeners_on_loopback
from minikafka.cli.settings.typed_configs import refuse_harmful_typed_configs, refuse_unread_security_configs
from minikafka.cli.settings.up_options import CONTAINER_VARIABLE, BrokerArguments
from minikafka.cli.terminal.failures import CommandFailed, UsageFailed, translate_errors
from minikafka.cli.terminal.log_output import log_to_stderr, parse_log_level
from minikafka.cli.terminal.output import print_to_stderr
from minikafka.cli.terminal.running import reduce_garbage_collection, run_until_signal
from minikafka.cluster.cluster_config import first_broker_id, resolve_config_providers
from minikafka.cluster.importing.segment_files import ImportRefused
from minikafka.cluster.listeners.cluster_listeners import override_listener_address, parse_security_protocol
from minikafka.cluster.nodes.hosting import DataDirectoryRefused
from minikafka.cluster.standalone import Address, StandaloneBroker, StandaloneOptions, StandaloneSecurity
from minikafka.core.base.addresses import ClientListener, check_host, format_host_port
from minikafka.core.base.errors import KafkaError, QuorumDataLost
from minikafka.core.config.listeners import client_listeners, controller_listener, secured_controller_listener
from minikafka.core.config.own import REGISTERS
from minikafka.core.config.values import NEWEST_RELEASE, BrokerConfig, ConfigError
from minikafka.core.log.fail_stop import is_storage_error
from minikafka.core.wire.releases import normalize_kafka_version
from minikafka.system import WAKING_SIGNALS, expand_home, install_signal_handlers
lazy from minikafka.cli.serving.container_volumes import find_volume_for_logs
lazy from minikafka.cluster.client.voter_discovery import find_voters

COMMAND = "minikafka broker"
HOST = "127.0.0.1"
PORT = 9092
_NODE_ID_CONFIGS = ("node.id", "broker.id")
SOLE_VOTER = ("127.0.0.1", 9193)
"""The address of a broker whose variables name no voters, as in a cluster with ZooKeeper."""
TIMEOUT_S = 3.0
"""Time until a broker that has not found its controller prints a note."""


def run_broker(arguments: BrokerArguments) -> int:
    """Run one broker until a signal; 0 after a controlled shutdown.

    Raises:
        UsageFailed: an option or a config is invalid.
        CommandFailed: a port or the data directory cannot be used, files cannot be imported, the
            broker could not join the cluster, or its disk failed.
    """
    try:
        log_to_stderr(parse_log_level(arguments.log_level))
        options = _resolve_options(arguments)
        servers = _bootstrap_servers(options)
    except ValueError as error:
        raise UsageFailed(COMMAND, str(error)) from error
    with contextlib.closing(PrintedLogin(COMMAND, asdict(arguments))) as login:
        serving = _serve_broker_until_stopped(options, servers, arguments, login)
        return run_until_signal(serving, exit_on_second_signal=True)


def _resolve_options(arguments: BrokerArguments) -> StandaloneOptions:
    if arguments.data == "":
        raise ValueError("--data must not be empty; leave it out to keep the logs in memory")
    if arguments.data is not None and Path(arguments.data).is_file():
        raise ValueError(f"--data must be a directory, not the file {arguments.data}")
    if arguments.cluster_id is not None and not arguments.cluster_id.strip():
        raise ValueError("--cluster-id must not be empty")
    check_host("--advertised-host", arguments.advertised_host or "")
    image = read_container_settings(COMMAND) if arguments.from_env else None
    typed = parse_key_value_pairs("--config", arguments.config)
    config = merge_broker_config_sources(
        arguments.properties,
        typed,
        has_address=arguments.listen is not None,
        has_security=arguments.security is not None,
        variables=image.config if image else None,
    )
    config = resolve_config_providers(config)
    node_id = _resolve_node_id(arguments, config)
    broker_listen = arguments.broker_listen
    data = arguments.data or _resolve_data(arguments, config, typed)
    refuse_harmful_typed_configs(typed, arguments.version, has_data=bool(data))
    unused = list(image.without_effect) if image else []
    if image and image.topics:
        unused.append("KAFKA_CREATE_TOPICS")
    warn_about_unused_settings(COMMAND, config, unused)
    if arguments.from_env and config.get("process.roles", "").strip() == "controller":
        # Clients could not reach it: a compose file publishes no port of a controller.
        config.setdefault(REGISTERS, "false")
    users = parse_key_value_pairs("--user", arguments.users, "NAME=PASSWORD")
    voters = _resolve_voters(arguments, config, node_id)
    show_warnings(COMMAND, _describe_role_differences(config, is_voter=node_id in voters))
    if arguments.listen is None and not arguments.in_container:
        servers = config.get("controller.quorum.bootstrap.servers", "").replace(",", " ").split()
        peers = voters.values() or [parse_address("controller.quorum.bootstrap.servers", text) for text in servers]
        keep_listeners_on_loopback(config, typed, arguments.advertised_host, [host for host, _ in peers])
    configured = controller_listener(config)
    if arguments.listen is not None and configured == ("", 0):
        # The option has replaced the addresses of the file.
        configured = None
    return StandaloneOptions(
        node_id,
        voters,
        broker_listen=configured if broker_listen is None else parse_address("--broker-listen", broker_listen),
        data=Path(expand_home(data)) if data else None,
        cluster_id=arguments.cluster_id or (image.cluster_id if image else None),
        config={name: text for name, text in config.items() if name not in _NODE_ID_CONFIGS},
        listeners=_resolve_listeners(arguments, config),
        release=NEWEST_RELEASE if arguments.version is None else normalize_kafka_version(arguments.version),
        import_from=tuple(Path(expand_home(path)) for path in arguments.import_from),
        users=users or (image.users if image else None) or None,
    )


def _resolve_data(arguments: BrokerArguments, config: Mapping[str, str], typed: Mapping[str, str]) -> str:
    """Return the data directory without `--data`; an empty text keeps the logs in memory."""
    named = (config.get("log.dirs") or config.get("log.dir") or "").split(",")[0].strip()
    if os.environ.get(CONTAINER_VARIABLE) and typed.keys().isdisjoint(("log.dirs", "log.dir")):
        return find_volume_for_logs(arguments, config) or named
    return named


def _describe_role_differences(config: Mapping[str, str], *, is_voter: bool) -> list[str]:
    """Return a note if this node has a role that `process.roles` does not give it."""
    role = config.get("process.roles", "").strip()
    if role == "controller" and REGISTERS not in config:
        fix = f"add --config {REGISTERS}=false for a dedicated controller"
        return [f"despite process.roles=controller, this node also hosts partitions; {fix}"]
    if role == "broker" and is_voter:
        return ["despite process.roles=broker, this node votes, because the voters include its id"]
    return []


def _resolve_node_id(arguments: BrokerArguments, config: Mapping[str, str]) -> int:
    text = config.get("node.id") or config.get("broker.id") or ""
    if arguments.node_id is not None:
        return arguments.node_id
    if arguments.from_env:
        return first_broker_id(config)
    if not is_whole_number(text):
        raise ValueError("--node-id is missing; give it, or --properties FILE with node.id")
    return int(text)


def _resolve_listeners(arguments: BrokerArguments, config: Mapping[str, str]) -> tuple[ClientListener, ...]:
    """Return the listeners for clients."""
    configured = client_listeners(config, arguments.advertised_host)
    if arguments.listen is None and configured and "listeners" in config:
        if arguments.security is not None:
            raise ValueError(
                "give --security or the config listeners, not both: listener.security.protocol.map "
                "sets the protocol of each listener"
            )
        return configured
    # A dedicated controller of Kafka has no listener for clients.
    port = 0 if "listeners" in config else PORT
    address = parse_address("--listen", arguments.listen or f"{HOST}:{port}")
    link = secured_controller_listener(config, address[0])
    if link is not None and "listeners" in config and not configured and arguments.security is None:
        # The listener that it gets here must not be a way around its TLS and SASL.
        configured = (link,)
    protocol = parse_security_protocol(arguments.security)
    return override_listener_address(*address, configured, arguments.advertised_host, protocol)


def _resolve_voters(arguments: BrokerArguments, config: Mapping[str, str], node_id: int) -> dict[int, Address]:
    """Return the voters that are given; none if a running controller has to name them."""
    text = arguments.voters or config.get("controller.quorum.voters")
    if text:
        return parse_voters(text)
    servers = config.get("controller.quorum.bootstrap.servers", "").split(",")
    alone = "controller" in config.get("process.roles", "controller")
    if arguments.from_env and alone and servers == [""]:
        given = arguments.broker_listen and parse_address("--broker-listen", arguments.broker_listen)
        return {node_id: given or SOLE_VOTER}
    if not alone or servers == [""]:
        return {}
    if len(servers) > 1:
        raise ValueError(
            "controller.quorum.bootstrap.servers has no ids, which several controllers need; "
            "give controller.quorum.voters or --voters ID@HOST:PORT,... instead"
        )
    return parse_voters(f"{node_id}@{servers[0].strip()}")


def _bootstrap_servers(options: StandaloneOptions) -> list[Address]:
    """Return the servers to ask for the voters, or an empty list if the voters are given."""
    text = options.config.get("controller.quorum.bootstrap.servers", "")
    if options.voters:
        return []
    if not text.strip():
        raise ValueError("--voters is missing; give it, or --properties FILE with controller.quorum.voters")
    name = "controller.quorum.bootstrap.servers"
    return [parse_address(name, server) for server in text.split(",") if server.strip()]


async def _discover_voters(options: StandaloneOptions, servers: list[Address]) -> StandaloneOptions:
    """Return the options with the voters that one of the servers names."""
    config = BrokerConfig.parse(options.node_id, options.config)
    timeout_s = config.initial_broker_registration_timeout_ms / 1000
    with contextlib.closing(StandaloneSecurity(options)) as security:
        cluster = security.cluster
        if cluster and cluster.link and cluster.has_generated_keystore(cluster.link) and not options.cluster_id:
            raise ConfigError(
                "the controller listener has no keystore, and brokers share the certificates of "
                "minikafka by their voters: give --voters, --cluster-id or ssl.keystore.location"
            )
        connect = () if security.opener is None else (security.opener.connect,)
        try:
            return replace(options, voters=await find_voters(servers, timeout_s, *connect))
        except TimeoutError as error:
            raise CommandFailed(COMMAND, str(error)) from error


async def _serve_broker_until_stopped(
    options: StandaloneOptions, servers: list[Address], arguments: BrokerArguments, login: PrintedLogin
) -> int:
    try:
        options = await _discover_voters(options, servers) if servers else options
        running = StandaloneBroker(options)
    except (DataDirectoryRefused, ImportRefused) as error:
        raise CommandFailed(COMMAND, str(error)) from error
    except (ValueError, ImportError) as error:
        raise UsageFailed(COMMAND, str(error)) from error
    except OSError as error:
        message = f"cannot use the directory {options.data}: {error.strerror or error}"
        raise CommandFailed(COMMAND, message) from error
    _install_fatal_error_handler(running)
    try:
        if running.security.cluster is not None:
            with translate_errors(COMMAND):
                typed = parse_key_value_pairs("--config", arguments.config)
                refuse_unread_security_configs(typed, running.security.cluster.unread_configs)
        show_warnings(COMMAND, running.security.warnings)
        await _start_broker_and_wait_until_ready(running)
        install_signal_handlers(asyncio.get_running_loop(), lambda _: running.node.on_wake(), WAKING_SIGNALS)
        reduce_garbage_collection()
        sys.stdout.write(_format_ready_message(running, login))
        sys.stdout.flush()
        try:
            await running.failed
        except OSError as error:
            message = f"cannot use {options.data}: {error.strerror or error}"
            raise CommandFailed(COMMAND, message) from error
    finally:
        await running.stop()
    return 0


def _install_fatal_error_handler(running: StandaloneBroker) -> None:
    """Keep the event loop from printing tracebacks for the two failures that halt a broker."""
    loop = asyncio.get_running_loop()
    report = loop.get_exception_handler() or type(loop).default_exception_handler

    def handle_loop_exception(loop: asyncio.AbstractEventLoop, context: dict[str, Any]) -> None:
        error = context.get("exception")
        if isinstance(error, QuorumDataLost):
            # No orderly stop: it would follow the decisions of that controller.
            print_to_stderr(
                f"{COMMAND}: {error}, so other voters have lost their data. Restore their data "
                "directories before you start this broker again, or it can lose its topics"
            )
            running.security.close()
            os._exit(1)
        # Each part that uses the failed disk raises this; `_serve_broker_until_stopped` names the cause once.
        if not (is_storage_error(error) and running.failed.done()):
            report(loop, context)

    loop.set_exception_handler(handle_loop_exception)


def _format_ready_message(running: StandaloneBroker, login: PrintedLogin) -> str:
    if not running.node.config.broker_registration_enable:
        return f"controller={running.options.node_id}\n"
    _, *others = running.node.addresses.items()
    lines = [f"bootstrap.servers.{name}={address}\n" for name, address in others]
    lines.append(login.format(running.connection_details))
    return f"bootstrap.servers={running.address}\n{''.join(lines)}"


async def _start_broker_and_wait_until_ready(running: StandaloneBroker) -> None:
    try:
        await running.start()
    except DataDirectoryRefused as error:
        raise CommandFailed(COMMAND, str(error)) from error
    except OSError as error:
        raise CommandFailed(COMMAND, _describe_listen_error(error)) from error
    except (ValueError, ImportError) as error:
        # The voters form no valid quorum, or a keystore or a key set cannot be read.
        raise UsageFailed(COMMAND, str(error)) from error
    note = asyncio.get_running_loop().call_later(TIMEOUT_S, _explain_slow_start, running)
    try:
        await running.ready()
    except (TimeoutError, DataDirectoryRefused, KafkaError) as error:
        raise CommandFailed(COMMAND, str(error)) from error
    except OSError as error:
        raise CommandFailed(COMMAND, _describe_listen_error(error)) from error
    finally:
        note.cancel()


def _describe_listen_error(error: OSError) -> str:
    """Return the problem and the fix; asyncio's own message has the address as a tuple."""
    reason = error.strerror or str(error)
    address = re.search(r"\('([^']+)', (\d+)", reason)
    if error.errno != errno.EADDRINUSE or address is None:
        return f"cannot listen: {reason}"
    host_and_port = format_host_port(address[1], int(address[2]))
    return f"cannot listen: {host_and_port} is in use; stop the process that uses it, or choose another port"


def _explain_slow_start(running: StandaloneBroker) -> None:
    node = running.options.node_id
    voters = ",".join(f"{voter}@{host}:{port}" for voter, (host, port) in running.options.voters.items())
    reason = f"no controller found yet among the voters {voters}{running.registration_problem}"
    if running.node.broker.lifecycle.is_duplicate:
        timeout_s = running.node.config.broker_session_timeout_ms / 1000
        reason = (
            f"another process is registered as broker {node}. If that process has exited, its "
            f"session ends within {timeout_s:g} s, and this broker starts then"
        )
    with contextlib.suppress(OSError):
        print_to_stderr(f"{COMMAND}: {reason}")
