"""The commands for a running `minikafka up` that are not derived from a fault or a wait."""

from typing import Any

import click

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


@commands.group("faults", invoke_without_command=True)
@click.pass_context
def faults(context: click.Context) -> int:
    """Add, list and clear faults in client requests.

    Without a command, this lists the active request faults.
    """
    if context.invoked_subcommand is not None:
        return 0
    # `context.invoke` would not read MINIKAFKA_HTTP.
    with list_faults.make_context("list", [], parent=context) as list_context:
        return int(list_faults.invoke(list_context))


@faults.command("list")
@http_options
def list_faults(url: str | None, timeout_s: float) -> int:
    """List the active request faults, and how many requests each has affected."""
    return running_cluster.run_faults_command("list", url, timeout_s)


@faults.command("clear")
@http_options
def clear_faults(url: str | None, timeout_s: float) -> int:
    """Remove all request faults."""
    return running_cluster.run_faults_command("clear", url, timeout_s)


@faults.command("add")
@argument("api", help="The Kafka API to affect, such as Produce.")
@option("--error", metavar="NAME", help="Respond with this error, for example NOT_LEADER_OR_FOLLOWER.")
@option("--drop", is_flag=True, help="Close the connection instead of responding.")
@option("--delay-ms", type=Number(int, 1), metavar="MS", help="Delay the request by MS milliseconds.")
@option("--hold", is_flag=True, help="Delay the request until the fault is removed.")
@option("--throttle-ms", type=Number(int, 1), metavar="MS", help="Throttle the client for MS milliseconds.")
@option(
    "--after",
    is_flag=True,
    help="Let the broker carry out the request first, and apply the fault only to its response.",
)
@option("--topic", help="Apply the fault only to requests for this topic.")
@option("--partition", type=Number(int, 0), help="Apply the fault only to requests for this partition.")
@option("--broker", type=Number(int, 0), help="Apply the fault only to requests to this broker.")
@option("--group", help="Apply the fault only to requests for this group.")
@option("--client-id", help="Affect only clients with this client.id.")
@option("--times", type=Number(int, 1), help="Number of requests to affect. Default: no limit, or 1 with --nth.")
@option("--nth", type=Number(int, 1), metavar="N", help="Start with the Nth matching request, counting from 1.")
@option(
    "--chance-percent",
    type=Number(int, 1, 100),
    metavar="PERCENT",
    help="Percentage of requests to affect. Default: 100.",
)
@http_options
def add_fault(url: str | None, timeout_s: float, **rule: Any) -> int:
    """Make client requests fail, stall or lose their response."""
    return running_cluster.run_faults_command("add", url, timeout_s, rule)
