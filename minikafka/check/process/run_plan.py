"""The fault of each run, chosen by its seed from those that fit the program."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Literal, NamedTuple

from msgspec import Struct

from minikafka import system
from minikafka.check.baseline import Baseline
from minikafka.check.check_options import FAULTS, CheckOptions
from minikafka.check.input_records import CheckInput, record_names
from minikafka.check.process.relay import relay_name
from minikafka.check.process.relay_advice import relay_advice
from minikafka.check.process.sqlite_sink import SQLITE
from minikafka.check.results import COMMAND, RECEIVER
from minikafka.core.base.words import listed


class SinkName(NamedTuple):
    """A sink that the program used without faults."""

    kind: Literal["topic", "receiver", "relay", "sqlite"]
    name: str


class ProgramFault(NamedTuple):
    """A fault, and for a kill its moment.

    Args:
        name: one of `FAULTS`.
        step: `fetch`, `result` or `commit`.
        after: False if the kill comes before the step takes effect.
        sink: the sink that the fault disturbs, if it needs one.
        turn: the number of earlier seeds with the same fault at the same sink.
    """

    name: str
    step: str = ""
    after: bool = True
    sink: SinkName | None = None
    turn: int = 0

    @property
    def words(self) -> str:
        """For example `a kill after a commit`."""
        moment = f" {'after' if self.after else 'before'} a {self.step}" if self.step else ""
        return FAULTS[self.name] + moment


class RunPlan(Struct, frozen=True):
    """The settings of one run.

    Args:
        number: the value of `{run}`.
        feed: without a fault, `paced` writes the records over half a second. `burst` writes them
            at once and `single` one at a time, both beginning with the last partition.
        baseline: None for the first run.
        topics: more topics to create, which the program needs and does not create.
        is_single: True if two instances of the program cannot run at once.
        wait_factor: a factor for the times that the run waits for a silent program.
    """

    number: str
    seed: int = 0
    fault: ProgramFault | None = None
    feed: Literal["paced", "burst", "single"] = "paced"
    baseline: Baseline | None = None
    topics: Sequence[str] = ()
    is_single: bool = False
    wait_factor: float = 1.0


_PLANS: Mapping[ProgramFault, tuple[str, ...]] = {
    ProgramFault("kill", "commit"): (),
    ProgramFault("stop"): ("topic", "receiver", "relay", "sqlite"),
    ProgramFault("lose-response"): ("topic",),
    ProgramFault("kill", "result"): ("topic", "receiver"),
    ProgramFault("refuse"): ("topic",),
    ProgramFault("store-down"): ("receiver", "relay", "sqlite"),
    ProgramFault("kill", "fetch"): (),
    ProgramFault("abort-input"): (),
    ProgramFault("kill", "result", after=False): ("topic", "receiver", "relay", "sqlite"),
    ProgramFault("slow-result"): ("receiver", "relay", "sqlite", "topic"),
    ProgramFault("kill", "commit", after=False): (),
    ProgramFault("http-503"): ("receiver",),
    ProgramFault("store-cut"): ("receiver", "relay"),
    ProgramFault("lost-disk"): (),
    ProgramFault("power"): ("topic",),
    ProgramFault("second-instance"): (),
    ProgramFault("pause"): (),
    ProgramFault("refuse-commit"): (),
    ProgramFault("bad-record"): (),
    ProgramFault("rolling-restart"): (),
    ProgramFault("kill", "fetch", after=False): (),
}
"""Each fault, with the kinds of sinks that it can disturb. Consecutive seeds take consecutive
entries, so that a few runs cover all of them.
"""
_ONCE = ("abort-input", "bad-record", "rolling-restart", "pause", "power", "refuse-commit")
"""Faults that take long, or whose moment hardly matters. Only the first seeds have them."""


class FaultChoice:
    """The faults that fit a program.

    Args:
        is_single: True if two instances of the program cannot run at once.

    Attributes:
        plans: in the order of the seeds.
        left_out: why a fault is missing that the program might not survive, by its words.
    """

    def __init__(
        self, options: CheckOptions, given: CheckInput, baseline: Baseline, *, is_single: bool
    ) -> None:
        self._options = options
        self._baseline = baseline
        self._sinks = list(_sinks(baseline))
        reasons = dict(_reasons(options, given, baseline, is_single=is_single))
        self.plans: list[ProgramFault] = []
        self.left_out: dict[str, str] = {}
        for plan, kinds in _PLANS.items():
            why = reasons.get(plan.name, reasons.get(plan.step))
            if why is None and kinds and not self._sinks_for(plan):
                why = self._why_no_sink(plan)
            if plan.name not in options.faults:
                continue
            if why is None:
                self.plans.append(plan)
            elif why or (plan.name in options.fault and not plan.step):
                self.left_out[plan.words] = why or "the program has no step for it"
        if self.plans and (advice := self._uncontrolled()) and "store-down" in options.faults:
            # Even if the fault has other sinks, the verdict must name the one that it lacks.
            is_told = advice in self.left_out.values()
            self.left_out |= {} if is_told else {"faults of another store": advice}

    def _sinks_for(self, plan: ProgramFault) -> list[SinkName]:
        sinks = [sink for sink in self._sinks if sink.kind in _PLANS[plan]]
        if plan.name == "slow-result":  # which needs several partitions of a topic
            others = [sink for sink in sinks if sink.kind != "topic"]
            return others + [sink for sink in sinks if sink.name in self._baseline.spreadable]
        return sinks

    def _uncontrolled(self) -> str:
        """Return advice if the program writes to a store that the check cannot disturb."""
        options, usage = self._options, self._baseline.usage
        for host, port in options.relayed.values():
            if relay_name(host, port) not in usage.stores:
                return f"the program sent nothing through {{via:{host}:{port}}}"
        if COMMAND in self._baseline.places and not usage.stores and not usage.in_memory:
            return f"the check cannot disturb the store of the results; {relay_advice(options)}"
        if usage.servers:
            return f"the program also uses {listed(usage.servers)}; {relay_advice(options)}"
        return ""

    def _why_no_sink(self, plan: ProgramFault) -> str | None:
        """Return why a fault without a sink is left out, or None if it takes place nevertheless."""
        is_log = self._baseline.is_log
        if plan.name == "stop" or (plan.step and plan.after and is_log):
            return None
        if "relay" in _PLANS[plan] and self._uncontrolled():
            return self._uncontrolled()
        if plan.step and not is_log:
            return "the check cannot see when the program writes one"
        return ""

    def fault_of(self, seed: int) -> ProgramFault:
        """Return the fault of a seed. The seeds with one fault take its sinks in turn."""
        often = [each for each in self.plans if each.name not in _ONCE or self._options.fault]
        if 0 <= seed < len(self.plans):
            plan, turn = self.plans[seed], 0
        else:
            rounds, index = divmod(seed - len(self.plans), len(often or self.plans))
            plan, turn = (often or self.plans)[index], abs(rounds + 1)
        if sinks := self._sinks_for(plan):
            return plan._replace(sink=sinks[turn % len(sinks)], turn=turn // len(sinks))
        return plan._replace(turn=turn)

    def must_survive(self, fault: ProgramFault) -> bool:
        """Return False if a finding under the fault is only a remark."""
        if self._options.asks_for(fault.name):
            return True
        if fault.name == "abort-input":
            return self._baseline.usage.transactional
        return fault.name != "bad-record"


def _sinks(baseline: Baseline) -> Iterator[SinkName]:
    """Yield the sinks of a program, those with its results first."""
    usage = baseline.usage
    yield from (SinkName("topic", topic) for topic in baseline.outputs)
    if RECEIVER in baseline.places:
        yield SinkName("receiver", RECEIVER)
    yield from (SinkName("relay", name) for name in usage.stores if name != SQLITE)
    if SQLITE in usage.stores and COMMAND in baseline.places:
        yield SinkName("sqlite", SQLITE)
    for topic in baseline.intermediate_topics:
        if topic in usage.written and topic not in usage.changelogs:
            yield SinkName("topic", topic)


def _reasons(
    options: CheckOptions, given: CheckInput, baseline: Baseline, *, is_single: bool
) -> Iterator[tuple[str, str]]:
    """Yield the faults and steps that do not fit, with the reason; "" if it needs no mention."""
    usage = baseline.usage
    if baseline.outputs and (lone := _lone_topics(usage.created, usage.written)):
        yield "power", f"the program creates {lone} with one replica, which it would lose"
    if not usage.commits:
        why = "the program did not commit in time" if usage.groups and given.topics else ""
        yield from ((name, why) for name in ("commit", "refuse-commit"))
    if not usage.keeps_files:
        yield "lost-disk", "the program keeps no file in {dir}" if usage.changelogs else ""
    elif "lost-disk" not in options.fault and COMMAND in baseline.places:
        yield "lost-disk", ""  # its files may be its results
    elif "lost-disk" not in options.fault and not usage.changelogs:
        yield "lost-disk", "no changelog restores its files; to try it, add --fault lost-disk"
    if not system.HAS_SIGTERM:
        yield "stop", "this system has no SIGTERM"
    yield from _reasons_of_input(given, baseline)
    if not (usage.groups and given.topics):
        yield from ((name, "") for name in ("second-instance", "pause"))
    elif is_single or usage.in_memory:
        yield "second-instance", "two instances cannot share its port or its state"


def _reasons_of_input(given: CheckInput, baseline: Baseline) -> Iterator[tuple[str, str]]:
    if not (given.records and given.topics):
        yield from ((name, "") for name in ("fetch", "abort-input", "bad-record"))
    elif baseline.compare != "ids" or not any(
        record_names(given.topics, repr((each.key, each.value))) for each in given.spare[:1]
    ):
        yield "abort-input", "it needs a template, and results with ids"


def _lone_topics(created: Mapping[str, Mapping[str, str]], written: Sequence[str]) -> str:
    return listed(
        name for name in written if created.get(name, {}).get("replication.factor") == "1"
    )
