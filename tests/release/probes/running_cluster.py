"""Starts one `minikafka up`, and probes its routes and the commands that use it.

Each probe finds the state that it needs, so no list in a response is empty by chance.
"""

import os
import subprocess
import sys
from collections.abc import Iterator
from contextlib import closing, contextmanager

from confluent_kafka import Consumer, Producer
from confluent_kafka.admin import AdminClient, NewTopic

from minikafka import Cluster, HttpServer
from tests.release.probes import commands, registry_routes, routes
from tests.release.probes.http_client import HttpClient
from tests.release.probes.prober import Prober, as_json
from tests.release.shapes import lines_shape
from tests.support.patience import PATIENCE_S
from tests.support.processes import HOST, free_ports

CONFIG = {
    # No broker loses its role because the machine is busy. Broker 1 is the controller throughout.
    "broker.session.timeout.ms": 600_000,
    "replica.lag.time.max.ms": 600_000,
    "controller.quorum.fetch.timeout.ms": 600_000,
    "offsets.topic.num.partitions": 1,
    "transaction.state.log.num.partitions": 1,
}
AUTHORIZER = {
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users": "User:ANONYMOUS",
}


def probe(prober: Prober) -> None:
    """Probe the cluster while it is whole, and then break it."""
    with _served(prober, _up_arguments(), 3) as printed:
        bootstrap = printed["bootstrap.servers"]
        os.environ["MINIKAFKA_BOOTSTRAP_SERVERS"] = bootstrap
        os.environ["MINIKAFKA_HTTP"] = printed["http"]
        api = HttpClient(prober, printed["http"], {"topic": "orders", "partition": 0, "broker": 3})
        routes.probe_writes(prober, api)
        registry_routes.probe(prober, printed["schema.registry.url"])
        with _clients(bootstrap):
            routes.probe_state(prober, api, bootstrap)
            commands.probe_state(prober)
            routes.probe_waits(prober, api)
            commands.probe_waits(prober)
        routes.probe_changes(prober, api)
        commands.probe_groups_and_topics(prober)
        commands.probe_faults(prober)
        routes.probe_faults(prober, api)
        commands.probe_ends(prober)
        routes.probe_ends(prober, api)
    voters = f"1@{HOST}:{free_ports(1)[0]}"
    arguments = ["broker", "--node-id", "1", "--voters", voters, "--listen", f"{HOST}:0"]
    with _served(prober, arguments, 1):
        commands.probe_mistakes(prober)
    _probe_other_clusters(prober)


def _probe_other_clusters(prober: Prober) -> None:
    """Run the probes that each start a cluster of their own."""
    _probe_tls_and_registry_faults(prober)
    commands.probe_recover(prober)
    commands.probe_detach(prober)
    _probe_voters(prober)
    _probe_unclean_election(prober)
    _probe_events_of_coordinators(prober)
    commands.probe_project_file(prober)
    _probe_event_of_race(prober)
    _probe_lost_records(prober)
    _probe_missed_records(prober)
    _probe_duplicates_and_traces(prober)


def _probe_voters(prober: Prober) -> None:
    """Give broker 4 a vote and take it away, by route and by command."""
    with Cluster(4) as cluster, HttpServer(cluster) as server:
        os.environ["MINIKAFKA_HTTP"] = server.url
        api = HttpClient(prober, server.url, {})
        for change in ("add-voter", "remove-voter"):
            api.probe(f"POST /v1/cluster/{change}", {"broker": 4})
        for change in ("add-voter", "remove-voter"):
            prober.command(f"{change} 4 {commands.PATIENT}", lines_shape)


