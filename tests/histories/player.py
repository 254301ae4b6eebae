"""Plays a history on either system, on the same timetable."""

import asyncio
from collections.abc import Awaitable, Callable
from statistics import median
from typing import Protocol

from minikafka.cluster.polling import cancel_and_wait
from minikafka.core.base.ids import TopicPartition
from tests.histories.history import (
    BROKERS,
    CONTROLLER,
    OFFSETS,
    ORDERS,
    PRODUCER,
    QUIET,
    RECORDS_PER_S,
    SLOW_LINK_S,
    TRANSACTIONS,
    History,
    Run,
    Step,
)
from tests.histories.ledger import Ledger
from tests.histories.probe import OBSERVED, PartitionView, Probe, poll

Load = Callable[[History, str, Ledger], Awaitable[None]]

_OBSERVATION_S = 1
_START_S = 180
_DRAIN_S = 50
"""Longer than a request timeout of aiokafka and a session of the other clients' consumers."""
_QUIET_WRITE_MS = 2500
"""Longer than the time between two checks of the ISR, and shorter than the permitted lag."""
_WARM_UP_WRITES = 250
"""More than the 200 calls after which the JVM compiles a method."""
_RESULT = "result"


class Nodes(Protocol):
    """The faults of a system.

    Attributes:
        addresses: of the three brokers, by their ids.
        bootstrap_servers: for the load, whose links can be cut.
    """

    addresses: dict[int, tuple[str, int]]
    bootstrap_servers: str

    async def kill(self, node: int) -> None:
        """End a node as SIGKILL does."""

    async def stop(self, node: int) -> None:
        """End a node as SIGTERM does, and wait for its exit."""

    async def restart(self, node: int, boot_s: float) -> float:
        """Start a node, and return the seconds until it ran. `boot_s` is what Kafka took."""

    def replace_disk(self, node: int) -> None:
        """Give an empty disk to a node that is down."""

    def pause(self, node: int) -> None:
        """Freeze a node as SIGSTOP does."""

    def resume(self, node: int) -> None:
        """Let a frozen node continue."""

    def cut(self, one: int | str, other: int | str, *, oneway: bool = False) -> None:
        """Hold back all data between two nodes, or between a node and the client with an id."""

    def slow(self, one: int, other: int, latency_s: float) -> None:
        """Delay both directions between two nodes."""

    def heal(self) -> None:
        """Repair all links."""


