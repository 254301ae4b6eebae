"""Finds out who has made a commit, and lets it settle which connections are the group's."""

from collections.abc import Callable, Iterator
from typing import NamedTuple

from minikafka.broker.clients.connections import (
    ClientConnection,
    Consumer,
    Move,
    PartitionFetcher,
)
from minikafka.broker.clients.expected_fetch import ExpectedFetch
from minikafka.broker.clients.group_history import GroupHistory
from minikafka.broker.clients.group_ledger import GroupLedger
from minikafka.broker.clients.group_progress import GroupProgress
from minikafka.broker.clients.handovers import Committer
from minikafka.broker.clients.hypothesis import Hypothesis
from minikafka.core.base.ids import Offset, ProducerId, TopicId, TopicPartition
lazy from minikafka.core.metadata.image_parts import TopicImage


class Commit(NamedTuple):
    """An offset that a coordinator has accepted.

    Args:
        connection: None for an in-process call.
        consumer: the member if it names one, and otherwise the client on `connection`.
        is_members: True if it names a member.
        producer_id: None outside a transaction.
        member_id: empty if it names none.
    """

    partition: TopicPartition
    offset: Offset
    connection: ClientConnection | None
    consumer: Consumer | None
    is_members: bool
    producer_id: ProducerId | None
    client_id: str | None
    member_id: str


