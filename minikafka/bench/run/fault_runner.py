"""Causes the faults of an experiment at their times, repairs them, and times the failovers."""

from __future__ import annotations

import asyncio
import math
from collections import Counter
from collections.abc import Callable, Iterable
from dataclasses import dataclass, field
from itertools import count, product
from typing import Any

from msgspec import structs

from minikafka.bench.experiment import Experiment, ExperimentFailed, FaultStep, Until
from minikafka.bench.fault_kinds import (
    BROKER_ARGUMENTS,
    FAULT_KINDS,
    SIDES,
    UNDO,
    SetConfig,
    is_of_client,
    kind_on,
    repair_of,
)
from minikafka.bench.results import FaultSpan
from minikafka.bench.run.admin_requests import (
    group_partition,
    move_leader,
    reassign,
    set_config,
)
from minikafka.bench.run.broker_choice import chosen_endpoints
from minikafka.bench.run.cluster_watch import TIMEOUT_S, ClusterWatch
from minikafka.bench.run.clusters import BenchCluster
from minikafka.bench.run.connectivity import Connectivity
from minikafka.bench.run.ledger import Ledger
from minikafka.bench.run.load import Load
from minikafka.bench.run.undo_log import UndoLog
from minikafka.core.base.errors import KafkaError
from minikafka.core.base.ids import TopicPartition
from minikafka.core.base.seeds import Seeds
from minikafka.faults import (
    BrokerFault,
    Fault,
    MoveCoordinator,
    MoveLeader,
    NetworkPartition,
    Reassign,
    SetLink,
)

_CLIENT_TEXTS = {
    "crash": "was killed",
    "stop": "began to shut down",
    "restart": "was started again",
    "pause": "was paused",
    "resume": "continued",
}
_POLL_S = 0.02
_RETRANSMISSION_MAX_S = 120.0  # the longest retransmission timeout of TCP on Linux


@dataclass(eq=False)
class _Strike:
    """A fault that has happened.

    Attributes:
        struck: the brokers that cannot serve because of it.
        led: the partitions that they led.
        waiting: the partitions without an acknowledgement since the failover.
        rule: what the fault's method returned: for a fault of requests, its `ActiveFault`.
        repaired_s: the time of its repair, even if that came after the load.
    """

    span: FaultSpan
    step: FaultStep
    rule: Any = None
    repaired_s: float | None = None
    fault: Fault | None = None
    struck: frozenset[int] = frozenset()
    led: list[TopicPartition] = field(default_factory=list)
    isr_sizes: dict[TopicPartition, int] = field(default_factory=dict)
    waiting: set[TopicPartition] = field(default_factory=set)


