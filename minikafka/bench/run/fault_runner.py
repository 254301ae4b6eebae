"""Causes the faults of an experiment at their times, and repairs them."""

import asyncio
import math
from collections import Counter
from collections.abc import Callable, Iterable, Sequence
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
    describe_fault,
    fault_class_for,
    fault_of_client,
    repair_action_for_fault,
    targets_client,
)
from minikafka.bench.results import Explanation, FaultSpan, note
from minikafka.bench.run.admin_requests import apply_by_protocol, is_applied_by_protocol
from minikafka.bench.run.broker_choice import resolve_endpoints
from minikafka.bench.run.cluster_watch import TIMEOUT_S, ClusterMonitor
from minikafka.bench.run.clusters import BenchCluster
from minikafka.bench.run.connectivity import InjectedFault
from minikafka.bench.run.failovers import Failovers, brokers_taken_out
from minikafka.bench.run.fault_history import FaultHistory
from minikafka.bench.run.ledger import Ledger
from minikafka.bench.run.load import Load
from minikafka.bench.run.phases import Phases
from minikafka.bench.run.undo_log import UndoLog
from minikafka.core.base.errors import KafkaError
from minikafka.core.base.ids import TopicPartition
from minikafka.core.base.seeds import Seeds
from minikafka.faults import BrokerFault, Fault
from minikafka.faults.effect import Effect

_POLL_S = 0.02


@dataclass(eq=False, kw_only=True)
class _Injection(InjectedFault):
    """A fault with the step that caused it.

    Attributes:
        struck: the brokers that cannot serve because of it.
        isr_sizes: the ISR sizes of all partitions, before the fault.
    """

    step: FaultStep
    struck: frozenset[int] = frozenset()
    isr_sizes: dict[TopicPartition, int] = field(default_factory=dict)


