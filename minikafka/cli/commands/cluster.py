"""The commands that start a cluster or a broker, and those for a cluster in the background."""

import gc
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from typing import Any

import click
from click.core import ParameterSource
from msgspec import Struct

from minikafka.cli.arguments.declaring import Group, argument, option
from minikafka.cli.arguments.numbers import SEED, Number, Timeout
from minikafka.cli.settings.up_options import (
    BROKER_OPTIONS,
    DOCKER_HOST_NAME,
    RUN_OPTIONS,
    UP_OPTIONS,
    BrokerArguments,
    OptionDefinition,
    UpOptions,
)
lazy from minikafka.cli.detached import detach, project_commands
lazy from minikafka.cli.serving import broker_command, container
lazy from minikafka.cli.serving.run_command import run_with_cluster
lazy from minikafka.cli.start import start_cluster

commands = Group()


def _defined_options(
    definitions: Mapping[str, OptionDefinition], defaults: Struct
) -> Callable[[Callable[..., int]], Callable[..., int]]:
    """Return a decorator that adds an option for each definition."""

    def add_options(command: Callable[..., int]) -> Callable[..., int]:
        for name, (flags, kind, (text, metavar, least, most), panel) in reversed(list(definitions.items())):
            attributes: dict[str, Any] = {"is_flag": True} if kind is bool else {"multiple": kind is tuple}
            if kind is int:
                attributes["type"] = SEED if name == "seed" else Number(int, least, most)
            if default := getattr(defaults, name):
                attributes["default"] = default
            if name == "containers":
                attributes |= {"is_flag": False, "flag_value": DOCKER_HOST_NAME}  # the value is optional
            command = option(*flags, name, metavar=metavar, help=text, panel=panel, **attributes)(command)
        return command

    return add_options


@contextmanager
def _paused_garbage_collection() -> Iterator[None]:
    """Loading hundreds of modules makes no garbage. A cluster enables the collector again once it runs."""
    gc.disable()
    try:
        yield
    finally:
        gc.enable()


@commands.command("up")
@option("--in-container", is_flag=True, hidden=True)
@_defined_options(UP_OPTIONS, UpOptions())
@click.pass_context
def bring_cluster_up(context: click.Context, /, **options: Any) -> int:
    """Start a cluster in the foreground, or in the background (-d).

    When the cluster is ready, this prints bootstrap.servers=HOST:PORT,... and http=URL, and
    schema.registry.url=URL if there is a schema registry. For example:

      minikafka up -d --data .kafka --topic orders:3

    A project can declare these options once, in the [up] table of a file minikafka.toml.
    """
    typed = [name for name in options if context.get_parameter_source(name) is ParameterSource.COMMANDLINE]
    with _paused_garbage_collection():
        return start_cluster(UpOptions(**options), typed)


@commands.command("down")
@option(
    "--timeout",
    type=Timeout(0.1),
    default=120.0,
    metavar="SECONDS",
    help="Fail if the cluster has not stopped after this many seconds.",
)
def stop_detached_cluster(timeout: float) -> int:
    """Stop the cluster that `up -d` started.

    Run this in the directory in which you started the cluster, or below it. The --data folder is
    kept. The command also succeeds if no cluster is running.
    """
    return detach.stop_background_cluster(timeout)


@commands.command("ps")
def list_detached_clusters() -> int:
    """List your projects' clusters, with their addresses and health."""
    return project_commands.list_detached_clusters()


@commands.command("logs")
@option("--follow", "-f", is_flag=True, help="Keep printing until the cluster stops.")
def print_cluster_log(follow: bool) -> int:
    """Print the log of the cluster that `up -d` started here."""
    return project_commands.print_log(follow=follow)


@commands.command("run", context_settings={"allow_interspersed_args": False})
@argument("command", nargs=-1, metavar="-- COMMAND", help="The program and its arguments.")
@option(
    "--env",
    multiple=True,
    metavar="NAME=VALUE",
    help="Set an environment variable for the command, such as BROKERS={address}. Can be repeated.",
)
@_defined_options(RUN_OPTIONS, UpOptions())
def run_command_with_cluster(command: tuple[str, ...], env: tuple[str, ...], **options: Any) -> int:
    """Start a cluster, run a command, and stop the cluster.

    The exit code is that of the command.
    The command receives a broker's address in KAFKA_BOOTSTRAP_SERVERS. Its arguments
    and --env can contain the placeholders {address}, {addresses}, {host}, {port},
    {registry}, {http}, {dir} and {free_port}.
    """
    return run_with_cluster(UpOptions(**options), env, command)


@commands.command("health", hidden=True)
@argument(
    "address",
    default="127.0.0.1:9092",
    metavar="HOST:PORT",
    help="Address of the broker to connect to. If an environment variable such as KAFKA_LISTENERS sets the broker's "
    "listeners, those are used instead.",
)
def check_broker_health(address: str) -> int:
    """Exit with 0 if a broker of this container accepts connections."""
    return container.check_health(address)


@commands.command("broker")
@_defined_options(BROKER_OPTIONS, BrokerArguments())
def run_single_broker(**options: Any) -> int:
    """Run a single broker in its own process.

    Once the broker has joined the cluster, it prints bootstrap.servers=HOST:PORT. Ctrl-C and
    SIGTERM shut it down cleanly; a second signal stops it immediately.
    """
    with _paused_garbage_collection():
        return broker_command.run_broker(BrokerArguments(**options))
