"""Buffered Produce requests share a round of replication only if no client can tell."""

import random

import pytest

from minikafka import Cluster
from minikafka.broker.requests import round_limit
from minikafka.cluster.sync import async_cluster_and_thread_of
from tests.conformance.batches import batch
from tests.conformance.raw_client import ConnectionClosedError, RawClient, build, decode_response, encode_request, frame
from tests.support.patience import PATIENCE_S, until

PRODUCE, VERSION = 0, 9


def produce(partition=0, acks=-1, topic="orders", **batch_fields):
    records = {"index": partition, "records": batch(b"tea", **batch_fields)}
    data = [{"name": topic, "partition_data": [records]}]
    request = build(PRODUCE, VERSION, transactional_id=None, acks=acks, timeout=300_000, topic_data=data)
    return frame(encode_request(request))


def exchange(client, requests, tail=b""):
    client.write(b"".join(requests) + tail)
    responses = [decode_response(PRODUCE, VERSION, client.read()) for _ in requests]
    results = [each.responses[0].partition_responses[0] for each in responses]
    return [(each.index, each.error_code, each.base_offset) for each in results]


def connect(kafka):
    """Return a client of broker 1, whose followers have proved to be instant."""
    kafka.create_topic("orders", partitions=2, replication_factor=3)
    kafka.move_leader("orders", 0, 1)
    kafka.move_leader("orders", 1, 1)
    client = RawClient.to(kafka.bootstrap_server, PATIENCE_S)
    for _ in range(2):
        exchange(client, [produce(0), produce(1)] * 2)
    return client


def count_rounds(kafka, client, requests):
    """Return the number of fetch responses in which broker 2 gets the records."""
    cluster, _ = async_cluster_and_thread_of(kafka)
    follower = cluster._nodes[2].broker
    log = follower.replicas.partition(("orders", 0)).log
    ends = {log.log_end_offset}
    follower.add_change_listener(lambda: ends.add(log.log_end_offset))
    exchange(client, requests)
    return len(ends) - 1


def test_buffered_requests_share_a_round():
    with Cluster() as kafka, connect(kafka) as client:
        assert count_rounds(kafka, client, [produce()] * 40) <= 5


def test_rounds_are_short_beside_a_light_client():
    with Cluster() as kafka, connect(kafka) as client, RawClient.to(kafka.bootstrap_server, PATIENCE_S) as light:

        def are_rounds_short():
            exchange(light, [produce(1)])
            return count_rounds(kafka, client, [produce()] * 10 * round_limit.SHORT_ROUND_REQUESTS) >= 10

        assert count_rounds(kafka, client, [produce()] * 10 * round_limit.SHORT_ROUND_REQUESTS) < 10
        until(are_rounds_short, "short rounds")  # a stall of the machine can outlast the limit


def test_pipelined_produce_requests_to_one_replica_keep_their_order_beside_a_light_producer():
    count = 10 * round_limit.SHORT_ROUND_REQUESTS
    with (
        Cluster(brokers=1, topics={"orders": 2}) as kafka,
        RawClient.to(kafka.bootstrap_server, PATIENCE_S) as heavy,
        RawClient.to(kafka.bootstrap_server, PATIENCE_S) as light,
    ):
        exchange(light, [produce(1)])
        assert exchange(heavy, [produce()] * count) == [(0, 0, offset) for offset in range(count)]


def test_limit_of_rounds_ends_after_a_second_or_if_the_light_client_proves_to_be_heavy():
    limit = round_limit.RoundLimit()
    limit.on_single_write(connection=1, now_ms=5_000)
    assert [limit.for_round(2, now_ms) for now_ms in (5_999, 6_000)] == [round_limit.SHORT_ROUND_REQUESTS, None]
    limit.on_single_write(connection=1, now_ms=7_000)
    assert [limit.for_round(connection, 7_001) for connection in (1, 2)] == [None, None]


def test_pipelined_produce_requests_keep_their_offsets_in_the_history_and_the_request_log():
    with Cluster() as kafka, connect(kafka) as client:
        writes = async_cluster_and_thread_of(kafka)[0]._brokers.clients.writes.latest
        before = len(writes)
        results = exchange(client, [produce(0)] * 20 + [produce(1)] * 20 + [produce(0)] * 20)
        noted = list(writes)[before:]
        assert len(noted) <= 10
        places = [(each.partition.partition, 0, offset) for each in noted for offset in range(each.start, each.end)]
        assert places == results
        logged = [each.partitions[0] for each in kafka.requests.filter(api="Produce")[-60:]]
        assert [(each.partition, 0, each.start_offset) for each in logged] == results
        assert {each.end_offset - each.start_offset for each in logged} == {1}
        assert {each.reason for each in kafka.duplicate_records("orders")} <= {"sent-again", "slow-response"}


