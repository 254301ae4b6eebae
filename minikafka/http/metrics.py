"""The state of a cluster in the text format of Prometheus. Pure.

`make docs` writes the table of metrics in docs/reference/routes.md from `METRICS`.
"""

from collections.abc import Iterator, Mapping, Sequence

from minikafka.cluster.overview import Overview
from minikafka.cluster.views.partition_state import PartitionState
from minikafka.http.coordinator_queries import GroupBody
lazy from minikafka.core.quotas.quota_manager import ClientRate

METRICS: Mapping[str, str] = {
    "minikafka_controller": "Broker that is the controller; -1 if there is none.",
    "minikafka_metadata_offset": "Offset of the newest applied metadata record; -1 while the partitions are unknown.",
    "minikafka_broker_up": "1 if the broker is running, even if it is paused.",
    "minikafka_broker_paused": "1 if the broker is paused.",
    "minikafka_broker_fenced": "1 if the controller has fenced the broker.",
    "minikafka_partition_leader": "Broker that leads the partition; -1 if there is none.",
    "minikafka_partition_leader_epoch": "Leader epoch of the partition.",
    "minikafka_partition_replicas": "Number of replicas of the partition.",
    "minikafka_partition_in_sync_replicas": "Number of in-sync replicas of the partition.",
    "minikafka_log_start_offset": "First offset of a replica's log.",
    "minikafka_log_end_offset": "Offset after the last record of a replica's log.",
    "minikafka_high_watermark": "High watermark of a replica.",
    "minikafka_last_stable_offset": "Last stable offset of a replica.",
    "minikafka_log_size_bytes": "Size of a replica's log in bytes.",
    "minikafka_groups_complete": "0 while groups may be missing, for example because a coordinator is down.",
    "minikafka_group_committed_offset": "Committed offset of a group.",
    "minikafka_group_lag": "High watermark minus committed offset of a group.",
    "minikafka_produce_byte_rate": "Bytes per second of Produce requests, for clients with a quota.",
    "minikafka_fetch_byte_rate": "Bytes per second of Fetch responses, for clients with a quota.",
    "minikafka_request_time": "Percent of a thread's time that requests take, for clients with a quota.",
    "minikafka_http_requests_total": "Answered HTTP requests, by route and status.",
}
"""The help text of every metric, by name. Only the names of counters end in `_total`."""

_LINES_AT_ONCE = 2_000
"""The number of lines that one step formats, which takes about a millisecond."""


class Metrics:
    """Collects the samples of all metrics.

    Partitions are added one by one, so that the cluster can run in between.

    Args:
        state: the state of the brokers.
        groups: groups as in the response of `/v1/groups`.
        response_counts: number of responses, by route and status.
    """

    def __init__(
        self, state: Overview, groups: Sequence[GroupBody], response_counts: Mapping[tuple[str, int], int]
    ) -> None:
        self._lines: dict[str, list[str]] = {name: [] for name in METRICS}
        self._add_labeled_sample("controller", {}, _broker_id_or_minus_one(state.controller))
        self._add_labeled_sample("metadata_offset", {}, state.metadata_offset)
        for broker in state.brokers:
            label = {"broker": broker.id}
            self._add_labeled_sample("broker_up", label, int(broker.condition != "down"))
            self._add_labeled_sample("broker_paused", label, int(broker.condition == "paused"))
            if broker.fenced is not None:
                self._add_labeled_sample("broker_fenced", label, int(broker.fenced))
        for group in groups:
            self._add_group(group)
        for (route, status), count in sorted(response_counts.items()):
            self._add_labeled_sample("http_requests_total", {"route": route, "status": status}, count)

    def add_completeness(self, *, has_all_groups: bool) -> None:
        """Add whether the metrics of the groups cover all of them."""
        self._add_labeled_sample("groups_complete", {}, int(has_all_groups))

    def add_partition(self, partition: PartitionState, log_bytes: Mapping[int, int]) -> None:
        """Add a partition and its replicas, with the size of each replica's log."""
        add = self._append_sample_line
        partition_labels = _format_labels({"topic": partition.topic, "partition": partition.partition})
        add("partition_leader", partition_labels, _broker_id_or_minus_one(partition.leader))
        add("partition_leader_epoch", partition_labels, partition.leader_epoch)
        add("partition_replicas", partition_labels, len(partition.replicas))
        add("partition_in_sync_replicas", partition_labels, len(partition.isr))
        for broker, replica in partition.replica_states.items():
            labels = f'{partition_labels},broker="{broker}"'
            add("log_start_offset", labels, replica.log_start_offset)
            add("log_end_offset", labels, replica.log_end_offset)
            add("high_watermark", labels, replica.high_watermark)
            add("last_stable_offset", labels, replica.last_stable_offset)
            add("log_size_bytes", labels, log_bytes.get(broker, 0))

    def add_client_quota_rate(self, broker: int, rate: ClientRate) -> None:
        """Add what the clients of a quota use on one broker."""
        labels = {"broker": broker, "user": rate.user, "client": rate.client_id}
        self._add_labeled_sample(rate.metric, labels, round(rate.rate))

    def render_chunks(self) -> Iterator[bytes]:
        """Yield the text of all metrics in parts, once, so that the cluster can run in between.

        Each part frees its lines, because freeing all lines at once would take 20 milliseconds.
        """
        for name, about in METRICS.items():
            kind = "counter" if name.endswith("_total") else "gauge"
            yield f"# HELP {name} {about}\n# TYPE {name} {kind}\n".encode()
            lines = self._lines[name]
            while lines:
                part = "".join(lines[:_LINES_AT_ONCE])
                del lines[:_LINES_AT_ONCE]
                yield part.encode()

    def _add_group(self, group: GroupBody) -> None:
        for offset in group.offsets:
            labels = {"group": group.group_id, "topic": offset.topic, "partition": offset.partition}
            self._add_labeled_sample("group_committed_offset", labels, offset.committed_offset)
            if offset.lag is not None:
                self._add_labeled_sample("group_lag", labels, offset.lag)

    def _add_labeled_sample(self, name: str, labels: Mapping[str, object], value: int) -> None:
        self._append_sample_line(name, _format_labels(labels), value)

    def _append_sample_line(self, name: str, labels: str, value: int) -> None:
        name = f"minikafka_{name}"
        shown = f"{{{labels}}}" if labels else ""
        self._lines[name].append(f"{name}{shown} {value}\n")


def _format_labels(labels: Mapping[str, object]) -> str:
    return ",".join(f'{label}="{_escape_label_value(value)}"' for label, value in labels.items())


def _escape_label_value(value: object) -> str:
    text = str(value).replace("\\", "\\\\").replace('"', '\\"')
    # A client may have sent a group id with surrogates, which cannot be encoded.
    return text.replace("\n", "\\n").encode("utf-8", "replace").decode("utf-8")


def _broker_id_or_minus_one(broker: int | None) -> int:
    return -1 if broker is None else broker
