"""`minikafka status`, `crash` and others: a running `minikafka up`, over its HTTP API."""

from __future__ import annotations

import time
from collections.abc import Iterable, Mapping, Sequence
from contextlib import closing
from dataclasses import dataclass, field
from typing import Any
from urllib.parse import quote

from minikafka.cli.data.likely_causes import fetch_likely_causes
from minikafka.cli.discovery.api_client import ApiClient, RouteUnknown, Unavailable
from minikafka.cli.discovery.cluster_lookup import find_cluster_http_api
from minikafka.cli.discovery.known_clusters import Effect
from minikafka.cli.discovery.tokens import find_console_url
from minikafka.cli.terminal.failures import ClusterUnreachable, CommandFailed
from minikafka.cli.terminal.output import (
    is_stdout_terminal,
    join_numbers,
    print_to_stderr,
    show_fields,
    show_lines,
    show_table,
    show_text,
)
from minikafka.cli.terminal.running import yield_elapsed_seconds_until_timeout
from minikafka.cli.terminal.text import Harm, Health, harm_if
from minikafka.core.base.lag import sum_lags
from minikafka.core.base.words import format_count, format_list

_BROKER_COLUMNS = ("broker", "state", "fenced", "leads")
_ANSWER_S_MIN = 5.0
"""The time for one response, even if the timeout of a wait is shorter."""


@dataclass(frozen=True)
class Snapshot:
    """The cluster at one time, as the HTTP API describes it.

    Args:
        seconds: time on the monotonic clock.
        topics: answers to `/v1/topics/{topic}`.
        unknown: why "topics" or "groups" may be incomplete, by these names.
    """

    seconds: float
    cluster: Mapping[str, Any]
    brokers: Sequence[Mapping[str, Any]]
    topics: Sequence[Mapping[str, Any]]
    groups: Sequence[Mapping[str, Any]]
    unknown: Mapping[str, str] = field(default_factory=dict)


def fetch_cluster_snapshot(api: ApiClient, *, internal: bool) -> Snapshot:
    """Return the current state of the cluster, with or without Kafka's internal topics."""
    seconds = time.monotonic()  # noqa: TID251 - the user's time, for rates
    cluster = api.describe_cluster()
    brokers = api.get("/v1/brokers")["brokers"]
    try:
        lines = api.get(f"/v1/topics?internal={str(internal).lower()}")["topics"]
        topics = [api.get(f"/v1/topics/{quote(line['name'], safe='')}") for line in lines]
        listed = api.get("/v1/groups")
    except Unavailable as error:
        reason = cluster.get("topics_problem") or str(error)
        return Snapshot(seconds, cluster, brokers, [], [], dict.fromkeys(("topics", "groups"), reason))
    unknown = {"groups": listed["problem"]} if listed.get("problem") else {}
    return Snapshot(seconds, cluster, brokers, topics, listed["groups"], unknown)


def describe_unknown_parts(unknown: Mapping[str, str]) -> list[str]:
    """Return a sentence for each reason, with the parts of the cluster that it hides.

    >>> describe_unknown_parts({"topics": "no broker is running", "groups": "no broker is running"})
    ['topics and groups may be missing: no broker is running']
    """
    return [
        f"{format_list([part for part in unknown if unknown[part] == reason])} may be missing: {reason}"
        for reason in dict.fromkeys(unknown.values())
    ]


def high_watermark(partition: Mapping[str, Any]) -> int | None:
    """Return the leader's high watermark, or None if no leader is up."""
    for log in partition["logs"]:
        if log["broker"] == partition["leader"]:
            return int(log["high_watermark"])
    return None


def total_lag(group: Mapping[str, Any]) -> int | None:
    """Return a group's lag over all partitions, or None if it has no committed offset or a part is unknown."""
    lags = [offset["lag"] for offset in group["offsets"]]
    return sum_lags(lags) if lags and None not in lags else None


def format_lag(group: Mapping[str, Any]) -> str:
    """Return a group's lag for a terminal, where a dash only means that it has no offsets."""
    if (lag := total_lag(group)) is not None:
        return Harm(f"{lag:,}") if lag < 0 else f"{lag:,}"
    return Harm("unknown") if group["offsets"] else "-"


def count_leaderless(now: Snapshot) -> int:
    """Count the partitions without a leader. If there is no controller, a broker that is down keeps its own."""
    abandoned = sum(broker["leads"] or 0 for broker in now.brokers if broker["state"] == "down")
    return int((now.cluster["leaderless_partitions"] or 0) + abandoned)


