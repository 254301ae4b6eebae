"""Runs of consumers, which are judged by what the programs print."""

import shlex
import signal
import subprocess
import sys
import time
from collections.abc import Callable, Iterable
from contextlib import ExitStack

import confluent_kafka

from minikafka import Cluster, FaultRule
from tests.judges.cures.outcome import Outcome
from tests.judges.cures.running import PATIENCE_S, Consumer, Setup, consuming

_BUSY_MS = 10_000
"""More than two short timeouts, because a client may notice one only when it has passed twice."""
_QUIET_S = 12
"""A consumer that has got no record in this time counts as stuck."""


def _wait(consumers: Iterable[Consumer], condition: Callable[[], object], timeout_s: float = PATIENCE_S) -> bool:
    deadline_s = time.monotonic() + timeout_s
    while not condition() and time.monotonic() < deadline_s:
        for consumer in consumers:
            consumer.raise_if_failed()
        time.sleep(0.05)
    return bool(condition())


def _committed(cluster: Cluster) -> int | None:
    return cluster.group("billing").committed.get(("orders", 0))


def _start_transactions(cluster: Cluster) -> confluent_kafka.Producer:
    settings = {"bootstrap.servers": cluster.bootstrap_servers, "client.id": "other", "transactional.id": "shop"}
    writer = confluent_kafka.Producer(settings)
    writer.init_transactions()
    return writer


def read_aborted_records(cluster: Cluster, setup: Setup) -> Outcome:
    cluster.create_topic("orders", partitions=1)
    writer = _start_transactions(cluster)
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
    """The cure gives up the record `bad`, and must keep those that wait in the other partition.

    With `is_only_stopped`, the handler can process that record, but the first starts end before it.
    """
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
    fails_on = "" if setup.job.get("is_only_stopped") else "bad"
    with consuming(setup, cluster.bootstrap_servers, fails_on=fails_on) as consumer:
        _wait([consumer], lambda: "bad" in consumer.got or wanted <= done | {*consumer.done})
    return Outcome("bad" in consumer.got, wanted - done - {*consumer.done}, summary)


def subscribe_differently(cluster: Cluster, setup: Setup) -> Outcome:
    """With `is_replacement`, the second consumer starts only after the first one has closed, as in a correct upgrade."""
    values = {topic: [f"{topic}-{number}" for number in range(2)] for topic in ("orders", "refunds")}
    for topic in values:
        cluster.create_topic(topic, partitions=2)
    group = "refunds" if setup.job.get("has_own_groups") else "billing"
    with consuming(setup, cluster.bootstrap_servers) as first:
        _wait([first], lambda: cluster.requests.filter(api="Fetch"))
        for topic, own in values.items():
            for number, value in enumerate(own):
                cluster.produce(topic, value, partition=number)
        if setup.job.get("is_replacement"):
            _wait([first], lambda: len(first.done) == len(values["orders"]))
            first.close()
        with consuming(setup, cluster.bootstrap_servers, topic="refunds", group=group) as second:
            wanted = {*own for own in values.values()}
            _wait([first, second], lambda: wanted <= {*first.done, *second.done}, _QUIET_S)
            lost = wanted - {*first.done, *second.done}
            return Outcome(bool(lost), lost, cluster.summary())


def join_before_the_topic(cluster: Cluster, setup: Setup) -> Outcome:
    """With `has_backlog`, the topic exists first, and already has a record."""
    if is_first := setup.job.get("creates_topic_first") or setup.job.get("has_backlog"):
        cluster.create_topic("orders", partitions=1)
    backlog = {"early"} if setup.job.get("has_backlog") else set()
    for value in backlog:
        cluster.produce("orders", value)
    with consuming(setup, cluster.bootstrap_servers) as consumer:
        _wait([consumer], lambda: cluster.requests.filter(api="SyncGroup"))
        if not is_first:
            cluster.create_topic("orders", partitions=1)
        cluster.produce("orders", "first")
        _wait([consumer], lambda: "first" in consumer.done, _QUIET_S)
        return Outcome(not consumer.done, {"first", *backlog} - {*consumer.done}, cluster.summary())


