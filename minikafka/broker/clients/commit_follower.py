"""Finds out who has made a commit, and lets it settle which connections are the group's."""

from collections.abc import Callable, Iterator
from typing import NamedTuple

from minikafka.broker.clients.claims import Claim
from minikafka.broker.clients.connections import (
    ClientConnection,
    Consumer,
    Move,
    Reading,
)
from minikafka.broker.clients.group_history import GroupHistory
from minikafka.broker.clients.group_ledger import GroupLedger
from minikafka.broker.clients.group_progress import GroupProgress
from minikafka.broker.clients.handovers import Committer
from minikafka.broker.clients.trail import Trail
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
            for trail in progress.trails if commit.is_members or commit.producer_id is not None else ():
                trail.begin_at(max(trail.known_from, commit.offset))  # its fetches were not seen
        elif commit.consumer.is_lost_in_crowd or (commit.producer_id is not None and group.has_only_lost_consumers):
            progress.commit(commit.offset, commit.producer_id, None, is_retry=False)
            for trail in progress.trails:
                trail.begin_at(max(trail.known_from, commit.offset))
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
        tenure = None if consumer is None else consumer.tenure
        has_partition = (
            consumer is None
            or not consumer.is_assigned
            or bool(self._ledger.claims.claim_of(consumer, commit.partition))
        )
        client_id = commit.client_id if tenure is None else tenure.client_id
        committer = Committer(client_id, commit.member_id, tenure, has_partition)
        progress.note_committer(committer, is_transaction=commit.producer_id is not None)
        # A transaction need not name the member for which it commits.
        for each in [tenure] if tenure or commit.producer_id is None else [trail.tenure for trail in progress.trails]:
            if each is not None:
                each.on_commit(now_ms, is_new=commit.offset != progress.committed)

    def _explain_commit(
        self, progress: GroupProgress, topic_id: TopicId, commit: Commit, move: Move, now_ms: int
    ) -> bool:
        """Find the trails that explain a commit, or else its reason. Return False if a tool has made it."""
        consumer = commit.consumer
        assert consumer is not None
        is_known = commit.is_members or commit.producer_id is not None or bool(consumer.readers)

        def may_commit(reading: Reading) -> bool:
            if commit.producer_id is not None and not commit.is_members:
                return True  # a producer has a client id of its own
            return reading.connection.client_id == consumer.client_id and (is_known or not reading.connection.has_left)

        def find_explaining() -> list[Trail]:
            return [
                each
                for each in progress.trails
                if each.explains(move.offset) and each.reading and may_commit(each.reading)
            ]

        possible = self._ledger.trails_of(progress)
        may_precede_fetch = self._may_precede_fetch(progress, topic_id, move.offset)
        starting = self._explain_commit_of_start(progress, topic_id, consumer, move) if may_precede_fetch else []
        explaining = [each for each in find_explaining() if each in possible]
        is_explained = starting or may_precede_fetch or any(each.is_running for each in explaining)
        if not is_explained:
            may_take_over = commit.is_members and not explaining and not any(each.is_running for each in possible)
            unfollowed = self._unfollowed_readings(commit, topic_id, possible, may_take_over=may_take_over)
            readings = [each for each in unfollowed if may_commit(each)]
            may_be_closed = is_known and not explaining
            adopted = self._adopt(progress, consumer, readings, move, now_ms, may_be_closed=may_be_closed)
            if adopted and not is_known:
                progress.on_adopted(adopted, consumer.connection)
            if adopted:
                possible = progress.possible_trails()
                explaining = [each for each in find_explaining() if each in possible]
        is_running = any(each.is_running and each.reading and may_commit(each.reading) for each in possible)
        if not (is_known or starting or explaining or is_running):
            return False
        # A position in a deleted topic says nothing about the connections that read the new one.
        may_be_former = progress.committed is None and move.offset in (progress.former_positions or ())
        if explaining and move.offset != progress.committed and not (may_precede_fetch or may_be_former):
            self._settle(progress, [each for each in possible if each in explaining or each in starting])
        for trail in (each for each in progress.trails if not each.explains(move.offset) and each not in starting):
            trail.note_unexplained_commit(move, progress.past, self._log_end(commit.partition))
        return True

    def _unfollowed_readings(
        self, commit: Commit, topic_id: TopicId, trails: list[Trail], *, may_take_over: bool
    ) -> list[Reading]:
        """Return the readings that no trail follows, and that may still be those of the client that has committed.

        Args:
            may_take_over: True to include those that seem to belong to another group.
        """
        consumer = commit.consumer
        assert consumer is not None
        unproven = self._ledger.reads(topic_id, commit.partition.partition).unproven
        return [
            reading
            for reading in unproven | dict.fromkeys(consumer.readings_of(commit.partition))
            if reading.topic_id == topic_id
            and not consumer.has_confirmed_rival_of(reading)
            and not any(reading in trail.cursors for trail in trails)
            if not reading.connection.owners
            or any(seat.consumer.group == consumer.group for seat in reading.connection.seats)
            or (_is_loosely_owned(reading.connection) and not commit.is_members)
            or (may_take_over and not reading.connection.is_proven)
        ]

    def _may_precede_fetch(self, progress: GroupProgress, topic_id: TopicId, offset: Offset) -> bool:
        """Return True if a consumer may commit its first position before it fetches, which identifies no connection."""
        claim = progress.asked
        if claim is None or claim.question is None:
            return False
        holders = claim.holders()
        # A later claim shows that the consumer has fetched, and has reconnected since.
        if holders and (progress.claim is not claim or not claim.has_presumed_takers()):
            return False
        return offset == claim.question.offset or any(
            not holders or (each.is_open and claim.partition not in each.partitions)
            for each, _ in self._ends_found(claim, topic_id, offset)
        )

    def _ends_found(self, claim: Claim, topic_id: TopicId, offset: Offset) -> Iterator[tuple[ClientConnection, int]]:
        """Yield the namesakes that have got an offset as the end of the log since a claim, each with the time."""
        for each in self._ledger.reads(topic_id, claim.partition.partition).looking:
            lookup = each.lookups.get((claim.partition, "latest"))
            is_namesake = each.client_id == claim.consumer.client_id
            if is_namesake and lookup is not None and lookup.offset == offset and lookup.at_ms >= claim.at_ms:
                yield each, lookup.at_ms

    def _explain_commit_of_start(
        self, progress: GroupProgress, topic_id: TopicId, consumer: Consumer, move: Move
    ) -> list[Trail]:
        """Return the trails in which a consumer has begun at the end, and commits that before it fetches."""
        claim = progress.asked
        if claim is None or claim.question is None or claim.question.offset is not None:
            return []
        found_ms = max((at_ms for _, at_ms in self._ends_found(claim, topic_id, move.offset)), default=-1)
        if found_ms < 0 or claim.consumer.client_id != consumer.client_id:
            return []
        if not (consumer.member_id or consumer.readers or consumer.commits):
            return []  # a tool that resets a group to the end sends the same requests
        trails = [each for each in progress.trails if each.claim is not claim]
        for trail in trails:
            trail.note_start(move._replace(found_end_ms=found_ms), progress.past)
            trail.drop_pending()
        return trails

    def _adopt(
        self,
        progress: GroupProgress,
        consumer: Consumer,
        readings: list[Reading],
        move: Move,
        now_ms: int,
        *,
        may_be_closed: bool,
    ) -> list[Reading]:
        """Follow and return the readings of a consumer that chooses its own offsets, if any explains its commit."""
        fitting = [each for each in readings if any(start < move.offset <= end for start, end, _ in each.sent())]
        if not (fitting or consumer.member_id) and 0 < move.offset != progress.committed:
            # The consumer has sought to the end of the log. A reader at `latest` would have looked that offset up.
            fitting = [
                each
                for each in readings
                if each.move.offset == each.end == move.offset and not (each.edges or each.connection.owners)
            ]
        running = [each for each in fitting if each.connection.is_open]
        if not (running or (fitting and may_be_closed)):
            return []
        latest = max(running or fitting, key=lambda each: (each.last_fetch_ms, each.began_ms)).connection
        namesakes = [each for each in readings if each.connection.client_id == latest.client_id]
        chosen = [each for each in running if each in namesakes and each.connection.broker == latest.broker]
        chosen = chosen or [each for each in fitting if each.connection is latest]
        if consumer.client_id != latest.client_id:  # the producer of a transaction stands for an unknown consumer
            consumer = latest.owners.get(consumer.group) or Consumer(consumer.group, latest, now_ms)
        others = (each.connection for each in namesakes if each not in chosen and not each.connection.owners)
        former = {each for each in others if not each.is_open or each.broker != latest.broker}
        predecessors = [each for each in namesakes if each.connection in former]
        progress.adopt(self._ledger.ownership.adopt(consumer, chosen, now_ms), predecessors, move)
        self._ledger.on_followed(progress, consumer)
        return chosen

    def _settle(self, progress: GroupProgress, explaining: list[Trail]) -> None:
        for seat, connections in progress.settle(explaining).items():
            self._ledger.ownership.confirm(seat, connections)

    def on_returned(self, consumer: Consumer, partition: TopicPartition, topic: TopicImage, now_ms: int) -> None:
        """Give a member the connections that it may have opened before it has found its coordinator again."""
        readings = [
            each
            for each in self._ledger.reads(topic.topic_id, partition.partition).unproven
            if each.connection.is_open and each.connection.consumer is None
            if each.connection.client_id == consumer.client_id and consumer.group not in each.connection.owners
        ]
        if readings and not consumer.is_lost_in_crowd:
            progress = self._ledger.progress(self._ledger.group(consumer.group), topic.topic_id, partition, topic)
            move = Move(0, topic.partitions[partition.partition].leader_epoch)
            progress.adopt(self._ledger.ownership.adopt(consumer, readings, now_ms), [], move)
            self._ledger.on_followed(progress, consumer)


def _is_loosely_owned(connection: ClientConnection) -> bool:
    return connection.may_have_no_group or all(
        each.is_weak for each in connection.seats if connection in each.occupants
    )
