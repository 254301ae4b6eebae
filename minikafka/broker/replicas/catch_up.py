"""Brings a log that may lack records up to date, before its broker leads with it.

A replica that is elected as the last known leader makes its followers truncate to its own log. If
its files contradict the last shutdown or the controller, it first copies the newest log among the
other replicas. Kafka has no counterpart: DIVERGENCE(damaged-log).

Rules of this file
    doubtful-log-does-not-lead: A marked log leads only after every other replica has responded.
"""

from __future__ import annotations

import logging

from minikafka.broker.net.channel import ChannelClosed
from minikafka.broker.partition import Partition
from minikafka.broker.replicas.hole_copy import fetch_copy, other_replicas
from minikafka.broker.replicas.received_batches import received_batches
from minikafka.broker.services import BrokerServices
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import BrokerId, LeaderEpoch, Offset
from minikafka.core.replication.follower import END_EPOCH, PartitionFollower

logger = logging.getLogger(__name__)


async def catch_up(services: BrokerServices, partition: Partition) -> list[BrokerId]:
    """Make one attempt; return the brokers that have not responded."""
    log, silent = partition.log, []
    ends: dict[BrokerId, tuple[LeaderEpoch, Offset]] = {}
    for broker_id in other_replicas(services, partition):
        try:
            fetched = await fetch_copy(services, partition, broker_id, 0, END_EPOCH)
            if fetched.diverging_epoch is None:
                raise KafkaError(ErrorCode(fetched.error_code))
            ends[broker_id] = fetched.diverging_epoch
        except (ChannelClosed, KafkaError):
            silent.append(broker_id)
    newest = max(ends, key=ends.__getitem__, default=None)
    if (
        newest is not None
        and not silent
        and ends[newest] > (log.last_epoch, log.log_end_offset)
    ):
        try:
            await _follow(services, partition, newest, ends[newest][0])
        except (ChannelClosed, KafkaError):
            return [newest]
        logger.warning(
            "%s now ends at offset %d, after copying from broker %d",
            log.name,
            log.log_end_offset,
            newest,
        )
    return silent


async def _follow(
    services: BrokerServices, partition: Partition, source: BrokerId, epoch: LeaderEpoch
) -> None:
    """Copy another replica's log up to its end, or up to records that it cannot read."""
    log = partition.log
    follower = PartitionFollower(log, leader_id=source, leader_epoch=epoch)
    while True:
        before = log.log_end_offset, log.last_epoch
        fetched = await fetch_copy(services, partition, source, *before)
        if not partition.is_doubtful:  # another broker leads by now
            raise KafkaError(ErrorCode.OPERATION_NOT_ATTEMPTED)
        if fetched.diverging_epoch is not None:
            follower.on_divergence(*fetched.diverging_epoch)
        elif fetched.error_code == ErrorCode.OFFSET_OUT_OF_RANGE:
            follower.on_out_of_range(fetched.log_start_offset)
        elif fetched.error_code not in (ErrorCode.NONE, ErrorCode.CORRUPT_MESSAGE):
            raise KafkaError(ErrorCode(fetched.error_code))
        else:
            batches = received_batches(fetched)
            follower.on_records(batches, fetched.high_watermark, fetched.log_start_offset)
        if (log.log_end_offset, log.last_epoch) == before:
            return
