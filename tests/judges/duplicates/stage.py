"""The steps of which the situations consist. Each stage has one topic, and several stages share a cluster."""

import asyncio
from contextlib import suppress
from itertools import count

from aiokafka import AIOKafkaProducer

from minikafka import FaultRule, KafkaError
from minikafka.cluster.internals import admin_of
from minikafka.core.base.ids import TopicPartition
from tests.judges.duplicates.accounts import Entry, GroupAccount, Send, TopicAccount
from tests.judges.duplicates.libraries import abilities

PATIENCE_S = 90
SHORT_SESSION_MS = 3_000
LONG_SESSION_MS = 30_000
"""For members that are not meant to drop out, even on a busy machine."""
_COMMIT_RETRIES_MAX = 100


class NoRestError(Exception):
    """The clients have not done what the schedule waits for."""


class Stage:
    """One situation's topic, clients and accounts.

    Args:
        part: the topic, the situation and the library, from the plan.
        clients: creates producers and consumers.
    """

    def __init__(self, cluster, clients, plan, part, draws):
        self.cluster = cluster
        self.plan = plan
        self.library = part.library
        self.can = abilities(part.library)
        self.draws = draws
        self.topic = TopicAccount(part.topic, part.situation, 0)
        self.groups = []
        self.story = []
        self.started = []
        self.ends = {}
        self._clients = clients
        self._numbers = count()
        self._group_settings = {}

    def note(self, text):
        self.story.append((asyncio.get_running_loop().time(), f"{self.topic.name}: {text}"))

    async def until(self, what, condition):
        deadline_s = asyncio.get_running_loop().time() + PATIENCE_S
        while not condition():
            if asyncio.get_running_loop().time() > deadline_s:
                raise NoRestError(f"{self.topic.name} ({self.topic.situation}, {self.library}) waited for {what}")
            await asyncio.sleep(0.05)

    async def create_topic(self, partitions):
        self.topic.partitions = partitions
        self.ends = dict.fromkeys(range(partitions), 0)
        await self.cluster.create_topic(self.topic.name, partitions=partitions)

    def new_value(self):
        return f"{self.topic.name}.{next(self._numbers)}"

    def add_fault(self, **action):
        self.note(f"fault {action}")
        return self.cluster.faults.add(FaultRule("Produce", topic=self.topic.name, **action))

    async def _prepare(self, client, settings):
        self.started.append(client)
        self.note(f"start {client.name} {settings}")
        common = {
            "servers": self.cluster.bootstrap_servers,
            "topic": self.topic.name,
            "name": client.name,
            "client_id": "" if self.plan.has_default_ids else client.name,
        }
        await client.prepare([f"{name}={value}" for name, value in (common | settings).items()])

    async def start_producer(self, library=None, **choices):
        """Start a producer; tests/support/line_producers describes the choices."""
        library = library or self.library
        defaults = {"acks": -1, "idempotent": 0, "in_flight": 5, "retries": 10, "timeout_ms": 60_000}
        producer = self._clients.producer(library, f"{self.topic.name}-writer{len(self.started)}")
        producer.topic = self.topic
        producer.settings = {"library": library, "partitioner": "hash", **defaults, **choices}
        await self._prepare(producer, producer.settings)
        producer.begin()
        await self.until("a producer to start", lambda: producer.client_id is not None)
        return producer

    def send(self, producer, key, value=None, *, partition=-1, trouble=None):
        """Send a new value, or the given one, without waiting for the result."""
        now_s = asyncio.get_running_loop().time()
        send = Send(next(self._numbers), producer, key, value or self.new_value(), trouble, now_s)
        self.topic.sends[send.number] = send
        if key is not None and (partitioner := producer.settings["partitioner"]) != "manual":
            self.topic.hashes.add(
                abilities(producer.settings["library"]).hash if partitioner == "hash" else partitioner
            )
        producer.order(f"send {send.number} {key or '-'} {send.value} {partition}")
        return send

    async def finish(self, *sends):
        """Wait for the results of these sends, and until the records of the successful ones can be read."""
        await self.until("the results of its writes", lambda: all(send.is_done for send in sends))
        numbers = {send.number for send in sends if send.error is None}
        await self.until("its records", lambda: numbers <= self.stored_numbers())

    def stored_numbers(self):
        try:
            records = self.cluster.records(self.topic.name)
        except KafkaError:  # a partition has no leader
            return set()
        return {int(value) for record in records for _, value in record.headers}

    async def feed(self, records_each):
        """Write one batch of new values to each partition, and return the values."""
        written = []
        for partition in self.ends:
            values = [self.new_value() for _ in range(records_each)]
            records = await self.cluster.produce(self.topic.name, values, partition=partition)
            self.ends[partition] = records[-1].offset + 1
            written += values
        return written

    async def write_transaction(self, values, *, commits, before_end=None):
        """Write to partition 0 in a transaction, and await `before_end` while it is open."""
        self.note(f"{'commit' if commits else 'abort'} a transaction with {values}")
        names = {"bootstrap_servers": self.cluster.bootstrap_servers, "transactional_id": self.topic.name}
        async with AIOKafkaProducer(**names) as writer:
            await writer.begin_transaction()
            await asyncio.gather(*[await writer.send(self.topic.name, value.encode(), None, 0) for value in values])
            if before_end is not None:
                await before_end()
            await (writer.commit_transaction() if commits else writer.abort_transaction())
        if not commits:
            self.topic.aborted.update(values)

    def new_group(self, commit, isolation=None, protocol=None):
        isolation = isolation or self.draws.choice(("read_committed", "read_uncommitted"))
        group = GroupAccount(
            f"{self.topic.name}_readers{len(self.groups)}", self.topic, self.library, commit, isolation
        )
        self.groups.append(group)
        self._group_settings[group.name] = {
            "library": self.library,
            "group": group.name,
            "protocol": protocol or self.draws.choice(self.can.protocols),
            "commit": commit,
            "isolation": isolation,
            "fetch_bytes": self.draws.choice((1, 1 << 20, 1 << 20)) if self.library != "kafka-go" else 1 << 20,
        }
        return group

    async def prepare_member(self, group, count=-1, **choices):
        """Start a consumer, which joins its group when you call `join`."""
        member = self._clients.consumer(self.library, f"{self.topic.name}-reader{len(self.started)}")
        member.group, member.commit = group, choices.get("commit", group.commit)
        defaults = {"reset": "earliest", "partitions": 0, "skip_to": -1, "session_ms": LONG_SESSION_MS, "count": count}
        await self._prepare(member, self._group_settings[group.name] | defaults | choices)
        return member

    async def join(self, member):
        """Let a prepared member begin, and wait until the coordinator lists it."""
        member.begin()
        await self.learn_member_id(member)
        return member

    async def learn_member_id(self, member):
        group = member.group

        def new_ids():
            return [each.member_id for each in self.describe(group).members if each.member_id not in group.members]

        await self.until("a member to join", new_ids)
        group.members.update(dict.fromkeys(new_ids(), member))

    async def start_member(self, group, count=-1, **choices):
        return await self.join(await self.prepare_member(group, count, **choices))

    def describe(self, group):
        return self.cluster.group(group.name)

    def committed(self, group):
        return {partition: offset for (_, partition), offset in self.describe(group).committed.items()}

    async def order(self, member, line):
        self.note(f"{member.name}: {line}")
        member.order(line)
        await self.until(f"a member to {line}", lambda: member.has_obeyed)

    async def wait_until_busy(self, member):
        await self.until("a member to take its records", lambda: member.has_obeyed and member.is_busy)

    async def commit(self, member, partition, offset):
        await self.order(member, f"commit {partition} {offset}")
        await self.until("an ordered commit", lambda: self.committed(member.group).get(partition) == offset)
        member.group.entries.append(Entry(member, "commit", (partition, offset)))

    async def set_offsets(self, group, offsets):
        """Commit from outside the group, as a tool does. The coordinator may not be ready yet."""
        by_partition = {TopicPartition(self.topic.name, number): offset for number, offset in offsets.items()}
        for _ in range(_COMMIT_RETRIES_MAX):
            with suppress(KafkaError):
                return await admin_of(self.cluster).commit_offsets(group.name, by_partition)
            await asyncio.sleep(0.1)
        raise NoRestError(f"{group.name} has no coordinator")

    def note_departure(self, member, action):
        self.note(f"{member.name} is {action}")
        member.group.entries.append(Entry(member, action, dict(self.ends)))

    async def kill(self, member):
        await member.kill()
        self.note_departure(member, "killed")

    async def close(self, member):
        self.note_departure(member, "closed")
        member.order("close")
        await self.until("a member to exit", lambda: member.has_exited)

    async def drain(self, group):
        """Write to each partition, and wait until the group has got that, and committed it unless it never commits."""
        start = len(group.entries)
        values = set(await self.feed(1))
        await self.until("the group to read everything", lambda: values <= set(group.values(start)))
        if group.commit in ("each", "auto", "transaction"):
            await self.until("the group to commit", lambda: self._has_committed(group, values))

    def _has_committed(self, group, values):
        committed = self.committed(group)
        records = [each for each in self.cluster.records(self.topic.name) if each.value.decode() in values]
        return len(records) == len(values) and all(committed.get(each.partition, 0) > each.offset for each in records)
