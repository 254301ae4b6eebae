"""A wrong call fails at once, and the message names the value and what to write instead."""

from collections.abc import Callable, Iterator
from typing import Any, NoReturn

import pytest

from minikafka import Cluster, FaultRule, KafkaError
from minikafka.cluster.remote.async_existing_cluster import AsyncExistingCluster
from minikafka.cluster.remote.existing_cluster import ExistingCluster
from minikafka.core.wire.versions import ApiKey


@pytest.fixture(scope="module")
def cluster() -> Iterator[Cluster]:
    """One broker with the topic `orders`."""
    with Cluster(brokers=1, seed=1) as running:
        running.create_topic("orders", partitions=2)
        yield running


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        ({"racks": {"a"}}, "racks must be a list of strings, not {'a'}"),
        ({"racks": "a"}, "racks must be a list of strings, not 'a'"),
        ({"users": {"a": 1}}, "users must be a dict of strings, not {'a': 1}"),
        ({"users": {}}, "users is empty: name a user, for example {'app': 'secret'}"),
        ({"schema_registry": "8081"}, "schema_registry must be True, False or a port, not '8081'"),
        ({"import_from": 3}, "import_from must be a directory or a list of them, not 3"),
        ({"transport": "udp"}, "transport must be 'memory' or 'tcp', not 'udp'"),
        ({"config": {5: 1}}, "config must be a dict such as {'retention.ms': 1000}, not {5: 1}"),
    ],
)
def test_invalid_constructor_argument_is_refused(arguments: Any, message: str) -> None:
    with pytest.raises((TypeError, ValueError)) as raised:
        Cluster(1, **{"security": "sasl_plaintext", **arguments})
    assert str(raised.value) == message


WRONG: list[tuple[Callable[[Cluster], object], str]] = [
    (lambda c: c.leader(" Orders", 0), "no partition  Orders-0; did you mean the topic 'orders'?"),
    (lambda c: c.leader("orders", 7), "no partition orders-7: the last partition is orders-1"),
    (lambda c: c.records("ORDERS"), "no topic 'ORDERS'; did you mean the topic 'orders'?"),
    (lambda c: c.delete_topic("nope"), "UNKNOWN_TOPIC_OR_PARTITION: there is no topic 'nope'"),
    (lambda c: c.groups(9), "BROKER_NOT_AVAILABLE: broker 9 is not running"),
    (lambda c: c.network.partition(None, [1]), "a must be a list of broker ids, not None"),  # type: ignore[arg-type]
    (lambda c: c.network.set_link(1, 1, latency="1"), "latency must be a number, not '1'"),  # type: ignore[arg-type]
    (lambda c: c.wait_until(bool, timeout=float("nan")), "timeout must be a number, not nan"),
    (lambda c: c.client_settings("java", user="bob"), "the cluster has no user 'bob'"),
    (lambda c: c.fail_next("Produce", None), "a rule needs one of error, drop, delay, hold, throttle"),
    (lambda c: c.fail_next("Produce", "none"), "'none' is the code of success"),
    (lambda c: c.fail_next("Xyzzy", 6), "no API 'Xyzzy': use a name such as 'Produce'"),
    (lambda c: c.faults.add("Produce"), "rule must be a FaultRule, not 'Produce'"),  # type: ignore[arg-type]
    (lambda _: FaultRule("Produce", delay="1"), "delay must be a number, not '1'"),  # type: ignore[arg-type]
    (lambda c: c.requests.filter(topic=3), "topic must be a string, not 3"),  # type: ignore[arg-type]
    (lambda c: c.client().produce("orders", 0, None), "records must be a value or a list, not None"),  # type: ignore[arg-type]
    (lambda c: c.client().produce("orders", 0, [(b"a",)]), "records[0] must be a value, a (key"),  # type: ignore[list-item]
    (lambda c: c.client().fetch("orders", 0, 9), "offset 9 is not in orders-0, whose offsets are 0"),
    (lambda c: c.client().call(1, "Metdata", 9, {}), "no API 'Metdata'; did you mean Metadata?"),
    (lambda c: c.client().call(1, "Metadata", 99, {}), "Metadata has the versions 0 to 13, not 99"),
    (lambda c: c.client().call(1, "Metadata", 9, None), "request must be a dict of fields, not N"),
]


@pytest.mark.parametrize(("call", "message"), WRONG, ids=[message for _, message in WRONG])
def test_invalid_method_call_gives_a_helpful_error(
    cluster: Cluster, call: Callable[[Cluster], object], message: str
) -> None:
    with pytest.raises((KafkaError, TypeError, ValueError)) as raised:
        call(cluster)
    assert message in str(raised.value)


@pytest.fixture(scope="module")
def existing(cluster: Cluster) -> Iterator[ExistingCluster]:
    """The same cluster, as `pytest --kafka-bootstrap` reaches it."""

    def refuse(method: str) -> NoReturn:
        raise AssertionError(f"{method} needs a cluster of this process")

    with ExistingCluster(cluster.bootstrap_servers, refuse) as running:
        yield running


@pytest.mark.parametrize(
    ("method", "arguments", "message"),
    [
        ("create_topic", {"name": "x", "partitions": "3"}, "partitions must be a whole number, not '3'"),
        ("create_topic", {"name": ["x"]}, "name must be a string, not ['x']"),
        ("delete_topic", {"name": 3}, "name must be a string, not 3"),
        ("wait_for_records", {"topic": "orders", "count": "1"}, "count must be a whole number, not '1'"),
        ("wait_until", {"predicate": True}, "predicate must be a function, for example a lambda, not True"),
    ],
)
async def test_external_cluster_client_validates_argument_types_like_the_embedded_one(
    cluster: Cluster, existing: ExistingCluster, method: str, arguments: dict[str, Any], message: str
) -> None:
    """A test gets the same error with and without `--kafka-bootstrap`."""
    for each in (cluster, existing):
        with pytest.raises(TypeError) as raised:
            getattr(each, method)(**arguments)
        assert str(raised.value) == message
    with pytest.raises(TypeError) as raised:
        await getattr(AsyncExistingCluster(existing), method)(**arguments)
    assert str(raised.value) == message


def test_option_values_ignore_case_spaces_and_underscores(cluster: Cluster) -> None:
    client: Any = "Confluent_Kafka "
    assert cluster.client_settings(client) == {"bootstrap.servers": cluster.bootstrap_servers}
    transport: Any = "TCP"
    Cluster(1, transport=transport, security=" SSL")


def test_raw_request_can_be_given_as_a_dict(cluster: Cluster) -> None:
    client = cluster.client()
    (topic,) = client.call(1, "Metadata", 9, {"topics": [{"name": "orders"}]}).topics
    assert len(topic.partitions) == 2
    assert client.call(1, ApiKey.METADATA, 9, {"topics": None}).topics == (topic,)


def test_unresolvable_host_is_named_in_the_error() -> None:
    """The error of the resolver does not name the host."""
    with pytest.raises(OSError, match=r"^cannot listen on 'a\.\.b': this host name has no addr"):
        Cluster(1, host="a..b").start()


def test_closed_cluster_and_stopped_brokers_give_distinct_errors() -> None:
    with Cluster(1) as cluster:
        client = cluster.client()
        cluster.stop(1)
        with pytest.raises(KafkaError, match="no broker is running"):
            client.init_producer_id()
    with pytest.raises(RuntimeError, match="the cluster is closed: create a new one"):
        cluster.leader("orders", 0)
