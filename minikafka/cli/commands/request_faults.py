"""The commands for faults of single requests. The options of `faults add` are derived from `RequestFault`."""

from typing import Any

import click

from minikafka.cli.arguments.declaring import Group, Option, argument
from minikafka.cli.arguments.numbers import Number
from minikafka.cli.commands.shared import http_options
from minikafka.faults.requests import RuleOption, rule_options
lazy from minikafka.cli.control import running_cluster

commands = Group()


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


def _build_option(option: RuleOption) -> Option:
    flag = "--" + option.name_with_unit.replace("_", "-")
    if option.unit is not None:
        number, metavar = Number(float, 0, option.unit.most), option.unit.suffix.removeprefix("_").upper()
        return Option([flag], type=number, metavar=metavar, help=option.text)
    if option.kind is bool:
        return Option([flag], is_flag=True, help=option.text)
    return Option([flag], type=Number(int, option.least) if option.kind is int else None, help=option.text)


@faults.command("add", params=[_build_option(option) for option in rule_options() if option.name != "api"])
@argument("api", help="The Kafka API to affect, such as Produce.")
@http_options
def add_fault(url: str | None, timeout_s: float, **rule: Any) -> int:
    """Make client requests fail, stall or lose their response."""
    return running_cluster.run_faults_command("add", url, timeout_s, rule)
