"""Fault scenarios with the outcome that Apache Kafka gives. None of them knows its mode."""

import asyncio

from minikafka.broker.net.steady_time import SteadyTime
from minikafka.cluster.timing.cluster_clock import sleep_on_timers
from tests.contract.stage import BystandersFencedError
from tests.contract.writers import SETTINGS, assert_harm, open_writers, steady_load

RETRIES = ("acks-1 repeated", "acks-all repeated")
"""Without idempotence, a producer repeats a write whose response it did not get."""
ALL_LOST = tuple(f"{topic} lost" for topic in SETTINGS)


async def _cast(stage, role):
    """Return the victim with a role, and the replicas of the topics."""
    controller = await stage.controller()
    # The highest ids come first, because those brokers have no vote in a large cluster.
    brokers = sorted(stage.brokers, key=lambda broker: (broker == controller, -broker))
    if role == "leader":
        return brokers[0], brokers[:3]
    if role == "follower":
        return brokers[0], [*brokers[1:3], brokers[0]]
    if role == "controller":
        return controller, brokers[:3]
    assert role == "leading-controller"
    return controller, [controller, *brokers[:2]]


async def one_fault_fences_only_its_victim(stage, fault, role):
    victim, replicas = await _cast(stage, role)
    survivor = next(broker for broker in replicas if broker != victim)
    silences_controller = role.endswith("controller") and fault in ("pause", "isolate")
    async with open_writers(stage, replicas) as writers:
        async with steady_load(writers):
            await stage.inject(fault, victim)
            await stage.wait_for_live_brokers(stage.healthy)
            await stage.controller(other_than=victim)
            if silences_controller and (bystanders := await stage.ever_fenced() - {victim}):
                raise BystandersFencedError(bystanders)
            await stage.wait_for_writes(survivor, "acks-all")
            await asyncio.sleep(1)  # long enough for the short session of a bystander to expire
            await stage.repair(victim)
            await stage.wait_in_sync()
        assert await stage.ever_fenced() == {victim} & set(stage.brokers)
        assert {await stage.leader(topic) for topic in writers} == {survivor}
        if victim != replicas[0]:
            await assert_harm(writers)
        elif fault in ("pause", "isolate"):
            await assert_harm(writers, must=["acks-1 lost"], may=RETRIES)
        else:
            await assert_harm(writers, may=["acks-1 lost", *RETRIES])


async def brief_faults_of_the_controller_fence_no_other_broker(stage, fault):
    """The durations surround the short session, which is shorter than an election."""
    # On a busy machine, the brokers' timers run late, and one fault would reach into the next.
    timers = SteadyTime(asyncio.get_running_loop())
    for seconds in (0.45, 0.55, 0.65, 0.75):
        before = await stage.ever_fenced()
        controller = await stage.controller()
        await stage.inject(fault, controller)
        await sleep_on_timers(timers, seconds)
        await stage.repair(controller)
        await sleep_on_timers(timers, 1)
        await stage.wait_in_sync()
        assert await stage.ever_fenced() <= {controller, *before}


async def woken_leader_acknowledges_and_loses_the_backlog(stage, fault):
    """The producer has one request in the socket, and sends the backlog after its response."""
    victim, replicas = await _cast(stage, "leader")
    async with open_writers(stage, replicas) as writers:
        writer = writers["acks-1"]
        await stage.inject(fault, victim)
        for _ in range(50):
            await writer.send()
            await asyncio.sleep(0.01)
        await stage.wait_for_live_brokers(stage.healthy)
        await stage.repair(victim)
        await stage.wait_in_sync()
        assert await writer.read_back() == [0]
        assert len(writer.acknowledged) == 51


async def rolling_restart_keeps_committed_records(stage, fault):
    controller, replicas = await _cast(stage, "controller")
    order = sorted(stage.brokers, key=lambda broker: broker != controller)
    async with open_writers(stage, replicas) as writers:
        async with steady_load(writers):
            for count, broker in enumerate(order, 1):
                await stage.inject(fault, broker)
                await stage.wait_for_live_brokers(stage.healthy)
                await stage.repair(broker)
                await stage.wait_in_sync()
                assert await stage.ever_fenced() == set(order[:count])
        await assert_harm(writers, may=["acks-1 lost", *RETRIES])


