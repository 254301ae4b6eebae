"""Asks the HTTP API for the likely causes that `status` counts and `groups describe` shows."""

from collections.abc import Sequence
from typing import NamedTuple
from urllib.parse import urlencode

from minikafka.cli.discovery.api_client import ApiClient
from minikafka.core.base.ids import TopicPartition


class LikelyCauses(NamedTuple):
    """What the summary says about the cluster or about one group.

    Args:
        causes: the kind and the line of each.
        doubts: the reasons for which there may be more.
        partitions: those that count for the group's lag.
    """

    causes: Sequence[tuple[str, str]]
    doubts: Sequence[str]
    partitions: Sequence[TopicPartition]


def fetch_likely_causes(api: ApiClient, group: str | None = None) -> LikelyCauses:
    """Return the likely causes of the cluster or of one group."""
    query = "" if group is None else f"?{urlencode({'group': group}, errors='surrogateescape')}"
    summary = api.get(f"/v1/summary{query}")
    causes = list(zip(summary["kinds"], summary["causes"], strict=True))
    return LikelyCauses(causes, summary["doubts"], [TopicPartition(**each) for each in summary["partitions"]])