class FaultRunner:
    """The faults of one run.

    Attributes:
        spans: the faults so far.
        notes: the steps whose condition did not come.
    """

    def __init__(
        self,
        experiment: Experiment,
        cluster: BenchCluster,
        watch: ClusterWatch,
        ledger: Ledger,
        load: Load,
        undo: UndoLog,
    ) -> None:
        self._experiment = experiment
        self._cluster = cluster
        self._undo = undo
        self._watch = watch
        self._ledger = ledger
        self._load = load
        self._draws = Seeds(experiment.seed).generator("faults")
        self.spans: list[FaultSpan] = []
        self.notes: list[str] = []
        self._strikes: list[_Strike] = []
        self._begun: Counter[int] = Counter()
        self._active: list[_Strike] = []
        self._failing_over: list[_Strike] = []
        self._changes: list[asyncio.Task[Any]] = []
        watch.on_change.append(self._time_roles)
        ledger.on_acked.append(self._time_writes)
        ledger.phase_of = self._phase_of
        self._last: _Strike | None = None

    async def run(self) -> None:
        """Cause all faults. A step without `at` follows the step before it."""
        for _ in range(self._experiment.rounds):
            async with asyncio.TaskGroup() as group:
                previous = None
                for step in self._experiment.faults:
                    previous = group.create_task(self._step(step, previous))

    async def finish_changes(self) -> None:
        """Wait for the faults and repairs that were under way when `run` was cancelled."""
        await asyncio.gather(*self._changes, return_exceptions=True)

    async def repair_all(self) -> None:
        """End the faults that last, after `run` has ended or was cancelled."""
        await self.finish_changes()
        while self._active:
            strikes = [each for each in self._active if each.step is self._active[-1].step]
            await self._shielded(*(self._repair(each, is_shown=False) for each in strikes))

    def spans_until_repair(self) -> list[FaultSpan]:
        """Return `spans` with the repairs that followed the load, which a pause can outlast."""
        return [
            structs.replace(strike.span, ended_s=strike.span.ended_s or strike.repaired_s)
            for strike in self._strikes
        ]

    def in_transit_s(self) -> float:
        """Return for how long a request may still be on a link of a producer, after all repairs."""
        now_s = self._watch.now_s()
        names = {plan.name for plan in self._experiment.producers}
        until_s = now_s
        first_s = now_s
        for strike in self._strikes:
            link = strike.fault
            if isinstance(link, NetworkPartition | SetLink) and names.intersection(
                link.endpoints
            ):
                end_s = strike.span.ended_s or now_s
                first_s = min(first_s, strike.span.at_s)
                # TCP doubles its pauses, so it can stay silent for as long as the link was bad.
                held_s = min(end_s - first_s, _RETRANSMISSION_MAX_S)
                if isinstance(link, SetLink) and (link.bandwidth, link.loss) == (None, None):
                    latency = (
                        link.latency[1] if isinstance(link.latency, tuple) else link.latency
                    )
                    held_s = (latency or 0.0) + (link.jitter or 0.0)
                until_s = max(until_s, end_s + held_s)
        return until_s - now_s

    def tend(self) -> None:
        """End the faults of requests that have hit as many requests as they should."""
        for strike in [each for each in self._active if getattr(each.rule, "exhausted", False)]:
            strike.span.ended_s = round(self._watch.now_s(), 3)
            self._forget(strike)

    def not_covered(self) -> dict[str, str]:
        """Return the reason for each fault of the file that did not take place, or not in full."""
        reasons = {}
        for number, step in enumerate(self._experiment.faults, 1):
            wanted = self._experiment.rounds * (step.repeat or 1) * len(self._turns(step))
            begun = self._begun[id(step)]
            name = f"{step.name or step.do} (fault {number})"
            rules = [each.rule for each in self._strikes if each.step is step]
            if begun < wanted and step.do != "wait":
                part = f"after {begun} of its {wanted} times" if begun else "before it was due"
                reasons[name] = f"the load ended {part}"
            elif any(getattr(rule, "fired", None) == 0 for rule in rules):
                reasons[name] = "no request matched it"
        return reasons

    def _turns(self, step: FaultStep) -> list[dict[str, Any]]:
        """Return the arguments of a step: once, or for each of the targets that it hits in turn."""
        for key, value in step.arguments.items():
            if value == ["each"] or (key == "client" and is_of_client(step)):
                targets = value if key == "client" else sorted(self._watch.brokers)
                return [step.arguments | {key: [target]} for target in targets]
        return [step.arguments]

    async def _step(self, step: FaultStep, previous: asyncio.Task[None] | None) -> None:
        if step.at is None and previous is not None:
            await asyncio.wait([previous])
        now_s = self._watch.now_s
        due_s = now_s() + self._drawn(step.after) if step.at is None else step.at
        for _ in count() if step.every and step.repeat is None else range(step.repeat or 1):
            await asyncio.sleep(max(0.0, due_s - now_s()))
            for arguments in self._turns(step):
                await self._once(step, arguments)
            due_s = max(due_s + self._drawn(step.every), now_s())
            if step.every is None:
                due_s += self._drawn(step.after)

    def _drawn(self, seconds: float | list[float] | None) -> float:
        return self._draws.uniform(*seconds) if isinstance(seconds, list) else seconds or 0.0

    async def _once(self, step: FaultStep, arguments: dict[str, Any]) -> None:
        """Cause one fault, or one for each of several brokers at once, and repair it."""
        watch = self._watch
        is_of_cluster = step.do in FAULT_KINDS and not is_of_client(step)
        strikes = [
            _Strike(FaultSpan(step.do, step.do, watch.now_s()), step, fault=fault)
            for fault in (await self._faults(step.do, arguments) if is_of_cluster else [None])
        ]
        first = strikes[0]
        self._begun[id(step)] += 1
        if is_of_cluster:
            await self._shielded(*map(self._strike_cluster, strikes))
        elif step.do == "join":
            client = await self._load.join(arguments["group"])
            self._show(first, f"{client.name} was started")
            await self._wait(lambda: client.joined_s is None, TIMEOUT_S)
        elif step.do != "wait":
            (first.span.client,) = arguments["client"]
            await self._shielded(self._strike_client(first))
        await self._end(step, strikes)

    async def _end(self, step: FaultStep, strikes: list[_Strike]) -> None:
        """Wait for the end of a step, and repair its faults if the step has an end."""
        watch = self._watch
        first = strikes[0]
        if isinstance(move := first.fault, Reassign) and move.replicas is not None:
            place = TopicPartition(move.topic, move.partition)
            if await self._wait(
                lambda: watch.partitions[place].replicas == move.replicas, TIMEOUT_S
            ):
                first.span.ended_s = round(watch.now_s(), 3)
        if step.until is not None:
            await self._until(step.until, strikes, step.seconds)
        elif step.seconds is not None:
            await asyncio.sleep(max(0.0, first.span.at_s + step.seconds - watch.now_s()))
        strikes = [strike for strike in strikes if strike in self._active]
        if strikes and (step.until, step.seconds) != (None, None):
            await self._shielded(*(self._repair(strike, is_shown=True) for strike in strikes))
            struck = sorted(broker for strike in strikes for broker in strike.struck)
            if (name := first.span.client) is not None:
                await self._wait(lambda: self._load.clients[name].is_ready, TIMEOUT_S)
            elif struck and not watch.struck:
                await watch.wait_in_sync(struck)
                for strike in strikes:
                    strike.span.in_sync_s = round(watch.now_s(), 3)

    async def _shielded(self, *changes: Any) -> None:
        """Finish changes of the cluster even if the end of the load cancels the step."""
        tasks = [asyncio.create_task(change) for change in changes]
        self._changes = [each for each in self._changes if not each.done()] + tasks
        await asyncio.wait(tasks)
        for error in [task.exception() for task in tasks]:
            if error is not None:
                raise error

    async def _faults(self, do: str, arguments: dict[str, Any]) -> list[Fault]:
        """Return the fault with the brokers that its words mean now; one for each `broker`."""
        found = dict(arguments)
        names = [name for name in BROKER_ARGUMENTS if name in arguments]
        taken: list[int | str] = []
        for name in sorted(names, key=lambda name: "others" in arguments[name]):
            words = arguments[name]
            single = name not in (*SIDES, "replicas")
            chosen = await chosen_endpoints(
                self._watch, words, self._draws, taken, single=single
            )
            found[name] = chosen[0] if name == "to" else tuple(chosen)
            taken += chosen
        brokers = [{"broker": broker} for broker in found.get("broker", ())] or [{}]
        return [kind_on(self._experiment.cluster, do)(**found | broker) for broker in brokers]

    def _show(self, strike: _Strike, text: str) -> None:
        strike.span.text, strike.span.at_s = text, round(self._watch.now_s(), 3)
        strike.span.lasts = repair_of(strike.span.do) is not None
        self.spans.append(strike.span)
        self._strikes.append(strike)

    async def _strike_client(self, strike: _Strike) -> None:
        assert strike.span.client is not None
        self._show(strike, f"{strike.span.client} {_CLIENT_TEXTS[strike.span.do]}")
        await self._load.cause(strike.span.do, strike.span.client)
        self._settle(strike)

    async def _strike_cluster(self, strike: _Strike) -> None:
        fault = strike.fault
        watch = self._watch
        span = strike.span
        assert fault is not None
        self._show(strike, str(fault))
        strike.struck = _struck_by(fault)
        span.brokers = sorted(strike.struck) or [
            e for e in fault.endpoints if isinstance(e, int)
        ]
        span.is_outage = bool(strike.struck)
        span.cuts = _links_cut_by(fault, watch.brokers)
        # The user's command for a crash may do anything, such as replacing a container.
        is_hard = getattr(fault, "mode", None) == "power" or self._cluster.is_kept
        span.drops_data = span.do == "replace_disk" or (span.do == "crash" and is_hard)
        strike.isr_sizes = {place: len(each.isr) for place, each in watch.partitions.items()}
        if strike.struck:
            strike.led = [
                p for p, each in watch.partitions.items() if each.leader in strike.struck
            ]
            span.led_s = None if strike.led else span.at_s
            span.controlled_s = None if watch.controller in strike.struck else span.at_s
            strike.waiting = {place for _, place in self._ledger.streams}
            self._failing_over.append(strike)
            self._last = strike
            watch.struck |= strike.struck
            watch.links = Connectivity(other.span for other in (*self._active, strike))
            await watch.refresh()
        # This comes first, because a command that fails may have had its effect.
        if fault.repair is not None:
            self._undo.will_break(strike, fault, _repair_for(strike))
        strike.rule = await self._cause(fault)
        self._settle(strike)
        await watch.refresh()

    def _settle(self, strike: _Strike) -> None:
        """Keep a fault that lasts; end the faults that it repairs."""
        do = strike.span.do
        for other in list(self._active):
            is_same = other.span.client == strike.span.client and (
                do == "heal" or other.span.brokers == strike.span.brokers
            )
            needs_no_resume = other.span.do == "pause" and do in ("crash", "stop")
            if is_same and (repair_of(other.span.do) == do or needs_no_resume):
                other.span.ended_s = strike.span.at_s
                self._forget(other)
                self._undo.undone(other)
        if repair_of(do) is not None:
            self._active.append(strike)
        self._mark_brokers()

    def _mark_brokers(self) -> None:
        down = [each for each in self._active if repair_of(each.span.do) == "restart"]
        self._watch.struck = {broker for each in self._active for broker in each.struck}
        self._watch.down = {broker for each in down for broker in each.struck}
        self._watch.links = Connectivity(strike.span for strike in self._active)

    def _forget(self, strike: _Strike) -> None:
        self._active.remove(strike)
        lacks_successor = None in (strike.span.led_s, strike.span.controlled_s)
        if strike in self._failing_over and lacks_successor:
            self._failing_over.remove(strike)

    async def _repair(self, strike: _Strike, *, is_shown: bool) -> None:
        do = repair_of(strike.span.do)
        assert do is not None
        strike.repaired_s = round(self._watch.now_s(), 3)
        strike.span.ended_s = strike.repaired_s if is_shown else None
        self._forget(strike)
        if strike.span.client is not None:
            await self._load.cause(do, strike.span.client)
        elif hasattr(strike.rule, "remove"):
            strike.rule.remove()
        else:
            await self._cause(_repair_for(strike))
            self._undo.undone(strike)
            for other in list(self._active) if do == "heal" and is_shown else ():
                is_sibling = other.step is strike.step  # repaired together with this one
                if other.fault is not None and other.fault.repair == do and not is_sibling:
                    await self._cause(other.fault)  # `heal` has ended it, too
            self._mark_brokers()
            await self._watch.refresh()

    async def _cause(self, fault: Fault) -> Any:
        watch = self._watch
        try:
            if isinstance(fault, MoveLeader):
                await move_leader(watch, TopicPartition(fault.topic, fault.partition), fault.to)
                await watch.wait_in_sync([fault.to])
            elif isinstance(fault, Reassign):
                await reassign(
                    watch, TopicPartition(fault.topic, fault.partition), fault.replicas
                )
            elif isinstance(fault, SetConfig):
                await set_config(watch, fault)
            elif isinstance(fault, MoveCoordinator) and fault.group is not None:
                place = await group_partition(watch, fault.group)
                self._undo.will_move(place)
                await move_leader(watch, place, fault.to)
            else:
                count, result = len(watch.brokers), await self._cluster.cause(fault)
                if fault.name == "add_broker":
                    await watch.connect(count + 1)
                return result
        except (RuntimeError, ValueError, TypeError, OSError, KafkaError) as error:
            at = f"{fault.name} at {watch.now_s():.1f} s"
            raise ExperimentFailed(f"{at} is impossible: {error}") from error
        return None

    async def _until(self, until: Until, own: list[_Strike], seconds: float | None) -> None:
        strike = own[0]
        partitions = self._watch.partitions
        before = strike.isr_sizes
        before = before or {place: len(each.replicas) for place, each in partitions.items()}
        strikes = own if strike.struck else self._active
        conditions: dict[Until, Callable[[], bool]] = {
            "in sync": lambda: self._watch.are_in_sync(partitions),
            "isr shrinks": lambda: any(len(partitions[p].isr) < n for p, n in before.items()),
            "alone": lambda: any(len(each.isr) <= 1 for each in partitions.values()),
            "failover": lambda: not any(each in self._failing_over for each in strikes),
        }
        limit_s = TIMEOUT_S if seconds is None else seconds
        if not await self._wait(conditions[until], limit_s) and seconds is None:
            text = f"{strike.span.do} at {strike.span.at_s:.1f} s"
            self.notes.append(f'After {text}, "{until}" did not happen within {limit_s:g} s.')

    async def _wait(self, condition: Callable[[], bool], timeout_s: float) -> bool:
        deadline_s = self._watch.now_s() + timeout_s
        while not condition() and self._watch.now_s() < deadline_s:  # noqa: ASYNC110 - several sources
            await asyncio.sleep(_POLL_S)
        return condition()

    def _phase_of(self, planned_s: float) -> str:
        if self._last is None:
            return "before"
        span = self._last.span
        if planned_s <= (span.led_s or span.ended_s or math.inf):
            return "during"
        is_over = self._last not in self._active and self._watch.are_in_sync(
            self._watch.partitions
        )
        return "before" if is_over else "after"

    def _time_roles(self) -> None:
        watch = self._watch
        now_s = round(self._watch.now_s(), 3)
        for strike in list(self._failing_over):
            span = strike.span
            gone = {-1, None, *strike.struck, *watch.struck}
            if span.led_s is None and all(
                watch.partitions[p].leader not in gone for p in strike.led
            ):
                span.led_s = now_s
            if span.controlled_s is None and watch.controller not in gone:
                span.controlled_s = now_s
            if not strike.waiting and None not in (span.led_s, span.controlled_s):
                self._failing_over.remove(strike)

    def _time_writes(self, place: TopicPartition, planned_s: float, at_s: float) -> None:
        for strike in list(self._failing_over):
            span = strike.span
            times = [
                math.inf if each is None else each for each in (span.led_s, span.controlled_s)
            ]
            if planned_s > max(times):
                strike.waiting.discard(place)
                if not strike.waiting:
                    span.resumed_s = round(at_s, 3)
                    self._failing_over.remove(strike)


