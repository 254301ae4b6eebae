"""Violations of the invariants on `read_committed` fetches."""

import pytest

from minikafka.core.base.ids import TopicPartition
from minikafka.core.log.partition_log import PartitionLog
from minikafka.core.log.producer_state import AppendOrigin
from minikafka.core.log.txn_index import NEVER
from minikafka.core.records.transaction_markers import EndTransactionMarker, build_marker
from minikafka.core.transactions.metadata import TransactionMetadata, TransactionState
from minikafka.sim.model.transaction_model import DecidedTxn
from minikafka.sim.rules.read_committed_rules import scan_transactions
from minikafka.sim.simulation import Simulation
from tests.support.builders import producer_batch
from tests.support.rule_runs import broken

PLACE = TopicPartition("t", 0)


async def begun(s: Simulation) -> PartitionLog:
    """Return the leader's log with an open transaction and a non-transactional batch."""
    transactions = s.invariants.model.transactions
    state = TransactionState.ONGOING
    transactions.known["shop"] = TransactionMetadata(1, 1, 0, state=state, topic_partitions=(PLACE,))
    transactions.of_producer[1] = "shop"
    transactions.decided[1, 0] = DecidedTxn("shop", committed=False, partitions=(PLACE,))
    leader = s.cluster.leader("t", 0)
    assert leader is not None
    broker = s.invariants.model.brokers[leader]
    partition = broker.replicas.partition(PLACE)
    assert partition is not None
    assert partition.leader is not None
    now_ms = broker.clock.wall_ms()  # an old batch would get a segment of its own
    batch = producer_batch(0, transactional=True, timestamp_ms=now_ms)
    partition.leader.append(batch, -1, 0)
    broker.replicas.on_appended(partition, -1)
    await s.cluster.client().produce("t", 0, [b"x"])
    return partition.log


async def aborted(s: Simulation) -> PartitionLog:
    """Return the leader's log after the transaction is aborted."""
    log = await begun(s)
    end(s)
    await s.cluster.client().produce("t", 0, [b"y"])
    return log


def end(s: Simulation) -> None:
    """Have the leader write the marker of an abort."""
    leader = s.cluster.leader("t", 0)
    assert leader is not None
    partition = s.invariants.model.brokers[leader].replicas.partition(PLACE)
    assert partition is not None
    assert partition.leader is not None
    marker = build_marker(1, 0, EndTransactionMarker(committed=False, coordinator_epoch=0), 0)
    partition.leader.append(marker, -1, 0, AppendOrigin.COORDINATOR)


async def read(s: Simulation) -> None:
    """Read what is committed."""
    await s.cluster.client().fetch("t", 0, 0, isolation="read_committed", max_wait_ms=0)


@pytest.mark.slow
def test_reads_around_open_and_aborted_transactions_violate_no_invariant() -> None:
    async def scenario(s: Simulation) -> None:
        log = await begun(s)
        await read(s)
        assert scan_transactions(log).stable == 0
        end(s)
        await read(s)
        assert scan_transactions(log).aborted == [(1, 0, 2)]

    assert broken(scenario) is None


def test_read_committed_fetch_past_the_last_stable_offset_is_reported_as_violation_t6() -> None:
    async def scenario(s: Simulation) -> None:
        log = await begun(s)
        log.producers.transactions.first_unstable = NEVER
        await read(s)

    assert broken(scenario) == "T6"


def test_aborted_transaction_missing_from_a_fetch_is_reported_as_violation_t7() -> None:
    """A consumer would treat the records of an unlisted aborted transaction as committed."""

    async def scenario(s: Simulation) -> None:
        log = await aborted(s)
        log.producers.transactions.aborted.clear()
        log.producers.transactions._last_offsets.clear()
        await read(s)

    assert broken(scenario) == "T7"


@pytest.mark.long
def test_transaction_wrongly_listed_as_aborted_is_reported_as_violation_t7() -> None:
    """A consumer would skip the records of a transaction that is wrongly listed as aborted."""

    async def scenario(s: Simulation) -> None:
        log = await aborted(s)
        index = log.producers.transactions
        index.aborted.append(index.aborted[0]._replace(producer_id=9))
        index._last_offsets.append(index._last_offsets[0])
        await read(s)

    assert broken(scenario) == "T7"
