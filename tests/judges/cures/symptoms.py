"""The symptoms that a cure must end. Each is judged by the log and by the programs' own output."""

import shlex
import signal
import subprocess
import sys
import time
from collections.abc import Callable, Iterable, Mapping
from contextlib import ExitStack
from typing import NamedTuple

import confluent_kafka

from minikafka import Cluster, FaultRule
from minikafka.advice import cures
from minikafka.advice.cure import Cure
from tests.judges.cures.libraries import Library, Settings
from tests.judges.cures.reader import SHORT_MS
from tests.judges.cures.running import PATIENCE_S, Consumer, Setup, consuming, produce

_BUSY_MS = 10_000
"""More than two short timeouts, because a client may notice one only when it has passed twice."""
_DEAD_SESSION_MS = 45_000
_QUIET_S = 12
"""A consumer that has got no record in this time counts as stuck."""


class Outcome(NamedTuple):
    """What a run has shown.

    Args:
        lost: the values that should have been stored or processed, and were not.
    """

    has_symptom: bool
    lost: set[str]
    summary: str


class Symptom(NamedTuple):
    """A mistake, and the run that shows it.

    Args:
        mistake: returns the program with the mistake; None if the library cannot make it.
        cure: from the catalogue. It is followed if the summary prints none, because `minikafka check` may print it.
        programs: only these can make the mistake, or get the cure; empty for all.
        look_alike: changes the job into that of the most similar program without the mistake, which must lose no record
            by following the same cure. None if the run has such records itself, or if no other program looks alike.
    """

    mistake: Callable[[Library], Setup | None]
    run: Callable[[Cluster, Setup], Outcome]
    cure: Cure
    programs: tuple[str, ...] = ()
    look_alike: Mapping[str, object] | None = None

    def is_possible_with(self, library: Library) -> bool:
        return (not self.programs or library.program in self.programs) and self.mistake(library) is not None


def _wait(consumers: Iterable[Consumer], condition: Callable[[], object], timeout_s: float = PATIENCE_S) -> bool:
    deadline_s = time.monotonic() + timeout_s
    while not condition() and time.monotonic() < deadline_s:
        for consumer in consumers:
            consumer.raise_if_failed()
        time.sleep(0.05)
    return bool(condition())


def _values(cluster: Cluster) -> list[str]:
    return [record.value.decode() for record in cluster.records("orders")]


def _committed(cluster: Cluster) -> int | None:
    return cluster.group("billing").committed.get(("orders", 0))


def _consumer(
    library: Library,
    settings: Settings = frozendict(),
    session: int = 20_000,
    job: Mapping = frozendict(),
    **others: int,
) -> Setup:
    config = {f"group.consumer.{bound}session.timeout.ms": session for bound in ("", "min.")}
    settings = {**library.consumer, **library.timeouts(session=session, **others), **settings}
    return Setup(library, settings, job, config if library.has_new_protocol else {})


def _producer(library: Library, settings: Settings | None, **job: object) -> Setup | None:
    return None if settings is None or library.has_new_protocol else Setup(library, settings, job)


# --- producers ---------------------------------------------------------------------------------


def lose_a_response(cluster: Cluster, setup: Setup) -> Outcome:
    """The two equal records are intended, so both must stay."""
    cluster.create_topic("orders", partitions=3)
    cluster.lose_response("Produce")
    sent = ["tea", "alive", "alive"]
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
    sent = [f"order-{number:02}" for number in range(30)]
    produce(setup, cluster.bootstrap_servers, [("", value) for value in sent])
    return Outcome(_values(cluster) != sent, set(sent) - set(_values(cluster)), cluster.summary())


