"""Faults of brokers, arranged so that the settings of a producer show what they can lose.

Each fault takes a `ProducerRun` and returns when the cluster has had time to react. The damage
remains, so the cell can check whether the topic accepts records. The cell then repairs
everything, except brokers that are permanently gone.
"""

from asyncio import sleep

from minikafka.bench.matrix.producer_cell import (
    BROKER_CONFIG,
    PRODUCER_ROWS,
    REPLICAS,
    TOPIC,
    ProducerRun,
    explain_producer_loss,
)
from minikafka.bench.matrix.retrying_producer import REQUEST_TIMEOUT_S
from minikafka.bench.matrix.table import Column, MatrixTable
from minikafka.broker.requests.fault_rule import FaultRule

SETTLED_S = 8.0
"""Virtual seconds in which the cluster reacts to a fault: a broker's session ends, or a follower
leaves the ISR, another leader is elected, and the producer finds it."""
REPEATS = 3
HISTORY_S = 1.5
"""Seconds of writing before a fault. A power loss destroys a random part of the log, so a
longer log makes a loss more likely.
"""
PAUSE_S = 2.6
"""Longer than a broker's session, and shorter than a producer waits for a response."""
UNANSWERED_S = REQUEST_TIMEOUT_S + 1
"""Longer than a producer waits for a response."""


async def _run_without_fault(run: ProducerRun) -> None:
    await sleep(2.0)


async def _restart_leader(run: ProducerRun) -> None:
    await run.delay_followers_and_wait_for_request()
    run.log_event("broker 2, the leader, shuts down cleanly")
    await run.leader.stop()
    run.leader.restart()
    await sleep(SETTLED_S)


async def _kill_leader(run: ProducerRun) -> None:
    await run.delay_followers_and_wait_for_request()
    run.log_event("broker 2, the leader, is killed")
    run.leader.crash("kill")
    await sleep(SETTLED_S)


async def _cut_leader_power(run: ProducerRun) -> None:
    await run.delay_followers_and_wait_for_request()
    run.log_event("broker 2, the leader, loses power")
    run.leader.crash("power")
    await sleep(SETTLED_S)


async def _isolate_follower(run: ProducerRun) -> None:
    await run.wait_for_moment_in_request()
    run.log_event("broker 3, a follower, is cut off")
    run.isolate_from_other_brokers(run.followers[0])
    await sleep(SETTLED_S)


async def _isolate_leader(run: ProducerRun) -> None:
    await run.wait_for_moment_in_request()
    run.log_event("broker 2, the leader, is cut off from all other brokers, but not from the producer")
    run.isolate_from_other_brokers(run.leader)
    await sleep(SETTLED_S)


async def _shrink_isr_to_leader(run: ProducerRun) -> None:
    """Cut the followers off, and let the leader write as the only in-sync replica."""
    await sleep(HISTORY_S)
    await run.wait_for_moment_in_request()
    run.log_event("both followers are cut off")
    for follower in run.followers:
        run.isolate_from_other_brokers(follower)
    cluster = run.simulation.cluster
    await run.simulation.wait_until(lambda: cluster.describe(TOPIC, 0).isr == {run.leader.id}, 15.0)
    run.log_event("broker 2, the leader, is the only in-sync replica")
    await run.wait_for_moment_in_request()


async def _lose_last_replica(run: ProducerRun) -> None:
    await _shrink_isr_to_leader(run)
    run.log_event("broker 2 is lost for good, and the followers are connected again")
    run.leader.crash("power")
    run.simulation.network.heal()
    await sleep(SETTLED_S)


async def _cut_power_of_last_replica(run: ProducerRun) -> None:
    await _shrink_isr_to_leader(run)
    run.log_event("broker 2 loses power")
    run.leader.crash("power")
    await sleep(0.5)
    run.log_event("broker 2 is back, with what its disk had stored")
    run.leader.restart()
    await sleep(SETTLED_S / 2)
    run.log_event("the followers are connected again")
    run.simulation.network.heal()
    await sleep(SETTLED_S)


async def _lose_responses(run: ProducerRun) -> None:
    for _ in range(REPEATS):
        await run.sleep_random_time()
        run.log_event("the connection breaks after a write, before the response")
        run.simulation.cluster.lose_response("Produce", topic=TOPIC)
    await sleep(1.0)


