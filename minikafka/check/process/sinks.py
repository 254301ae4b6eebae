"""The sinks to which a program writes, and the gate that injects faults into those writes."""

import asyncio
from collections.abc import Awaitable, Callable, Iterable, Iterator, Mapping
from contextlib import AbstractContextManager, contextmanager
from functools import partial
from typing import Any, Literal, override

from minikafka.broker.requests.fault_rule import FaultRule
from minikafka.broker.requests.fault_rules import ActiveFault
from minikafka.check.observation.step_recorder import StepRecorder
from minikafka.cluster.cluster import AsyncCluster

type Action = Literal["pass", "hold", "delay", "error", "cut", "down", "hold-response", "lose-response"]
"""What happens to one write. `delay` is a `hold` that leaves the write in the program if it can."""
type Disturbance = AbstractContextManager[Callable[[], bool]]
"""A fault that lasts for a block. Its value returns True once the fault has met a request."""
_POLL_S = 0.01


class WriteFaultGate:
    """Decides what happens to each write to a sink, by following a sequence of actions.

    Args:
        read_results: shows a sink whether a write has been stored.

    Attributes:
        skip: the number of writes that pass before the first action.
        counts_round_trips: True if each round trip to a server is a write, even without a record.
        statement_kind: if not empty, a relay counts only the statements of this kind as writes.
        announcement: the line of the story for the first action, or "".
        upcoming: the next action.
        count: the number of writes that did not pass.
        met_s: when the first write was disturbed.
        ends_before: how often the program had ended before the fault.
        discards: True if the held writes are never stored, because their program has ended.
        discards_abandoned: True if a held write is not stored once the program has stopped waiting for it.
        on_open: called when the gate opens.
    """

    def __init__(
        self,
        actions: Iterable[Action],
        recorder: StepRecorder,
        read_results: Callable[[], Awaitable[object]] | None = None,
    ) -> None:
        self._actions = iter(actions)
        self._opened = asyncio.Event()
        self.recorder = recorder
        self.read_results = read_results
        self.skip = 0
        self.counts_round_trips = False
        self.statement_kind = ""
        self.announcement = ""
        self.upcoming: Action = next(self._actions)
        self.count = 0
        self.met_s = 0.0
        self.ends_before = recorder.ends
        self.discards = False
        self.discards_abandoned = False
        self.on_open: list[Callable[[], None]] = []

    @property
    def is_open(self) -> bool:
        """True if the fault is over."""
        return self._opened.is_set()

    def has_fired(self) -> bool:
        """Return True once a write has been disturbed."""
        return self.count > 0

    def take_action_for_next_write(self) -> Action:
        """Return the action for a write that has arrived."""
        if self.skip or self.is_open:
            self.skip = max(0, self.skip - 1)
            return "pass"
        action = self.upcoming
        self.upcoming = next(self._actions, "pass")
        if not self.count:
            self.met_s = self.recorder.now()
        if self.announcement and not self.count:
            self.recorder.add_step("event", text=self.announcement)
        if action != "pass":
            self.count += 1
            self.recorder.disturbed_writes += 1
        return action

    def let_writes_through(self, *, discard: bool = False) -> None:
        """End the fault. Further calls do nothing."""
        if not self.is_open:
            self.discards = discard
            self._opened.set()
            for callback in self.on_open:
                callback()

    async def wait_until_open(self) -> None:
        """Wait for the end of the fault."""
        await self._opened.wait()


class Sink:
    """A destination of the program's writes, such as a topic or a database.

    Args:
        name: the sink's name for stories, for example `the topic invoices`.
    """

    def __init__(self, name: str) -> None:
        self.name = name

    def intercept_writes(self, gate: WriteFaultGate) -> AbstractContextManager[None]:
        """Send the writes through a gate, which opens at the end of the block at the latest."""
        raise NotImplementedError


@contextmanager
def apply_fault_rule_during_block(cluster: AsyncCluster, api: str, **arguments: Any) -> Iterator[Callable[[], bool]]:
    """Apply a fault rule during the block; the value returns True once it has fired."""
    with cluster.faults.add(FaultRule(api, **arguments)) as fault:
        yield lambda: fault.fired > 0


