"""Each fault and wait has its effect: as a method, over HTTP, and as a command.

All three act on a process of `minikafka up`, and are observed from outside. The methods are called
inside that process, on the cluster that the command has built.
"""

import json
import ssl
import time
import urllib.error
import urllib.request
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager
from typing import Any
from urllib.parse import urlencode

import pytest
from confluent_kafka import Consumer

from minikafka.cli import main
from minikafka.cluster.exposed_methods import WAIT_CALLS, cli_command_for_method
from minikafka.core.wire.versions import ApiKey
from minikafka.faults import BrokerFault
from tests.conformance.raw_client import ConnectionClosedError, NoAnswerError, RawClient
from tests.support.patience import PATIENCE_S, until
from tests.support.running_up import Up, running
from tests.support.up_with_methods import KINDS

LISTENERS = "PLAINTEXT://127.0.0.1:0,SSL://127.0.0.1:0"
BRIEF_S = 0.1


class Refused(Exception):
    """A method, a route or a command has reported a failure."""


def as_method(up: Up, name: str, arguments: dict[str, Any]) -> None:
    """Let the process call the method of its cluster."""
    print(json.dumps([name, arguments]), file=up.process.stdin, flush=True)
    if failure := json.loads(up.process.stdout.readline()):
        raise Refused(failure)


def over_http(up: Up, name: str, arguments: dict[str, Any]) -> None:
    """Call the route; that of a wait under the name of its method."""
    kind, body = KINDS[name], arguments
    path = f"{kind.path}/{name if kind in WAIT_CALLS else cli_command_for_method(name)}"
    if issubclass(kind, BrokerFault):
        path, body = f"{path.format(broker=arguments.pop('broker'))}?{urlencode(arguments)}", {}
    try:
        up.ask(path, body)
    except urllib.error.HTTPError as error:
        with error:
            raise Refused(error.read()) from None


def as_command(up: Up, name: str, arguments: dict[str, Any]) -> None:
    """Run the command."""
    words = ["wait", cli_command_for_method(name)] if KINDS[name] in WAIT_CALLS else [cli_command_for_method(name)]
    for field, _ in KINDS[name].arguments():
        if (value := arguments.get(field.name)) is not None:
            if field.name == "topics":
                words += [word for topic in value for word in ("--topic", topic)]
                continue
            text = ",".join(map(str, value)) if isinstance(value, list) else str(value)
            words += [text] if field.required else [f"--{field.name}", text]
    if main([*words, "--http", up.url]):
        raise Refused(words)


class Target:
    """A cluster, one way to break it, and the means to see the effects."""

    def __init__(self, up: Up, registry: str, tls: str, way: Callable[..., None]) -> None:
        self.up, self.registry, self.tls, self._way = up, registry, tls, way
        self.called: set[str] = set()

    def do(self, name: str, **arguments: Any) -> None:
        """Cause a fault, or wait."""
        self.called.add(name)
        self._way(self.up, name, arguments)

    def broker(self, number: int) -> Any:
        """Return the state of a broker."""
        return self.up.ask(f"/v1/brokers/{number}")

    def partition(self, topic: str = "orders") -> Any:
        """Return the state of a topic's first partition."""
        return self.up.ask(f"/v1/topics/{topic}")["partitions"][0]

    def client(self, timeout_s: float = PATIENCE_S) -> RawClient:
        """Return a new connection to broker 1."""
        return RawClient.to(self.up.bootstrap, timeout_s)

    def topics(self) -> set[str]:
        """Return the topics that broker 1 reports."""
        with self.client() as client:
            return {each.name for each in client.send(ApiKey.METADATA, 1, topics=None).topics}

    def registry_status(self) -> int | None:
        """Return the status of a request to the registry; None if it cannot be reached."""
        try:
            with urllib.request.urlopen(f"{self.registry}/subjects") as response:
                return response.status
        except urllib.error.HTTPError as error:
            with error:
                return error.code
        except urllib.error.URLError:
            return None

    def waits_for(self, cause: Callable[[], object], name: str, **arguments: Any) -> None:
        """Check that a wait fails before its cause, and succeeds after it."""
        with pytest.raises(Refused):
            self.do(name, **arguments, timeout=BRIEF_S)
        cause()
        self.do(name, **arguments, timeout=PATIENCE_S)
        self.do(name, **arguments)


@contextmanager
def target_of(way: str) -> Iterator[Target]:
    """Start a cluster with a registry, and a second listener with TLS."""
    call = {"method": as_method, "route": over_http, "command": as_command}[way]
    module = "tests.support.up_with_methods" if way == "method" else "minikafka"
    config = (f"listeners={LISTENERS}",)
    with running("--schema-registry-port", "0", config=config, module=module) as up:
        registry, tls = up.next_value(), up.next_value()
        yield Target(up, registry, tls, call)


