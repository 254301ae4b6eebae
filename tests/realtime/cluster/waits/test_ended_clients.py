"""Each wait, crossed with each way in which a client ends, for each library and group protocol.

The service and a bystander that stays connected have the same default client id.
"""

import re
import signal
import subprocess
import sys
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from functools import partial
from itertools import product

import pytest

from minikafka import Cluster
from tests.support import ending_service
from tests.support.ending_service import KINDS, SESSION_MS
from tests.support.patience import PATIENCE_S

pytestmark = pytest.mark.client

TOPICS = ["orders", "refunds"]
CONFIG = {
    "group.consumer.session.timeout.ms": SESSION_MS,
    "group.consumer.max.session.timeout.ms": SESSION_MS,
}
ENDINGS = ("closed", "killed", "frozen", "cut off", "never started")
STILL_THERE = ("frozen", "cut off")
IN_GATE = [
    ("confluent-consumer", "killed", "billing"),
    ("kafka-python", "closed", "billing"),
    ("confluent-classic", "cut off", "billing"),
    ("aiokafka", "killed", ""),
]
BRIEF_S = 0.3


@contextmanager
def service(kafka: Cluster, kind: str, group: str, *topics: str) -> Iterator[subprocess.Popen[bytes]]:
    command = [sys.executable, ending_service.__file__, kind, kafka.bootstrap_servers, group, *topics]
    with subprocess.Popen(command, stdin=subprocess.PIPE) as process:
        try:
            yield process
        finally:
            process.kill()


def end(kafka: Cluster, process: subprocess.Popen[bytes], ending: str) -> None:
    if ending == "closed":
        process.communicate(timeout=PATIENCE_S)
    elif ending == "killed":
        process.kill()
        process.wait()
    elif ending == "frozen":
        process.send_signal(signal.SIGSTOP)
    else:
        kafka.network.partition("clients", kafka.brokers)


@contextmanager
def cluster_after(kind: str, ending: str, group: str) -> Iterator[Cluster]:
    """Yield a cluster whose service has handled one order, and has then ended."""
    with Cluster(topics=[*TOPICS, "audit"], config=CONFIG) as kafka, ExitStack() as stack:
        stack.enter_context(service(kafka, kind, "bystander", "audit"))
        process = None if ending == "never started" else stack.enter_context(service(kafka, kind, group, *TOPICS))
        kafka.wait_for_group("bystander", timeout=PATIENCE_S)
        if process is not None and group:
            kafka.wait_for_group(group, timeout=PATIENCE_S)
        elif process is not None:
            kafka.wait_for_reader("orders", PATIENCE_S)
        kafka.produce("orders", "one coffee")
        if process is not None:
            if group:
                kafka.wait_consumed(group, PATIENCE_S)
            end(kafka, process, ending)
        yield kafka


def waits_and_verdicts(kafka: Cluster, ending: str, group: str) -> Iterator[tuple[str, Callable[..., object], bool]]:
    """Yield the name of each wait, the wait, and whether it has to succeed."""
    if ending in STILL_THERE:
        # A fetch that is still waiting counts as reading.
        kafka.wait_until(lambda: not succeeds(partial(kafka.wait_for_reader, "orders"), 0), PATIENCE_S)
    if group:
        yield "wait_for_group", partial(kafka.wait_for_group, group), False
    yield "wait_for_reader", lambda timeout: kafka.wait_for_reader("orders", timeout), False
    if group:
        # The work that a service has finished stays finished.
        yield "wait_consumed, all done", partial(kafka.wait_consumed, group), ending != "never started"
        kafka.produce("refunds", "ignored")
        yield "wait_consumed, a refund left", partial(kafka.wait_consumed, group), False
    yield "wait_for_records, written", partial(kafka.wait_for_records, "orders", 1), True
    yield "wait_for_records, missing", partial(kafka.wait_for_records, "orders", 2), False
    yield "wait_for_leader", lambda timeout: kafka.wait_for_leader("orders", timeout=timeout), True
    yield "wait_in_sync", partial(kafka.wait_in_sync, "orders"), True


def succeeds(wait: Callable[..., object], timeout: float) -> bool:
    try:
        wait(timeout=timeout)
    except TimeoutError:
        return False
    return True


@pytest.mark.long
@pytest.mark.parametrize(
    ("kind", "ending", "group"),
    [
        pytest.param(*cell, marks=() if cell in IN_GATE else pytest.mark.nightly)
        for cell in product(KINDS, ENDINGS, ("billing", ""))
    ],
)
def test_no_wait_succeeds_for_a_client_that_is_gone(kind: str, ending: str, group: str) -> None:
    if ending == "frozen" and not hasattr(signal, "SIGSTOP"):
        pytest.skip("freezes a process")
    with cluster_after(kind, ending, group) as kafka:
        for name, wait, expected in waits_and_verdicts(kafka, ending, group):
            assert succeeds(wait, PATIENCE_S if expected else BRIEF_S) == expected, f"{name}\n{kafka.summary()}"


@pytest.mark.parametrize(
    ("kind", "fault"),
    [
        pytest.param(*cell, marks=pytest.mark.long if cell == ("aiokafka", "disconnect") else pytest.mark.nightly)
        for cell in product(KINDS, ("restart", "move", "disconnect", "one-way cut"))
    ],
)
def test_member_that_loses_its_connection_through_a_fault_is_not_taken_for_gone(kind: str, fault: str) -> None:
    with Cluster(topics=TOPICS, config=CONFIG) as kafka, service(kafka, kind, "billing", *TOPICS):
        kafka.wait_for_group("billing", timeout=PATIENCE_S)
        kafka.produce("orders", "one coffee")
        kafka.wait_consumed("billing", PATIENCE_S)
        coordinator = kafka.coordinator(group="billing")
        if fault == "restart":
            kafka.stop(coordinator)
            kafka.restart(coordinator)
        elif fault == "move":
            kafka.move_coordinator(to=coordinator % 3 + 1, group="billing")
        elif fault == "disconnect":
            kafka.network.disconnect("clients")
        else:
            kafka.network.partition(kafka.brokers, "clients", oneway=True)
            with pytest.raises(TimeoutError, match="not all members of the group 'billing' have fetched"):
                kafka.wait_until(lambda: kafka.wait_for_group("billing", timeout=0), PATIENCE_S)
            kafka.network.heal()
        kafka.wait_for_group("billing", timeout=PATIENCE_S)
        assert len(kafka.group("billing").members) == 1


@pytest.mark.long
def test_restart_of_a_killed_service_is_explained_and_the_advice_works() -> None:
    """With the consumer protocol; the simulated tests have the classic one."""
    with cluster_after("confluent-consumer", "killed", "billing") as kafka:
        assert not succeeds(partial(kafka.wait_for_group, "billing"), 0)
        kafka.network.partition("clients", kafka.brokers)  # a later cut does not bring the member back
        assert not succeeds(partial(kafka.wait_for_group, "billing"), 0)
        kafka.network.heal()
        with service(kafka, "confluent-consumer", "billing", *TOPICS):
            kafka.wait_until(lambda: len(kafka.group("billing").members) == 2, PATIENCE_S)
            with pytest.raises(TimeoutError, match="is disconnected") as timeout:
                kafka.wait_for_group("billing", timeout=0)
            advice = r"the rebalance waits for rdkafka \S+, which is disconnected and holds .*advance\(seconds=(\d+)\)"
            found = re.search(advice, str(timeout.value))
            assert found, timeout.value
            kafka.clock.advance(seconds=int(found[1]))
            assert len(kafka.group("billing").members) == 1
            kafka.wait_for_group("billing", timeout=PATIENCE_S)