class CommitFollower:
    """Follows the commits of groups.

    Args:
        log_end: returns the end of a partition's log; None without a running replica.
    """

    def __init__(self, ledger: GroupLedger, log_end: Callable[[TopicPartition], Offset | None]) -> None:
        self._ledger = ledger
        self._log_end = log_end

    def on_commit(self, group: GroupHistory, topic: TopicImage, commit: Commit, now_ms: int) -> None:
        """Follow a commit, and let it settle which connections are the group's."""
        progress = self._ledger.progress(group, topic.topic_id, commit.partition, topic)
        progress.catch_up(ends_steady=True)
        self._note_committer(progress, commit, now_ms)
        move = Move(commit.offset, topic.partitions[commit.partition.partition].leader_epoch)
        if commit.offset < 0:
            progress.on_offset_dropped()
        elif commit.connection is None or commit.consumer is None:
            progress.reset(move, now_ms)
            for hypothesis in progress.hypotheses if commit.is_members or commit.producer_id is not None else ():
                hypothesis.begin_at(max(hypothesis.known_from, commit.offset))  # its fetches were not seen
        elif commit.consumer.is_given_up or (commit.producer_id is not None and group.follows_no_consumer):
            progress.commit(commit.offset, commit.producer_id, None, is_retry=False)
            for hypothesis in progress.hypotheses:
                hypothesis.begin_at(max(hypothesis.known_from, commit.offset))
            self._ledger.on_committed(progress, commit.producer_id)
        elif self._explain_commit(progress, topic.topic_id, commit, move, now_ms):
            if not commit.is_members and commit.producer_id is None:
                progress.on_commit_without_member(commit.connection)
            is_retry = commit.consumer.refused_commits.pop(commit.partition, None) == commit.offset
            progress.commit(commit.offset, commit.producer_id, commit.connection, is_retry=is_retry)
            self._ledger.on_committed(progress, commit.producer_id)
        else:
            progress.reset(move, now_ms)
            self._ledger.on_committed(progress, None)

    def _note_committer(self, progress: GroupProgress, commit: Commit, now_ms: int) -> None:
        consumer = commit.consumer
        lifetime = None if consumer is None else consumer.lifetime
        has_partition = (
            consumer is None
            or not consumer.is_assigned
            or bool(self._ledger.expected_fetches.current(consumer, commit.partition))
        )
        client_id = commit.client_id if lifetime is None else lifetime.client_id
        committer = Committer(client_id, commit.member_id, lifetime, has_partition)
        progress.note_committer(committer, is_transaction=commit.producer_id is not None)
        # A transaction need not name the member for which it commits.
        for each in (
            [lifetime]
            if lifetime or commit.producer_id is None
            else [hypothesis.lifetime for hypothesis in progress.hypotheses]
        ):
            if each is not None:
                each.on_commit(now_ms, is_new=commit.offset != progress.committed)

    def _explain_commit(
        self, progress: GroupProgress, topic_id: TopicId, commit: Commit, move: Move, now_ms: int
    ) -> bool:
        """Find the hypotheses that explain a commit, or else its reason. Return False if a tool has made it."""
        consumer = commit.consumer
        assert consumer is not None
        is_known = commit.is_members or commit.producer_id is not None or bool(consumer.readers)

        def may_commit(fetcher: PartitionFetcher) -> bool:
            if commit.producer_id is not None and not commit.is_members:
                return True  # a producer has a client id of its own
            return fetcher.connection.client_id == consumer.client_id and (is_known or not fetcher.connection.has_left)

        def find_explaining() -> list[Hypothesis]:
            return [
                hypothesis
                for hypothesis in progress.hypotheses
                if hypothesis.explains(move.offset) and hypothesis.fetcher and may_commit(hypothesis.fetcher)
            ]

        possible = self._ledger.hypotheses_of(progress)
        may_precede_fetch = self._may_precede_fetch(progress, topic_id, move.offset)
        starting = self._explain_commit_of_start(progress, topic_id, consumer, move) if may_precede_fetch else []
        explaining = [each for each in find_explaining() if each in possible]
        is_explained = starting or may_precede_fetch or any(hypothesis.is_running for hypothesis in explaining)
        if not is_explained:
            may_take_over = (
                commit.is_members and not explaining and not any(hypothesis.is_running for hypothesis in possible)
            )
            unfollowed = self._unfollowed_fetchers(commit, topic_id, possible, may_take_over=may_take_over)
            fetchers = [each for each in unfollowed if may_commit(each)]
            may_be_closed = is_known and not explaining
            adopted = self._adopt(progress, consumer, fetchers, move, now_ms, may_be_closed=may_be_closed)
            if adopted and not is_known:
                progress.on_adopted(adopted, consumer.connection)
            if adopted:
                possible = progress.possible_hypotheses()
                explaining = [each for each in find_explaining() if each in possible]
        is_running = any(
            hypothesis.is_running and hypothesis.fetcher and may_commit(hypothesis.fetcher) for hypothesis in possible
        )
        if not (is_known or starting or explaining or is_running):
            return False
        # A position in a deleted topic says nothing about the connections that read the new one (aiokafka: misses 1322).
        may_be_former = progress.committed is None and move.offset in (progress.former_positions or ())
        if explaining and move.offset != progress.committed and not (may_precede_fetch or may_be_former):
            self._settle(
                progress, [hypothesis for hypothesis in possible if hypothesis in explaining or hypothesis in starting]
            )
        for hypothesis in (
            hypothesis
            for hypothesis in progress.hypotheses
            if not hypothesis.explains(move.offset) and hypothesis not in starting
        ):
            hypothesis.note_unexplained_commit(move, progress.past, self._log_end(commit.partition))
        return True

    def _unfollowed_fetchers(
        self, commit: Commit, topic_id: TopicId, hypotheses: list[Hypothesis], *, may_take_over: bool
    ) -> list[PartitionFetcher]:
        """Return the fetchers that no hypothesis follows, and that may still be those of the client that has committed.

        Args:
            may_take_over: True to include those that seem to belong to another group.
        """
        consumer = commit.consumer
        assert consumer is not None
        unproven = self._ledger.reads(topic_id, commit.partition.partition).unproven
        return [
            fetcher
            for fetcher in unproven | dict.fromkeys(consumer.fetchers_of(commit.partition))
            if fetcher.topic_id == topic_id
            and not consumer.has_confirmed_rival_of(fetcher)
            and not any(fetcher in hypothesis.cursors for hypothesis in hypotheses)
            if not fetcher.connection.owners
            or any(slot.consumer.group == consumer.group for slot in fetcher.connection.slots)
            or (_is_loosely_owned(fetcher.connection) and not commit.is_members)
            or (may_take_over and not fetcher.connection.is_proven)
        ]

    def _may_precede_fetch(self, progress: GroupProgress, topic_id: TopicId, offset: Offset) -> bool:
        """Return True if a consumer may commit its first position before it fetches, which identifies no connection.

        aiokafka does that (crowds 80).
        """
        expected = progress.asked
        if expected is None or expected.offset_request is None:
            return False
        serving_fetchers = expected.serving_fetchers()
        # A later expected fetch shows that the consumer has fetched, and has reconnected since.
        if serving_fetchers and (progress.expected_fetch is not expected or not expected.has_presumed_fetchers()):
            return False
        return offset == expected.offset_request.offset or any(
            not serving_fetchers or (each.is_open and expected.partition not in each.partitions)
            for each, _ in self._ends_found(expected, topic_id, offset)
        )

    def _ends_found(
        self, expected: ExpectedFetch, topic_id: TopicId, offset: Offset
    ) -> Iterator[tuple[ClientConnection, int]]:
        """Yield the namesakes that have got an offset as the end of the log since an expected fetch, each with the time."""
        for each in self._ledger.reads(topic_id, expected.partition.partition).looking:
            lookup = each.lookups.get((expected.partition, "latest"))
            is_namesake = each.client_id == expected.consumer.client_id
            if is_namesake and lookup is not None and lookup.offset == offset and lookup.at_ms >= expected.at_ms:
                yield each, lookup.at_ms

    def _explain_commit_of_start(
        self, progress: GroupProgress, topic_id: TopicId, consumer: Consumer, move: Move
    ) -> list[Hypothesis]:
        """Return the hypotheses in which a consumer has begun at the end, and commits that before it fetches."""
        expected = progress.asked
        if expected is None or expected.offset_request is None or expected.offset_request.offset is not None:
            return []
        found_ms = max((at_ms for _, at_ms in self._ends_found(expected, topic_id, move.offset)), default=-1)
        if found_ms < 0 or expected.consumer.client_id != consumer.client_id:
            return []
        if not (consumer.member_id or consumer.readers or consumer.commits):
            return []  # a tool that resets a group to the end sends the same requests
        hypotheses = [hypothesis for hypothesis in progress.hypotheses if hypothesis.expected_fetch is not expected]
        for hypothesis in hypotheses:
            hypothesis.note_start(move._replace(found_end_ms=found_ms), progress.past)
            hypothesis.drop_pending()
        return hypotheses

    def _adopt(
        self,
        progress: GroupProgress,
        consumer: Consumer,
        fetchers: list[PartitionFetcher],
        move: Move,
        now_ms: int,
        *,
        may_be_closed: bool,
    ) -> list[PartitionFetcher]:
        """Follow and return the fetchers of a consumer that chooses its own offsets, if any explains its commit."""
        fitting = [
            fetcher for fetcher in fetchers if any(start < move.offset <= end for start, end, _ in fetcher.sent())
        ]
        if not (fitting or consumer.member_id) and 0 < move.offset != progress.committed:
            # The consumer has sought to the end of the log (aiokafka: misses 6298). A reader at `latest` would have
            # looked that offset up.
            fitting = [
                fetcher
                for fetcher in fetchers
                if fetcher.move.offset == fetcher.end == move.offset
                and not (fetcher.edges or fetcher.connection.owners)
            ]
        running = [each for each in fitting if each.connection.is_open]
        if not (running or (fitting and may_be_closed)):
            return []
        latest = max(running or fitting, key=lambda each: (each.last_fetch_ms, each.began_ms)).connection
        namesakes = [fetcher for fetcher in fetchers if fetcher.connection.client_id == latest.client_id]
        chosen = [each for each in running if each in namesakes and each.connection.broker == latest.broker]
        chosen = chosen or [each for each in fitting if each.connection is latest]
        if consumer.client_id != latest.client_id:  # the producer of a transaction stands for an unknown consumer
            consumer = latest.owners.get(consumer.group) or Consumer(consumer.group, latest)
        others = (each.connection for each in namesakes if each not in chosen and not each.connection.owners)
        former = {each for each in others if not each.is_open or each.broker != latest.broker}
        predecessors = [each for each in namesakes if each.connection in former]
        progress.adopt(self._ledger.ownership.adopt(consumer, chosen, now_ms), predecessors, move)
        self._ledger.on_followed(progress, consumer)
        return chosen

    def _settle(self, progress: GroupProgress, explaining: list[Hypothesis]) -> None:
        for slot, connections in progress.settle(explaining).items():
            self._ledger.ownership.confirm(slot, connections)

    def on_returned(self, consumer: Consumer, partition: TopicPartition, topic: TopicImage, now_ms: int) -> None:
        """Give a member the connections that it may have opened before it has found its coordinator again."""
        fetchers = [
            fetcher
            for fetcher in self._ledger.reads(topic.topic_id, partition.partition).unproven
            if fetcher.connection.is_open and fetcher.connection.consumer is None
            if fetcher.connection.client_id == consumer.client_id and consumer.group not in fetcher.connection.owners
        ]
        if fetchers and not consumer.is_given_up:
            progress = self._ledger.progress(self._ledger.group(consumer.group), topic.topic_id, partition, topic)
            move = Move(0, topic.partitions[partition.partition].leader_epoch)
            progress.adopt(self._ledger.ownership.adopt(consumer, fetchers, now_ms), [], move)
            self._ledger.on_followed(progress, consumer)


def _is_loosely_owned(connection: ClientConnection) -> bool:
    return connection.may_have_no_group or all(slot.is_weak for slot in connection.slots if connection in slot.matches)
