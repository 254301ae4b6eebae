"""Commits an offset without a client library."""

from minikafka import Cluster
from tests.support.patience import PATIENCE_S

__all__ = ["commit_offset"]


def commit_offset(cluster: Cluster, group: str, topic: str, offset: int) -> None:
    """Commit an offset for partition 0, in a group that has no members."""
    partition = {"partition_index": 0, "committed_offset": offset, "committed_metadata": ""}
    request = {
        "group_id": group,
        "generation_id_or_member_epoch": -1,
        "member_id": "",
        "topics": [{"name": topic, "partitions": [partition]}],
    }

    def is_committed() -> bool:
        coordinator = cluster.coordinator(group=group)
        response = cluster.client().call(coordinator, "OffsetCommit", 8, request)
        return not response.topics[0].partitions[0].error_code

    cluster.wait_until(is_committed, PATIENCE_S)
