"""The commands for waits, and for the faults that a cluster on real sockets supports.

The required fields of a fault are arguments, and the others are options.
"""

from functools import partial
from typing import Any, Literal, get_args, get_origin

import click
from msgspec.structs import FieldInfo

from minikafka.cli.arguments.declaring import Argument, Command, Group, Option
from minikafka.cli.arguments.numbers import Number, Timeout
from minikafka.cli.commands.shared import HTTP_SECONDS, http_option, timeout_option
from minikafka.cluster.exposed_methods import (
    CLUSTER_CALLS,
    WAIT_CALLS,
    MethodCall,
    WaitForLeader,
    cli_command_for_method,
)
from minikafka.faults import (
    BrokerFault,
    ElectLeader,
    Endpoint,
    Fault,
    LeaderFault,
    LinkFault,
    RegistryFault,
    cluster_faults,
)
lazy from minikafka.cli.control.fault_commands import run_fault, run_wait

_FAULTS = {cli_command_for_method(kind.name): kind for kind in (*cluster_faults(), *CLUSTER_CALLS)}
_DEFAULTS_OF_ELECTION = {"topic": "all topics", "partition": "all partitions of the topic"}


def _names_of(base: type[Fault]) -> list[str]:
    return [name for name, kind in _FAULTS.items() if issubclass(kind, base)]


COMMANDS_BY_TARGET = {
    "Brokers": ["start", *_names_of(BrokerFault)],
    "Network": _names_of(LinkFault),
    "Requests": ["faults"],
    "Leaders": _names_of(LeaderFault),
    "Nodes": _names_of(MethodCall),
    "Registry": _names_of(RegistryFault),
}
"""The rows in which the top-level help names the commands that inject and repair faults."""


def _run_fault(fault_class: type[Fault], url: str | None, timeout_s: float, **given: Any) -> int:
    return run_fault(fault_class, url, timeout_s, given)


def _run_wait(wait_class: type[Fault], url: str | None, **given: Any) -> int:
    return run_wait(wait_class, url, HTTP_SECONDS, given)


def _build_fault_command(name: str, fault_class: type[Fault], text: str, *, hidden: bool = False) -> Command:
    callback = partial(_run_fault, fault_class)
    command = Command(name, callback=callback, params=_parameters(fault_class), help=text, hidden=hidden)
    return timeout_option(HTTP_SECONDS)(http_option(command))


def _build_wait_command(wait_class: type[Fault]) -> Command:
    parameters = _parameters(wait_class)
    if wait_class is WaitForLeader:
        text = "The same as --partition."
        parameters.append(
            Argument(["partition_argument"], type=Number(int), required=False, metavar="[PARTITION]", help=text)
        )
    name = cli_command_for_method(wait_class.name)
    return http_option(
        Command(name, callback=partial(_run_wait, wait_class), params=parameters, help=wait_class.summary())
    )


def _parameters(fault_class: type[Fault]) -> list[click.Parameter]:
    return [_parameter_for_field(fault_class, field, text) for field, text in fault_class.arguments()]


def _parameter_for_field(fault_class: type[Fault], field: FieldInfo, text: str) -> click.Parameter:
    """Return the argument or option for a field. The HTTP API checks the values."""
    name = field.name
    kind = get_args(field.type)[0] if field.default is None else field.type
    if name == "broker" and issubclass(fault_class, BrokerFault):
        return Argument([name], type=Number(int, 0), help=text)
    value_type = Timeout() if name == "timeout" else Number(kind) if kind in (int, float) else None
    if kind == tuple[Endpoint, ...]:
        text = f"{text} Separate them with commas."
    if fault_class is ElectLeader and name in _DEFAULTS_OF_ELECTION:
        text = f"{text} Default: {_DEFAULTS_OF_ELECTION[name]}."
        return Argument([name], type=value_type, required=False, metavar=f"[{name.upper()}]", help=text)
    if field.required:
        return Argument([name], type=value_type, help=text)
    flag = name.replace("_", "-")
    if kind is bool:
        spelling = f"--{flag}/--no-{flag}" if field.default else f"--{flag}"
        return Option([spelling], is_flag=True, default=field.default, help=text)
    if get_origin(kind) in (dict, list):
        flag = flag.removesuffix("s")  # each use of the option names one
        metavar = "KEY=VALUE" if get_origin(kind) is dict else flag.upper()
        return Option([f"--{flag}", name], multiple=True, metavar=metavar, help=f"{text} Can be repeated.")
    choices = "|".join(get_args(kind)) if get_origin(kind) is Literal else None
    return Option([f"--{flag}"], type=value_type, default=field.default, metavar=choices, help=text)


commands = Group(
    commands=[
        *(_build_fault_command(name, kind, kind.summary()) for name, kind in _FAULTS.items()),
        _build_fault_command("kill", _FAULTS["crash"], "An alias of crash.", hidden=True),
        Group(
            "wait",
            [_build_wait_command(kind) for kind in WAIT_CALLS],
            help="Wait for a group, for records or for replicas.\n\n"
            "These commands also wait for a cluster that is still starting. They exit with code 1 if the timeout expires.",
        ),
    ]
)
