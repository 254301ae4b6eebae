"""Turns some of the plans into special tests: a rewind, a backlog, a wrong member count, a share group or a namesake."""

import random
from dataclasses import replace
from typing import Any

from tests.judges.waits.plans import CHANGELOG, GROUP, OUTPUT, Member, Plan, Step, Write
from tests.support import line_consumers

BACKLOG_RECORDS = 30
_START, _CONSUMED, _PROBE = Step("start"), Step("wait_consumed"), Step("probe", "all")
_WORK = Step("let_work", seconds=1)
_READY = Step("wait_until_ready", "wait_for_group")
_NAMESAKE_STREAM = 11799
"""With this number, the seeds that the gate keeps for their bugs draw no namesake."""


def vary(plan: Plan) -> Plan:
    """Return the plan itself, or for about half of the seeds a variation with a similar service."""
    draws = random.Random(f"namesake {_NAMESAKE_STREAM} {plan.seed}")
    is_member = plan.service.selection != "assign"
    plan = _namesake(draws, plan) if draws.random() < 0.4 and is_member else _special_test(plan)
    return _for_line_consumer(plan) if plan.service.library in line_consumers.LIBRARIES else plan


def _special_test(plan: Plan) -> Plan:
    draws = random.Random(f"variation {plan.seed}")
    if draws.random() < 0.6 or CHANGELOG in plan.topics:
        return plan
    variations = [_backlog]
    if plan.service.library in line_consumers.LIBRARIES:
        variations += [_rewind, _member_count]
    elif plan.service.group is not None:
        variations += [_rewind, *([_own_reader] if plan.service.selection == "assign" else [_member_count, _share])]
    return draws.choice(variations)(draws, _with_members(replace(plan, bystander=None), paused_s=0))


def _with_members(plan: Plan, **changes: Any) -> Plan:
    return replace(plan, members=tuple(replace(member, **changes) for member in plan.members))


def _sometimes(draws: random.Random, *steps: Step) -> tuple[Step, ...]:
    return steps if draws.random() < 0.5 else ()


def _draw_backlog(draws: random.Random, plan: Plan) -> tuple[Write, ...]:
    partitions = draws.choice([plan.partitions, plan.partitions[:1]])
    return tuple(Write(draws.choice(partitions)) for _ in range(BACKLOG_RECORDS))


def _namesake(draws: random.Random, plan: Plan) -> Plan:
    """Another group starts whenever the service does. Both have the default client id, and differ in their reset."""
    plan = _with_members(plan, client_id=None)
    service = plan.service
    reset = "latest" if service.reset == "earliest" else "earliest"
    namesake = Member(service.library, "audit", None, "subscribe", service.partitions, reset)
    # Only records from before the start show which group has begun where.
    old_records = plan.old_records or tuple(Write(partition) for partition in service.partitions)
    steps = [Step("start_together") if step == _START else step for step in plan.steps]
    steps = [step for step in steps if step.action != "start_bystander"]
    if steps[1] != _CONSUMED:
        steps[1:1] = _sometimes(draws, _CONSUMED)
    return replace(plan, bystander=namesake, old_records=old_records, steps=tuple(steps))


def _for_line_consumer(plan: Plan) -> Plan:
    """Leave out what the program of a library in another language cannot do."""
    can = line_consumers.abilities_of(plan.service.library)

    def possible(writes: tuple[Write, ...]) -> tuple[Write, ...]:
        is_possible = [can.knows_transactions or write.how.startswith("acks") for write in writes]
        return tuple(write if ok else Write(write.partition) for write, ok in zip(writes, is_possible, strict=True))

    commit = "auto" if plan.service.commit == "auto" else "each"
    plan = _with_members(plan, seek="", listener_s=0, paused_s=0, commit=commit)
    other = plan.bystander
    if other is not None and (other.group or not can.reads_without_group):
        other = replace(other, group="audit", selection="subscribe", commit="auto")
    steps = [replace(step, writes=possible(step.writes)) for step in plan.steps]
    steps = [replace(step, detail="kill") if step.detail == "cancel" else step for step in steps]
    return replace(plan, bystander=other, old_records=possible(plan.old_records), steps=tuple(steps))


def _rewind(draws: random.Random, plan: Plan) -> Plan:
    """The offsets are reset to 0 between two runs of the service."""
    first_run = (_START, _READY, *_sometimes(draws, _PROBE, _CONSUMED), Step("end", "close", 0.1))
    return replace(plan, steps=(*first_run, Step("rewind"), *_sometimes(draws, _CONSUMED), _START, _CONSUMED))


def _backlog(draws: random.Random, plan: Plan) -> Plan:
    """The test waits for a service that is in the middle of its work, or has stopped there or afterwards."""
    plan = _with_members(plan, reset="earliest", seek="", handling_s=0.2, commit="each" if plan.service.group else "")
    ready = Step("wait_until_ready", draws.choice(["wait_for_group", "wait_for_reader"]))
    stopped = (Step("end", draws.choice(["cancel", "kill"]), 0.8), ready, _CONSUMED)
    idle = (ready, _PROBE, _CONSUMED, Step("let_work", seconds=2))
    rest = draws.choices([stopped, idle, (*idle, *stopped)], [1, 2, 1])[0]
    return replace(plan, old_records=_draw_backlog(draws, plan), old_commits={}, steps=(_START, _WORK, *rest))


def _member_count(draws: random.Random, plan: Plan) -> Plan:
    """The test asks for more or fewer members than the service has."""
    count = draws.choice([count for count in (1, 2, 3) if count != len(plan.members)])
    return replace(plan, steps=(_START, _READY, _PROBE, Step("wait_for_members", str(count)), _READY))


def _own_reader(draws: random.Random, plan: Plan) -> Plan:
    """The test reads the output with the settings of a service with assign(), and never commits."""
    output = (OUTPUT, 0)
    reader = Member(plan.service.library, GROUP, plan.service.client_id, "assign", (output,), "earliest", commit="")
    reading = (Step("write", writes=(Write(output),)), Step("start_bystander", seconds=1.5))
    # While it is connected, the reader looks like a worker before its first commit.
    steps = (_START, _READY, _PROBE, _CONSUMED, *reading, Step("close_bystander"), _CONSUMED)
    return replace(plan, topics=plan.topics | {OUTPUT: 1}, bystander=reader, steps=steps)


def _share(draws: random.Random, plan: Plan) -> Plan:
    """The service is a share group, which begins at the end of each partition."""
    listener_s = draws.choice([0, 0.4])
    plan = _with_members(plan, library="share", selection="subscribe", seek="", listener_s=listener_s, commit="")
    busy = _sometimes(draws, Step("write", writes=_draw_backlog(draws, plan)), _WORK, _READY, _PROBE)
    stopped = _sometimes(draws, Step("end", "kill", 0.8), _READY)
    steps = (_START, _READY, _PROBE, *busy, *stopped)
    return replace(plan, brokers=1, old_records=(), old_commits={}, lookup_delay_s=0, steps=steps)
