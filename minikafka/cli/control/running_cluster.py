"""`minikafka crash`, `start` and others: they change a running `minikafka up` over its HTTP API."""

from collections.abc import Mapping, Sequence
from contextlib import closing
from typing import Any
from urllib.parse import quote

import msgspec

from minikafka.cli.control.rows import BROKER_COLUMNS, broker_row, print_rows
from minikafka.cli.discovery.cluster_lookup import find_cluster_http_api
from minikafka.cli.discovery.known_clusters import Effect
from minikafka.cli.terminal.failures import ClusterUnreachable, CommandFailed
from minikafka.cli.terminal.output import is_stdout_terminal, print_to_stderr, show_text
from minikafka.cli.terminal.running import yield_elapsed_seconds_until_timeout
from minikafka.core.base.words import format_count
from minikafka.http.routes.views import BrokerBody, BrokersBody, ClusterBody, TopicBody, TopicsBody
lazy from minikafka.faults.requests import is_given, rule_options
lazy from minikafka.http.routes.fault_routes import FaultBody, FaultsBody

_ANSWER_S_MIN = 5.0
"""The time for one response, even if the timeout of a wait is shorter."""


def inject_fault_over_http(
    verb: str, url: str | None, timeout_s: float, path: str, body: Mapping[str, Any] | None, effect: Effect
) -> int:
    """Cause a fault of a broker or link; show the broker, if the fault has one."""
    command = f"minikafka {verb}"
    with closing(find_cluster_http_api(command, url, timeout_s, effect=effect)) as api:
        answer = api.request("POST", path, dict[str, Any], body)
        broker = msgspec.convert(answer, BrokerBody) if answer else None
        if broker and verb == "replace-disk":
            print_to_stderr(f"{command}: deleted the logs of broker {broker.id} from the cluster at {api.url}")
            if problem := api.get("/v1/cluster", ClusterBody).quorum_problem:
                print_to_stderr(f"{command}: {problem}")
    if broker:
        print_rows(BROKER_COLUMNS, [broker_row(broker)])
    return 0


def elect_preferred_leaders(topic: str | None, url: str | None, timeout_s: float) -> int:
    """Request a preferred election wherever a topic, or the cluster, needs one; show the new leaders."""
    command = "minikafka elect-leader"
    elected = []
    failures = []
    with closing(find_cluster_http_api(command, url, timeout_s, effect="changes")) as api:
        if not api.get("/v1/cluster", ClusterBody).brokers_up:
            raise CommandFailed(command, "no broker is running; restart the brokers first")
        listed = api.get("/v1/topics?internal=true", TopicsBody).topics if topic is None else []
        down = {broker.id for broker in api.get("/v1/brokers", BrokersBody).brokers if broker.state != "up"}
        for name in [line.name for line in listed] if topic is None else [topic]:
            for state in api.get(f"/v1/topics/{quote(name, safe='')}", TopicBody).partitions:
                if state.leader == state.replicas[0] and state.leader not in down:
                    continue
                partition = f"{name}-{state.partition}"
                try:
                    body = {"topic": name, "partition": state.partition}
                    leader = api.request("POST", "/v1/cluster/elect-leader", BrokerBody, body)
                    elected.append((partition, str(leader.id)))
                except ClusterUnreachable:
                    raise
                except CommandFailed as error:
                    failures.append(f"{partition}: {error}")
    print_rows(("partition", "leader"), elected)
    if failures:
        count = format_count(len(failures), "partition")
        raise CommandFailed(command, f"the election has failed in {count}, first in {failures[0]}")
    if not elected:
        print_to_stderr(f"{command}: each partition already has its preferred leader")
    return 0


def start_broker(broker: int, url: str | None, timeout_s: float) -> int:
    """Restart a broker that is down, or resume one that is paused; show the broker."""
    path = f"/v1/brokers/{broker}"
    with closing(find_cluster_http_api("minikafka start", url, timeout_s)) as api:
        found = api.get(path, BrokerBody)
    if found.state == "up":
        print_rows(BROKER_COLUMNS, [broker_row(found)])
        return 0
    action = "resume" if found.state == "paused" else "restart"
    return inject_fault_over_http("start", url, timeout_s, f"{path}/{action}", None, "changes")


def wait_for_cluster_start(command: str, url: str | None, timeout_s: float) -> float:
    """Wait until the cluster answers; return the seconds that this has taken."""
    for elapsed_s in yield_elapsed_seconds_until_timeout(timeout_s):
        try:
            with closing(
                find_cluster_http_api(command, url, max(timeout_s - elapsed_s, _ANSWER_S_MIN), start_s=0)
            ) as api:
                api.describe_cluster()
        except ClusterUnreachable as error:
            failure = error
        else:
            return elapsed_s
    raise failure


def run_faults_command(verb: str, url: str | None, timeout_s: float, rule: Mapping[str, Any] | None = None) -> int:
    """Run `faults add`, `list` or `clear`; show the faults in the answer."""
    effect: Effect = "reads" if verb == "list" else "changes"
    with closing(find_cluster_http_api(f"minikafka faults {verb}", url, timeout_s, effect=effect)) as api:
        if verb == "clear":
            api.request("DELETE", "/v1/faults", dict[str, Any])
            return 0
        added = [api.request("POST", "/v1/faults", FaultBody, rule)] if verb == "add" else []
        faults = added or api.get("/v1/faults", FaultsBody).faults
    print_rows(("fault", "api", "fired", "rule"), map(_fault_row, faults))
    if not faults and is_stdout_terminal():
        show_text("There are no request faults.")
    return 0


def _fault_row(fault: FaultBody) -> Sequence[str]:
    values = {each.name_with_unit: getattr(fault, each.name_with_unit) for each in rule_options() if each.name != "api"}
    shown = [name if value is True else f"{name}={value}" for name, value in values.items() if is_given(value)]
    return str(fault.id), fault.api or "any", str(fault.fired), ",".join(shown)
