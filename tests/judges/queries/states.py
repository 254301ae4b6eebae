"""The states in which the judge asks. At first, broker 1 is the controller, and leads and coordinates everything."""

from collections.abc import Callable
from contextlib import suppress
from threading import Thread
from typing import NamedTuple

from minikafka import KafkaError
from minikafka.core.base.errors import ErrorCode
from tests.judges.queries.account import COMMIT, commit_request, give_all_roles_to
from tests.support.patience import PATIENCE_S


class State(NamedTuple):
    """A way to break a cluster.

    Args:
        before, after: the faults before and after the late facts are written.
        has_failover: False keeps the brokers' sessions alive, so that the state lasts.
        is_available: a majority has everything, so each query must answer.
        has_quorum: a controller is active, although a query may fail.
        former_leader: a broker that no answer may name as the leader of `orders`.
        asks_brokers: False leaves out the queries that use Kafka's protocol.
        version: the release of Kafka to emulate.
    """

    before: Callable = lambda cluster: None
    after: Callable = lambda cluster: None
    has_failover: bool = True
    is_available: bool = False
    has_quorum: bool = False
    former_leader: int | None = None
    asks_brokers: bool = True
    version: str | None = None


def crash(*brokers):
    return lambda cluster: [cluster.crash(broker) for broker in brokers]


def pause(*brokers):
    return lambda cluster: [cluster.pause(broker) for broker in brokers]


def bring_one_back(cluster):
    crash(1, 2, 3)(cluster)
    cluster.restart(1)


def wait_until_fenced(cluster):
    cluster.wait_until(lambda: cluster.overview(with_topics=False).brokers[0].fenced, PATIENCE_S)


def fail_over(cluster):
    cluster.crash(1)
    wait_until_fenced(cluster)


def isolate(cluster):
    cluster.isolate(1)
    wait_until_fenced(cluster)


def isolate_follower(cluster):
    give_all_roles_to(cluster, 2)
    isolate(cluster)


def freeze_leader(cluster):
    cluster.freeze_metadata(1)
    give_all_roles_to(cluster, 2)


def stop_only_replica(cluster):
    cluster.reassign("orders", 0, [2])
    cluster.stop(2)


def keep_coordinator_loading(cluster):
    """Elect a coordinator whose log ends with a write that a paused follower keeps from being committed."""

    def commit_again():
        with suppress(KafkaError):
            cluster.client().call(1, "OffsetCommit", 8, commit_request("billing", COMMIT))

    def find_pending_write():
        states = cluster.overview().topics["__consumer_offsets"].partitions
        logs = ((state.partition, state.replica_states) for state in states)
        return [number for number, log in logs if log[2].log_end_offset > log[1].high_watermark]

    def is_loading():
        (group,) = cluster.client().call(2, "DescribeGroups", 5, {"groups": ["billing"]}).groups
        return group.error_code == ErrorCode.COORDINATOR_LOAD_IN_PROGRESS

    cluster.pause(3)
    committing = Thread(target=commit_again)
    committing.start()
    cluster.wait_until(find_pending_write, PATIENCE_S)
    cluster.move_coordinator(group="billing", to=2)
    committing.join()
    cluster.wait_until(is_loading, PATIENCE_S)


STATES = {
    "healthy": State(is_available=True),
    "failed-over": State(before=fail_over, is_available=True, former_leader=1),
    "all-down": State(after=crash(1, 2, 3)),
    "one-back": State(after=bring_one_back),
    "all-paused": State(after=pause(1, 2, 3), has_failover=False),
    "no-quorum": State(after=crash(2, 3)),
    "no-quorum-or-coordinator": State(after=crash(1, 2)),
    "no-leader": State(after=stop_only_replica, has_quorum=True),
    "coordinator-crashed": State(after=crash(1), has_failover=False),
    "coordinator-paused": State(after=pause(1), has_failover=False),
    # Since 4.0, a coordinator does not wait for the end of its log to be committed.
    "coordinator-loading": State(after=keep_coordinator_loading, has_failover=False, version="3.9"),
    "leader-isolated": State(before=isolate, is_available=True, former_leader=1),
    "follower-isolated": State(before=isolate_follower, is_available=True, former_leader=1),
    # No request can show that the only broker which responds is outdated.
    "only-isolated-left": State(before=isolate, after=crash(2, 3), former_leader=1, asks_brokers=False),
    "frozen": State(before=lambda cluster: cluster.freeze_metadata(1), has_quorum=True),
    "former-leader-frozen": State(before=freeze_leader, is_available=True, former_leader=1),
}
