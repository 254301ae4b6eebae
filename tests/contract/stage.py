"""Prepares, breaks and observes the cluster of a scenario. It observes as a client does."""

import asyncio
from contextlib import suppress
from functools import partial

from minikafka import KafkaError
from minikafka.core.base.ids import TopicPartition
from tests.histories.probe import Probe

PATIENCE_S = 120
_RESPONSE_TIMEOUT_S = 25
"""Outlasts a stall of a busy machine, but not a request that hangs until the brokers' timeout of 30 seconds."""
REPAIRS = {"stop": "restart", "kill": "restart", "power": "restart", "pause": "resume", "isolate": "heal"}
"""The action that ends each fault."""


class BystandersFencedError(AssertionError):
    """Healthy brokers were fenced while the controller did not respond."""

    def __init__(self, brokers):
        super().__init__(f"the healthy brokers {sorted(brokers)} were fenced")
        self.brokers = brokers


async def eventually(observe, what):
    """Return the first true result of a coroutine function."""
    now = asyncio.get_running_loop().time
    deadline = now() + PATIENCE_S
    while now() < deadline:
        with suppress(OSError, KafkaError, KeyError):
            if result := await observe():
                return result
        await asyncio.sleep(0.1)
    raise AssertionError(f"waited in vain until {what}")


def _name(broker):
    """Return the letter by which the probe knows a broker."""
    return chr(ord("A") + broker - 1)


class Stage:
    """A running cluster in one of the modes.

    Each broker has the only replica of one partition of the topic `witness`. The leader epoch of
    that partition shows whether the broker was ever fenced, however briefly.
    """

    def __init__(self, nodes):
        self.nodes = nodes
        self.brokers = list(nodes.addresses)
        self.servers = ",".join(f"{host}:{port}" for host, port in nodes.addresses.values())
        self._probe = Probe(nodes.addresses, {_name(broker): broker for broker in self.brokers}, _RESPONSE_TIMEOUT_S)
        self._faults = {}

    async def prepare(self):
        await self.wait_for_live_brokers(self.brokers)
        await self._probe.create_topic("witness", list(map(_name, self.brokers)), {})
        await self.wait_in_sync("witness")
        # A majority of the voters has sufficed so far. If the last one is still starting, a fault would be the second.
        await eventually(partial(self._probe.voters_have_caught_up, _name(self.brokers[0])), "all voters have joined")

    @property
    def healthy(self):
        return [broker for broker in self.brokers if broker not in self._faults]

    async def inject(self, fault, node):
        self._faults[node] = fault
        await self.nodes.do(fault, node)

    async def repair(self, node):
        action = REPAIRS[self._faults.pop(node)]
        await (self.nodes.do(action) if action == "heal" else self.nodes.do(action, node))

    async def create_topic(self, name, replicas, config=None):
        await self._probe.create_topic(name, ["".join(map(_name, replicas))], config or {})
        await self.wait_in_sync(name)

    async def delete_topic(self, name):
        await self._probe.admin.delete_topic(name)

    async def controller(self, other_than=None):
        async def ask():
            leader = await self._probe.controller(_name(self.healthy[0]))
            return leader not in (-1, other_than) and leader

        return await eventually(ask, "the quorum has a leader")

    async def leader(self, topic):
        partitions = await self._probe.describe(_name(self.healthy[0]))
        return self._probe.ids.get(partitions[f"{topic}-0"].leader)

    async def ever_fenced(self):
        partitions = await self._probe.describe(_name(self.healthy[0]))
        return {broker for broker in self.brokers if partitions[f"witness-{broker - 1}"].epoch}

    async def write(self, broker, topic, timeout_ms=4000):
        """Write once with acks=all, and return the name of the error code."""
        return await self._probe.write(_name(broker), topic, timeout_ms)

    async def read_numbers(self, broker, topic):
        return await self._probe.read_numbers(_name(broker), TopicPartition(topic, 0))

    async def wait_for_writes(self, broker, topic, error="NONE"):
        async def has_result():
            return await self.write(broker, topic) == error

        await eventually(has_result, f"a write to {topic} at broker {broker} gets {error}")

    async def wait_for_live_brokers(self, brokers):
        await self._wait_at_healthy_brokers(
            self._probe.live_brokers, set(brokers).__eq__, f"the live brokers are {brokers}"
        )

    async def wait_in_sync(self, topic="witness"):
        def are_in_sync(partitions):
            return f"{topic}-0" in partitions and all(
                each.leader != "none" and set(each.isr) == set(each.replicas) for each in partitions.values()
            )

        await self._wait_at_healthy_brokers(self._probe.describe, are_in_sync, "all replicas are in sync")

    async def wait_for_full_isrs(self, topics):
        """Wait for the first partition of these topics only, whatever the state of the other partitions."""

        def are_full(partitions):
            views = [partitions[f"{topic}-0"] for topic in topics]
            return all(set(each.isr) == set(each.replicas) for each in views)

        await self._wait_at_healthy_brokers(self._probe.describe, are_full, f"the ISRs of {list(topics)} are full")

    async def _wait_at_healthy_brokers(self, ask, holds, what):
        answers = []

        async def all_agree():
            answers[:] = [await ask(_name(broker)) for broker in self.healthy]
            return all(holds(answer) and answer == answers[0] for answer in answers)

        try:
            await eventually(all_agree, what)
        except AssertionError as error:
            error.add_note(f"The last answers of brokers {self.healthy}: {answers}")
            raise