class Player:
    """One run of a history. The method `_do_kill` carries out the step "kill", and so on."""

    def __init__(self, history: History, nodes: Nodes) -> None:
        self._history = history
        self._nodes = nodes
        self._probe = Probe(nodes.addresses, dict(zip(BROKERS, nodes.addresses, strict=True)))
        self._now = asyncio.get_running_loop().time
        self._views: dict[str, PartitionView] = {}
        self._down: list[str] = []
        self._paused: list[str] = []
        self._cut_off: list[str] = []
        self._boot_s = 0.0
        seconds = sum(step.seconds + _OBSERVATION_S for step in history.steps)
        self._ledger = Ledger(RECORDS_PER_S * seconds)

    async def play(self, load: Load, *, warm_up: bool = False) -> Run:
        """Create the topics, carry out all steps under the load, and count the records."""
        history = self._history
        ledger = self._ledger
        async with asyncio.timeout(_START_S):
            await self._prepare()
            if warm_up:
                await asyncio.gather(*map(self._warm_up, BROKERS))
        clients = asyncio.ensure_future(load(history, self._nodes.bootstrap_servers, ledger))
        run = Run()
        try:
            await asyncio.wait_for(ledger.has_begun.wait(), _START_S)
            due = ledger.began
            for step in history.steps:
                run.facts.append(await self._play_step(step, due + step.seconds))
                due += step.seconds + _OBSERVATION_S
                await asyncio.sleep(due - self._now())
                run.boot_s.append(self._boot_s)
            while not ledger.is_complete and self._now() < due + _DRAIN_S:
                await asyncio.sleep(0.2)
            async with asyncio.timeout(_START_S):
                # On a busy machine, the last restart can outlast its step.
                await poll(lambda: self._probe.describe("A"), bool)
            run.totals = ledger.totals([await self._read_log(index) for index in (0, 1)])
        finally:
            if clients.done():
                clients.result()
            await cancel_and_wait(clients)
        return run

    async def _prepare(self) -> None:
        probe = self._probe
        history = self._history
        await probe.wait_for_brokers()
        controller = await probe.controller("A")
        ids = sorted(self._nodes.addresses, key=lambda node: node != controller)
        probe.ids = dict(zip(BROKERS, ids, strict=True))
        if history.cluster == "separate":
            probe.ids[CONTROLLER] = controller
        replicas = history.replicas
        await probe.create_topic(ORDERS, [replicas, replicas[::-1]], history.topic_config)
        await probe.create_topic(QUIET, [replicas], history.topic_config)
        # Kafka would place these topics by chance. They get the configs that it gives them.
        config = {"cleanup.policy": "compact"}
        await probe.create_topic(OFFSETS, [history.coordinators], config | history.offsets_config)
        config["min.insync.replicas"] = "2"
        await probe.create_topic(TRANSACTIONS, [history.coordinators], config)
        for broker in BROKERS:
            await poll(lambda b=broker: probe.describe(b), set(OBSERVED).issubset)
        for _ in range(3):
            await poll(lambda: probe.write(replicas[0], QUIET, 4000), "NONE".__eq__)

    async def _warm_up(self, leader: str) -> None:
        topic = f"warm-up-{leader}"
        await self._probe.create_topic(topic, [leader + BROKERS.replace(leader, "")], {})
        for _ in range(_WARM_UP_WRITES):
            await poll(lambda: self._probe.write(leader, topic, 4000), "NONE".__eq__)
        await self._probe.admin.delete_topic(topic)

    async def _play_step(self, step: Step, end: float) -> dict[str, str]:
        action, *arguments = step.do.split()
        self._boot_s = median(step.boot_s or [0.0])
        try:
            async with asyncio.timeout_at(end):
                result = await getattr(self, f"_do_{action}")(*arguments)
        except TimeoutError, ConnectionError:
            result = "not finished"
        await asyncio.sleep(end - self._now())
        facts, views = await self._probe.observe(self._running())
        self._views |= views
        return {_RESULT: result, **facts}

    async def _read_log(self, index: int) -> list[int]:
        leader = (await self._probe.describe("A"))[f"{ORDERS}-{index}"].leader
        return [] if leader == "none" else await self._probe.read_numbers(leader, TopicPartition(ORDERS, index))

    def _running(self) -> list[str]:
        return [name for name in BROKERS if name not in self._down + self._paused]

    def _healthy(self) -> list[str]:
        return [name for name in self._running() if name not in self._cut_off]

    def _choose(self, role: str, besides: str = "") -> str:
        """Return the healthy broker that has a role, or that comes closest to it."""
        if role == "controller":
            return CONTROLLER if self._history.cluster == "separate" else "A"
        view = self._views[f"{OFFSETS if role == 'coordinator' else ORDERS}-0"]
        followers = view.replicas.replace(view.leader, "")
        order = [*followers[::-1], view.leader] if role == "follower" else [view.leader, *followers]
        return next(n for n in (*order, *BROKERS) if n in self._healthy() and n != besides)

    def _id(self, name: str) -> int:
        return self._probe.ids[name]

    async def _do_start(self) -> str:
        return "started"

    async def _do_wait(self) -> str:
        return "waited"

    async def _do_hold(self, part: str) -> str:
        self._ledger.held.add(part)
        return f"held the {part}"

    async def _do_release(self, part: str) -> str:
        self._ledger.held.remove(part)
        return f"released the {part}"

    async def _do_kill(self, role: str) -> str:
        name = self._choose(role)
        self._down.append(name)
        await self._nodes.kill(self._id(name))
        return f"killed {name}"

    async def _do_stop(self, role: str) -> str:
        name = self._choose(role)
        self._down.append(name)
        await self._nodes.stop(self._id(name))
        return f"stopped {name}"

    async def _do_restart(self, which: str) -> str:
        name = self._down.pop(_position(which))
        # A start that outlasts its step must still finish.
        self._boot_s = await asyncio.shield(self._nodes.restart(self._id(name), self._boot_s))
        return f"restarted {name}"

    async def _do_wipe(self, which: str) -> str:
        self._nodes.replace_disk(self._id(self._down[_position(which)]))
        return f"{await self._do_restart(which)} with an empty disk"

    async def _do_bounce(self, role: str) -> str:
        await self._do_kill(role)
        return f"killed and {await self._do_restart('last')}"

    async def _do_pause(self, role: str) -> str:
        name = self._choose(role)
        self._paused.append(name)
        self._nodes.pause(self._id(name))
        return f"paused {name}"

    async def _do_resume(self, which: str) -> str:
        name = self._paused.pop(_position(which))
        self._nodes.resume(self._id(name))
        return f"resumed {name}"

    async def _do_isolate(self, role: str) -> str:
        name = self._choose(role)
        self._cut_off.append(name)
        for other in self._probe.ids:
            if other != name:
                self._nodes.cut(self._id(name), self._id(other))
        return f"isolated {name}"

    async def _do_cut(self, role: str, other_role: str) -> str:
        one = self._choose(role)
        other = self._choose(other_role, besides=one)
        controller = self._choose("controller")
        if controller in (one, other):
            self._cut_off.append(other if one == controller else one)
        self._nodes.cut(self._id(one), self._id(other))
        return f"cut {one}-{other}"

    async def _do_block(self, direction: str, role: str) -> str:
        """Hold back the producer's "requests", its "responses" or "both", at one broker or at "all"."""
        names = BROKERS if role == "all" else self._choose(role)
        for node in map(self._id, names):
            if direction != "responses":
                self._nodes.cut(PRODUCER, node, oneway=True)
            if direction != "requests":
                self._nodes.cut(node, PRODUCER, oneway=True)
        return f"blocked {direction} at {names}"

    async def _do_slow(self, role: str, other_role: str) -> str:
        one = self._choose(role)
        other = self._choose(other_role, besides=one)
        self._nodes.slow(self._id(one), self._id(other), SLOW_LINK_S)
        return f"slowed {one}-{other}"

    async def _do_heal(self, _: str) -> str:
        self._cut_off.clear()
        self._nodes.heal()
        return "healed"

    async def _do_reassign(self, change: str) -> str:
        if change == "cancel":
            return f"{await self._probe.reassign(self._healthy()[0], '')} for the cancellation"
        view = self._views[f"{ORDERS}-0"]
        target = "".join(dict.fromkeys(view.replicas + BROKERS))
        if change == "to-all":
            target = target[::-1]
        else:
            target = target.replace(self._choose(change.removeprefix("without-")), "")
        return f"{await self._probe.reassign(self._healthy()[0], target)} for a move to {target}"

    async def _do_config(self, setting: str) -> str:
        return f"{await self._probe.set_config(self._healthy()[0], *setting.split('='))} for {setting}"

    async def _do_write(self, topic: str) -> str:
        leader = self._views[f"{topic}-0"].leader
        name = leader if leader in self._running() else self._running()[0]
        return f"{await self._probe.write(name, topic, _QUIET_WRITE_MS)} at {name}"


def _position(which: str) -> int:
    return {"first": 0, "last": -1}[which]
