"""`minikafka run`: a cluster for as long as a command runs."""

import asyncio
import signal
import tempfile
from collections.abc import Mapping, Sequence
from pathlib import Path

from msgspec.structs import replace

from minikafka.cli.arguments.parsing import parse_key_value_pairs
from minikafka.cli.discovery.start_request import options_besides_defaults
from minikafka.cli.serving.up import StartedCluster, serve_cluster
from minikafka.cli.serving.up_rescue import advise_rescue
from minikafka.cli.settings.broker_settings import format_client_security_properties
from minikafka.cli.settings.up_options import UpOptions
from minikafka.cli.terminal.failures import UsageFailed
from minikafka.cli.terminal.output import print_to_stderr
from minikafka.cli.terminal.running import run_until_signal
from minikafka.cluster.cluster import AsyncCluster
from minikafka.cluster.internals import security_of
from minikafka.cluster.services.command_template import ClusterAccess, CommandTemplate, first_local_listener
from minikafka.core.base.placeholders import address_placeholder_values
from minikafka.core.base.words import escape_control_characters
from minikafka.system import ProcessFamily, forward_signals

COMMAND = "minikafka run"
# The exit codes of a shell.
NOT_EXECUTABLE = 126
NOT_FOUND = 127
SIGNALLED = 128


def run_with_cluster(options: UpOptions, variables: Sequence[str], command: Sequence[str]) -> int:
    """Start a cluster, run the command, stop the cluster, and return the command's exit code.

    Args:
        variables: further environment variables for the command, as NAME=VALUE.

    Raises:
        UsageFailed: an option, a config or a placeholder is invalid.
        CommandFailed: the cluster cannot start.
    """
    if not command:
        raise UsageFailed(COMMAND, f"the command is missing, as in: {COMMAND} -- pytest")
    try:
        template = CommandTemplate(command, parse_key_value_pairs("--env", variables, "NAME=VALUE"), "--env")
    except ValueError as error:
        raise UsageFailed(COMMAND, str(error)) from error
    options = replace(
        options,
        command=COMMAND,
        # The tests of a web application may need port 8080 themselves.
        http_port=options.http_port or "0",
        schema_registry=options.schema_registry or template.uses("registry"),
    )
    if template.uses("http") and str(options.http_port).strip().lower() == "off":
        raise UsageFailed(COMMAND, "{http} needs the HTTP API: leave out --http-port off")
    codes: list[int] = []

    async def run_user_command(started: StartedCluster) -> None:
        with tempfile.TemporaryDirectory(prefix="minikafka-", ignore_cleanup_errors=True) as path:
            cluster = started.cluster
            listener = _choose_listener_or_warn(cluster)
            properties = client_properties(cluster, listener, COMMAND)
            servers = cluster.addresses(listener)
            access = ClusterAccess(servers, properties, started.registry_url, started.http_url, token=started.token)
            codes.append(await _run_subprocess(*template.fill(access, Path(path))))

    with advise_rescue(options.data, options_besides_defaults(options)):
        run_until_signal(serve_cluster(options, run_user_command, has_client=True))
    # After a signal during the start the command has not run, which is not a success.
    return codes[0] if codes else SIGNALLED + signal.SIGINT


def choose_local_listener_name(cluster: AsyncCluster) -> str | None:
    """Return the first listener for this machine."""
    return first_local_listener({name: cluster.addresses(name) for name in cluster.listeners})


def _choose_listener_or_warn(cluster: AsyncCluster) -> str:
    if (name := choose_local_listener_name(cluster)) is not None:
        return name
    host = address_placeholder_values(cluster.bootstrap_servers)["host"]
    print_to_stderr(
        f"{COMMAND}: clients get the host {host}, which is not this machine; "
        "if the command cannot connect, use --advertised-host localhost"
    )
    return cluster.listeners[0]


def client_properties(cluster: AsyncCluster, listener: str, command: str) -> str:
    """Return the settings of a Java client; nothing if the listener has neither TLS nor SASL."""
    security = format_client_security_properties(command, security_of(cluster).connection_details(listener=listener))
    return security and f"bootstrap.servers={cluster.addresses(listener)}\n{security}"


async def _run_subprocess(command: Sequence[str], environment: Mapping[str, str]) -> int:
    """Run the command with the streams and the terminal of this process, and forward signals."""
    family = ProcessFamily()
    try:
        process = family.start(command, environment, close_fds=False)
    except OSError as error:
        print_to_stderr(escape_control_characters(f"{COMMAND}: cannot start {command[0]}: {error.strerror}"))
        return NOT_FOUND if isinstance(error, FileNotFoundError) else NOT_EXECUTABLE
    # The command decides what a signal does, and the cluster runs until the command has ended.
    forward_signals(asyncio.get_running_loop(), process)
    try:
        code = await asyncio.to_thread(process.wait)  # noqa: TID251 - the thread only waits
    finally:
        family.close()  # its background processes would outlive their cluster and their folder
    return code if code >= 0 else SIGNALLED - code