def _probe_unclean_election(prober: Prober) -> None:
    """Lose a record in a requested election, and read the events that tell of it."""
    with Cluster(2, controllers=1, topics=["orders"]) as cluster, HttpServer(cluster) as server:
        os.environ["MINIKAFKA_HTTP"] = server.url
        api = HttpClient(prober, server.url, {"topic": "orders", "partition": 0})
        leader, follower = cluster.describe("orders", 0).replicas
        cluster.stop(follower)
        cluster.produce("orders", b"tea")
        cluster.crash(leader)
        cluster.restart(follower)
        cluster.wait_until(lambda: cluster.leader("orders", 0) is None, timeout=PATIENCE_S)
        api.probe(f"GET {routes.REPLICAS}", case="offline")
        api.probe("POST /v1/cluster/elect-leader", {"topic": "orders", "partition": 0, "unclean": True})
        cluster.restart(leader)
        cluster.wait_in_sync("orders", timeout=PATIENCE_S)
        prober.command(f"elect-leader orders 0 {commands.PATIENT}", lines_shape)
        routes.probe_history(prober, api)
        api.probe(f"GET {routes.REPLICAS}", case="truncated")


def _probe_lost_records(prober: Prober) -> None:
    """Lose two records in an unclean election, and list them by route and by command."""
    with Cluster(2, controllers=1, topics=["orders"]) as cluster, HttpServer(cluster) as server:
        os.environ["MINIKAFKA_HTTP"] = server.url
        api = _client_with_past_events(prober, server)
        prober.command(f"lost {commands.PATIENT}", name="lost (nothing is lost)")
        leader, follower = cluster.describe("orders", 0).replicas
        cluster.stop(follower)
        for value in (b"tea", b"cake"):
            cluster.produce("orders", value, key=b"order", headers=[("source", b"shop")])
        cluster.crash(leader)
        cluster.restart(follower)
        cluster.wait_until(lambda: cluster.leader("orders", 0) is None, timeout=PATIENCE_S)
        api.probe("GET /v1/losses", case="offline")
        api.ask("POST /v1/cluster/elect-leader", {"topic": "orders", "partition": 0, "unclean": True})
        cluster.wait_for_leader("orders", timeout=PATIENCE_S)
        api.probe("GET /v1/losses?limit=1")
        prober.command(f"lost {commands.PATIENT}")
        prober.command(f"lost orders --format json {commands.PATIENT}", as_json())
        routes.probe_past_events(prober, api, "loss")


def _probe_missed_records(prober: Prober) -> None:
    """Let retention delete two records that a group has not read, and list them by route and by command."""
    topics = {"orders": {"config": {"retention.ms": 3_600_000}}}
    with Cluster(1, CONFIG, topics=topics) as cluster, HttpServer(cluster) as server:
        os.environ["MINIKAFKA_HTTP"] = server.url
        api = HttpClient(prober, server.url, {})
        api.ask("POST /v1/groups/reset-offsets", {"group": "billing", "topic": "orders", "to": "earliest"})
        cluster.produce("orders", [b"tea", b"cake"])
        cluster.clock.advance(7200)
        cluster.wait_until(lambda: cluster.missed_records("billing"), timeout=PATIENCE_S)
        api.probe("GET /v1/groups/missed?group=billing")
        api.probe("GET /v1/groups/missed-totals")
        prober.command(f"lost --group billing {commands.PATIENT}")
        wait = {"group": "billing", "timeout": 0.1}
        api.probe("POST /v1/waits/consumed", wait, case="missed")


def _probe_duplicates_and_traces(prober: Prober) -> None:
    """Write one record twice, and ask what has happened to it, by route and by command."""
    with Cluster(1, topics=["orders"]) as cluster, HttpServer(cluster) as server:
        os.environ["MINIKAFKA_HTTP"] = server.url
        api = HttpClient(prober, server.url, {"topic": "orders", "partition": 0})
        cluster.produce("orders", b"tea", key=b"order")
        prober.command(f"duplicates orders {commands.PATIENT}", name="duplicates (there is none)")
        cluster.produce("orders", b"tea", key=b"order")
        api.probe("GET /v1/duplicates?topic=orders")
        api.probe("GET /v1/summary")
        api.probe("GET /v1/trace?text=tea")
        api.probe("GET /v1/trace/progress?text=tea")
        api.probe("GET /v1/topics/{topic}/partitions/{partition}/history?offset=1")
        for line in ("duplicates orders", "summary", "trace tea"):
            prober.command(f"{line} {commands.PATIENT}")


