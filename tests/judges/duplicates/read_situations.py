"""Situations in which a group may be sent records again."""

import asyncio
from functools import wraps

from tests.judges.duplicates.accounts import Entry
from tests.judges.duplicates.stage import SHORT_SESSION_MS


def _draw_commit(stage):
    return stage.draws.choice(("each", "auto", "transaction" if stage.plan.is_simulated else "each"))


def _with_backlog(partitions_max):
    """Give a situation a topic with a backlog, and sometimes a correct group that starts at the same moment."""

    def decorate(situation):
        @wraps(situation)
        async def play(stage):
            await stage.create_topic(stage.draws.randint(1, partitions_max))
            for _ in range(stage.draws.randint(1, 3)):
                await stage.feed(stage.draws.randint(6, 10))
            if stage.draws.random() < (0.5 if stage.plan.is_simulated else 0.3):
                bystander = stage.new_group(_draw_commit(stage))
                await asyncio.gather(stage.start_member(bystander), situation(stage))
                await stage.drain(bystander)
            else:
                await situation(stage)

        return play

    return decorate


async def _start_busy_member(stage, group, **choices):
    member = await stage.start_member(group, stage.draws.randint(3, 6), **choices)
    await stage.wait_until_busy(member)
    return member


def _last_place(stage, member):
    """Return the partition and the offset of the last record that a member has got."""
    value = next(entry.detail for entry in reversed(member.group.entries) if entry[:2] == (member, "got")).encode()
    return next(
        (each.partition, each.offset) for each in stage.cluster.records(stage.topic.name) if each.value == value
    )


async def _take_over(stage, group, successor=None):
    """Let a correct member read the rest, and sometimes close it."""
    group.commit = "each" if group.commit.endswith(("never", "ordered-transaction")) else group.commit
    successor = await stage.join(successor or await stage.prepare_member(group, commit=group.commit))
    await stage.drain(group)
    if stage.draws.random() < 0.5:
        await stage.close(successor)


async def _sometimes_commit_a_part(stage, member):
    if member.commit == "never" and stage.draws.random() < 0.6:
        partition, offset = _last_place(stage, member)
        await stage.commit(member, partition, max(offset - stage.draws.randint(0, 2), 0))


async def _kill_beside_partner(stage):
    """Kill one of two members, so that the other takes over its partitions."""
    group = stage.new_group("never")
    await stage.set_offsets(group, stage.ends)
    members = [await stage.start_member(group, session_ms=SHORT_SESSION_MS) for _ in range(2)]
    await stage.until("a stable group", lambda: (state := stage.describe(group)).is_stable and len(state.members) == 2)
    await stage.feed(3)
    await stage.drain(group)
    await stage.kill(stage.draws.choice([member for member in members if member.received]))
    await stage.until("the session to expire", lambda: len(stage.describe(group).members) == 1)
    await stage.drain(group)


@_with_backlog(2)
async def killed_member(stage):
    if stage.draws.random() < 0.3:
        await _kill_beside_partner(stage)
        return
    group = stage.new_group(stage.draws.choice(("never", "never", _draw_commit(stage))))
    member = await _start_busy_member(stage, group, session_ms=SHORT_SESSION_MS)
    await _sometimes_commit_a_part(stage, member)
    await stage.kill(member)
    if stage.draws.random() < 0.3:
        await stage.until("the session to expire", lambda: not stage.describe(group).members)
    await _take_over(stage, group)


@_with_backlog(2)
async def member_killed_at_rest(stage):
    """The member has committed everything, so its successor repeats nothing."""
    group = stage.new_group(_draw_commit(stage))
    member = await stage.start_member(group, session_ms=SHORT_SESSION_MS)
    await stage.drain(group)
    await stage.kill(member)
    await asyncio.sleep(0.5)  # its last fetch is still waiting for records
    await _take_over(stage, group)


@_with_backlog(2)
async def slow_member(stage):
    group = stage.new_group("never")
    member = await _start_busy_member(stage, group, session_ms=SHORT_SESSION_MS, poll_ms=SHORT_SESSION_MS)
    await _sometimes_commit_a_part(stage, member)
    stage.note_departure(member, "stalled")
    await stage.until("the slow member to lose its place", lambda: not stage.describe(group).members)
    if stage.draws.random() < 0.5:
        await _take_over(stage, group)
    else:
        member.order("take -1")
        await stage.learn_member_id(member)
        await stage.drain(group)


@_with_backlog(2)
async def member_without_commit(stage):
    group = stage.new_group("never")
    if stage.draws.random() < 0.4:  # the group has offsets, from an earlier member
        earlier = await _start_busy_member(stage, group, commit="each")
        await stage.close(earlier)
        await stage.feed(8)
    await stage.close(await _start_busy_member(stage, group))
    await _take_over(stage, group)


@_with_backlog(2)
async def backward_commit(stage):
    """A member commits a lower offset without a seek, as a slower worker does."""
    in_transaction = stage.plan.is_simulated and stage.draws.random() < 0.3
    group = stage.new_group("ordered-transaction" if in_transaction else "never")
    member = await stage.start_member(group)
    await stage.drain(group)
    ends = dict(stage.ends)
    for partition, end in ends.items():
        await stage.commit(member, partition, end)
    partition = stage.draws.choice(list(ends))
    lower = ends[partition] - stage.draws.randint(1, 5)
    if in_transaction and stage.draws.random() < 0.4:
        await stage.order(member, f"abort {partition} {lower}")
    else:
        await stage.commit(member, partition, lower)
    if stage.draws.random() < 0.7:
        await stage.close(member)
        await _take_over(stage, group)


