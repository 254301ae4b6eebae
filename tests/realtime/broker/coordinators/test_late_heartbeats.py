"""librdkafka discards a heartbeat response that takes longer than the heartbeat interval."""

from contextlib import ExitStack

import pytest

from minikafka import Cluster, FaultRule
from tests.support.group_members import ConsumerProtocolMember
from tests.support.patience import PATIENCE_S, until

pytestmark = pytest.mark.client

LATE_S = 1.5
"""librdkafka looks for timed-out requests once a second."""


def test_rebalance_completes_although_the_revocation_arrives_late() -> None:
    pytest.importorskip("confluent_kafka")
    with Cluster() as kafka, ExitStack() as stack:

        def join(name: str) -> ConsumerProtocolMember:
            member = ConsumerProtocolMember(kafka.bootstrap_servers, "t", "g", client_id=name)
            stack.callback(member.stop)
            return member

        kafka.create_topic("t", partitions=2)
        first = join("first")
        kafka.wait_for_group("g", timeout=PATIENCE_S)
        late = FaultRule("ConsumerGroupHeartbeat", delay=LATE_S, after=True, client_id="first")
        with kafka.faults.add(late) as fault:
            second = join("second")
            until(lambda: len(kafka.group("g").members) == 2, "the second one does not join")
            fired = fault.fired
            until(lambda: fault.fired >= fired + 2, "the first one sends no heartbeats")
        until(lambda: len(first.owned) == len(second.owned) == 1, "the rebalance has stalled")