class FaultRunner:
    """The faults of one run.

    Attributes:
        spans: the faults so far.
        history: the same faults, as a model of who could reach whom.
        notes: the steps whose condition did not come.
    """

    def __init__(
        self,
        experiment: Experiment,
        cluster: BenchCluster,
        monitor: ClusterMonitor,
        ledger: Ledger,
        load: Load,
        undo: UndoLog,
    ) -> None:
        self._experiment = experiment
        self._cluster = cluster
        self._undo = undo
        self._monitor = monitor
        self._load = load
        self._draws = Seeds(experiment.seed).new_generator("faults")
        self._delay_s = Phases(experiment).fault_delay_s()
        self.spans: list[FaultSpan] = []
        self.notes: list[Explanation] = []
        self._injections: list[_Injection] = []
        self._begun: Counter[int] = Counter()
        self._active: list[_Injection] = []
        self._changes: list[asyncio.Task[Any]] = []
        self._hit_counts: Counter[_Injection] = Counter()
        self.history = FaultHistory(monitor.voter_changes, are_votes_on_disks=not cluster.is_kept)
        self.failovers = Failovers(monitor, ledger, self.history)

    async def run(self) -> None:
        """Cause all faults. A step without `at` follows the step before it."""
        for _ in range(self._experiment.rounds):
            async with asyncio.TaskGroup() as group:
                previous = None
                for step in self._experiment.faults:
                    previous = group.create_task(self._run_step(step, previous))

    async def wait_for_pending_cluster_changes(self) -> None:
        """Wait for the faults and repairs that were under way when `run` was cancelled."""
        await asyncio.gather(*self._changes, return_exceptions=True)

    async def repair_all(self) -> None:
        """End the faults that last, after `run` has ended or was cancelled."""
        await self.wait_for_pending_cluster_changes()
        for change in self._changes:
            change.result()  # its step was cancelled, so a failed fault would count as one that took place
        while self._active:
            injections = [injection for injection in self._active if injection.step is self._active[-1].step]
            await self._await_shielded_from_cancellation(
                *(self._repair_fault(injection, is_shown=False) for injection in injections)
            )

    def repaired_after_load(self) -> list[InjectedFault]:
        """Return the faults that `repair_all` has ended."""
        return [each for each in self._injections if each.repaired_s is not None and each.span.ended_s is None]

    def last_change_s(self) -> float:
        """Return when the last fault began, not counting the repetitions of periodic ones."""
        first_s: dict[int, float] = {}
        for each in self._injections:
            first_s.setdefault(id(each.step if each.step.every else each), each.span.at_s)
        return max(first_s.values(), default=0.0)

    def finished_faults(self) -> list[tuple[float, float]]:
        """Return the start and the end of each fault of a client that the file has repaired, unless it is periodic.

        The cluster's own faults are left out, because their effects can outlast their repair by a timeout.
        """
        spans = (each.span for each in self._injections if not each.step.every)
        return [(span.at_s, span.ended_s) for span in spans if span.client and span.ended_s is not None]

    def repeating_since_s(self) -> float:
        """Return the time from which the run only repeated faults that it had seen whole; infinity if there is none."""
        others_s = max((each.span.at_s for each in self._injections if not each.step.every), default=0.0)
        ends_s = []
        for step in self._experiment.faults:
            spans = [each.span for each in self._injections if each.step is step and each.span.at_s >= others_s]
            if step.every and spans:
                # A step can hit several targets in turn, and its period is whole only with the last of them.
                ended_s = [(span.ended_s or math.inf) if span.lasts else span.at_s for span in spans]
                ends_s.append(min(ended_s[len(self._arguments_per_target(step)) - 1 :], default=math.inf))
        return max(ends_s, default=math.inf)

    def follow_faults_of_requests(self) -> None:
        """Note when they hit requests, and end those that have hit as many as they should."""
        now_s = round(self._monitor.now_s(), 3)
        for injection in list(self._active):
            if getattr(injection.rule, "fired", 0) > self._hit_counts[injection]:
                self._hit_counts[injection] = injection.rule.fired
                injection.hits_s.append(now_s)
                if injection.rule.exhausted and not injection.rule.rule.hold:  # only the repair releases a request
                    injection.span.ended_s = now_s
                    self._active.remove(injection)
                    self._update_faulty_brokers()

    def awaits_request(self) -> bool:
        """Return True if a fault of requests is in effect, and has not hit one yet."""
        return any(getattr(injection.rule, "fired", None) == 0 for injection in self._active)

    def skipped_fault_reasons(self) -> dict[str, str]:
        """Return the reason for each fault of the file that did not take place, or not in full."""
        reasons = {}
        for number, step in enumerate(self._experiment.faults, 1):
            wanted = self._experiment.rounds * (step.repeat or 1) * len(self._arguments_per_target(step))
            begun = self._begun[id(step)]
            name = f"{step.name or step.do} (fault {number})"
            rules = [injection.rule for injection in self._injections if injection.step is step]
            if begun < wanted and step.do != "wait":
                part = f"after {begun} of its {wanted} times" if begun else "before it was due"
                reasons[name] = f"the load ended {part}"
            elif any(getattr(rule, "fired", None) == 0 for rule in rules):
                reasons[name] = "no request matched it"
        return reasons

    def _arguments_per_target(self, step: FaultStep) -> list[dict[str, Any]]:
        """Return the arguments of a step: once, or for each of the targets that it hits in turn."""
        for key, value in step.arguments.items():
            if value == ["each"] or (key == "client" and targets_client(step)):
                targets = value if key == "client" else sorted(self._monitor.brokers)
                return [step.arguments | {key: [target]} for target in targets]
        return [step.arguments]

    async def _run_step(self, step: FaultStep, previous: asyncio.Task[None] | None) -> None:
        if step.at is None and previous is not None:
            await asyncio.wait([previous])
        now_s = self._monitor.now_s
        due_s = now_s() + self._choose_duration_s(step.after) if step.at is None else step.at
        if step.at is not None or previous is None:
            due_s += self._delay_s
        for _ in count() if step.every and step.repeat is None else range(step.repeat or 1):
            await asyncio.sleep(max(0.0, due_s - now_s()))
            for arguments in self._arguments_per_target(step):
                await self._run_step_once(step, arguments)
            due_s = max(due_s + self._choose_duration_s(step.every), now_s())
            if step.every is None:
                due_s += self._choose_duration_s(step.after)

    def _has_random_time(self, step: FaultStep) -> bool:
        """Return True if a range decides when a step begins: its own, or that of a step which it follows."""
        is_random = False
        for each in self._experiment.faults:
            has_range = isinstance(each.after, list) or isinstance(each.every, list)
            is_random = has_range or (is_random and each.at is None)
            if each is step:
                break
        return is_random

    def _choose_duration_s(self, seconds: float | list[float] | None) -> float:
        return self._draws.uniform(*seconds) if isinstance(seconds, list) else seconds or 0.0

    async def _run_step_once(self, step: FaultStep, arguments: dict[str, Any]) -> None:
        """Cause one fault, or one for each of several brokers at once, and repair it."""
        watch = self._monitor
        is_of_cluster = step.do in FAULT_KINDS and not targets_client(step)
        faults: Sequence[Fault | None] = [None]
        if is_of_cluster:
            faults = await self._resolve_faults(step.do, arguments)
        elif targets_client(step):
            faults = [fault_of_client(step.do, *arguments["client"])]
        is_random = self._has_random_time(step)
        injections = [
            _Injection(FaultSpan(step.do, step.do, watch.now_s()), fault, step=step, has_random_time=is_random)
            for fault in faults
        ]
        first = injections[0]
        self._begun[id(step)] += 1
        if is_of_cluster:
            await self._await_shielded_from_cancellation(*map(self._inject_cluster_fault, injections))
        elif step.do == "join":
            client = await self._load.add_group_member(arguments["group"])
            self._record_injection(first, f"{client.name} was started")
            await self._wait_until(lambda: client.joined_s is None, TIMEOUT_S)
        elif step.do != "wait":
            (first.span.client,) = arguments["client"]
            await self._await_shielded_from_cancellation(self._inject_client_fault(first))
        await self._finish_step(step, injections)

    async def _finish_step(self, step: FaultStep, injections: list[_Injection]) -> None:
        """Wait for the end of a step, and repair its faults if the step has an end."""
        watch = self._monitor
        first = injections[0]
        if (move := first.effect.reassigns) is not None and move.replicas is not None:
            partition = TopicPartition(move.topic, move.partition)
            if await self._wait_until(lambda: watch.partitions[partition].replicas == move.replicas, TIMEOUT_S):
                first.span.ended_s = round(watch.now_s(), 3)
        if step.until is not None:
            await self._wait_for_end_condition(step.until, injections, step.seconds)
        elif step.seconds is not None:
            await asyncio.sleep(max(0.0, first.span.at_s + step.seconds - watch.now_s()))
        injections = [injection for injection in injections if injection in self._active]
        if injections and (step.until, step.seconds) != (None, None):
            await self._await_shielded_from_cancellation(
                *(self._repair_fault(injection, is_shown=True) for injection in injections)
            )
            struck = sorted({*_brokers_to_await(injection) for injection in injections})
            if (name := first.span.client) is not None:
                await self._wait_until(lambda: self._load.clients[name].is_ready, TIMEOUT_S)
            elif struck and not watch.struck:
                await watch.wait_until_replicas_in_sync(struck)
                for injection in injections:
                    injection.span.in_sync_s = round(watch.now_s(), 3)

    async def _await_shielded_from_cancellation(self, *changes: Any) -> None:
        """Finish changes of the cluster even if the end of the load cancels the step."""
        tasks = [asyncio.create_task(change) for change in changes]
        self._changes = [task for task in self._changes if not task.done()] + tasks
        await asyncio.wait(tasks)
        for error in [task.exception() for task in tasks]:
            if error is not None:
                raise error

    async def _resolve_faults(self, fault_name: str, arguments: dict[str, Any]) -> list[Fault]:
        """Resolve roles to their current brokers, and return one fault per `broker`."""
        resolved = dict(arguments)
        names = [name for name in BROKER_ARGUMENTS if name in arguments]
        taken: list[int | str] = []
        for name in sorted(names, key=lambda name: "others" in arguments[name]):
            words = arguments[name]
            single = name not in (*SIDES, "replicas")
            chosen = await resolve_endpoints(self._monitor, words, self._draws, taken, only_one_broker=single)
            resolved[name] = chosen[0] if name == "to" else tuple(chosen)
            taken += chosen
        brokers = [{"broker": broker} for broker in resolved.get("broker", ())] or [{}]
        return [fault_class_for(self._experiment.cluster, fault_name)(**resolved | broker) for broker in brokers]

    def _record_injection(self, injection: _Injection, text: str) -> None:
        injection.span.text = text
        injection.span.at_s = round(self._monitor.now_s(), 3)
        injection.span.lasts = repair_action_for_fault(injection.span.do) is not None
        injection.span.exits = bool(injection.effect.exits)
        self.spans.append(injection.span)
        self._injections.append(injection)
        self.history.faults.append(injection)

    async def _inject_client_fault(self, injection: _Injection) -> None:
        fault = injection.fault
        assert fault is not None
        assert injection.span.client is not None
        self._record_injection(injection, str(fault))
        await self._load.apply_client_fault(fault, injection.span.client)
        self._update_active_faults(injection)

    async def _inject_cluster_fault(self, injection: _Injection) -> None:
        fault = injection.fault
        watch = self._monitor
        span = injection.span
        effect = injection.effect
        assert fault is not None
        before = self.history.now()
        self._record_injection(injection, describe_fault(fault, watch.dedicated_controllers))
        named = sorted(end for end in effect.stops or fault.endpoints if isinstance(end, int))
        span.brokers = sorted(_smaller_side_of(effect)) or named
        out = brokers_taken_out(injection, before, self.history.now(), watch)
        injection.struck = frozenset(out or _smaller_side_of(effect))
        span.is_outage = bool(injection.struck)
        span.cuts = _links_cut_by(effect, watch.node_ids)
        # The user's command for a crash may do anything, such as replacing a container.
        may_wipe = bool(effect.kills) and self._cluster.is_kept
        span.drops_data = effect.loses_unflushed_data or bool(effect.wipes) or may_wipe
        injection.isr_sizes = {partition: len(state.isr) for partition, state in watch.partitions.items()}
        if injection.struck or span.cuts:
            self.failovers.expect(injection, out)
            watch.struck |= injection.struck
            watch.links = self.history.now()
            await watch.poll_eagerly()
        # This comes first, because a command that fails may have had its effect.
        if fault.repair is not None:
            self._undo.plan_fault_repair(injection, fault, _repair_action_for(injection))
        injection.rule = await self._apply_fault(fault)
        self._update_active_faults(injection)
        await watch.poll_eagerly(named if effect.starts else ())

    def _update_active_faults(self, injection: _Injection) -> None:
        """Keep a fault that lasts; end the faults that it repairs."""
        do = injection.span.do
        for other in list(self._active):
            is_same = other.span.client == injection.span.client and (
                injection.effect.heals_links or other.span.brokers == injection.span.brokers
            )
            needs_no_resume = other.effect.is_frozen and injection.effect.exits
            if is_same and (repair_action_for_fault(other.span.do) == do or needs_no_resume):
                other.span.ended_s = injection.span.at_s
                self._active.remove(other)
                self._undo.mark_undone(other)
        if repair_action_for_fault(do) is not None:
            self._active.append(injection)
        self._update_faulty_brokers()

    def _update_faulty_brokers(self) -> None:
        down = [injection for injection in self._active if injection.effect.exits]
        self._monitor.struck = {*injection.struck for injection in self._active}
        self._monitor.down = {*injection.struck for injection in down}
        self._monitor.links = self.history.now()
        self._monitor.has_other_faults = len(down) < len(self._active)

    async def _repair_fault(self, injection: _Injection, *, is_shown: bool) -> None:
        do = repair_action_for_fault(injection.span.do)
        assert do is not None
        injection.repaired_s = round(self._monitor.now_s(), 3)
        injection.span.ended_s = injection.repaired_s if is_shown else None
        self._active.remove(injection)
        if injection.span.client is not None:
            await self._load.apply_client_fault(fault_of_client(do, injection.span.client), injection.span.client)
        elif hasattr(injection.rule, "remove"):
            injection.rule.remove()
        else:
            repair = _repair_action_for(injection)
            await self._apply_fault(repair)
            self._undo.mark_undone(injection)
            for other in list(self._active) if repair.effect().heals_links and is_shown else ():
                is_sibling = other.step is injection.step  # repaired together with this one
                if other.fault is not None and other.fault.repair == do and not is_sibling:
                    await self._apply_fault(other.fault)  # `heal` has ended it, too
        self._update_faulty_brokers()
        await self._monitor.poll_eagerly(injection.span.brokers if injection.effect.exits else ())

    async def _apply_fault(self, fault: Fault) -> Any:
        watch = self._monitor
        try:
            if is_applied_by_protocol(fault):
                await apply_by_protocol(watch, fault, self._undo.plan_replica_restore)
            else:
                count = len(watch.brokers)
                result = await self._cluster.apply_fault(fault)
                if fault.effect().adds_broker:
                    await watch.connect(count + 1)
                return result
        except (RuntimeError, ValueError, TypeError, OSError, KafkaError) as error:
            at = f"{fault.name} at {watch.now_s():.1f} s"
            raise ExperimentFailed(f"{at} is impossible: {error}") from error
        return None

    async def _wait_for_end_condition(
        self, until: Until, step_injections: list[_Injection], seconds: float | None
    ) -> None:
        injection = step_injections[0]
        partitions = self._monitor.partitions
        before = injection.isr_sizes
        before = before or {partition: len(state.replicas) for partition, state in partitions.items()}
        injections = step_injections if injection.struck or injection.span.cuts else self._active
        conditions: dict[Until, Callable[[], bool]] = {
            "in sync": lambda: self._monitor.have_leader_and_full_isr(partitions),
            "isr shrinks": lambda: any(len(partitions[p].isr) < n for p, n in before.items()),
            "alone": lambda: any(len(state.isr) <= 1 for state in partitions.values()),
            "failover": lambda: not any(map(self.failovers.is_pending, injections)),
        }
        limit_s = TIMEOUT_S if seconds is None else seconds
        if not await self._wait_until(conditions[until], limit_s) and seconds is None:
            span = injection.span
            text = f'After {span.do} at {span.at_s:.1f} s, "{until}" did not happen within {limit_s:g} s.'
            self.notes.append(note("missed-condition", span.do, until, text=text))

    async def _wait_until(self, condition: Callable[[], bool], timeout_s: float) -> bool:
        deadline_s = self._monitor.now_s() + timeout_s
        while not condition() and self._monitor.now_s() < deadline_s:  # noqa: ASYNC110 - several sources
            await asyncio.sleep(_POLL_S)
        return condition()