@_with_backlog(2)
async def commit_one_too_low(stage):
    group = stage.new_group("never")
    group.commits_one_too_low = True
    members = await asyncio.gather(*[stage.prepare_member(group) for _ in range(stage.draws.choice((2, 3, 3, 3)))])
    for member in members:
        await stage.join(member)
        await stage.feed(stage.draws.randint(1, 3))
        await stage.drain(group)
        for partition, end in dict(stage.ends).items():
            await stage.commit(member, partition, end - 1)
        await stage.close(member)


@_with_backlog(2)
async def reset_by_tool(stage):
    group = stage.new_group(_draw_commit(stage))
    member = await stage.start_member(group)
    await stage.drain(group)
    await stage.close(member)
    await stage.until("an empty group", lambda: not stage.describe(group).members)
    offset = stage.draws.randrange(stage.ends[0])
    await stage.set_offsets(group, {0: offset})
    group.entries.append(Entry(None, "reset", (0, offset)))
    await _take_over(stage, group)


async def _read_transactions(stage, isolation, *, aborts, starts_late=False):
    await stage.create_topic(1)
    group = stage.new_group(stage.draws.choice(("each", "auto")), isolation)
    is_live = not starts_late and stage.draws.random() < 0.5
    if is_live:
        await stage.start_member(group)
    outcomes = [True, not aborts, stage.draws.random() < 0.5 or not aborts]
    for commits in stage.draws.sample(outcomes, len(outcomes)):
        values = [stage.new_value() for _ in range(stage.draws.randint(1, 3))]
        await stage.write_transaction(values, commits=commits, before_end=lambda: asyncio.sleep(0.3 * is_live))
    if starts_late:
        await stage.feed(1)
        await stage.set_offsets(group, {0: stage.ends[0]})
    if not is_live:
        await stage.start_member(group)
    await stage.drain(group)


async def aborted_records_read(stage):
    await _read_transactions(stage, "read_uncommitted", aborts=True)


async def aborted_records_not_read(stage):
    match stage.draws.randrange(4):
        case 0:
            await _read_transactions(stage, "read_uncommitted", aborts=False)
        case 1:
            await _read_transactions(stage, "read_uncommitted", aborts=True, starts_late=True)
        case _:
            await _read_transactions(stage, "read_committed", aborts=True)


@_with_backlog(3)
async def correct_service(stage):
    """Members pause, seek back, subscribe again, come and go. Each commits something before it leaves."""
    group = stage.new_group(_draw_commit(stage))
    service = _CorrectService(stage, group, [await stage.start_member(group)])
    await stage.drain(group)
    steps = [service.restart, service.scale, *(getattr(service, order) for order in stage.can.orders)]
    for _ in range(stage.draws.randint(3, 7) if stage.plan.is_simulated else 3):
        await stage.draws.choice(steps)()
        await stage.drain(group)


class _CorrectService:
    def __init__(self, stage, group, members):
        self._stage = stage
        self._group = group
        self._members = members
        self._may_leave_one_record = True

    async def _prefetch(self, member):
        """Leave a member with records that it was sent, but has not processed."""
        stage, taken = self._stage, self._stage.draws.randint(1, 3)
        # A single record at every handover would be the same to a broker as a commit that is one too low.
        left = stage.draws.randint(1 if self._may_leave_one_record and stage.topic.partitions == 1 else 2, 4)
        self._may_leave_one_record &= left > 1
        await stage.order(member, f"take {taken}")
        await stage.feed(taken + left)
        await stage.wait_until_busy(member)

    async def _wait_for_assignment(self):
        def is_settled():
            group = self._stage.describe(self._group)
            sizes = [len(member.partitions) for member in group.members]
            return group.is_stable and len(sizes) == len(self._members) and all(sizes)

        await self._stage.until("a stable group", is_settled)

    async def _add_member(self):
        self._members.append(await self._stage.start_member(self._group))
        await self._wait_for_assignment()

    async def _close_member(self):
        member = self._members.pop(self._stage.draws.randrange(len(self._members)))
        await self._prefetch(member)
        await self._stage.close(member)

    async def restart(self):
        await self._close_member()
        await self._add_member()

    async def scale(self):
        if len(self._members) > 1:
            await self._close_member()
            await self._wait_for_assignment()
        elif self._stage.topic.partitions > 1:
            await asyncio.gather(self._add_member(), self._work_slowly(self._members[0]))

    async def _work_slowly(self, member):
        """Take one record at a time from a backlog, so that a rebalance finds prefetched records."""
        await self._stage.order(member, "take 1")
        await self._stage.feed(30)
        for _ in range(10):
            await asyncio.sleep(0.15)
            member.order("take 1")
        member.order("take -1")

    async def pause(self):
        member = self._stage.draws.choice(self._members)
        await self._prefetch(member)
        for order in ("pause", "take -1"):
            await self._stage.order(member, order)
        await asyncio.sleep(0.4)
        await self._stage.order(member, "resume")

    async def seek(self):
        member = self._stage.draws.choice(self._members)
        partition, offset = _last_place(self._stage, member)
        target = max(offset - self._stage.draws.randint(0, 8), 0)
        for _ in range(self._stage.draws.choice((1, 1, 2))):
            self._group.entries.append(Entry(member, "seek", (partition, target)))
            await self._stage.order(member, f"seek {partition} {target}")
            await self._stage.drain(self._group)

    async def resubscribe(self):
        member = self._stage.draws.choice(self._members)
        await self._prefetch(member)
        self._stage.note_departure(member, "resubscribed")
        for order in ("resubscribe", "take -1"):
            await self._stage.order(member, order)
        await asyncio.sleep(1)
        await self._wait_for_assignment()
        for each in self._stage.describe(self._group).members:
            self._group.members.setdefault(each.member_id, member)