def describe_state(now: Snapshot) -> str:
    """Return how many brokers are up, and what is wrong with the controller and the partitions."""
    cluster = now.cluster
    up, total = len(cluster["brokers_up"]), len(cluster["brokers"])
    counts = {
        "fenced broker": sum(broker["state"] == "up" and broker["fenced"] is not False for broker in now.brokers),
        "unavailable controller": sum(node["state"] != "up" for node in cluster.get("controllers", ())),
        "leaderless partition": count_leaderless(now),
        "under-replicated partition": cluster["under_replicated_partitions"],
    }
    problems = [format_count(count, noun) for noun, count in counts.items() if count]
    if cluster["controller"] is None:
        problems.insert(0, "no controller")
    text = ", ".join([f"{up} of {format_count(total, 'broker')} up", *problems])
    if problems or up < total or cluster.get("quorum_problem"):
        return Harm(f"degraded: {text}")
    return Health(f"{text}, all replicas in sync")


def describe_halts(now: Snapshot) -> list[str]:
    """Return a sentence for each broker or controller that has halted by itself."""
    nodes = [*now.brokers, *now.cluster.get("controllers", ())]
    return [f"broker {node['id']} has halted: {node['halt_reason']}" for node in nodes if node.get("halt_reason")]


def print_cluster_status(url: str | None, timeout_s: float) -> int:
    """Show the cluster, its brokers, partitions and groups."""
    with closing(find_cluster_http_api("minikafka status", url, timeout_s)) as api:
        now = fetch_cluster_snapshot(api, internal=True)
        losses, doubts = _fetch_losses(api)
        causes, cause_doubts = fetch_likely_causes(api)
    unknown = {**now.unknown, **({"losses": doubts[0]} if doubts else {})}
    if cause_doubts and not causes:
        # What hides another part also hides its causes, and one sentence can name both.
        unknown["causes"] = next(iter(unknown.values()), cause_doubts[0])
    cluster = now.cluster
    controller = "none" if cluster["controller"] is None else str(cluster["controller"])
    servers = cluster["bootstrap_servers"]
    if is_stdout_terminal():
        console = find_console_url(api.url)
        fields = {"state": describe_state(now), "brokers": servers, "console": console, "controller": controller}
        show_fields(f"Cluster {cluster['cluster_id']}", fields)
    else:
        show_lines([f"cluster id={cluster['cluster_id']} controller={controller} bootstrap.servers={servers}"])
    partitions = [(topic, partition) for topic in now.topics for partition in topic["partitions"]]
    # With Kafka's defaults, a hundred internal partitions would push the rest off the screen.
    shown = [
        _partition_row(topic, partition)
        for topic, partition in partitions
        if not (is_stdout_terminal() and topic["internal"] and high_watermark(partition) is not None)
    ]
    # The cluster may be of an earlier release, which lacks "controllers" and "quorum_problem".
    tables: Mapping[Sequence[str], Sequence[Sequence[str]]] = {
        _BROKER_COLUMNS: list(map(_broker_row, now.brokers)),
        ("controller", "state"): [(str(node["id"]), _mark_state(node)) for node in cluster.get("controllers", ())],
        ("partition", "leader", "epoch", "replicas", "isr", "high_watermark"): shown,
        ("lost", "records", "offsets", "reason"): list(map(_loss_row, losses)),
        ("group", "type", "state", "lag"): list(map(_group_row, now.groups)),
    }
    for columns, rows in tables.items():
        if rows and is_stdout_terminal():
            show_text("")
        _print_rows(columns, rows)
    if is_stdout_terminal():
        _show_further_commands(len(partitions) - len(shown), len(causes), has_losses=bool(losses))
    else:
        show_lines([f"causes count={len(causes)}"] if causes else [])
        show_lines([*(f"unknown {part}" for part in unknown), f"console url={api.url}/"])
    for problem in filter(None, [*describe_halts(now), cluster.get("quorum_problem")]):
        print_to_stderr(Harm(f"minikafka status: {problem}"))
    for sentence in describe_unknown_parts(unknown):
        print_to_stderr(f"minikafka status: {sentence}")
    return 0


def _show_further_commands(hidden_partitions: int, causes: int, *, has_losses: bool) -> None:
    if hidden_partitions:
        partitions = format_count(hidden_partitions, "internal partition")
        show_text(f"\nTo see {partitions} too, run: minikafka top --once --internal")
    if has_losses:
        show_text("\nTo see the lost records and their causes, run: minikafka lost")
    if causes:
        show_text(f"\nTo see {format_count(causes, 'likely cause')} of a failure, run: minikafka summary")


def _fetch_losses(api: ApiClient) -> tuple[Sequence[Mapping[str, Any]], Sequence[str]]:
    """Return the losses, and the reasons for which there may be more."""
    try:
        answer = api.get("/v1/losses?limit=0")
    except RouteUnknown:
        return [], []
    return answer["losses"], answer["doubts"]


def inject_fault_over_http(
    verb: str, url: str | None, timeout_s: float, path: str, body: Mapping[str, Any] | None, effect: Effect
) -> int:
    """Cause a fault of a broker or link; show the broker, if the fault has one."""
    command = f"minikafka {verb}"
    with closing(find_cluster_http_api(command, url, timeout_s, effect=effect)) as api:
        broker = api.request("POST", path, body)
        if verb == "replace-disk":
            print_to_stderr(f"{command}: deleted the logs of broker {broker['id']} from the cluster at {api.url}")
            if problem := api.describe_cluster().get("quorum_problem"):
                print_to_stderr(f"{command}: {problem}")
    if broker:
        _show_brokers([broker])
    return 0