def hash_differently(cluster: Cluster, setup: Setup) -> Outcome:
    cluster.create_topic("orders", partitions=5)
    keys = [f"customer-{number}" for number in range(12)]
    like_java = {"bootstrap.servers": cluster.bootstrap_servers, "client.id": "other", "partitioner": "murmur2"}
    other = confluent_kafka.Producer(like_java)
    for key in keys:
        other.produce("orders", "first", key)
    other.flush()
    produce(setup, cluster.bootstrap_servers, [(key, key) for key in keys])
    places = {(record.key, record.partition) for record in cluster.records("orders")}
    return Outcome(len(places) > len(keys), set(keys) - set(_values(cluster)), cluster.summary())


# --- consumers ---------------------------------------------------------------------------------


def read_aborted_records(cluster: Cluster, setup: Setup) -> Outcome:
    cluster.create_topic("orders", partitions=1)
    settings = {"bootstrap.servers": cluster.bootstrap_servers, "client.id": "other", "transactional.id": "shop"}
    writer = confluent_kafka.Producer(settings)
    writer.init_transactions()
    for value, end in (("aborted", writer.abort_transaction), ("committed", writer.commit_transaction)):
        writer.begin_transaction()
        writer.produce("orders", value)
        writer.flush()
        end()
    with consuming(setup, cluster.bootstrap_servers) as consumer:
        _wait([consumer], lambda: "committed" in consumer.done)
        return Outcome("aborted" in consumer.got, {"committed"} - {*consumer.done}, cluster.summary())


def start_after_the_first_record(cluster: Cluster, setup: Setup) -> Outcome:
    cluster.create_topic("orders", partitions=1)
    cluster.produce("orders", "early")
    with consuming(setup, cluster.bootstrap_servers) as consumer:
        _wait([consumer], lambda: cluster.requests.filter(api="Fetch"))
        cluster.produce("orders", "late")
        _wait([consumer], lambda: "late" in consumer.done)
        return Outcome("early" not in consumer.done, {"early", "late"} - {*consumer.done}, cluster.summary())


def work_slowly(cluster: Cluster, setup: Setup) -> Outcome:
    """A second member joins if the group has dropped the first one, or with `has_rival` at once.

    With `is_paused`, the process of the first member stands still during its work.
    """
    cluster.create_topic("orders", partitions=1)
    cluster.produce("orders", ["slow", "next"])
    slow_ms = 2 * _BUSY_MS if setup.job.get("has_rival") else _BUSY_MS  # the rival needs time to start
    with ExitStack() as stack:
        first = stack.enter_context(consuming(setup, cluster.bootstrap_servers, slow_ms=slow_ms))
        members = [first]

        def count_deliveries() -> int:
            return sum(each.got.count("slow") for each in members)

        _wait(members, lambda: first.got)
        if setup.job.get("is_paused"):
            first.process.send_signal(signal.SIGSTOP)
        if setup.job.get("has_rival"):
            members.append(stack.enter_context(consuming(setup, cluster.bootstrap_servers)))
        elif _wait(members, lambda: not cluster.group("billing").members, _BUSY_MS / 1000):
            first.process.send_signal(signal.SIGSTOP)  # its work lasts until the second member has started
            members.append(stack.enter_context(consuming(setup, cluster.bootstrap_servers)))
        else:
            first.process.send_signal(signal.SIGCONT)
        _wait(members, lambda: count_deliveries() > 1 or _committed(cluster) == 2)
        return Outcome(count_deliveries() > 1, {"slow", "next"} - {*each.done for each in members}, cluster.summary())


def replace_a_killed_member(cluster: Cluster, setup: Setup) -> Outcome:
    cluster.create_topic("orders", partitions=1)
    cluster.produce("orders", "first")
    with consuming(setup, cluster.bootstrap_servers) as first:
        _wait([first], lambda: first.done and _committed(cluster))
    cluster.produce("orders", "second")
    with consuming(setup, cluster.bootstrap_servers) as second:
        _wait([second], lambda: second.done or len(cluster.group("billing").members) > 1)
        _wait([second], lambda: second.done, _QUIET_S)
        return Outcome(not second.done, {"first", "second"} - {*first.done, *second.done}, cluster.summary())