_PRODUCE_RULES: Mapping[Action, Mapping[str, Any]] = {
    "hold": {"hold": True},
    "delay": {"error": "NOT_LEADER_OR_FOLLOWER"},  # producers retry this
    "error": {"error": "TOPIC_AUTHORIZATION_FAILED"},  # but not this
    "down": {"error": "TOPIC_AUTHORIZATION_FAILED"},
    "hold-response": {"hold": True, "after": True},
    "lose-response": {"drop": True, "after": True},
}


class TopicSink(Sink):
    """An output topic. A held write blocks its connection, but not writes to other brokers."""

    def __init__(self, cluster: AsyncCluster, topic: str) -> None:
        super().__init__(f"the topic {topic}")
        self._cluster = cluster
        self.topic = topic

    @contextmanager
    @override
    def intercept_writes(self, gate: WriteFaultGate) -> Iterator[None]:
        """Add a fault rule for each action."""
        chosen: Action = "pass"
        faults: list[ActiveFault] = []

        def is_action_chosen_for_request(action: Action) -> bool:
            nonlocal chosen
            if action == "hold":  # the brokers ask the oldest rule first
                chosen = gate.take_action_for_next_write()
            return action == chosen

        def remove_rules() -> None:
            for fault in faults:
                fault.drops_held = gate.discards
                fault.remove()

        for action, arguments in _PRODUCE_RULES.items():
            when = partial(is_action_chosen_for_request, action)
            rule = FaultRule("Produce", topic=self.topic, when=when, **arguments)
            faults.append(self._cluster.faults.add(rule))
        gate.on_open.append(remove_rules)
        try:
            yield
        finally:
            gate.let_writes_through()


class GatedSink(Sink):
    """A sink whose writes pass through a server of the check.

    Attributes:
        writes: the number of the program's writes so far.
    """

    def __init__(self, name: str) -> None:
        super().__init__(name)
        self._gate: WriteFaultGate | None = None
        self._results_before: object = None
        self.writes = 0

    @contextmanager
    @override
    def intercept_writes(self, gate: WriteFaultGate) -> Iterator[None]:
        """Let `await_fault_action_for_write` and `should_deliver_response` follow the gate."""
        self._gate = gate
        try:
            yield
        finally:
            self._gate = None
            self._results_before = None
            gate.let_writes_through()

    async def await_fault_action_for_write(self, has_client_disconnected: Callable[[], bool]) -> Action:
        """Return `pass`, `error`, `cut` or `down` for a write, after any time for which it is held.

        Args:
            has_client_disconnected: returns True if the program no longer waits for the response.
        """
        gate = self._gate
        if gate is None:
            return "pass"
        if gate.upcoming == "lose-response" and not gate.skip and gate.read_results:
            if self._results_before is None:
                self._results_before = await gate.read_results()
            return "pass"
        action = gate.take_action_for_next_write()
        if action == "cut":
            gate.recorder.add_step("failed", text=f"the connection to {self.name} was cut at a write")
        elif action == "down" and gate.count == 1:
            gate.recorder.add_step("failed", text=f"{self.name} went down")
        elif action in ("hold", "delay"):
            return await _hold_write(gate, has_client_disconnected)
        return "pass" if action == "hold-response" else action

    async def should_deliver_response(self) -> bool:
        """Return False if a response must be lost, because it confirms a stored write."""
        gate = self._gate
        if gate is not None and gate.has_fired() and gate.upcoming == "hold-response":
            await gate.wait_until_open()
        before = self._results_before
        if gate is None or gate.read_results is None or before is None or gate.has_fired():
            return True
        if await gate.read_results() == before or gate.has_fired() or gate.is_open:
            return True
        gate.take_action_for_next_write()
        gate.recorder.add_step("failed", text=f"{self.name} stored a write, and its response was lost")
        return False


async def _hold_write(gate: WriteFaultGate, has_client_disconnected: Callable[[], bool]) -> Action:
    """Return `pass` if a held write is stored in the end, and otherwise `cut`."""
    ends = gate.recorder.ends
    if gate.discards_abandoned:
        while not (gate.is_open or has_client_disconnected()):
            await asyncio.sleep(_POLL_S)
    else:
        await gate.wait_until_open()
    if gate.recorder.ends > ends:
        return "cut"
    if not has_client_disconnected():
        return "pass"
    if gate.discards:
        return "cut"  # the write was still on its way when the program ended
    gate.recorder.add_step("failed", text="the program stopped waiting for a held write")
    return "cut" if gate.discards_abandoned else "pass"