async def _inject_retriable_produce_errors(run: ProducerRun) -> None:
    for _ in range(REPEATS):
        await run.sleep_random_time()
        run.log_event("the leader refuses one of several batches with an error that passes")
        rule = FaultRule("Produce", error="NOT_LEADER_OR_FOLLOWER", times=1)
        run.simulation.cluster.faults.add(rule)
    await sleep(1.0)


async def _pause_leader(run: ProducerRun) -> None:
    await run.wait_for_moment_in_request()
    run.log_event("broker 2, the leader, stands still for longer than its session")
    run.leader.pause(PAUSE_S)
    await sleep(PAUSE_S + SETTLED_S)


async def _cut_power_of_all_brokers(run: ProducerRun) -> None:
    await run.wait_for_moment_in_request()
    run.log_event("all replicas lose power at once")
    for broker in (run.leader, *run.followers):
        broker.crash("power")
    await sleep(0.5)
    run.log_event("all are back, with what their disks had stored")
    for broker in (run.leader, *run.followers):
        broker.restart()
    await sleep(SETTLED_S)


async def _restart_replicas_with_unanswered_batches(run: ProducerRun) -> None:
    await run.sleep_random_time()
    run.log_event("the leader stores the batches, but its responses are too slow for the producer")
    network = run.simulation.network
    network.set_link(run.leader.host, run.simulation.host("producer"), latency=UNANSWERED_S, oneway=True)
    await sleep(UNANSWERED_S)
    run.log_event("all replicas are killed, and restart with all their records")
    for broker in (run.leader, *run.followers):
        broker.crash("kill")
    network.heal()
    for broker in (run.leader, *run.followers):
        broker.restart()
    await sleep(SETTLED_S)


async def _kill_two_replicas(run: ProducerRun) -> None:
    await run.delay_followers_and_wait_for_request()
    run.log_event("broker 2, the leader, and broker 3 are killed")
    run.leader.crash("kill")
    run.followers[0].crash("kill")
    await sleep(SETTLED_S)


async def _kill_controller(run: ProducerRun) -> None:
    await run.wait_for_moment_in_request()
    run.log_event("the controller is killed")
    run.controller.crash("kill")
    await sleep(SETTLED_S)


_FAULTS = (
    Column("leader-killed", "The leader's process is killed", _kill_leader),
    Column("leader-power-loss", "The leader's machine loses power", _cut_leader_power),
    Column("leader-cut-off", "The leader is cut off from the other brokers; producers still reach it", _isolate_leader),
    Column("leader-paused", "The leader stands still for longer than its session", _pause_leader),
    Column(
        "last-replica-lost",
        "Both followers are cut off, then the leader is lost for good",
        _lose_last_replica,
        gone=True,
    ),
    Column(
        "last-replica-power-loss",
        "Both followers are cut off, then the leader loses power and is back before them",
        _cut_power_of_last_replica,
    ),
    Column("response-lost", "The connection breaks after a write, before the response", _lose_responses),
    Column("batch-refused", "One of several batches gets an error that passes", _inject_retriable_produce_errors),
    Column("all-power-loss", "All replicas lose power at once", _cut_power_of_all_brokers),
    Column("none", "No fault", _run_without_fault, main=False),
    Column("leader-restarted", "The leader is restarted cleanly", _restart_leader, main=False),
    Column("follower-cut-off", "One follower is cut off", _isolate_follower, main=False),
    Column("two-killed", "Two of the three replicas are down", _kill_two_replicas, main=False),
    Column("controller-killed", "The controller is down", _kill_controller, main=False),
    Column(
        "unanswered-restart",
        "Several stored batches get no response in time, then all replicas are killed and restarted",
        _restart_replicas_with_unanswered_batches,
        main=False,
    ),
)
"""All columns, in the order of the page."""
_OPTIONS = {"brokers": len(REPLICAS) + 1, "voters": 1, "config": BROKER_CONFIG, "defaults": "kafka"}
PRODUCERS = MatrixTable("Producer and topic", PRODUCER_ROWS, _FAULTS, ProducerRun, _OPTIONS, explain_producer_loss)