def _read_what_is_left(cluster: Cluster, setup: Setup, fails_on: object) -> Consumer:
    is_finished = bool(cluster.requests.filter(api="OffsetCommit")) and _committed(cluster) == 2
    fetches = len(cluster.requests.filter(api="Fetch"))
    with consuming(setup, cluster.bootstrap_servers, fails_on=fails_on) as consumer:
        if is_finished:
            _wait([consumer], lambda: len(cluster.requests.filter(api="Fetch")) > fetches + 1)
        else:
            _wait([consumer], lambda: "last" in consumer.got)
        time.sleep(0.5)  # for the commit, which some libraries skip while they close
        consumer.close()
    return consumer


def restart_again_and_again(cluster: Cluster, setup: Setup) -> Outcome:
    """A handler that fails on the record `last` is repaired for one more start, in which it must still get the record."""
    cluster.create_topic("orders", partitions=1)
    cluster.produce("orders", ["first", "last"])
    starts = [_read_what_is_left(cluster, setup, setup.job.get("fails_on", "")) for _ in range(2)]
    summary = cluster.summary()
    starts += [_read_what_is_left(cluster, setup, "")] if setup.job.get("fails_on") else []
    deliveries = sum(each.got.count("last") for each in starts)
    return Outcome(deliveries > 1, {"first", "last"} - {*each.done for each in starts}, summary)


def fail_on_one_record(cluster: Cluster, setup: Setup) -> Outcome:
    """The cure gives up the record `bad`, and must keep those that wait in the other partition."""
    cluster.create_topic("orders", partitions=2)
    cluster.produce("orders", ["before", "bad", "after"], partition=0)
    done = set()
    for _ in range(4):
        with consuming(setup, cluster.bootstrap_servers) as consumer:
            consumer.process.wait(PATIENCE_S)
        done |= {*consumer.done}
    summary = cluster.summary()
    cluster.produce("orders", ["waiting", "waiting too"], partition=1)
    if command := setup.job.get("command"):
        minikafka = [sys.executable, "-m", "minikafka"]
        words = [*shlex.split(command), "--bootstrap-servers", cluster.bootstrap_servers]
        subprocess.run([*minikafka, *words], check=True, capture_output=True)
    wanted = {"before", "after", "waiting", "waiting too"}
    with consuming(setup, cluster.bootstrap_servers) as consumer:
        _wait([consumer], lambda: "bad" in consumer.got or wanted <= done | {*consumer.done})
    return Outcome("bad" in consumer.got, wanted - done - {*consumer.done}, summary)


def subscribe_differently(cluster: Cluster, setup: Setup) -> Outcome:
    values = {topic: [f"{topic}-{number}" for number in range(2)] for topic in ("orders", "refunds")}
    for topic in values:
        cluster.create_topic(topic, partitions=2)
    group = "refunds" if setup.job.get("has_own_groups") else "billing"
    with consuming(setup, cluster.bootstrap_servers) as first:
        _wait([first], lambda: cluster.requests.filter(api="Fetch"))
        for topic, own in values.items():
            for number, value in enumerate(own):
                cluster.produce(topic, value, partition=number)
        with consuming(setup, cluster.bootstrap_servers, topic="refunds", group=group) as second:
            wanted = {*own for own in values.values()}
            _wait([first, second], lambda: wanted <= {*first.done, *second.done}, _QUIET_S)
            lost = wanted - {*first.done, *second.done}
            return Outcome(bool(lost), lost, cluster.summary())


