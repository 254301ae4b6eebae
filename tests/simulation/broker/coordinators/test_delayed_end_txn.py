"""A delayed EndTxn ends the next transaction, except with transaction version 2 (KIP-890)."""

from random import Random

import pytest

from minikafka.core.base.errors import ConnectionLost, ErrorCode, KafkaError
from minikafka.core.base.ids import TopicPartition
from minikafka.core.transactions.metadata import V2
from minikafka.sim.clients.own_producer import TransactionalProducer
from minikafka.sim.scenario import run
from minikafka.sim.simulation import Simulation
from tests.trials.workloads.transaction_ledger import committed_values

CONFIG = {"transaction.state.log.num.partitions": 1}


async def two_transactions(s: Simulation, version: int) -> tuple[ErrorCode, str]:
    """Commit one, and let its end come once more while another goes on, which is aborted then.

    Returns:
        What the late end is answered, and how the abort went.
    """
    producer = TransactionalProducer(s.bootstrap_servers, "shop", ["t"], Random(1), version)
    await producer.init_producer_id(60_000)
    await producer.send_with_retries(producer.build_next_batch(TopicPartition("t", 0), [b"first"]))
    asked = await producer.end_transaction(committed=True)
    await producer.send_with_retries(producer.build_next_batch(TopicPartition("t", 0), [b"second"]))
    code = await producer.resend_end_txn(asked)
    try:
        await producer.send_with_retries(producer.build_next_batch(TopicPartition("t", 1), [b"third"]))
        await producer.end_transaction(committed=False)
    except (KafkaError, ConnectionLost) as error:
        return code, repr(error)
    finally:
        await producer.close()
    return code, "aborted"


def visible(s: Simulation) -> list[bytes]:
    """Return what readers of committed records are given, of both partitions."""
    found = []
    for index in range(2):
        leader = s.cluster.leader("t", index)
        assert leader is not None
        partition = s.invariants.model.brokers[leader].replicas.partition(("t", index))
        assert partition is not None
        found += [value for _, value in committed_values(partition.log)]
    return found


@pytest.mark.long
@pytest.mark.parametrize("version", [0, V2])
def test_delayed_end_txn_is_fenced_only_under_transaction_version_2(version: int) -> None:

    async def scenario(s: Simulation) -> tuple[ErrorCode, str, list[bytes]]:
        # Who asks here knows what the rules of trials take for a broker's mistake.
        for name in ("transacted", "appended"):
            s.invariants.hooks[name].clear()  # type: ignore[index]
        code, end = await s.host("shop").spawn(two_transactions(s, version))
        await s.sleep(5)
        return code, end, visible(s)

    result = run(scenario, seed=1, topics={"t": 2}, config=CONFIG, keep_trace=False)
    assert result.error is None, result.text()
    code, end, seen = result.value
    if version == V2:
        assert (code, end, seen) == (ErrorCode.PRODUCER_FENCED, "aborted", [b"first"])
    else:
        # "second" is committed by nobody's wish, and "third" aborted: torn.
        assert (code, end, seen) == (ErrorCode.NONE, "aborted", [b"first", b"second"])