def _repair_for(strike: _Strike) -> Fault:
    """Return the fault that ends a lasting one."""
    fault = strike.fault
    assert fault is not None
    if fault.repair == UNDO:  # a call without rates removes the quotas
        rates = [
            name for name in fault.__struct_fields__ if name.endswith(("rate", "percentage"))
        ]
        return structs.replace(fault, **dict.fromkeys(rates))
    kind = FAULT_KINDS[str(fault.repair)]
    return kind(*strike.span.brokers) if issubclass(kind, BrokerFault) else kind()


def _links_cut_by(fault: Fault, brokers: Iterable[int]) -> list[tuple[int, int]]:
    if isinstance(fault, NetworkPartition):
        links = product(fault.a, fault.b)
    elif fault.name == "isolate":
        links = product(fault.endpoints, brokers)
    else:
        return []
    return [(a, b) for a, b in links if isinstance(a, int) and isinstance(b, int) and a != b]


def _struck_by(fault: Fault) -> frozenset[int]:
    """Return the brokers that a fault takes out of the cluster."""
    ends: tuple[object, ...] = ()
    if fault.name in ("crash", "stop", "pause", "isolate"):
        ends = fault.endpoints
    elif isinstance(fault, NetworkPartition) and all(
        isinstance(e, int) for e in fault.endpoints
    ):
        ends = min(fault.a, fault.b, key=len)
    return frozenset(each for each in ends if isinstance(each, int))
