"""The expected fetches of the running consumers, and which of them has to wait for a namesake.

The expected fetches of a consumer are removed when it disconnects, so a finished group costs later consumers nothing.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping

from minikafka.broker.clients.connections import ClientConnection, Consumer, PartitionFetcher
from minikafka.broker.clients.expected_fetch import ExpectedFetch, OffsetRequest
from minikafka.broker.purgatory import Condition
from minikafka.core.base.ids import TopicPartition

HOLD_MS = 2_000
"""A consumer begins to fetch within this time after it has got its offset, unless it is paused or very slow."""
_SILENCE_MS = 500
"""A consumer that has sent no request for this long after a response is taken for paused, and holds up no namesake."""


class ExpectedFetchTable:
    """Each consumer has at most one expected fetch on a partition.

    Attributes:
        changed: wakes when a consumer may no longer have to wait for a namesake.
    """

    def __init__(self) -> None:
        self.changed = Condition()
        self._expected_fetches: dict[TopicPartition, dict[str, list[ExpectedFetch]]] = {}
        self._by_consumer: dict[Consumer, dict[TopicPartition, ExpectedFetch]] = {}
        self._starting: dict[ExpectedFetch, None] = {}

    def on_assigned(self, consumer: Consumer, partitions: Iterable[TopicPartition], now_ms: int) -> None:
        """Replace the expected fetches of a member, and those of the partitions' former owners."""
        assigned = {each: self._renewed(consumer, each, now_ms) for each in partitions}
        formers = [*self._of_group(consumer.group, each) for each in assigned]
        for former in (*formers, *self._by_consumer.get(consumer, {}).values()):
            former.revoke(now_ms)
        for expected in assigned.values():
            expected.reinstate()
            if self.current(consumer, expected.partition) is not expected:
                self.add(expected)
        consumer.set_assigned(is_assigned=True)
        self.changed.notify_watchers()

    def _renewed(self, consumer: Consumer, partition: TopicPartition, now_ms: int) -> ExpectedFetch:
        """Keep an expected fetch whose consumer is about to fetch, because it asks no more after an incremental rebalance."""
        expected = self.current(consumer, partition)
        if expected is None or expected.offset_request is None or expected.started_fetchers or expected.is_served():
            return ExpectedFetch(consumer, partition, now_ms, self.latest_fetchers(consumer.group, partition))
        expected.keep_over_rebalance()
        return expected

    def on_asked(
        self, asker: Consumer, at: TopicPartition, request: OffsetRequest, *, is_tool: bool
    ) -> ExpectedFetch | None:
        """Return the expected fetch that an OffsetFetch makes or confirms; None if the client only looks at the offset.

        Args:
            is_tool: True if the group has members, and the client is not known as one.
        """
        expected = self._of_member(asker.group, at) or self.current(asker, at)
        if expected is None:
            if is_tool or asker.is_assigned:
                return None
            expected = self.add(ExpectedFetch(asker, at, request.answered_ms, self.latest_fetchers(asker.group, at)))
        elif not self._may_ask_for(expected, asker.connection):
            return None
        elif expected.offset_request is not None and not expected.is_kept:
            if not expected.started_fetchers:
                expected.on_asked(expected.offset_request._replace(offset=request.offset), is_new_evidence=False)
            return None
        elif expected.has_presumed_fetchers():
            expected.on_asked(request, is_new_evidence=False)  # for its real connection, if the presumption is wrong
            return expected
        elif expected.started_fetchers:  # a fetch from its former position was still under way
            expected = self.add(ExpectedFetch(expected.consumer, at, request.answered_ms, expected.latest_fetchers()))
        expected.on_asked(request)
        self._starting.pop(expected, None)
        self._starting[expected] = None
        return expected

    def withdraw(self, consumer: Consumer) -> None:
        """Remove the expected fetches of a consumer."""
        for expected in list(self._by_consumer.get(consumer, {}).values()):
            self._remove(expected)
        consumer.set_assigned(is_assigned=False)
        self.changed.notify_watchers()

    def current(self, consumer: Consumer, partition: TopicPartition) -> ExpectedFetch | None:
        """Return the current expected fetch of a consumer on a partition."""
        expected = self.latest(consumer, partition)
        return None if expected is None or expected.is_revoked else expected

    def latest(self, consumer: Consumer, partition: TopicPartition) -> ExpectedFetch | None:
        """Return the current expected fetch of a consumer on a partition, or the one that it has lost."""
        return self._by_consumer.get(consumer, {}).get(partition)

    def add(self, expected: ExpectedFetch) -> ExpectedFetch:
        """Add and return an expected fetch, in place of its consumer's former one."""
        if (former := self.latest(expected.consumer, expected.partition)) is not None:
            self._remove(former)
        self._expected_fetches.setdefault(expected.partition, {}).setdefault(expected.group, []).append(expected)
        self._by_consumer.setdefault(expected.consumer, {})[expected.partition] = expected
        return expected

    def _remove(self, expected: ExpectedFetch) -> None:
        self._starting.pop(expected, None)
        groups, own = self._expected_fetches[expected.partition], self._by_consumer[expected.consumer]
        groups[expected.group].remove(expected)
        del own[expected.partition]
        if not own:
            del self._by_consumer[expected.consumer]
        if not groups[expected.group]:
            del groups[expected.group]
        if not groups:
            del self._expected_fetches[expected.partition]

    def _of_group(self, group: str, partition: TopicPartition) -> list[ExpectedFetch]:
        return [each for each in self._expected_fetches.get(partition, {}).get(group, ()) if not each.is_revoked]

    def _of_member(self, group: str, partition: TopicPartition) -> ExpectedFetch | None:
        return next(
            (
                expected
                for expected in self._of_group(group, partition)
                if expected.consumer.is_assigned and expected.consumer.is_member
            ),
            None,
        )

    def latest_fetchers(self, group: str, partition: TopicPartition) -> list[PartitionFetcher]:
        """Return the fetchers that have served a group last."""
        return [*expected.latest_fetchers() for expected in self._of_group(group, partition)[-1:]]

    @staticmethod
    def _may_ask_for(expected: ExpectedFetch, connection: ClientConnection) -> bool:
        """franz-go asks on a connection that has not carried its member id yet, so only other members are known."""
        asker = connection.consumers.get(expected.group)
        is_other_member = asker is not None and asker is not expected.consumer and asker.is_member
        return connection.client_id == expected.consumer.client_id and not is_other_member

    # --- one start after the other ---

    def about_to_start(
        self, group: str, connection: ClientConnection, partitions: Iterable[TopicPartition]
    ) -> list[ExpectedFetch]:
        """Return the expected fetches of a member that an OffsetFetch on this connection is going to confirm."""
        expected_fetches = filter(None, (self._of_member(group, each) for each in partitions))
        return [
            expected
            for expected in expected_fetches
            if (expected.offset_request is None or expected.is_kept)
            and not expected.started_fetchers
            and self._may_ask_for(expected, connection)
        ]

    def namesake_starts_until_ms(
        self, consumer: Consumer, leaders: Mapping[TopicPartition, int], now_ms: int, busy_ms: Callable[[], int]
    ) -> int:
        """Return until when a member of another group with this client id is expected to connect; 0 if none is.

        Args:
            busy_ms: returns when a client with this id has last prepared a first fetch.
        """
        for expected in reversed(self._recent_starts(now_ms)):
            if (
                expected.partition in leaders
                and expected.group != consumer.group
                and expected.consumer.client_id == consumer.client_id
                and expected.consumer.is_member
                and not expected.is_revoked
                and not expected.is_served()
                and not expected.has_connection_to(leaders[expected.partition])
            ):
                since_ms = expected.at_ms if now_ms < expected.at_ms + _SILENCE_MS else busy_ms()
                return min(expected.at_ms + HOLD_MS, since_ms + _SILENCE_MS)
        return 0

    def may_have_to_wait(self, consumer: Consumer, now_ms: int) -> bool:
        """Return True if a member has yet to ask for the offset of a partition on which a namesake is starting."""
        return any(
            expected.group != consumer.group
            and expected.consumer.client_id == consumer.client_id
            and (own := self.current(consumer, expected.partition)) is not None
            and own.offset_request is None
            and not own.former
            and not (expected.is_revoked or expected.is_served())
            for expected in self._recent_starts(now_ms)
        )

    def _recent_starts(self, now_ms: int) -> dict[ExpectedFetch, None]:
        while self._starting and (oldest := next(iter(self._starting))).at_ms + HOLD_MS <= now_ms:
            del self._starting[oldest]
        return self._starting

    # --- the expected fetches that concern a connection ---

    def of_namesakes(self, partition: TopicPartition, client_id: str, since_ms: int) -> list[ExpectedFetch]:
        """Return the expected fetches on a partition that the consumers with a client id have had after some time."""
        expected_fetches = (each for own in self._expected_fetches.get(partition, {}).values() for each in own)
        return [
            expected
            for expected in expected_fetches
            if expected.consumer.client_id == client_id and since_ms < expected.revoked_ms
        ]

    def served_by(self, owner: Consumer, fetcher: PartitionFetcher) -> ExpectedFetch | None:
        """Return the latest expected fetch that a fetcher may serve for one of its owners."""
        expected_fetches = self._of_group(owner.group, fetcher.partition)
        successors = [
            expected
            for expected in expected_fetches
            if expected.consumer.client_id == owner.client_id and expected.may_continue(fetcher, owner)
        ]
        return max(successors, key=lambda each: each.at_ms, default=None)

    def resets_in_place(
        self, connection: ClientConnection, partition: TopicPartition, now_ms: int
    ) -> Iterator[tuple[ExpectedFetch, PartitionFetcher]]:
        """Yield the expected fetches, with their fetchers, of the running consumers that may have looked up a log's end."""
        if partition in connection.partitions:
            fetcher = connection.partitions[partition]
            found = [
                (self.served_by(slot.consumer, fetcher), fetcher)
                for slot in connection.slots
                if connection in slot.matches
            ]
        elif connection.fetch_times:
            return
        else:  # kafkajs and franz-go look offsets up on another connection
            recent = (
                expected
                for expected in self._recent_starts(now_ms)
                if expected.former and expected.partition == partition and not expected.is_revoked
            )
            found = [
                (expected, fetcher)
                for expected in recent
                for fetcher in expected.consumer.fetchers_of(partition)
                if not fetcher.connection.lookups
            ]
        for expected, fetcher in found:
            is_namesake = fetcher.connection.client_id == connection.client_id
            if (
                expected is not None
                and expected.awaits_start_of(fetcher)
                and is_namesake
                and fetcher.connection.is_open
            ):
                yield expected, fetcher
