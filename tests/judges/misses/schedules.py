"""The steps of a schedule. After each, the consumers come to rest, and the cluster's answers are judged."""

import asyncio
from contextlib import suppress
from itertools import count
from random import Random

from aiokafka import AIOKafkaProducer

from minikafka import KafkaError
from minikafka.cluster.internals import admin_of
from minikafka.core.base.ids import TopicPartition
from tests.judges.misses.consumers import SESSION_MS
from tests.judges.misses.plans import TOPIC, WITH_PROTOCOL
from tests.judges.misses.truth import GroupTruth, Written

PATIENCE_S = 30
CHECK_S = 0.2
MEMBERS_MAX = 2
PARTITIONS_MAX = 3


class NoRestError(Exception):
    """The consumers do not come to rest, so the truth is unknown from here on."""


class Schedule:
    """Draws and performs the steps.

    Args:
        new_member: returns a `Member` for a name.
        judge: a coroutine function that gets this schedule whenever the truth is up to date.
    """

    def __init__(self, cluster, plan, seed, new_member, judge):
        self.cluster = cluster
        self.plan = plan
        self.draws = Random(seed)
        self.written = []
        self.groups = [GroupTruth(group, self.written) for group in plan.groups]
        self.deleted_groups = []
        self.partitions = plan.partitions
        self.story = []
        self._new_member = new_member
        self._judge = judge
        self._numbers = count()
        self._has_elected = False

    async def run(self):
        await self._create_topic()
        await self._perhaps_write()
        may_stay_out = () if self.plan.starts_together else self.groups[1:]
        await self._start(*[each for each in self.groups if each not in may_stay_out or self.draws.random() < 0.7])
        await self._rest()
        for _ in range(self.plan.steps):
            group = self.draws.choice(self.groups)
            await self.draws.choice(self._possible_steps(group))(group)
            await self._perhaps_write()
            await self._rest()
        for group in self.groups:
            await self.resume(group)
        await self._start(*[group for group in self.groups if not group.members])
        await self._rest()

    def _possible_steps(self, group):
        steps = [self.add_partition, self.recreate_topic, self.expire_offsets]
        steps += [self.restart_together] * 5 * self.plan.starts_together
        steps += [self.compact] * 4 if self.plan.is_compacted else [self.delete_records, self.apply_retention] * 2
        steps += [self.elect_unclean_leader] * (4 if self.plan.brokers > 1 else 0)
        if group.members:
            steps += [self.stop, self.stop, self.restart, self.fall_behind, self.seek] * 2
            steps += [self.resume] * 4 * any(member.is_busy for member in group.members)
            steps += [self.join] * 2 * (len(group.members) < MEMBERS_MAX and not group.plan.assigns)
        else:
            steps += [self._start] * 8 + [self.start_with_seek] * 2 + [self.reset_offsets] * 3 * bool(group.plan.name)
        can = self.plan.abilities
        # librdkafka ignores the leaders of a re-created topic, if their epochs are lower than those that it knows.
        keeps_old_leaders = self._has_elected and self.plan.library.startswith("confluent")
        is_possible = {
            self.seek: can.seeks,
            self.start_with_seek: can.seeks_at_start and (can.assigns_in_group or bool(group.plan.name)),
            self.elect_unclean_leader: can.resets_beyond_end,
            self.recreate_topic: can.follows_new_topic and not keeps_old_leaders,
        }
        return [step for step in steps if is_possible.get(step, True)]

    # Steps of one group

    async def _start(self, *groups, skip_to=-1):
        """Start a consumer in each of these groups at the same moment."""
        members = []
        for group in groups:
            members.append(await self._prepare(group, skip_to))
            group.note_start(members[-1])
        for member in members:
            member.begin()

    async def _prepare(self, group, skip_to):
        plan = group.plan
        name = f"{plan.name or 'reader'}-{next(self._numbers)}"
        library = self.plan.library
        library, protocol = library.split("-") if library in WITH_PROTOCOL else (library, "classic")
        settings = {
            **vars(plan),
            "name": name,
            "group": plan.name,
            "client_id": {"group": plan.name or "reader", "member": name, "default": ""}[plan.ids],
            "servers": self.cluster.bootstrap_servers,
            "topic": TOPIC,
            "library": library,
            "protocol": protocol,
            "partitions": self.partitions if plan.assigns else 0,
            "skip_to": skip_to,
            "count": -1,
            "session_ms": SESSION_MS,
        }
        self.story.append(f"start {name}" + f", which seeks to 0:{skip_to}" * (skip_to >= 0))
        member = self._new_member(name)
        await member.prepare([f"{key}={value}" for key, value in settings.items()])
        return member

    async def start_with_seek(self, group):
        target = self._draw_offset(0)
        group.note_jump_from_commit("seek", 0, target)
        await self._start(group, skip_to=target)

    async def join(self, group):
        await self.resume(group)
        await self._rest()
        await self._start(group)

    async def stop(self, group, member=None):
        member = member or self.draws.choice(group.members)
        for other in group.members:
            if other is not member and other.is_busy:
                self._order(other, "take -1")
                await self._rest()
        is_killed = self.draws.random() < 0.4
        if is_killed:
            self.story.append(f"kill {member.name}")
            await member.kill()
        else:
            self._order(member, "close")
            await self._until(lambda: member.has_exited)
        group.note_end(member, was_killed=is_killed)

    async def restart(self, group):
        await self.stop(group)
        await self._perhaps_write()
        await self._start(group)

    async def resume(self, group):
        for member in group.members:
            if member.count >= 0:
                self._order(member, "take -1")

    async def fall_behind(self, group):
        """A consumer is busy while records arrive, and then takes a few of them."""
        member = self.draws.choice(group.members)
        self._order(member, "take 0")
        await self._until(lambda: member.has_obeyed)
        for _ in range(self.draws.randint(1, 3)):
            await self._write()
        self._order(member, f"take {self.draws.randint(0, 2)}")
        return member

    async def seek(self, group):
        member = await self.fall_behind(group)
        await self._rest()
        if not member.positions:
            return
        partition = self.draws.choice(sorted(member.positions))
        position = member.positions[partition]
        target = self._draw_offset(partition, position if self.draws.random() < 0.6 else 0)
        group.note_seek(partition, position, target)
        self._order(member, f"seek {partition} {target}")
        self._order(member, "take -1")
        await self._until(lambda: member.has_obeyed)

    async def reset_offsets(self, group):
        partition = self.draws.randrange(self.partitions)
        target = self._draw_offset(partition)
        self.story.append(f"reset {group.plan.name} to {partition}:{target}")
        await admin_of(self.cluster).commit_offsets(group.plan.name, {TopicPartition(TOPIC, partition): target})
        group.note_jump_from_commit("reset", partition, target)
        group.has_begun = True

    # Steps of the cluster

    async def restart_together(self, _):
        await self._stop_all(self.groups)
        await self._perhaps_write()
        await self._start(*self.groups)

    async def _stop_all(self, groups):
        for group in groups:
            while group.members:
                await self.stop(group)
                await self._rest()

    async def expire_offsets(self, group):
        """Kafka keeps the offsets of a running group, unless it has no members because it uses `assign()`."""
        is_deleted = self.draws.random() < 0.3 and group.committed
        groups = [group] if is_deleted else self.groups
        await self._stop_all(groups)
        self.story.append(f"delete the group {group.plan.name}" if is_deleted else "let the offsets expire")
        if is_deleted:
            await admin_of(self.cluster).delete_group(group.plan.name)
        else:
            await self.cluster.clock.advance(days=8)
        await self._until(lambda: not any(self._committed(each) for each in groups))
        for each in groups:
            each.note_expiry()
        if is_deleted:  # a later group of this name begins afresh
            self.deleted_groups.append(group)
            self.groups[self.groups.index(group)] = GroupTruth(group.plan, self.written)

    async def add_partition(self, _):
        if self.partitions < PARTITIONS_MAX:
            await self._resume_all()
            self.partitions += 1
            self.story.append("add a partition")
            await admin_of(self.cluster).add_partitions(TOPIC, self.partitions)
            await self._until(self._bounds)
            for group in self.groups:
                group.note_new_partition(self.partitions - 1)
            await self._write(self.partitions - 1)

    async def recreate_topic(self, _):
        await self._resume_all()
        self.story.append("delete the topic, and create it again")
        await self.cluster.delete_topic(TOPIC)
        await self._create_topic()
        for record in self.written:
            self._remove(record, "recreated")
        await self._reuse_offsets("recreated", range(self.partitions))

    async def elect_unclean_leader(self, _):
        await self._resume_all()
        await self.cluster.wait_in_sync(timeout=PATIENCE_S)
        state = self.cluster.describe(TOPIC, 0)
        self._has_elected = True
        [follower] = set(state.replicas) - {state.leader}
        self.story.append(f"stop the follower {follower}")
        await self.cluster.stop(follower)
        await self._until(self._bounds)
        for group in self.groups:
            group.note_rebalance()  # its coordinator may have moved
        await self._write(0)
        await self._rest()
        ends = self._bounds()
        self.story.append(f"stop the leader {state.leader}, and elect {follower}")
        # The internal topics keep a complete replica, so that commits survive.
        await self.cluster.stop(state.leader)
        await self.cluster.restart(follower)
        await self._until(self._bounds)
        await self.cluster.restart(state.leader)
        await self.cluster.wait_in_sync(timeout=PATIENCE_S)
        self._note_removals("truncation")
        await self._reuse_offsets("truncation", [key for key, (_, end) in self._bounds().items() if end < ends[key][1]])

    async def delete_records(self, _):
        partition = self.draws.randrange(self.partitions)
        end = self._draw_offset(partition)
        self.story.append(f"delete the records before {partition}:{end}")
        topics = [{"name": TOPIC, "partitions": [{"partition_index": partition, "offset": end}]}]
        leader = self.cluster.leader(TOPIC, partition)
        await self.cluster.client().call(leader, "DeleteRecords", 2, {"topics": topics, "timeout": 5_000})
        self._note_removals("delete-records")

    async def apply_retention(self, _):
        limit = self.draws.choice(({"retention.ms": 1}, {"retention.bytes": 200}))
        self.story.append(f"apply {limit}")
        await self.cluster.set_config(limit, topic=TOPIC)
        await asyncio.sleep(1)
        await self.cluster.set_config(dict.fromkeys(limit, -1), topic=TOPIC)
        await asyncio.sleep(CHECK_S)
        self._note_removals("retention")

    async def compact(self, _):
        self.story.append("compact")
        await self.cluster.compact(TOPIC)
        self._note_removals("compaction")

    # The topic

    async def _create_topic(self):
        config = {
            "cleanup.policy": "compact" if self.plan.is_compacted else "delete",
            "retention.ms": -1,
            "segment.ms": 604_800_000 if self.plan.is_compacted else 1,
            "min.insync.replicas": 1,
            "unclean.leader.election.enable": True,
        }
        factor = min(2, self.plan.brokers)
        await self.cluster.create_topic(TOPIC, partitions=self.partitions, replication_factor=factor, config=config)

    async def _perhaps_write(self):
        for _ in range(self.draws.choice((0, 1, 1, 2))):
            await self._write()

    async def _write(self, partition=None, most=4):
        if partition is None:
            partition = self.draws.randrange(self.partitions)
        numbers = [next(self._numbers) for _ in range(self.draws.randint(1, most))]
        pairs = [(b"shared" if number % 2 else b"k%d" % number, b"v%d" % number) for number in numbers]
        if self.plan.has_transactions and self.draws.random() < 0.5:
            offsets = await self._write_transaction(partition, pairs)
        else:
            await self.cluster.wait_for_leader(TOPIC, partition, timeout=PATIENCE_S)
            offsets = [record.offset for record in await self.cluster.produce(TOPIC, pairs, partition=partition)]
        self.written += [Written(value, partition, offset) for (_, value), offset in zip(pairs, offsets, strict=False)]
        self.story.append(f"write {partition}:{offsets or 'aborted'}")

    async def _write_transaction(self, partition, pairs):
        """Return the offsets, or none if the transaction is aborted."""
        servers = self.cluster.bootstrap_servers
        async with AIOKafkaProducer(bootstrap_servers=servers, transactional_id="writer", client_id="writer") as writer:
            await writer.begin_transaction()
            sent = await asyncio.gather(*[await writer.send(TOPIC, value, key, partition) for key, value in pairs])
            commits = self.draws.random() < 0.6
            await (writer.commit_transaction() if commits else writer.abort_transaction())
        await self._until(lambda: (bounds := self._bounds()) and bounds[partition][1] > sent[-1].offset + 1)
        return [each.offset for each in sent if commits]

    async def _reuse_offsets(self, reason, partitions):
        for partition in partitions:
            for group in self.groups:
                group.note_reuse(reason, partition)
        for partition in partitions:
            await self._write(partition, most=12)

    def _note_removals(self, fate):
        stored = {record.value for record in self.cluster.records(TOPIC)}
        for record in self.written:
            if not record.fate and record.value not in stored:
                self._remove(record, fate)

    def _remove(self, record, fate):
        record.fate = fate
        for group in self.groups:
            group.note_removal(record)

    def _bounds(self):
        """Return the start and the end of each partition's log, or None while a partition has no leader."""
        bounds = {}
        for partition in range(self.partitions):
            state = self.cluster.describe(TOPIC, partition)
            log = state.replica_states.get(state.leader)
            if log is None or log.high_watermark < log.log_end_offset:
                return None
            bounds[partition] = log.log_start_offset, log.log_end_offset
        return bounds

    def _draw_offset(self, partition, least=0):
        start, end = self._bounds()[partition]
        return self.draws.randint(min(max(start, least), end), end)

    # Coming to rest

    def _order(self, member, line):
        self.story.append(f"{member.name}: {line}")
        member.order(line)

    async def _resume_all(self):
        """A consumer that does not poll would hold up a rebalance."""
        if any(member.count >= 0 for group in self.groups for member in group.members):
            for group in self.groups:
                await self.resume(group)
            await self._rest()

    async def _until(self, condition):
        for _ in range(int(PATIENCE_S / CHECK_S)):
            with suppress(KafkaError):
                if condition():
                    return
            await asyncio.sleep(CHECK_S)
        raise NoRestError({member.name: member.positions for group in self.groups for member in group.members})

    def _committed(self, group):
        committed = self.cluster.group(group.plan.name).committed if group.plan.name else {}
        # kafkajs discards an offset that is out of range by committing -1 or -2.
        return {partition: offset for (_, partition), offset in committed.items() if offset >= 0}

    def _is_at_rest(self, group, bounds):
        if not all(member.has_obeyed for member in group.members):
            return False
        if not group.plan.assigns:
            state = self.cluster.group(group.plan.name)
            if len(state.members) != len(group.members) or (group.members and state.state != "Stable"):
                return False
            owned = sorted(partition for member in group.members for partition in member.positions)
            if group.members and owned != list(bounds):
                return False
        for member in group.members:
            for partition, position in () if member.is_busy else member.positions.items():
                start, end = bounds[partition]
                offsets = [each.offset for each in self.written if each.partition == partition and not each.fate]
                if not max(start, max(offsets, default=-1) + 1) <= position <= end:
                    return False
        return all(member.positions or not group.plan.assigns for member in group.members)

    def state(self):
        """Return all that the truth depends on, or None if a consumer is still on its way."""
        bounds = self._bounds()
        if bounds is None or not all(self._is_at_rest(group, bounds) for group in self.groups):
            return None
        return [
            (self._committed(group), [(dict(member.positions), len(member.received)) for member in group.members])
            for group in self.groups
        ]

    def _has_unreplicated_commit(self):
        """A consumer that waits for its commit reports no new position, so it only seems to be at rest."""
        try:
            state = self.cluster.describe("__consumer_offsets", 0)
        except KafkaError:  # no client has used a group yet
            return False
        log = state.replica_states.get(state.leader)
        return log is not None and log.high_watermark < log.log_end_offset

    async def _rest(self):
        states, is_committing = [None], []

        def is_unchanged():
            states.append(self.state())
            is_committing.append(self._has_unreplicated_commit())
            return states[-1] is not None and states[-4:] == states[-1:] * 4 and not all(is_committing[-4:])

        await self._until(is_unchanged)
        if self.plan.is_compacted:
            self._note_removals("compaction")
        log_starts = {partition: start for partition, (start, _) in self._bounds().items()}
        for group in self.groups:
            group.observe(self._committed(group), log_starts)
            self.story.append(f"    {group.plan.name or 'reader'} is at {group.positions}, committed {group.committed}")
        await self._judge(self)