def die_before_the_commit(cluster: Cluster, setup: Setup) -> Outcome:
    """The first member is killed after the record `slow`, or with `dies_early` in the middle of it."""
    cluster.create_topic("orders", partitions=1)
    cluster.produce("orders", ["first", "slow"])
    is_early = setup.job.get("dies_early")
    with consuming(setup, cluster.bootstrap_servers, commit="none", slow_ms=_BUSY_MS if is_early else 0) as first:
        _wait([first], lambda: "slow" in (first.got if is_early else first.done))
    with consuming(setup, cluster.bootstrap_servers) as second:
        _wait([second], lambda: "slow" in second.done)
        # An idempotent handler stores each result under the id of its record.
        results = [*first.done, *second.done]
        results = list(dict.fromkeys(results)) if setup.job.get("is_idempotent") else results
        return Outcome(len(results) > 2, {"first", "slow"} - {*results}, cluster.summary())


def commit_an_earlier_offset(cluster: Cluster, setup: Setup) -> Outcome:
    cluster.create_topic("orders", partitions=1)
    cluster.produce("orders", ["first", "second", "last"])
    with consuming(setup, cluster.bootstrap_servers) as consumer:
        _wait([consumer], lambda: len(cluster.requests.filter(api="OffsetCommit")) > 2)
        consumer.close()
    return Outcome(_committed(cluster) != 3, {"first", "second", "last"} - {*consumer.done}, cluster.summary())


def outlast_the_offsets(cluster: Cluster, setup: Setup) -> Outcome:
    """The group is down for `down_days`."""
    cluster.create_topic("orders", partitions=1)
    with consuming(setup, cluster.bootstrap_servers) as first:
        _wait([first], lambda: cluster.requests.filter(api="Fetch"))
        cluster.produce("orders", "first")
        _wait([first], lambda: first.done and _committed(cluster))
        first.close()
    cluster.clock.advance(days=setup.job["down_days"])
    cluster.produce("orders", "waiting")
    fetches = len(cluster.requests.filter(api="Fetch"))
    with consuming(setup, cluster.bootstrap_servers) as second:
        _wait([second], lambda: len(cluster.requests.filter(api="Fetch")) > fetches)
        cluster.produce("orders", "late")
        _wait([second], lambda: "late" in second.done)
        lost = {"first", "waiting", "late"} - {*first.done, *second.done}
        return Outcome(bool(lost), lost, cluster.summary())


# --- correct programs that look like a mistake above ----------------------------------------------


def watch_an_open_transaction(cluster: Cluster, setup: Setup) -> Outcome:
    """A monitor reads uncommitted records on purpose. It must still get them once they are committed."""
    cluster.create_topic("orders", partitions=1)
    writer = _start_transactions(cluster)
    writer.begin_transaction()
    writer.produce("orders", "pending")
    writer.flush()
    with consuming(setup, cluster.bootstrap_servers) as consumer:
        _wait([consumer], lambda: cluster.requests.filter(api="Fetch"))
        writer.commit_transaction()
        _wait([consumer], lambda: consumer.done)
        return Outcome(False, {"pending"} - {*consumer.done}, "")


def hand_over_unfinished_work(cluster: Cluster, setup: Setup) -> Outcome:
    """A member is closed while it holds a record, which its successor must get."""
    cluster.create_topic("orders", partitions=1)
    cluster.produce("orders", ["first", "held", "last"])
    with consuming(setup, cluster.bootstrap_servers, fails_on="held") as first:
        first.process.wait(PATIENCE_S)
    with consuming(setup, cluster.bootstrap_servers) as second:
        _wait([second], lambda: "last" in second.done)
        return Outcome(False, {"first", "held", "last"} - {*first.done, *second.done}, "")


def lose_heartbeats(cluster: Cluster, setup: Setup) -> Outcome:
    """The network loses the heartbeats of a healthy member for longer than a short session, while records arrive."""
    cluster.create_topic("orders", partitions=1)
    cluster.produce("orders", "first")
    with consuming(setup, cluster.bootstrap_servers) as consumer:
        _wait([consumer], lambda: consumer.done and _committed(cluster))
        api = "ConsumerGroupHeartbeat" if setup.library.has_new_protocol else "Heartbeat"
        with cluster.faults.add(FaultRule(api, drop=True)):
            cluster.produce("orders", "meanwhile")
            time.sleep(_BUSY_MS / 2000)
        cluster.produce("orders", "last")
        _wait([consumer], lambda: "last" in consumer.done)
        return Outcome(False, {"first", "meanwhile", "last"} - {*consumer.done}, "")
