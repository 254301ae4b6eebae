"""The commands for waits, and for the faults that a cluster on real sockets supports.

The required fields of a fault are arguments, and the others are options.
"""

from __future__ import annotations

import json
from collections.abc import Callable, Mapping, Sequence
from inspect import Parameter, Signature
from typing import TYPE_CHECKING, Annotated, Any, Literal, get_args, get_origin
from urllib.parse import urlencode

import typer
from msgspec.structs import FieldInfo

from minikafka.cli.arguments.parsing import parse_key_value_pairs
from minikafka.cli.settings.deleting_configs import may_delete_data
from minikafka.cli.terminal.failures import UsageFailed
from minikafka.cluster.exposed_methods import WaitCall, WaitForLeader, cli_command_for_method
from minikafka.faults import BrokerFault, ElectLeader, Endpoint, Fault

if TYPE_CHECKING:
    from minikafka.cli.discovery.known_clusters import Effect

HTTP_SECONDS = 60.0
_START_SECONDS = 30.0
"""How long a wait without `--timeout` waits for the cluster to start."""
_WAIT_SECONDS = 600.0
"""More than the default of any wait."""
_CONFIGS: Any = dict[str, Any] | None
_NAMES: Any = list[str] | None
_DEFAULTS_OF_ELECTION = {"topic": "all topics", "partition": "all partitions of the topic"}
_PartitionArgument = Annotated[int | None, typer.Argument(metavar="[PARTITION]", help="The same as --partition.")]


def build_fault_command(fault_class: type[Fault], common: Sequence[Parameter]) -> Callable[..., int]:
    """Return the function of a fault's command.

    Args:
        common: the options `http` and `timeout`. A wait has a `timeout` of its own.
    """
    verb = cli_command_for_method(fault_class.name)
    is_wait = issubclass(fault_class, WaitCall)
    words, common = (f"wait {verb}", common[:1]) if is_wait else (verb, common)

    def run_fault_command(*, http: str | None, partition_argument: int | None = None, **given: Any) -> int:
        from minikafka.cli.control.running_cluster import inject_fault_over_http, wait_for_cluster_start

        timeout = given["timeout"]
        if fault_class is ElectLeader and given["partition"] is None:
            return _elect_in_many_partitions(given["topic"], http, timeout, unclean=given["unclean"])
        if partition_argument is not None:
            if given["partition"] not in (None, partition_argument):
                raise UsageFailed(f"minikafka {words}", "two partitions are given; leave out --partition")
            given["partition"] = partition_argument
        if is_wait:
            start_s = _START_SECONDS if timeout is None else timeout
            waited_s = wait_for_cluster_start(f"minikafka {words}", http, start_s)
            if waited_s and timeout is not None:
                given["timeout"] = round(timeout - waited_s, 3)
            timeout = HTTP_SECONDS + (_WAIT_SECONDS if timeout is None else max(timeout, 0))
        try:
            values = _parse_fault_fields(fault_class, given)
        except ValueError as error:
            raise UsageFailed(f"minikafka {words}", str(error)) from error
        effect: Effect = "reads" if is_wait else "destroys" if _may_destroy_data(verb, values) else "changes"
        if not issubclass(fault_class, BrokerFault):
            body = values if fault_class.arguments() else None
            return inject_fault_over_http(words, http, timeout, f"{fault_class.path}/{verb}", body, effect)
        path = f"{fault_class.path.format(broker=values.pop('broker'))}/{verb}?{urlencode(values)}"
        return inject_fault_over_http(verb, http, timeout, path, None, effect)

    own = [_parameter_for_field(fault_class, field, text) for field, text in fault_class.arguments()]
    if fault_class is WaitForLeader:
        own.append(Parameter("partition_argument", Parameter.KEYWORD_ONLY, default=None, annotation=_PartitionArgument))
    run_fault_command.__signature__ = Signature([*own, *common])  # type: ignore[attr-defined]  # for typer
    run_fault_command.__annotations__ = {parameter.name: parameter.annotation for parameter in (*own, *common)}
    run_fault_command.__doc__ = fault_class.summary()
    return run_fault_command


def _elect_in_many_partitions(topic: str | None, http: str | None, timeout_s: float, *, unclean: bool) -> int:
    from minikafka.cli.control.running_cluster import elect_preferred_leaders

    if unclean:
        raise UsageFailed("minikafka elect-leader", "an unclean election can lose records, so give TOPIC and PARTITION")
    return elect_preferred_leaders(topic, http, timeout_s)


def _may_destroy_data(verb: str, values: Mapping[str, Any]) -> bool:
    """Return True if a fault with these values can remove records that the cluster has stored."""
    return (
        verb in ("replace-disk", "retire-broker")
        or values.get("mode") == "power"
        or bool(values.get("unclean"))
        or any(map(may_delete_data, json.loads(values.get("config", "{}"))))
    )


def _parameter_for_field(fault_class: type[Fault], field: FieldInfo, text: str) -> Parameter:
    """Return the argument or option for a field. The HTTP API checks the values."""
    if field.type == tuple[Endpoint, ...]:
        text = f"{text} Separate them with commas."
    if fault_class is ElectLeader and field.name in _DEFAULTS_OF_ELECTION:
        text = f"{text} Default: {_DEFAULTS_OF_ELECTION[field.name]}."
        optional: Any = Annotated[field.type | None, typer.Argument(metavar=f"[{field.name.upper()}]", help=text)]
        return Parameter(field.name, Parameter.KEYWORD_ONLY, default=None, annotation=optional)
    if field.required:
        is_broker = field.name == "broker" and issubclass(fault_class, BrokerFault)
        argument = typer.Argument(metavar=field.name.upper(), help=text, min=0 if is_broker else None)
        annotation: Any = Annotated[int if is_broker else field.type if field.type in (int, float) else str, argument]
        return Parameter(field.name, Parameter.KEYWORD_ONLY, annotation=annotation)
    shown = field.type
    metavar = None
    flag = field.name.replace("_", "-")
    if shown == _CONFIGS:
        shown = list[str] | None
        metavar = "KEY=VALUE"
        text = f"{text} Can be repeated."
    elif shown == _NAMES:
        flag = flag.removesuffix("s")  # each use of the option names one
        metavar = flag.upper()
        text = f"{text} Can be repeated."
    elif get_origin(shown) is Literal:
        metavar = "|".join(get_args(shown))
        shown = str
    elif field.default is None:
        shown = get_args(shown)[0] | None
    names = f"--{flag}/--no-{flag}" if field.default is True else f"--{flag}"
    option = typer.Option(names, metavar=metavar, help=text)
    annotation = Annotated[shown, option]
    return Parameter(field.name, Parameter.KEYWORD_ONLY, default=field.default, annotation=annotation)


def _parse_fault_fields(fault_class: type[Fault], option_values: Mapping[str, Any]) -> dict[str, Any]:
    """Return the fields that differ from their defaults, with lists for `1,2,shop`."""
    values = {}
    for field, _ in fault_class.arguments():
        value = option_values[field.name]
        if field.type == tuple[Endpoint, ...]:
            parts = filter(None, map(str.strip, value.split(",")))
            value = [int(part) if part.isdecimal() else part for part in parts]
        elif field.type == _CONFIGS:
            value = json.dumps(parse_key_value_pairs(f"--{field.name}", value)) if value else None
        elif field.type == _NAMES:
            value = value or None
        elif get_origin(field.type) is Literal:
            value = value.strip().lower()
        if value != field.default:
            values[field.name] = value
    return values