def join_before_the_topic(cluster: Cluster, setup: Setup) -> Outcome:
    if is_first := setup.job.get("creates_topic_first"):
        cluster.create_topic("orders", partitions=1)
    with consuming(setup, cluster.bootstrap_servers) as consumer:
        _wait([consumer], lambda: cluster.requests.filter(api="SyncGroup"))
        if not is_first:
            cluster.create_topic("orders", partitions=1)
        cluster.produce("orders", "first")
        _wait([consumer], lambda: consumer.done, _QUIET_S)
        return Outcome(not consumer.done, {"first"} - {*consumer.done}, cluster.summary())


SYMPTOMS = {
    "duplicate": Symptom(lambda lib: _producer(lib, lib.resends), lose_a_response, cures.IDEMPOTENT_PRODUCER),
    "overtaken": Symptom(
        lambda lib: _producer(lib, lib.resends, pipelines=1, refused=2),
        refuse_a_batch,
        cures.ORDERED_RETRIES,
        ("confluent", "java", "kafka-python", "kafkajs"),
    ),
    "first-batch-overtaken": Symptom(
        lambda lib: _producer(lib, {"enable.idempotence": "true"}, pipelines=1, refused=1),
        refuse_a_batch,
        cures.AWAIT_FIRST_WRITE,
        ("confluent",),
    ),
    "split-keys": Symptom(lambda lib: _producer(lib, lib.other_hash), hash_differently, cures.MURMUR2),
    "aborted": Symptom(lambda lib: _consumer(lib, lib.uncommitted), read_aborted_records, cures.READ_COMMITTED),
    "latest": Symptom(lambda lib: _consumer(lib, lib.latest), start_after_the_first_record, cures.EARLIEST),
    "slow": Symptom(
        lambda lib: _consumer(lib, session=SHORT_MS, poll_interval=SHORT_MS) if lib.poll_interval else None,
        work_slowly,
        cures.RAISE_POLL_INTERVAL,
    ),
    # The other libraries use their poll interval as the rebalance timeout, so "slow" covers them.
    "late": Symptom(
        lambda lib: _consumer(lib, job={"has_rival": True}, rebalance=SHORT_MS),
        work_slowly,
        cures.RAISE_REBALANCE_TIMEOUT,
        ("aiokafka", "kafkajs", "sarama", "franz_go"),
    ),
    # A pause also stops the polls, so the poll interval is longer than the pause, but shorter than the raised session.
    "silent": Symptom(
        lambda lib: _consumer(lib, session=SHORT_MS, job={"is_paused": True, "heartbeats": 1}, poll_interval=25_000),
        work_slowly,
        cures.RAISE_SESSION_TIMEOUT,
    ),
    "blocked-heartbeats": Symptom(
        lambda lib: _consumer(lib, session=SHORT_MS, job={"heartbeats": 0}),
        work_slowly,
        cures.KEEP_HEARTBEATS,
        ("aiokafka", "kafkajs"),
    ),
    "dead-member": Symptom(
        lambda lib: _consumer(lib, session=_DEAD_SESSION_MS), replace_a_killed_member, cures.LOWER_SESSION_TIMEOUT
    ),
    "no-commit": Symptom(
        lambda lib: _consumer(lib, job={"commit": "none"}),
        restart_again_and_again,
        cures.COMMIT_NEXT_OFFSET,
        look_alike={"fails_on": "last"},
    ),
    # It has the cure and the look-alike of "no-commit".
    "commit-too-low": Symptom(
        lambda lib: _consumer(lib, job={"commit": "own"}), restart_again_and_again, cures.COMMIT_NEXT_OFFSET
    ),
    "bad-record": Symptom(
        lambda lib: _consumer(lib, job={"fails_on": "bad"}),
        fail_on_one_record,
        cures.skip_record("billing", "orders", 0, 1),
    ),
    "two-subscriptions": Symptom(
        lambda lib: _consumer(lib, lib.latest), subscribe_differently, cures.GROUP_PER_SUBSCRIPTION, ("kafkajs",)
    ),
    "topic-too-late": Symptom(_consumer, join_before_the_topic, cures.TOPIC_FIRST, ("kafka_go",)),
}