@pytest.mark.parametrize("topics", [["orders"], ["orders", "refunds"]])
def test_summary_counts_all_pipelined_produce_requests_and_names_their_topics(topics):
    with Cluster(brokers=1, topics=topics) as kafka, RawClient.to(kafka.bootstrap_server, PATIENCE_S) as client:
        exchange(client, [produce(topic=topics[-1]), *[produce()] * 29])
        assert f"sent 30 Produce requests for {' and '.join(reversed(topics))}" in " ".join(kafka.summary().split())


def test_round_on_a_single_replica_commits_all_of_its_requests():
    with Cluster(brokers=1) as kafka:
        kafka.create_topic("orders", partitions=2)
        with RawClient.to(kafka.bootstrap_server, PATIENCE_S) as client:
            results = exchange(client, [produce(0), produce(1)] * 10)
        assert results == [(partition, 0, offset) for offset in range(10) for partition in (0, 1)]
        assert [kafka.describe("orders", index).replica_states[1].high_watermark for index in (0, 1)] == [10, 10]


@pytest.mark.long
@pytest.mark.parametrize("obstacle", ["tcp", "races", "rule", "quota", "follower link", "client link"])
def test_each_request_has_its_own_round_if_a_client_could_tell(obstacle):
    transport = "tcp" if obstacle == "tcp" else "memory"
    with Cluster(transport=transport, races=obstacle == "races") as kafka, connect(kafka) as client:
        if obstacle == "rule":
            kafka.fail_next("DeleteGroups", "NOT_COORDINATOR")
        elif obstacle == "quota":
            kafka.set_quotas(client_id="other", producer_byte_rate=1)
        elif obstacle.endswith("link"):
            kafka.network.set_link(1, 3 if obstacle == "follower link" else "clients", latency=0.001)
        assert count_rounds(kafka, client, [produce()] * 20) == 20


@pytest.mark.wide
@pytest.mark.parametrize("fault", ["pause", "isolate", "crash", "power"])
def test_leader_appends_only_one_request_after_a_follower_has_failed(fault):
    config = {"broker.session.timeout.ms": 600_000}
    with Cluster(config=config) as kafka, connect(kafka) as client:

        def leader_end():
            return kafka.describe("orders", 0).replica_states[1].log_end_offset

        before = leader_end()
        kafka.crash(3, "power") if fault == "power" else getattr(kafka, fault)(3)
        client.write(produce() * 20)
        kafka.wait_until(lambda: leader_end() > before)
        assert leader_end() == before + 1


def test_round_does_not_wait_for_a_request_whose_follower_has_failed():
    with Cluster(config={"broker.session.timeout.ms": 600_000}) as kafka:
        kafka.create_topic("orders", partitions=2)
        for partition, replicas in enumerate([[1, 2], [1, 3]]):
            kafka.move_leader("orders", partition, 1)
            kafka.reassign("orders", partition, replicas)
        kafka.broker(3).pause()
        with RawClient.to(kafka.bootstrap_server, PATIENCE_S) as client:
            for _ in range(2):
                exchange(client, [produce(0)] * 2)
            results = exchange(client, [produce(0)] * 3, tail=produce(1) + produce(0))
            assert results == [(0, 0, 4), (0, 0, 5), (0, 0, 6)]
            assert kafka.describe("orders", 0).replica_states[1].log_end_offset == 7
            kafka.broker(3).resume()
            kafka.wait_until(lambda: kafka.describe("orders", 0).replica_states[1].high_watermark == 8)


@pytest.mark.long
def test_event_loop_never_sees_a_round_that_has_not_ended():
    """A fault is a callback of the loop, too. Small fetches make a round take many steps."""
    with Cluster(config={"replica.fetch.max.bytes": 1}) as kafka, connect(kafka) as client:
        client.write(produce() * 900)
        committed = 0
        while committed < 900:
            leader = kafka.describe("orders", 0).replica_states[1]
            committed = leader.high_watermark
            assert leader.log_end_offset <= committed + 1


@pytest.mark.long
@pytest.mark.parametrize("seed", range(4))
def test_responses_and_request_log_equal_those_of_serial_requests(seed):
    """The requests include duplicates, gaps and errors, and the last one closes the connection."""
    draws = random.Random(seed)
    requests = [
        produce(
            draws.choice([0, 0, 1, 7]),
            draws.choice([-1, -1, -1, -1, 1, 5]),
            **draws.choice([{}, {"producer": (9, 0, draws.randrange(4))}]),
        )
        for _ in range(60)
    ] + [produce()] * 3
    fatal = [produce(7, acks=0), frame(produce()[4:30])][seed % 2]

    def outcome(is_serial):
        with Cluster() as kafka, connect(kafka) as client:
            if is_serial:
                kafka.fail_next("DeleteGroups", "NOT_COORDINATOR")
            results = exchange(client, requests, fatal)
            with pytest.raises(ConnectionClosedError):
                client.read()
            return results, [request.errors for request in kafka.requests]

    assert outcome(is_serial=False) == outcome(is_serial=True)
