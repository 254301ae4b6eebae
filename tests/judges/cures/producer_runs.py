"""Runs of a producer, which are judged by the log."""

import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor

import confluent_kafka
from confluent_kafka.admin import AdminClient, NewPartitions

from minikafka import Cluster, FaultRule
from tests.judges.cures.outcome import Outcome
from tests.judges.cures.running import PATIENCE_S, ProgramFailed, Setup, produce

_KEYS = [f"customer-{number}" for number in range(12)]


def _values(cluster: Cluster) -> list[str]:
    return [record.value.decode() for record in cluster.records("orders")]


def _lost(cluster: Cluster, sent: list[str]) -> set[str]:
    return set(Counter(sent) - Counter(_values(cluster)))


def _are_keys_split(cluster: Cluster) -> bool:
    places = {(record.key, record.partition) for record in cluster.records("orders")}
    return len(places) > len({key for key, _ in places})


def lose_a_response(cluster: Cluster, setup: Setup) -> Outcome:
    """The two equal records are intended, so both must stay. With `are_equal`, the first of them loses its response."""
    cluster.create_topic("orders", partitions=3)
    cluster.lose_response("Produce")
    sent = ["alive", "alive", "tea"] if setup.job.get("are_equal") else ["tea", "alive", "alive"]
    keys = [f"order-{number}" if setup.job.get("has_keys") else "" for number in range(len(sent))]
    if setup.job.get("drops_repeats"):
        sent = [f"{value}-{number}" for number, value in enumerate(sent)]
    produce(setup, cluster.bootstrap_servers, list(zip(keys, sent, strict=True)))
    stored = list(set(_values(cluster))) if setup.job.get("drops_repeats") else _values(cluster)
    lost = {value for value in sent if stored.count(value) < sent.count(value)}
    return Outcome(len(stored) > len(sent), lost, cluster.summary())


def refuse_a_batch(cluster: Cluster, setup: Setup) -> Outcome:
    """The refusal comes late, so that further batches are on their way."""
    cluster.create_topic("orders", partitions=1)
    cluster.faults.add(FaultRule("Produce", delay=1.0, nth=setup.job["refused"]))
    cluster.faults.add(FaultRule("Produce", error="NOT_ENOUGH_REPLICAS", nth=setup.job["refused"]))
    sent = ["alive" if setup.job.get("are_equal") else f"order-{number:02}" for number in range(30)]
    produce(setup, cluster.bootstrap_servers, [("", value) for value in sent])
    return Outcome(_values(cluster) != sent, _lost(cluster, sent), cluster.summary())


def hash_differently(cluster: Cluster, setup: Setup) -> Outcome:
    """With `has_new_keys`, the two producers have no key in common."""
    cluster.create_topic("orders", partitions=5)
    keys = [f"new-{key}" for key in _KEYS] if setup.job.get("has_new_keys") else _KEYS
    like_java = {"bootstrap.servers": cluster.bootstrap_servers, "client.id": "other", "partitioner": "murmur2"}
    other = confluent_kafka.Producer(like_java)
    for key in _KEYS:
        other.produce("orders", "first", key)
    other.flush()
    produce(setup, cluster.bootstrap_servers, [(key, key) for key in keys])
    return Outcome(_are_keys_split(cluster), _lost(cluster, keys), cluster.summary())


def repeat_a_slow_write(cluster: Cluster, setup: Setup) -> Outcome:
    """The application sends a record again after 1.5 s, or with `awaits_outcome` only after an error."""
    cluster.create_topic("orders", partitions=1)
    slow = FaultRule("Produce", delay=4, after=True, times=1)
    fault = cluster.faults.add(
        FaultRule("Produce", error="INVALID_RECORD", times=1) if setup.job.get("fails") else slow
    )
    write = (setup, cluster.bootstrap_servers, [("order-1", "tea")])
    with ThreadPoolExecutor() as pool:
        first = pool.submit(produce, *write)
        cluster.wait_until(lambda: fault.fired, PATIENCE_S)
        if not setup.job.get("awaits_outcome"):
            time.sleep(1.5)
            produce(*write)
        elif isinstance(first.exception(), ProgramFailed):
            produce(*write)
    return Outcome(len(_values(cluster)) > 1, _lost(cluster, ["tea"]), cluster.summary())


def give_up_a_batch(cluster: Cluster, setup: Setup) -> Outcome:
    cluster.create_topic("orders", partitions=1)
    cluster.faults.add(FaultRule("Produce", error="NOT_ENOUGH_REPLICAS", nth=2))
    sent = ["alive" if setup.job.get("are_equal") else f"order-{number}" for number in range(4)]
    produce(setup, cluster.bootstrap_servers, [("", value) for value in sent])
    return Outcome(bool(_lost(cluster, sent)), _lost(cluster, sent), cluster.summary())


def add_partitions(cluster: Cluster, setup: Setup) -> Outcome:
    """With `has_new_keys`, the second start writes other keys, so that none is split."""
    is_complete = setup.job.get("has_all_partitions")
    cluster.create_topic("orders", partitions=5 if is_complete else 2)
    later = [f"new-{key}" for key in _KEYS] if setup.job.get("has_new_keys") else _KEYS
    produce(setup, cluster.bootstrap_servers, [(key, key) for key in _KEYS])
    if not is_complete:
        admin = AdminClient({"bootstrap.servers": cluster.bootstrap_servers, "client.id": "other"})
        admin.create_partitions([NewPartitions("orders", 5)])["orders"].result()
        cluster.wait_for_leader("orders", 4)
    produce(setup, cluster.bootstrap_servers, [(key, key) for key in later])
    return Outcome(_are_keys_split(cluster), _lost(cluster, [*_KEYS, *later]), cluster.summary())