def _repair_action_for(injection: _Injection) -> Fault:
    """Return the fault that ends a lasting one."""
    fault = injection.fault
    assert fault is not None
    if fault.repair == UNDO:  # a call without rates removes the quotas
        rates = [name for name in fault.__struct_fields__ if name.endswith(("rate", "percentage"))]
        return structs.replace(fault, **dict.fromkeys(rates))
    kind = FAULT_KINDS[str(fault.repair)]
    return kind(*injection.span.brokers) if issubclass(kind, BrokerFault) else kind()


def _links_cut_by(effect: Effect, brokers: Iterable[int]) -> list[tuple[int, int]]:
    links = (*product(*effect.cuts), *product(effect.isolates, brokers))
    return [(a, b) for a, b in links if isinstance(a, int) and isinstance(b, int) and a != b]


def _smaller_side_of(effect: Effect) -> tuple[int, ...]:
    """Return the brokers that a cut separates from a larger number of brokers."""
    ends = effect.isolates
    cuts = effect.cuts
    if all(isinstance(end, int) for end in cuts.endpoints) and len(cuts.a) != len(cuts.b):
        ends = min(cuts, key=len)
    return tuple(map(int, ends))


def _brokers_to_await(injection: _Injection) -> set[int]:
    """Return the brokers whose replicas may have to catch up after the repair of a fault."""
    return {*injection.struck, *(injection.span.brokers if injection.span.cuts else ())}