def _probe_events_of_coordinators(prober: Prober) -> None:
    """Let a member join a group, and fence a producer that has an open transaction."""
    with Cluster(1, topics=["orders"]) as cluster, HttpServer(cluster) as server:
        api = _client_with_past_events(prober, server)
        servers = {"bootstrap.servers": cluster.bootstrap_servers}
        with closing(Consumer({**servers, "group.id": "billing", "auto.offset.reset": "earliest"})) as consumer:
            cluster.produce("orders", b"tea")
            consumer.subscribe(["orders"])
            consumer.poll(PATIENCE_S)
        first, second = (Producer({**servers, "transactional.id": "shop"}) for _ in range(2))
        first.init_transactions()
        first.begin_transaction()
        first.produce("orders", b"open")
        first.flush()
        second.init_transactions()
        routes.probe_past_events(prober, api, "rebalance", "transaction")


def _probe_event_of_race(prober: Prober) -> None:
    """Let a client miss the topic that it has just created."""
    with Cluster(1, races=True) as cluster, HttpServer(cluster) as server:
        api = _client_with_past_events(prober, server)
        client = AdminClient({"bootstrap.servers": cluster.bootstrap_servers})
        client.create_topics([NewTopic("orders")])["orders"].result()
        client.list_topics()
        routes.probe_past_events(prober, api, "race")


def _client_with_past_events(prober: Prober, server: HttpServer) -> HttpClient:
    api = HttpClient(prober, server.url, {})
    api.ask("GET /v1/cluster")  # the server keeps events from its first request on
    return api


def _probe_tls_and_registry_faults(prober: Prober) -> None:
    """These faults need a cluster that has TLS and owns its registry."""
    with Cluster(1, security="ssl", schema_registry=True) as cluster, HttpServer(cluster) as server:
        os.environ["MINIKAFKA_HTTP"] = server.url
        api = HttpClient(prober, server.url, {"broker": 1})
        api.probe("POST /v1/brokers/{broker}/rotate-certificate")
        api.probe("POST /v1/cluster/fail-schema-registry", {"status": 503})
        api.probe("POST /v1/cluster/heal-schema-registry")
        for line in ("rotate-certificate 1", "fail-schema-registry --status 503", "heal-schema-registry"):
            prober.command(f"{line} {commands.PATIENT}", lines_shape)


def _up_arguments() -> list[str]:
    arguments = ["up", "--port", "0", "--http-port", "0", "--schema-registry-port", "0"]
    config = CONFIG | AUTHORIZER
    return arguments + [word for item in config.items() for word in ("--config", "{}={}".format(*item))]


@contextmanager
def _served(prober: Prober, arguments: list[str], lines: int) -> Iterator[dict[str, str]]:
    """Run a command until the block ends, and yield the `name=value` lines that it prints."""
    command = [sys.executable, "-m", "minikafka", *arguments]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as process:
        try:
            assert process.stdout is not None
            printed = [process.stdout.readline().strip().split("=") for _ in range(lines)]
            yield dict(printed)
        finally:
            process.terminate()
    facts = {f"line {number}": name for number, (name, _) in enumerate(printed, 1)}
    prober.add(f"minikafka {arguments[0]}", {**facts, "exit code": process.returncode})


@contextmanager
def _clients(bootstrap: str) -> Iterator[None]:
    """Keep a member with a committed offset in a group, and a transaction open."""
    long_ms = int(PATIENCE_S * 1000)
    servers = {"bootstrap.servers": bootstrap, "client.id": "shop"}
    group = {"group.id": "billing", "auto.offset.reset": "earliest", "session.timeout.ms": long_ms}
    consumer = Consumer({**servers, **group})
    producer = Producer({**servers, "transactional.id": "shop", "transaction.timeout.ms": long_ms})
    try:
        consumer.subscribe(["orders"])
        consumer.commit(consumer.poll(PATIENCE_S), asynchronous=False)
        producer.init_transactions()
        producer.begin_transaction()
        producer.produce("payments", b"open")
        producer.flush()
        yield
        producer.abort_transaction()
    finally:
        consumer.close()
