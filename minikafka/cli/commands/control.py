"""The commands for a running `minikafka up` that are not derived from a fault or a wait."""

from typing import Any

from minikafka.cli.arguments.declaring import Group, argument, option
from minikafka.cli.arguments.numbers import Number
from minikafka.cli.commands.shared import HTTP_SECONDS, command_config_option, http_option, http_options, timeout_option
lazy from minikafka.cli.control import running_cluster
lazy from minikafka.cli.control.duplicates_command import print_duplicates
lazy from minikafka.cli.control.lost_command import print_losses
lazy from minikafka.cli.control.status import print_cluster_status
lazy from minikafka.cli.control.summary_command import print_summary
lazy from minikafka.cli.control.top import run_dashboard
lazy from minikafka.cli.control.trace_command import print_trace

commands = Group()

_servers_option = option(
    "--bootstrap-servers",
    "--bootstrap-server",
    "-b",
    "servers",
    metavar="HOST:PORT,...",
    help="Find the cluster by its brokers.",
)


@commands.command("status")
@http_options
def show_cluster_status(url: str | None, timeout_s: float) -> int:
    """Show the cluster's brokers, partitions and groups."""
    return print_cluster_status(url, timeout_s)


@commands.command("summary")
@http_option
@_servers_option
@timeout_option(HTTP_SECONDS)
def show_summary(**options: Any) -> int:
    """Show the likely causes of a failure.

    The topics, groups, clients and latest events follow, as in the report of a failed test.
    """
    return print_summary(**options)


@commands.command("lost")
@argument("topic", required=False, metavar="[TOPIC]", help="The default is all topics.")
@option("--group", "-g", metavar="NAME", help="List the records that this group has missed instead.")
@option(
    "--format",
    "-f",
    "form",
    default="text",
    metavar="text|json",
    help="'json' prints the records as `produce` reads them, and exits with 0 if it has them all.",
)
@http_option
@_servers_option
@timeout_option(HTTP_SECONDS)
def show_lost_records(**options: Any) -> int:
    """Show which acknowledged records are lost, and why.

    The exit code is 1 if there are any.
    """
    return print_losses(**options)


@commands.command("trace")
@argument("text", metavar="TEXT", help="A part of a record's key or value, in the same case.")
@option("--topic", "-t", metavar="TOPIC", help="Search only this topic. Default: all but the internal ones.")
@http_option
@_servers_option
@timeout_option(HTTP_SECONDS)
def show_trace(**options: Any) -> int:
    """Show what has happened to a record.

    For each record that contains TEXT, show who wrote it, and which members of each group it was sent to. The exit code
    is 1 if no record matches.
    """
    return print_trace(**options)


@commands.command("duplicates")
@argument("topic", required=False, metavar="[TOPIC]", help="The default is all topics but the internal ones.")
@option(
    "--by",
    metavar="key",
    help="Compare only the keys, and leave out records without one. Default: compare keys and values.",
)
@http_option
@option(
    "--bootstrap-servers",
    "--bootstrap-server",
    "-b",
    metavar="HOST:PORT,...",
    help="Brokers of any Kafka cluster. Without the HTTP API of minikafka, the causes are unknown.",
)
@command_config_option
@timeout_option(HTTP_SECONDS)
def show_duplicates(**options: Any) -> int:
    """Show which records a topic has twice, and why.

    The exit code is 1 if there are any.
    """
    return print_duplicates(**options)


@commands.command("top")
@option(
    "--interval",
    "interval_s",
    type=Number(float, 0.1),
    default=1.0,
    metavar="INTERVAL",
    help="Seconds between refreshes.",
)
@option("--once", is_flag=True, help="Print the status once and exit.")
@option("--internal", is_flag=True, help="Include Kafka's internal topics.")
@http_options
def show_live_dashboard(**options: Any) -> int:
    """Watch the cluster's status until you press Ctrl-C."""
    return run_dashboard(**options)


@commands.command("start")
@argument("broker", type=Number(int, 0), help="Id of the broker.")
@http_options
def start_broker(broker: int, url: str | None, timeout_s: float) -> int:
    """Make sure that a broker runs, whether it is down, paused or already up."""
    return running_cluster.start_broker(broker, url, timeout_s)