async def only_broker_keeps_its_records(stage, fault):
    async with open_writers(stage, [1]) as writers:
        async with steady_load(writers):
            await stage.inject(fault, 1)
            await asyncio.sleep(1)
            await stage.repair(1)
            await stage.wait_in_sync()
        await assert_harm(writers, may=RETRIES)


async def no_leader_is_elected_without_a_quorum(stage, fault):
    """Broker 1 is the only voter of two brokers."""
    async with open_writers(stage, [1, 2]) as writers:
        await stage.inject(fault, 1)
        await asyncio.sleep(11)  # longer than any mode's broker session
        assert await stage.leader("acks-all") == 1
        assert await stage.write(2, "acks-all") == "NOT_LEADER_OR_FOLLOWER"
        await stage.repair(1)
        await stage.wait_in_sync()
        await assert_harm(writers)


async def last_replica_leads_but_refuses_writes_below_the_minimum_isr(stage, fault):
    *victims, last = stage.brokers
    async with open_writers(stage, stage.brokers, {"min.insync.replicas": "2"}) as writers:
        for victim in victims:
            await stage.inject(fault, victim)
        await stage.wait_for_live_brokers([last])
        await stage.wait_for_writes(last, "acks-all", "NOT_ENOUGH_REPLICAS")
        for victim in victims:
            await stage.repair(victim)
        await stage.wait_in_sync()
        assert await stage.ever_fenced() == set(victims)
        await assert_harm(writers)


async def _leave_only_a_stale_replica(stage, fault, writers):
    """Let broker 1 commit records that broker 2 lacks, and then swap the two."""
    await stage.inject("stop", 2)
    await stage.wait_for_live_brokers(stage.healthy)
    for writer in writers.values():
        await writer.wait_for_progress()
    await stage.inject(fault, 1)
    await stage.repair(2)
    await stage.wait_for_live_brokers(stage.healthy)


async def stale_replica_does_not_lead(stage, fault):
    async with open_writers(stage, [1, 2]) as writers:
        await _leave_only_a_stale_replica(stage, fault, writers)
        assert await stage.leader("acks-all") is None
        assert await stage.write(2, "acks-all") == "NOT_LEADER_OR_FOLLOWER"
        await stage.repair(1)
        await stage.wait_in_sync()
        assert await stage.leader("acks-all") == 1
        await assert_harm(writers)


async def unclean_election_loses_committed_records(stage, fault):
    """The former leader returns before the new one has written anything."""
    config = {"unclean.leader.election.enable": "true"}
    async with open_writers(stage, [1, 2], config) as writers:
        await _leave_only_a_stale_replica(stage, fault, writers)
        assert await stage.leader("acks-all") == 2
        await stage.repair(1)
        await stage.wait_in_sync()
        await assert_harm(writers, must=ALL_LOST)


async def broker_with_a_new_disk_copies_all_records(stage, fault):
    async with open_writers(stage, [1, 2]) as writers:
        for victim in (1, 2):
            await stage.inject(fault, victim)
            await stage.wait_for_live_brokers(stage.healthy)
            await stage.nodes.do("replace_disk", victim)
            await stage.repair(victim)
            # On Kafka, the victim's witness partition can stay offline; see `empty-disk-elected` in docs/divergence.md.
            await stage.wait_for_full_isrs(writers)
        await assert_harm(writers)


async def retry_of_a_replicated_write_repeats_it_unless_idempotent(stage, fault):
    """Broker 2 has the write, but the leader still waits for broker 3 when it fails."""
    async with open_writers(stage, [1, 2, 3]) as writers:
        await stage.nodes.do("cut", 1, 3)
        for topic in ("acks-all", "idempotent"):
            await writers[topic].send()
        assert await stage.write(1, "acks-all", timeout_ms=2000) == "REQUEST_TIMED_OUT"
        await stage.inject(fault, 1)
        await stage.wait_for_live_brokers(stage.healthy)
        await stage.nodes.do("heal")
        await stage.repair(1)
        await stage.wait_in_sync()
        await assert_harm(writers, must=["acks-all repeated"])
