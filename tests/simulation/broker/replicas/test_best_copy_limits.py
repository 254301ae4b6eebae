"""The comparison of replicas waits only if it must, and undoes neither an election nor a deletion.

Broker 1 is the only voter and has no replica of `t`, so the others can stop in any order.
"""

import pytest

from minikafka.cluster.internals import brokers_of
from minikafka.cluster.stored.stored_start import wait_for_replicas
from minikafka.core.base.errors import ErrorCode
from tests.simulation.broker.replicas.test_best_copy import (
    _processes_with_files,  # noqa: F401 - an autouse fixture
    files_of,
    fill,
    outcome,
)
from tests.support.logs import own_messages

UNCLEAN = {"unclean.leader.election.enable": True}
SESSION_S = 11
with_and_without_elr = pytest.mark.parametrize("release", [{}, {"version": "3.9"}], ids=["elr", "no-elr"])


def run(scenario, replicas, config=None, **options):
    """Run a scenario after these replicas have committed the record `a`."""

    async def prepared(s):
        await s.cluster.create_topic("t", replication_factor=1, config=config)
        await s.cluster.reassign("t", 0, replicas)
        await s.cluster.produce("t", b"a")
        return await scenario(s)

    return outcome(prepared, brokers=max(replicas), voters=1, **options)


async def kill(s, *brokers):
    """Kill the brokers in turn, each after the session of the previous one has expired."""
    for broker in brokers:
        await s.sleep(6)  # it stores its high watermarks
        s.broker(broker).crash()
        await s.sleep(SESSION_S)


async def start(s, *brokers):
    """Start the brokers, and give them much less time than their patience."""
    for broker in brokers:
        s.broker(broker).restart()
    await s.sleep(3)


async def served(s):
    """Return what the leader in a Metadata response serves, or None if there is no leader."""
    client = s.cluster.client()
    metadata = await client.call(1, "Metadata", 1, {"topics": [{"name": "t"}]})
    [partition] = metadata.topics[0].partitions
    if partition.leader_id == -1:
        assert partition.error_code.value == ErrorCode.LEADER_NOT_AVAILABLE
        return None
    return b"".join(record.value for record in s.cluster.records("t"))


async def request_unclean_election(s):
    partitions = [{"topic": "t", "partitions": [0]}]
    request = {"election_type": 1, "topic_partitions": partitions}
    await s.cluster.client().call(1, "ElectLeaders", 2, request)
    await s.sleep(1)


@pytest.mark.wide
@with_and_without_elr
@pytest.mark.parametrize("choice", ["config", "request"])
@pytest.mark.parametrize("then", ["runs", "stops", "is killed"])
def test_records_that_an_unclean_election_dropped_never_return(release, choice, then):
    """The new leader writes nothing, so its log looks older than that of the former leader."""

    async def scenario(s):
        await s.broker(3).stop()
        await s.cluster.produce("t", b"b")
        await s.broker(2).stop()
        await start(s, 3)
        if choice == "request":
            await request_unclean_election(s)
        assert await served(s) == b"a"
        if then != "runs":
            await (s.broker(3).stop() if then == "stops" else kill(s, 3))
            await start(s, 3)
            assert await served(s) == b"a"
        await start(s, 2)
        assert (await served(s), s.cluster.isr("t", 0)) == (b"a", {2, 3})

    run(scenario, [2, 3], UNCLEAN if choice == "config" else None, **release)


@pytest.mark.wide
@with_and_without_elr
@pytest.mark.parametrize("cure", ["start", "retire", "elect"])
def test_partition_has_no_leader_while_its_killed_last_replica_waits(caplog, release, cure):

    async def scenario(s):
        await s.broker(3).stop()
        await s.cluster.produce("t", b"b")
        await kill(s, 2)
        await start(s, 2)
        await s.broker(2).stop()  # a clean shutdown does not remove the doubt
        await start(s, 2)
        await s.sleep(10)
        assert await served(s) is None
        assert "waiting for broker 3" in own_messages(caplog)[-1]
        if cure == "start":
            s.broker(3).restart()
        else:
            await (s.cluster.retire_broker(3) if cure == "retire" else request_unclean_election(s))
        await s.sleep(3)
        return await served(s)

    assert run(scenario, [2, 3], **release) == b"ab"


