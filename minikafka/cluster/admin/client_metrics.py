"""Lets clients push their metrics to the cluster, and returns them (KIP-714)."""

from __future__ import annotations

from collections.abc import Mapping

from minikafka.cluster.admin.controller import send_controller_request, wait_for_metadata_change
from minikafka.cluster.brokers import Brokers
from minikafka.cluster.waits.waits import Waits
from minikafka.core.base.arguments import with_argument_type_checks
from minikafka.core.metadata.image_parts import CLIENT_METRICS_RESOURCE
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.broker.requests.client_metric import PushedMetrics


@with_argument_type_checks
class MetricsAdmin:
    """The part of `AsyncCluster` that concerns the metrics of clients."""

    def __init__(self, brokers: Brokers, waits: Waits) -> None:
        self._view = brokers.view
        self._waits = waits

    async def subscribe_client_metrics(
        self,
        metrics: str = "*",
        *,
        interval_ms: int = 1_000,
        match: Mapping[str, str] | None = None,
        name: str = "minikafka",
    ) -> None:
        """Ask clients to push their metrics, which `client_metrics` returns (KIP-714).

        Clients that connect from now on push them, if they support it: Kafka's Java clients from
        version 3.7 on, and librdkafka from 2.5 on.

        Args:
            metrics: comma-separated metric name prefixes, such as "org.apache.kafka.producer.". The
                default is all metrics.
            interval_ms: milliseconds between two pushes of a client, from 100 to 3,600,000.
            match: subscribe only clients with these attributes, for example `{"client_id": "app-.*"}`.
            name: the subscription's name; another call with the same name replaces it.

        Raises:
            KafkaError: INVALID_REQUEST if the interval is out of range; INVALID_CONFIG if `match`
                names an unknown attribute or has a malformed pattern.
        """
        configs = {
            "metrics": metrics,
            "interval.ms": str(interval_ms),
            "match": ",".join(f"{attribute}={text}" for attribute, text in (match or {}).items()),
        }
        resource = {
            "resource_type": CLIENT_METRICS_RESOURCE,
            "resource_name": name,
            "configs": [{"name": key, "value": text} for key, text in configs.items()],
        }
        view = self._view
        shape = {"resources": [resource], "validate_only": False}
        await send_controller_request(view, ApiKey.ALTER_CONFIGS, 2, shape, lambda response: response.responses)
        await wait_for_metadata_change(view, self._waits, lambda image: name in image.client_metrics_configs)

    def client_metrics(self, client_id: str | None = None) -> list[PushedMetrics]:
        """Return the metrics that clients have pushed, oldest first.

        Each entry is one push, with `client_id`, `metrics`, `value(name)` and the raw `payload`.
        A broker keeps the last 1,000, at most 64 MiB.

        Args:
            client_id: return only the pushes of clients with this `client.id`; the default is all.
        """
        pushes = [
            push
            for _, node in sorted(self._view.nodes.items())
            if "telemetry" in vars(node.broker)  # created by the first request
            for push in node.broker.telemetry.pushed
            if client_id is None or push.client_id == client_id
        ]
        return sorted(pushes, key=lambda push: push.received_ms)
