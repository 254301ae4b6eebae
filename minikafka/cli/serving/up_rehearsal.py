"""Finds out whether a start would fail, while the cluster that it replaces is still running."""

import asyncio
import errno
import io
from collections.abc import Collection, Iterator, Mapping
from contextlib import redirect_stderr
from glob import escape
from pathlib import Path

from msgspec.structs import replace

from minikafka.broker.net.listening import bind_sockets, is_this_machine
from minikafka.cli.arguments.parsing import is_whole_number, parse_topic
from minikafka.cli.discovery.port_owner import describe_port_owner
from minikafka.cli.serving import up
from minikafka.cli.settings.up_options import UpOptions
from minikafka.cli.terminal.failures import CommandFailed
from minikafka.cluster.cluster import AsyncCluster
from minikafka.cluster.internals import brokers_of, schema_registry_of, security_of
from minikafka.cluster.nodes.file_hosting import read_stored_cluster, require_broker_folders_and_logs
from minikafka.cluster.nodes.retention_note import RetentionNote
from minikafka.cluster.security.protection_note import ProtectionNote
from minikafka.system import expand_home


def rehearse_restart(options: UpOptions, own_ports: Collection[int]) -> None:
    """Raise the error with which a start from `--data` would fail, as far as it can be foreseen.

    Args:
        own_ports: the ports that the running cluster will release.
    """
    folder = Path(expand_home(str(options.data)))
    with redirect_stderr(io.StringIO()), up.translate_option_errors(options.command):  # the start repeats the warnings
        stored = read_stored_cluster(folder)
        if stored is None:
            return
        require_broker_folders_and_logs(folder, stored)
        cluster, _, _, config = up.check_options(options)
        explicit = brokers_of(cluster).configs[cluster.brokers[0]].explicit
        ProtectionNote(folder, explicit, security_of(cluster).of_listeners, is_new=False)
        RetentionNote(folder, brokers_of(cluster).given, is_new=False)
        if options.exit_with is not None:
            up.make_process_liveness_check(options.exit_with)
        _check_ports(options, list(_needed_ports(cluster, options, config, stored.racks)), own_ports)
        brokers = len(cluster.brokers) if options.racks else max(len(cluster.brokers), len(stored.racks))
        asyncio.run(_start_in_memory(replace(_without_stored_topics(options, folder), brokers=brokers)))


def _needed_ports(
    cluster: AsyncCluster, options: UpOptions, config: Mapping[str, str], broker_ids: Collection[int]
) -> Iterator[tuple[str, str, int]]:
    """Yield the user, the host and the port of each server that cannot move to another port."""
    # `avoid_used_unpublished_ports` moves the listeners of a Compose file that only containers would use.
    is_from_compose = options.from_env and "listeners" in config and options.containers is None
    for broker in broker_ids:
        for listener in brokers_of(cluster).listeners.for_broker(broker):
            advertised = listener.advertised_listener
            if not is_from_compose or (advertised.port == listener.port and is_this_machine(advertised.host)):
                yield f"broker {broker}", listener.host, listener.port
    if is_whole_number((options.http_port or "").strip()):
        yield "the HTTP API", options.http_host, int(str(options.http_port))
    if options.schema_registry_port:
        for host in schema_registry_of(cluster).addresses:
            yield "the schema registry", host, options.schema_registry_port


def _check_ports(options: UpOptions, needed: list[tuple[str, str, int]], own_ports: Collection[int]) -> None:
    users: dict[tuple[str, int], str] = {}
    for user, host, port in needed:
        if port and (other := users.setdefault((host, port), user)) != user:
            raise CommandFailed(options.command, f"{other} and {user} both need port {port}; choose another port")
        if port and port not in own_ports:
            try:
                for bound in bind_sockets(host, port):
                    bound.close()
            except OSError as error:
                problem = f"cannot listen on port {port} of {host or 'all interfaces'}: {error.strerror or error}"
                if error.errno == errno.EADDRINUSE:
                    problem = f"needs port {port}, which is in use; choose another port{describe_port_owner([port])}"
                raise CommandFailed(options.command, f"{user} {problem}") from error


def _without_stored_topics(options: UpOptions, folder: Path) -> UpOptions:
    """Leave out the topics and inputs that a start from the folder would not create."""

    def is_new(topic: str) -> bool:
        return not any(folder.glob(f"broker-*/{escape(topic)}-0"))

    topics = [text for text in options.topics if is_new(parse_topic(text).name)]
    prefixes = tuple(f"{parse_topic(text).name}=" for text in topics)
    return replace(
        options, topics=tuple(topics), input=tuple(text for text in options.input if text.startswith(prefixes))
    )


async def _start_in_memory(options: UpOptions) -> None:
    """Start and stop a cluster on free ports, which tries its hosts, keystores, users and topics."""
    has_registry = options.schema_registry or options.schema_registry_port is not None
    options = replace(options, data=None, import_from=(), schema_registry_port=0 if has_registry else None)
    if options.listed_ports:
        options = replace(options, port=0)  # the list has no ports for brokers that were added later
    cluster, server, _, config = up.check_options(options)
    brokers = brokers_of(cluster)
    brokers.listeners = brokers.listeners.on_free_ports()
    await up.start_cluster_or_fail_command(cluster, options, config.get("listeners"))
    await cluster.close()
    if server is not None and not is_this_machine(options.http_host):
        raise CommandFailed(options.command, f"--http-host {options.http_host} is not an address of this machine")
