"""Sends a fault or a wait to the HTTP API of a running `minikafka up`."""

import json
from collections.abc import Mapping
from typing import Any, Literal, get_origin
from urllib.parse import urlencode

from minikafka.cli.arguments.parsing import parse_key_value_pairs
from minikafka.cli.control.running_cluster import (
    elect_preferred_leaders,
    inject_fault_over_http,
    wait_for_cluster_start,
)
from minikafka.cli.discovery.known_clusters import Effect
from minikafka.cli.settings.deleting_configs import may_delete_data
from minikafka.cli.terminal.failures import UsageFailed
from minikafka.cluster.exposed_methods import cli_command_for_method
from minikafka.faults import BrokerFault, ElectLeader, Endpoint, Fault

_START_SECONDS = 30.0
"""How long a wait without `--timeout` waits for the cluster to start."""
_WAIT_SECONDS = 600.0
"""More than the default of any wait."""


def run_fault(fault_class: type[Fault], url: str | None, timeout_s: float, given: Mapping[str, Any]) -> int:
    """Inject a fault whose fields have the given values; return the exit code."""
    verb = cli_command_for_method(fault_class.name)
    if fault_class is ElectLeader and given["partition"] is None:
        if given["unclean"]:
            raise UsageFailed(f"minikafka {verb}", "an unclean election can lose records, so give TOPIC and PARTITION")
        return elect_preferred_leaders(given["topic"], url, timeout_s)
    try:
        values = _parse_fault_fields(fault_class, given)
    except ValueError as error:
        raise UsageFailed(f"minikafka {verb}", str(error)) from error
    effect: Effect = "destroys" if _may_destroy_data(verb, values) else "changes"
    if not issubclass(fault_class, BrokerFault):
        body = values if fault_class.arguments() else None
        return inject_fault_over_http(verb, url, timeout_s, f"{fault_class.path}/{verb}", body, effect)
    path = f"{fault_class.path.format(broker=values.pop('broker'))}/{verb}?{urlencode(values)}"
    return inject_fault_over_http(verb, url, timeout_s, path, None, effect)


def run_wait(wait_class: type[Fault], url: str | None, response_s: float, given: dict[str, Any]) -> int:
    """Wait for the cluster to start and then for a condition, within one timeout; return the exit code.

    Args:
        response_s: the time that the response may take beyond the timeout.
    """
    verb = cli_command_for_method(wait_class.name)
    command = f"minikafka wait {verb}"
    if (partition := given.get("partition_argument")) is not None:
        if given["partition"] not in (None, partition):
            raise UsageFailed(command, "two partitions are given; leave out --partition")
        given["partition"] = partition
    timeout = given["timeout"]
    waited_s = wait_for_cluster_start(command, url, _START_SECONDS if timeout is None else timeout)
    if waited_s and timeout is not None:
        given["timeout"] = round(timeout - waited_s, 3)
    response_s += _WAIT_SECONDS if timeout is None else max(timeout, 0)
    values = _parse_fault_fields(wait_class, given)
    return inject_fault_over_http(f"wait {verb}", url, response_s, f"{wait_class.path}/{verb}", values, "reads")


def _may_destroy_data(verb: str, values: Mapping[str, Any]) -> bool:
    """Return True if a fault with these values can remove records that the cluster has stored."""
    return (
        verb in ("replace-disk", "retire-broker")
        or values.get("mode") == "power"
        or bool(values.get("unclean"))
        or any(map(may_delete_data, json.loads(values.get("config", "{}"))))
    )


def _parse_fault_fields(fault_class: type[Fault], option_values: Mapping[str, Any]) -> dict[str, Any]:
    """Return the fields that differ from their defaults, with lists for `1,2,shop`."""
    values = {}
    for field, _ in fault_class.arguments():
        value = option_values[field.name]
        if field.type == tuple[Endpoint, ...]:
            parts = filter(None, map(str.strip, value.split(",")))
            value = [int(part) if part.isdecimal() else part for part in parts]
        elif field.type == dict[str, Any] | None:
            value = json.dumps(parse_key_value_pairs(f"--{field.name}", value)) if value else None
        elif field.type == list[str] | None:
            value = value or None
        elif get_origin(field.type) is Literal:
            value = value.strip().lower()
        if value != field.default:
            values[field.name] = value
    return values