def break_brokers(target: Target) -> None:
    """The faults of a broker's process."""
    for fault, state, repair in (("stop", "down", "restart"), ("pause", "paused", "resume")):
        target.do(fault, broker=3)
        assert target.broker(3)["state"] == state
        target.do(repair, broker=3)
        assert target.broker(3)["state"] == "up"
        target.do("wait_in_sync", timeout=PATIENCE_S)
    target.do("isolate", broker=3)
    until(lambda: 3 not in target.partition()["isr"], "broker 3 is in the ISR")
    target.waits_for(lambda: target.do("heal"), "wait_in_sync", topic="orders")
    assert 3 in target.partition()["isr"]
    target.do("freeze_metadata", broker=1)
    target.up.ask("/v1/topics", {"name": "lone", "replication_factor": 1})
    assert "lone" not in target.topics()
    target.do("thaw_metadata", broker=1)
    assert "lone" in target.topics()
    address = ("127.0.0.1", int(target.tls.split(",")[0].rpartition(":")[2]))
    certificate = ssl.get_server_certificate(address)
    target.do("rotate_certificate", broker=1)
    assert ssl.get_server_certificate(address) != certificate


def break_links(target: Target) -> None:
    """The faults of links reach each client, also one without an id that connects later."""
    for fault, arguments in (("partition", {"a": [1], "b": ["clients"]}), ("drop_connects", {"broker": 1})):
        target.do(fault, **arguments)
        with pytest.raises((NoAnswerError, TimeoutError)), target.client(BRIEF_S) as client:
            client.send(ApiKey.API_VERSIONS, 0)
        target.do("heal")
    with target.client() as client:
        target.do("set_link", a=["clients"], b=[1], latency=BRIEF_S)
        start = time.monotonic()
        client.send(ApiKey.API_VERSIONS, 0)
        assert time.monotonic() - start >= 1.9 * BRIEF_S
        target.do("disconnect", client="clients")
        with pytest.raises(ConnectionClosedError):
            client.read()
    with target.client():
        target.do("drop_idle", after=BRIEF_S)
        until(lambda: "drop_idle" in json.dumps(target.up.ask("/v1/connections")), "it is open")
    target.do("heal")


def use_group(target: Target) -> None:
    """The waits for records and groups, and the moves of leaders."""
    target.waits_for(
        lambda: target.up.ask("/v1/topics/orders/records", {"value": "a"}),
        "wait_for_records", topic="orders", count=1,
    )  # fmt: skip
    settings = {"bootstrap.servers": target.up.bootstrap, "group.id": "billing", "log_level": 0}
    settings |= {"auto.offset.reset": "earliest", "enable.auto.commit": False}
    with closing(Consumer(settings)) as consumer:

        def join_group() -> None:
            consumer.subscribe(["orders"])  # librdkafka joins in the background, without a poll
            consumer.poll(PATIENCE_S)

        target.waits_for(join_group, "wait_for_group", group="billing")
        target.do("wait_for_reader", topic="orders", timeout=PATIENCE_S)
        target.waits_for(lambda: consumer.commit(asynchronous=False), "wait_consumed", group="billing")
        target.do("wait_consumed", group="billing", topics=["orders"])
        with pytest.raises(Refused):
            target.do("wait_consumed", group="billing", topics=["missing", "orders"], timeout=0)
    for broker in (1, 2):
        target.do("move_leader", topic="orders", partition=0, to=broker)
        assert target.partition()["leader"] == broker
        target.do("elect_leader", topic="orders", partition=0)
        assert target.partition()["leader"] == target.partition()["replicas"][0]
        target.do("move_coordinator", to=broker, group="billing")
        assert target.up.ask("/v1/groups")["groups"][0]["coordinator"] == broker


def break_registry(target: Target) -> None:
    """The faults of the schema registry."""
    target.do("fail_schema_registry", status=503)
    assert target.registry_status() == 503
    for name, status in (("heal", 200), ("stop", None), ("start", 200)):
        target.do(f"{name}_schema_registry")
        assert target.registry_status() == status


def change_brokers(target: Target) -> None:
    """A broker comes and goes, and another one loses the only copy of a record."""
    target.do("add_broker", rack="east")
    assert target.broker(4)["rack"] == "east"
    target.do("retire_broker", broker=4)
    assert target.up.ask("/v1/cluster")["brokers"] == [1, 2, 3]
    target.do("wait_in_sync", timeout=PATIENCE_S)
    target.up.ask("/v1/topics/lone/records", {"value": "a"})
    leader = target.partition("lone")["leader"]
    target.do("crash", broker=leader)
    assert target.broker(leader)["state"] == "down"
    target.do("replace_disk", broker=leader)
    target.waits_for(lambda: target.do("restart", broker=leader), "wait_for_leader", topic="lone", partition=0)
    until(lambda: target.partition("lone")["logs"], "the broker has no log")
    assert target.partition("lone")["logs"][0]["log_end_offset"] == 0
    assert "remove-voter" in target.up.ask("/v1/cluster")["quorum_problem"]
    target.do("remove_voter", broker=leader)
    target.do("add_voter", broker=leader)
    assert target.up.ask("/v1/cluster")["quorum_problem"] is None


@pytest.mark.long
@pytest.mark.parametrize("way", ["method", "route", "command"])
@pytest.mark.sampled(3)
def test_every_fault_and_wait_method_works_on_a_running_cluster(way: str) -> None:
    """No fault or wait is left out."""
    with target_of(way) as target:
        target.up.ask("/v1/topics", {"name": "orders"})
        for steps in (break_brokers, break_links, use_group, break_registry, change_brokers):
            steps(target)
    assert target.called == KINDS.keys()