def elect_preferred_leaders(topic: str | None, url: str | None, timeout_s: float) -> int:
    """Request a preferred election wherever a topic, or the cluster, needs one; show the new leaders."""
    command = "minikafka elect-leader"
    elected = []
    failures = []
    with closing(find_cluster_http_api(command, url, timeout_s, effect="changes")) as api:
        if not api.describe_cluster()["brokers_up"]:
            raise CommandFailed(command, "no broker is running; restart the brokers first")
        topics = [line["name"] for line in api.get("/v1/topics?internal=true")["topics"]] if topic is None else [topic]
        down = {broker["id"] for broker in api.get("/v1/brokers")["brokers"] if broker["state"] != "up"}
        for name in topics:
            for state in api.get(f"/v1/topics/{quote(name, safe='')}")["partitions"]:
                if state["leader"] == state["replicas"][0] and state["leader"] not in down:
                    continue
                partition = f"{name}-{state['partition']}"
                try:
                    body = {"topic": name, "partition": state["partition"]}
                    elected.append((partition, str(api.request("POST", "/v1/cluster/elect-leader", body)["id"])))
                except ClusterUnreachable:
                    raise
                except CommandFailed as error:
                    failures.append(f"{partition}: {error}")
    _print_rows(("partition", "leader"), elected)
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
        found = api.get(path)
    if found["state"] == "up":
        _show_brokers([found])
        return 0
    action = "resume" if found["state"] == "paused" else "restart"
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
    method = {"add": "POST", "list": "GET", "clear": "DELETE"}[verb]
    effect: Effect = "reads" if verb == "list" else "changes"
    with closing(find_cluster_http_api(f"minikafka faults {verb}", url, timeout_s, effect=effect)) as api:
        answer = api.request(method, "/v1/faults", rule)
    if verb != "clear":
        faults = answer["faults"] if verb == "list" else [answer]
        _print_rows(("fault", "api", "fired", "rule"), map(_fault_row, faults))
        if not faults and is_stdout_terminal():
            show_text("There are no request faults.")
    return 0


def _fault_row(fault: Mapping[str, Any]) -> Sequence[str]:
    shown = [
        name if value is True else f"{name}={value}"
        for name, value in fault.items()
        if name not in ("id", "fired", "api", "selection", "effect") and value is not None and value is not False
    ]
    return str(fault["id"]), fault["api"] or "any", str(fault["fired"]), ",".join(shown)


def _show_brokers(brokers: Iterable[Mapping[str, Any]]) -> None:
    _print_rows(_BROKER_COLUMNS, map(_broker_row, brokers))


def _print_rows(columns: Sequence[str], rows: Iterable[Sequence[str]]) -> None:
    """Draw a table; in a pipe write a line per row: kind, name, then column=value."""
    if is_stdout_terminal():
        show_table(None, [column.replace("_", " ") for column in columns], rows)
        return
    for row in rows:
        cells = (f"{name}={cell}" for name, cell in zip(columns[1:], row[1:], strict=True))
        show_lines([" ".join([columns[0], row[0], *cells])])


def _mark_state(node: Mapping[str, Any]) -> str:
    return Health("up") if node["state"] == "up" else Harm(node["state"])


def _broker_row(broker: Mapping[str, Any]) -> Sequence[str]:
    if broker["leads"] is None:  # the metadata is unknown
        return (str(broker["id"]), _mark_state(broker), Harm("unknown"), "-")
    fenced = {True: "yes", False: "no", None: "unregistered"}[broker["fenced"]]
    return (str(broker["id"]), _mark_state(broker), harm_if(fenced != "no", fenced), str(broker["leads"]))


def _partition_row(topic: Mapping[str, Any], partition: Mapping[str, Any]) -> Sequence[str]:
    leader = partition["leader"]
    watermark = high_watermark(partition)
    return (
        f"{topic['name']}-{partition['partition']}",
        harm_if(watermark is None, "none" if leader is None else str(leader)),
        str(partition["leader_epoch"]),
        join_numbers(partition["replicas"]),
        harm_if(len(partition["isr"]) < len(partition["replicas"]), join_numbers(partition["isr"])),
        "-" if watermark is None else str(watermark),
    )


def _loss_row(loss: Mapping[str, Any]) -> Sequence[str]:
    first, last = loss["start_offset"], loss["end_offset"] - 1
    offsets = str(first) if first == last else f"{first}-{last}"
    return f"{loss['topic']}-{loss['partition']}", Harm(loss["count"]), offsets, loss["reason"]


def _group_row(group: Mapping[str, Any]) -> Sequence[str]:
    lag = total_lag(group)
    plain = "-" if lag is None else str(lag)
    return (group["group_id"], group["type"], group["state"], format_lag(group) if is_stdout_terminal() else plain)
