"""Why the group of a virtual experiment really skipped or repeated each record.

The truth comes from aiokafka's own calls, from the hosts of the simulator, and from the
coordinator's responses. A file has at most one group.
"""

from collections import Counter, defaultdict
from itertools import pairwise
from typing import NamedTuple
from unittest import mock

from aiokafka import AIOKafkaConsumer
from aiokafka.consumer.fetcher import OffsetResetStrategy
from aiokafka.consumer.group_coordinator import GroupCoordinator
from aiokafka.consumer.subscription_state import TopicPartitionState

from minikafka.bench.clients.client_configs import resets_offset_to_latest
from minikafka.bench.clients.handles import SimulatedClient
from minikafka.bench.clients.readers import GroupReader
from minikafka.core.wire.versions import ApiKey


class Work(NamedTuple):
    """One record that one consumer has processed."""

    polled_s: float
    at_s: float
    consumer: AIOKafkaConsumer
    offset: int


def _after(spy, method):
    def spied(*arguments):
        spy(*arguments)
        return method(*arguments)

    return spied


class GroupTruth:
    """Watches the members of the group."""

    def __init__(self, truth):
        self.truth = truth
        self.consumers = {}  # the latest one of each member's name
        self.events = defaultdict(list)  # of each consumer: time and kind
        self.polled = {}  # the time, by consumer, partition and offset
        self.work = defaultdict(list)  # by record
        self.assigned = defaultdict(list)  # of each partition: time and consumer
        self.revoked = []  # time and partition
        self.resets = defaultdict(list)  # of each partition: strategy, position and log start
        self.commits = defaultdict(list)  # of each partition: time and offset
        self.forgotten = defaultdict(list)  # when the coordinator returned an earlier commit

    @property
    def now(self):
        return self.truth.simulation.now

    def spy(self, stack):
        """Call the method of the same name before each of these."""
        for owner, name in (
            (AIOKafkaConsumer, "stop"),
            (GroupCoordinator, "_on_join_prepare"),
            (GroupReader, "_on_assign"),
            (GroupCoordinator, "_maybe_leave_group"),
            (TopicPartitionState, "reset_to"),
            (SimulatedClient, "kill"),
            (SimulatedClient, "set_paused"),
        ):
            spied = _after(getattr(self, name), getattr(owner, name))
            stack.enter_context(mock.patch.object(owner, name, spied))
        getmany = AIOKafkaConsumer.getmany

        async def spied_getmany(consumer, **options):
            self.consumers[consumer._client._client_id] = consumer
            try:
                batches = await getmany(consumer, **options)
            except Exception:
                self.truth.pauses.last_failed_poll[consumer._client._client_id] = self.now
                raise
            for record in (record for batch in batches.values() for record in batch):
                self.polled[consumer, record.partition, record.offset] = self.now
            return batches

        stack.enter_context(mock.patch.object(AIOKafkaConsumer, "getmany", spied_getmany))
        prepare_join = GroupCoordinator._on_join_prepare

        async def spied_prepare_join(coordinator, assignment):
            await prepare_join(coordinator, assignment)  # it revokes the partitions only after its last commit
            self.revoked += [(self.now, place) for place in (assignment.tps if assignment else ())]

        stack.enter_context(mock.patch.object(GroupCoordinator, "_on_join_prepare", spied_prepare_join))

    def stop(self, consumer):
        self.events[consumer].append((self.now, "uncommitted"))

    def kill(self, client):
        self.events[self.consumers.get(client._task.name)].append((self.now, "killed"))

    def set_paused(self, client, is_paused):
        self.events[self.consumers.get(client._task.name)].append((self.now, "silent"))

    def _on_join_prepare(self, coordinator, assignment):
        self.events[self.consumers.get(coordinator._client._client_id)].append((self.now, "rebalance"))

    def _on_assign(self, reader, _, partitions):
        for place in partitions:
            self.assigned[tuple(place)].append((self.now, reader._consumer))

    def _maybe_leave_group(self, coordinator):
        if coordinator._subscription.fetcher_idle_time >= coordinator._max_poll_interval:
            consumer = self.consumers.get(coordinator._client._client_id)
            self.events[consumer].append((self.now, "slow"))

    def reset_to(self, state, position):
        (place,) = (tuple(p) for p, s in state._assignment._tp_state.items() if s is state)
        if state.reset_strategy is not None and place in self.truth.models:
            start = max(c.log.log_start_offset for c in self.truth.models[place].chains.values())
            self.resets[place].append((state.reset_strategy, position, start))

    def on_answer(self, answer):
        if answer.api_key == ApiKey.OFFSET_COMMIT:
            for topic, result in zip(answer.request.topics, answer.response["topics"], strict=True):
                for partition, code in zip(topic.partitions, result["partitions"], strict=True):
                    if not code["error_code"]:
                        commit = (self.now, partition.committed_offset)
                        self.commits[topic.name, partition.partition_index].append(commit)
        elif answer.api_key == ApiKey.OFFSET_FETCH:
            for topic in answer.response.get("topics", ()):
                for result in topic["partitions"]:
                    commits = self.commits[place := (topic["name"], result["partition_index"])]
                    if commits and result["committed_offset"] < commits[-1][1]:
                        self.forgotten[place].append(self.now)

    def on_processed(self, member, records):
        consumer = member._reader._consumer
        for partition, offset, producer, number in records:
            work = Work(self.polled[consumer, partition, offset], self.now, consumer, offset)
            self.work[member._plan.topic, partition, f"{producer}-{number}"].append(work)

    # --- comparing ---------------------------------------------------------------------------

    def revocations(self):
        """Return the true figures of the revocations during the load."""
        from_s, seconds = self.truth.zero_s, self.truth.row.seconds
        places = Counter(place for at_s, place in self.revoked if 0 <= at_s - from_s < seconds)
        return {"revoked": places.total(), "revoked_partitions": len(places)}

    def of_skips(self, plan, skipped, starts):
        """Yield a line if the causes in the row contradict those of the skipped records."""
        truths = defaultdict(set)
        for place, offset, record in (entry for entry in self.truth.log if entry[2] in skipped):
            resets = [reset for reset in self.resets[place] if reset[1] > offset]
            commit = self.truth.commits.get((plan.group, *place))
            commit = -1 if commit is None else commit
            has_offset = starts[place] <= commit <= self.truth.models[place].surviving_committed_end
            facts = {
                "retention": any(offset < start for _, _, start in resets) or commit <= offset < starts[place],
                "latest": any(how == OffsetResetStrategy.LATEST for how, _, _ in resets)
                or (resets_offset_to_latest(plan) and not has_offset),
                "auto-commit": plan.commit.startswith("auto")
                and any(at > offset for _, at in self.commits[place])
                and any(
                    (consumer, place[1], offset) in self.polled and kind == "killed"
                    for consumer, events in self.events.items()
                    for _, kind in events
                ),
                "truncation": self._is_truncated(place, offset),
            }
            truths[record] |= {kind for kind, is_true in facts.items() if is_true}
        yield from self._contradictions("skipped", truths)

    def of_repeats(self, plan):
        """Yield a line if the causes in the row contradict those of the repeated records."""
        truths = {}
        for record, all_work in self.work.items():
            place = record[:2]
            for first, second in pairwise(sorted(all_work, key=lambda work: work[:2])):
                events = self.events[first.consumer]
                kinds = {k for at_s, k in events if first.polled_s <= at_s <= second.polled_s}
                if "uncommitted" in kinds and plan.writes_to:
                    kinds.add("rewind")
                # A member that has left its group can poll once more before it joins again.
                if [k for at_s, k in events if at_s <= first.polled_s][-1:] == ["slow"]:
                    kinds.add("slow")
                # A member that was paused works off what it had fetched before it lost the partition.
                if [k for at_s, k in self.events[second.consumer] if at_s <= second.polled_s][-1:] == ["silent"]:
                    kinds.add("silent")
                if first.consumer is not second.consumer:
                    kinds |= self._kinds_of_lost_ownership(place, first, second)
                # A commit that arrives just after the next owner has fetched the offset is not lost.
                is_forgotten = any(first.at_s <= at_s <= second.polled_s for at_s in self.forgotten[place])
                commits = [at for at_s, at in self.commits[place] if at_s < second.polled_s]
                if first.offset != second.offset:
                    kinds = {"copy"} if self.truth.stored[record] > 1 else set()
                elif is_forgotten and commits and commits[-1] > first.offset:
                    kinds = {"lost-commit" if self.truth.power_losses else "expired"}
                if self._is_truncated(place, 0):
                    kinds.add("truncation")
                truths[record, second] = kinds
        yield from self._contradictions("repeated", truths)

    def _kinds_of_lost_ownership(self, place, first, second):
        """Return what is true of two members that have processed the same record."""
        owners = [[of for at_s, of in self.assigned[place] if at_s <= work.at_s][-1] for work in (first, second)]
        kinds = set() if owners == [first.consumer, second.consumer] else {"former-owner"}
        name = first.consumer._client._client_id
        if self.truth.events.has_timed_out(name):
            kinds |= {"unreachable"} if self.truth.events.was_cut_off(name) else set()
            kinds.add("rebalance")
        return kinds

    def _is_truncated(self, place, offset):
        """Return True if a committed batch that reached beyond an offset has left the log."""
        kept = {(place, e.base_offset, e.epoch) for e in self.truth.models[place].committed}
        gone = (self.truth.batches[k] for k in self.truth.ever_committed - kept if k[0] == place)
        return any(batch.last_offset >= offset for batch in gone)

    def _contradictions(self, of, truths):
        row = self.truth.row
        claimed = {cause.kind for cause in row.causes if cause.of == of}
        # `row.unknown` counts only the producers' records, and not those that a topic begins with.
        has_unknown_records = row.unknown or any(group.unknown for group in row.groups.values())
        for record, kinds in truths.items():
            if not (kinds & claimed or "unknown" in claimed or (of == "skipped" and has_unknown_records)):
                yield f"{record} was {of} by {kinds}, but the row names {claimed}"
                return
        yield from overcounted_causes(row, of, truths)


def overcounted_causes(row, of, truths):
    """Yield a line for each cause that is true of fewer records than the row says."""
    claimed = Counter()
    for cause in row.causes:
        if cause.of == of and cause.kind != "unknown":
            claimed[cause.kind] += cause.records
    for kind, records in claimed.items():
        if (true := sum(kind in kinds for kinds in truths.values())) < records:
            yield f"{true} records were {of} by {kind}, but the row counts {records}"