@pytest.mark.wide
@with_and_without_elr
@pytest.mark.parametrize("config", [None, UNCLEAN], ids=["stopped", "killed-unclean"])
def test_last_replica_leads_at_once_if_it_stopped_cleanly_or_may_lose(release, config):

    async def scenario(s):
        await s.broker(3).stop()
        await (kill(s, 2) if config else s.broker(2).stop())
        await start(s, 2)
        return await served(s)

    assert run(scenario, [2, 3], config, **release) == b"a"


@pytest.mark.wide
@with_and_without_elr
@pytest.mark.parametrize("min_isr", [1, 2])
def test_two_in_sync_copies_that_agree_need_no_third(release, min_isr):

    async def scenario(s):
        await s.broker(4).stop()
        await s.cluster.produce("t", b"b")
        await kill(s, 3, 2)
        await start(s, 2, 3)
        return await served(s)

    assert run(scenario, [2, 3, 4], {"min.insync.replicas": min_isr}, **release) == b"ab"


@pytest.mark.long
def test_start_of_a_stored_cluster_fails_if_a_comparison_never_ends():

    async def scenario(s):
        await kill(s, 3, 2)
        await start(s, 2)
        with pytest.raises(TimeoutError, match="still lack the best copy of t-0"):
            await wait_for_replicas(brokers_of(s.cluster), s.cluster)
        await s.broker(2).stop()
        await s.cluster.restart(2, config={"replica.comparison.enable": False})
        await s.sleep(3)
        return await served(s)

    assert run(scenario, [2, 3]) == b"a"


@pytest.mark.long
def test_backup_that_agrees_with_a_stale_copy_waits_for_the_in_sync_one():

    async def scenario(s):
        await s.broker(4).stop()
        backup = files_of(s)[2]
        await s.cluster.produce("t", b"b")
        await kill(s, 3, 2)
        fill(s.broker(2), backup)
        await start(s, 2, 4)
        await s.sleep(20)
        assert await served(s) is None
        await start(s, 3)
        return await served(s)

    assert run(scenario, [2, 3, 4]) == b"ab"


@pytest.mark.long
def test_two_empty_directories_do_not_count_as_copies_that_agree():

    async def scenario(s):
        await kill(s, 4, 3, 2)
        for broker in (2, 3):
            fill(s.broker(broker), {})
        await start(s, 2, 3)
        await s.sleep(20)
        assert await served(s) is None
        await start(s, 4)
        return await served(s)

    assert run(scenario, [2, 3, 4]) == b"a"


@pytest.mark.wide
@pytest.mark.parametrize("ending", ["stop", "kill"])
@pytest.mark.parametrize("mishap", ["backup", "no checkpoints"])
@pytest.mark.parametrize("offset", [1, 2])
def test_deleted_records_stay_deleted_if_the_last_leader_forgets(ending, mishap, offset):

    async def scenario(s):
        await s.cluster.produce("t", b"b")
        files = files_of(s)[2]
        topic = {"name": "t", "partitions": [{"partition_index": 0, "offset": offset}]}
        request = {"topics": [topic], "timeout": 5000}
        await s.cluster.client().call(s.cluster.leader("t", 0), "DeleteRecords", 2, request)
        await s.broker(3).stop()
        await (s.broker(2).stop() if ending == "stop" else kill(s, 2))
        if mishap == "no checkpoints":
            files = {name: data for name, data in files_of(s)[2].items() if "-checkpoint" not in name}
        fill(s.broker(2), files)
        await start(s, 2, 3)
        return await served(s)

    assert run(scenario, [2, 3]) == b"ab"[offset:]
