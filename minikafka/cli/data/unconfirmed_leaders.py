"""Finds out whether `consume --exit-at-end` has read from a leader that the cluster may have replaced.

A broker that is cut off still calls itself the leader. If the brokers that know better do not respond,
only the metadata quorum can show that its log has all records.
"""

import asyncio
from collections.abc import Collection, Mapping
from contextlib import suppress
from typing import Any

from minikafka.cluster.client.cluster_connections import RemotePartition
from minikafka.cluster.client.errors import RETRY_S, is_retriable_error
from minikafka.cluster.remote.surveyed_cluster import SurveyedCluster
from minikafka.core.base.errors import ConnectionLost, KafkaError
from minikafka.core.quorum.commit import majority_count
from minikafka.core.wire.shapes import field_or_default


async def find_doubtful_partitions(
    cluster: SurveyedCluster, topic: str, numbers: Collection[int]
) -> list[RemotePartition]:
    """Return the partitions with a silent broker in their ISR, if most brokers were silent in the last lookup."""
    silent = cluster.silent_brokers
    if len(silent) * 2 <= len(cluster.brokers):
        return []
    partitions = (await cluster.describe_topic(topic)).partitions
    return [each for each in partitions if each.number in numbers and not silent.isdisjoint(each.isr)]


async def are_leaders_confirmed(
    cluster: SurveyedCluster, topic: str, partitions: Collection[RemotePartition], timeout_s: float
) -> bool:
    """Return True if these leaders follow a working quorum, and have led their partitions all the time."""
    with suppress(TimeoutError):
        async with asyncio.timeout(timeout_s):
            while True:
                try:
                    for leader in sorted({each.leader for each in partitions}):
                        await _wait_until_broker_follows_quorum(cluster, leader)
                    current = (await cluster.describe_topic(topic)).partitions
                except (KafkaError, ConnectionLost) as error:
                    if not is_retriable_error(error):
                        return False
                    await asyncio.sleep(RETRY_S)
                    continue
                terms = {(each.number, each.leader, each.leader_epoch) for each in current}
                return all((each.number, each.leader, each.leader_epoch) in terms for each in partitions)
    return False


async def _wait_until_broker_follows_quorum(cluster: SurveyedCluster, broker: int) -> None:
    """A controller that is cut off also responds for a while, so wait until most voters have fetched again."""
    first = await cluster.admin.describe_quorum(broker)
    earlier = _fetch_times(first)
    while True:
        await asyncio.sleep(RETRY_S)
        quorum = await cluster.admin.describe_quorum(broker)
        times = _fetch_times(quorum)
        # Version 0 of the response has no times.
        active = [voter for voter, time in times.items() if time is None or time != earlier.get(voter)]
        ends = {each.replica_id: each.log_end_offset for each in (*quorum.current_voters, *quorum.observers)}
        if len(active) >= majority_count(tuple(times)) and ends.get(broker, -1) >= first.high_watermark:
            return


def _fetch_times(quorum: Any) -> Mapping[int, int | None]:
    return {each.replica_id: field_or_default(each, "last_fetch_timestamp", None) for each in quorum.current_voters}
