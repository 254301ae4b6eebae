"""ACLs while controllers fail: an acknowledged ACL stays, and each broker obeys those that it has."""

from typing import Any

import pytest
from aiokafka import AIOKafkaProducer
from aiokafka.errors import KafkaError as ClientError
from aiokafka.errors import TopicAuthorizationFailedError

from minikafka import sim
from minikafka.core.base.errors import KafkaError
from minikafka.core.security.acl import Acl, PatternType, Permission
from minikafka.core.security.authorization import Operation, ResourceType
from minikafka.core.wire.shapes import build_request
from minikafka.core.wire.versions import ApiKey
from minikafka.sim.rules.invariants import ProduceEvent

TOPICS = tuple(f"t{number}" for number in range(6))
CONFIG = {
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "allow.everyone.if.no.acl.found": True,
}


def denial(topic: str) -> Acl:
    """Return the ACL that forbids all clients to write to a topic."""
    return Acl(ResourceType.TOPIC, topic, PatternType.LITERAL, "User:*", "*", Operation.WRITE, Permission.DENY)


async def deny(s: sim.Simulation, topic: str) -> None:
    """Create the ACL; send the request again until a controller has confirmed it."""
    acl = denial(topic)
    names = ("resource_type", "resource_name", "resource_pattern_type", "principal", "host")
    creation = dict(zip((*names, "operation", "permission_type"), acl, strict=True))
    request = build_request(ApiKey.CREATE_ACLS, 3, {"creations": [creation]})
    while True:
        broker = next((each.id for each in s.brokers if each.up), 1)
        try:
            answer: Any = await s.cluster.client().call(broker, ApiKey.CREATE_ACLS, 3, request)
        except KafkaError:
            answer = None
        if answer is not None and not answer.results[0].error_code:
            return
        await s.sleep(0.3)


async def write(s: sim.Simulation) -> None:
    """Write to all topics, also to those that are forbidden."""
    producer = AIOKafkaProducer(bootstrap_servers=s.bootstrap_servers, request_timeout_ms=3000)
    async with producer:
        while True:
            for topic in TOPICS:
                try:
                    await producer.send_and_wait(topic, b"x")
                except ClientError:
                    await s.sleep(0.1)


async def is_denied(s: sim.Simulation, topic: str) -> bool:
    """Return True if a new producer may not write to a topic."""
    async with AIOKafkaProducer(bootstrap_servers=s.bootstrap_servers) as producer:
        try:
            await producer.send_and_wait(topic, b"x")
        except TopicAuthorizationFailedError:
            return True
    return False


@pytest.mark.slow
@sim.test(seeds=3, topics=dict.fromkeys(TOPICS, 1), config=CONFIG)
async def test_acknowledged_acl_survives_a_controller_change(s: sim.Simulation) -> None:
    """No leader appends a record that its own metadata forbids."""

    def obeys(produced: ProduceEvent) -> str | None:
        topic = produced.leader.log.partition.topic
        acls = s.cluster._view.nodes[produced.broker].broker.image.acls
        if acls is not None and denial(topic) in acls:
            return f"broker {produced.broker} has the ACL that forbids to write to {topic}"
        return None

    s.invariants.add_check("acls", "produced", obeys)
    writing = s.host("shop").spawn(write(s))
    for topic in TOPICS:
        await s.sleep(0.5)
        await deny(s, topic)
        controller = s.cluster.controller()
        if controller is not None:
            s.broker(controller).crash()
            await s.sleep(1.0)
            s.broker(controller).restart()
    writing.cancel()
    await s.converged()
    for broker in s.cluster._view.nodes.values():
        assert set(broker.broker.image.acls) == {denial(topic) for topic in TOPICS}
    assert await is_denied(s, TOPICS[0])
