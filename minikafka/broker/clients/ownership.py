"""Decides which consumer a fetching connection belongs to. A Fetch has only a client id, which many consumers share.

Each fact changes the candidates of some slots. `Ownership` then solves those slots again, and lets each group follow
the fetchers of its matches. Members of different groups get their offsets in turn, so one slot is usually vacant.

The code asserts two invariants: a connection that is not proven has the client id of each consumer that follows it, and
the group of a proven connection never changes.
"""

from typing import Protocol

from minikafka.broker.clients import candidates
from minikafka.broker.clients.candidates import CONNECT_MS
from minikafka.broker.clients.connections import ClientConnection, ConnectionSlot, Consumer, PartitionFetcher
from minikafka.broker.clients.expected_fetch import ExpectedFetch, FetcherStart
from minikafka.broker.clients.expected_fetch_table import HOLD_MS, ExpectedFetchTable
from minikafka.broker.clients.group_progress import GroupProgress
from minikafka.broker.clients.solver import solve

WORK_MAX = 25_000
"""The limit on a connection's partitions times the square of its possible owners, such as 32 groups with 24 partitions.

Each of these groups follows each of their connections in each partition, so this is the work of one reconnection.
"""


class Groups(Protocol):
    """The groups that follow the fetchers of their consumers."""

    def progress_of(self, expected: ExpectedFetch, fetcher: PartitionFetcher) -> GroupProgress | None:
        """Return the entry of an expected fetch's group for a fetcher; None if its topic is deleted."""

    def follow_without_hypothesis(self, slot: ConnectionSlot, fetcher: PartitionFetcher) -> bool:
        """Return True if the group of a slot follows other fetchers that stand for this one."""

    def on_followed(self, progress: GroupProgress, consumer: Consumer) -> None:
        """Note that a group follows a fetcher of a consumer."""

    def give_up(self, consumer: Consumer) -> None:
        """Stop telling the connections of a consumer's group from those of its namesakes."""


class Ownership:
    """Adds the candidates that fetches show, and removes those that later facts contradict."""

    def __init__(self, expected_fetches: ExpectedFetchTable, groups: Groups) -> None:
        self._expected_fetches = expected_fetches
        self._groups = groups

    # --- fetches ---

    def on_new_fetcher(self, fetcher: PartitionFetcher) -> None:
        """Find the owners of a connection that begins to fetch a partition."""
        connection = fetcher.connection
        members = [consumer for consumer in connection.consumers.values() if consumer.is_member]
        if len(members) == 1 and not connection.owners:  # Sarama fetches on its connection to the coordinator
            self.prove(connection, members[0])
        if not (connection.is_proven or (fetcher.is_recreated and connection.owners)):
            fitting = [slot for slot in connection.slots if slot.candidates[connection] and not slot.is_confirmed]
            changed = [each for each in fitting if not candidates.fits(self._expected_fetches, each, fetcher)]
            for slot in changed:
                slot.add(connection, fits=False)
            changed += self._offer(fetcher)
            new_matches = solve(changed, [connection]) if changed else []
            self._give_up_if_crowded(connection)
            self._follow(new_matches)
        for slot in self._slots_of(connection) if len(connection.partitions) > 1 else ():
            if len(slot.consumer.slots) > 1:
                self._merge_slots(slot)
        for slot in self._slots_of(connection):
            self._begin(slot, fetcher)

    def _offer(self, fetcher: PartitionFetcher) -> list[ConnectionSlot]:
        """Make a connection a candidate for the slots of its namesakes."""
        connection = fetcher.connection
        known = {slot.consumer for slot in connection.slots}
        # A member can still begin the fetches that it had prepared before it lost the partition.
        namesakes = self._expected_fetches.of_namesakes(
            fetcher.partition, connection.client_id, fetcher.began_ms - HOLD_MS
        )
        others = [each for each in namesakes if not (each.consumer.is_given_up or each.consumer in known)]
        # While a match that has left stays in a slot, its consumer gets a further slot for each new connection.
        for slot in [*expected.consumer.slots for expected in others]:
            if len(slot.matches) > 1 and any(match.has_left for match in slot.matches):
                self.review(slot)
        return list(candidates.offer(self._expected_fetches, fetcher, others))

    def _give_up_if_crowded(self, connection: ClientConnection) -> None:
        """Give up on all possible owners of a connection if following it for each of them would stall the brokers."""
        if len(connection.owners) == 1 or len(connection.owners) ** 2 * len(connection.fetch_times) <= WORK_MAX:
            return
        for slot in list(connection.slots):
            if connection in slot.matches and not slot.consumer.is_given_up:
                self._groups.give_up(slot.consumer)
            slot.remove(connection)
        connection.note_owners()

    def on_moved(self, fetcher: PartitionFetcher) -> list[str]:
        """Follow a fetcher that has gone to a new offset, and return the groups for which that is a new start."""
        groups = []
        for slot in self._slots_of(fetcher.connection):
            expected = self._expected_fetches.served_by(slot.consumer, fetcher)
            if expected is None:
                continue
            if fetcher in expected.started_fetchers:
                if not (
                    expected.offset_request and expected.awaits_start_of(fetcher) and _starts_again(expected, fetcher)
                ):
                    continue
                at_ms = expected.offset_request.answered_ms
                expected = self._expected_fetches.add(
                    ExpectedFetch(slot.consumer, expected.partition, at_ms, [fetcher], expected.offset_request)
                )
            elif any(expected.started_fetchers[other].slot is not slot for other in expected.possible_fetchers()):
                expected = self._expect_to_go_on(slot.consumer, fetcher)
            elif not _starts_again(expected, fetcher):
                continue
            self._follow_start(expected, slot, fetcher)
            groups.append(expected.group)
        return groups

    def _slots_of(self, connection: ClientConnection) -> list[ConnectionSlot]:
        """Return the slots that a running connection may fill."""
        for slot in [slot for slot in connection.slots if slot.consumer.is_gone]:
            self._exclude(slot, connection)
        return [
            slot
            for slot in connection.slots
            if connection in slot.matches and not (slot.consumer.is_given_up or slot.consumer.is_gone)
        ]

    def _merge_slots(self, slot: ConnectionSlot) -> None:
        """Merge a consumer's slots at one broker, because it has turned out to fetch several partitions on one connection.

        kafka-go opens a connection for each partition, and librdkafka does not (`test_default_client_ids.py`).
        """
        slots = (other for other in slot.consumer.slots if other.broker == slot.broker and not other.is_optional)
        running = sorted((other for other in slots if other.is_open), key=lambda each: not each.is_confirmed)
        for spare in (each for each in running[1:] if not each.is_confirmed):
            kept, moved = running[0], dict(spare.candidates)
            slot.consumer.slots.pop(spare, None)
            for connection, fits in moved.items():
                spare.remove(connection)
                if not (kept.is_confirmed or connection in kept.candidates):
                    kept.add(connection, fits=fits)
            self._solve([kept, spare], list(moved))

    def _begin(self, slot: ConnectionSlot, fetcher: PartitionFetcher) -> None:
        """Let the group of a slot follow a fetcher, unless it does so already."""
        consumer = slot.consumer
        if slot in fetcher.slots or fetcher.connection not in slot.matches or consumer.is_given_up or consumer.is_gone:
            return
        if len(slot.matches) > 1 and self._groups.follow_without_hypothesis(slot, fetcher):
            fetcher.slots[slot] = None
            return
        expected = self._expected_fetches.served_by(consumer, fetcher)
        if expected is None and consumer.is_member and consumer.is_assigned:
            return  # a member drops the records of a partition that it does not have
        if expected is None or expected.is_served_without(slot, fetcher):
            expected = self._expect_to_go_on(consumer, fetcher)
        self._follow_start(expected, slot, fetcher)

    def _expect_to_go_on(self, consumer: Consumer, fetcher: PartitionFetcher) -> ExpectedFetch:
        former = self._expected_fetches.latest_fetchers(consumer.group, fetcher.partition)
        return self._expected_fetches.add(
            ExpectedFetch(consumer, fetcher.partition, fetcher.connection.last_fetch_ms, former)
        )

    def _follow_start(self, expected: ExpectedFetch, slot: ConnectionSlot, fetcher: PartitionFetcher) -> None:
        is_needed = (
            slot.is_optional and expected.offset_request is not None and slot.is_unused and expected.consumer.is_member
        )
        self._add_started_fetcher(expected, slot, fetcher)
        has_no_offset = expected.offset_request is not None and expected.offset_request.offset is None
        if len(fetcher.edges) == 1 and (has_no_offset or fetcher.move.was_refused):
            slot.reset_edges[fetcher.connection] = fetcher.edges[0]
        if (progress := self._groups.progress_of(expected, fetcher)) is not None:
            progress.follow_start(expected, slot, fetcher)
            self._groups.on_followed(progress, expected.consumer)
        if is_needed:  # the connection had begun with a partition that the member had lost (aiokafka: misses 7651)
            slot.require()
            self._solve([slot], [fetcher.connection])

    @staticmethod
    def _add_started_fetcher(expected: ExpectedFetch, slot: ConnectionSlot, fetcher: PartitionFetcher) -> None:
        connection = fetcher.connection
        assert connection.is_proven or connection.client_id == expected.consumer.client_id
        assert not connection.is_proven or list(connection.owners) == [expected.group]
        lookup = None if fetcher.run_origin is None else connection.lookups.get((fetcher.partition, fetcher.run_origin))
        is_early = (
            lookup is not None
            and expected.offset_request is not None
            and lookup.at_ms < expected.offset_request.answered_ms
        )
        expected.started_fetchers[fetcher] = FetcherStart(slot, fetcher.move.offset, fetcher.run_origin, is_early)
        fetcher.slots[slot] = None
        if slot.consumer is not expected.consumer:  # it has reconnected to its coordinator, and looks like a new one
            slot.hand_to(expected.consumer)

    # --- later evidence ---

    def adopt(self, consumer: Consumer, fetchers: list[PartitionFetcher], now_ms: int) -> ExpectedFetch:
        """Give a consumer one of some fetchers, which began before any expected fetch had announced them."""
        connections = [fetcher.connection for fetcher in fetchers]
        own = (slot for connection in connections for slot in connection.slots if slot.consumer.group == consumer.group)
        slot = next(own, None) or ConnectionSlot(consumer, connections[0].broker, now_ms)
        slot.require()
        for connection in connections:
            if slot in connection.slots or not (connection.is_proven or slot.is_confirmed):
                slot.add(connection, fits=True)
        self._solve([slot], connections, adopted=slot)
        expected = self._expected_fetches.add(ExpectedFetch(consumer, fetchers[0].partition, now_ms))
        for fetcher in (fetcher for fetcher in fetchers if fetcher.connection in slot.matches):
            self._add_started_fetcher(expected, slot, fetcher)
        return expected

    def prove(self, connection: ClientConnection, consumer: Consumer) -> None:
        """Bind a connection to a consumer whose member id it has carried."""
        slot = ConnectionSlot(consumer, connection.broker, connection.opened_ms)
        slot.add(connection, fits=True)
        self.confirm(slot, [connection])

    def confirm(self, slot: ConnectionSlot, connections: list[ClientConnection]) -> None:
        """Note that one of these candidates fills a slot."""
        if not connections or (slot.is_confirmed and len(connections) == len(slot.candidates)):
            return
        slot.confirm()
        for connection in connections:
            slot.add(connection, fits=True)
        changed, former = [slot], list(slot.candidates)
        for connection in (candidate for candidate in former if candidate not in connections):
            slot.remove(connection)
        if len(connections) == 1:
            connections[0].prove()
            changed = list(connections[0].slots)
            for other in (each for each in changed if each is not slot):
                other.remove(connections[0])
        self._solve(changed, former)

    def review(self, slot: ConnectionSlot) -> None:
        """Exclude the matches that go on after the consumer has left, and those that have left while it goes on.

        Restarted consumers need both rules (aiokafka: misses 190 and 1322).
        """
        consumer, coordinator = slot.consumer, slot.consumer.connection
        has_left = coordinator.has_left and (consumer.has_left_group or not consumer.member_id)
        for connection in [match for match in slot.matches if match.consumer is None]:
            left_ms = connection.closed_ms + CONNECT_MS
            is_outlived = connection.has_left and any(
                min(coordinator.closed_ms, match.closed_ms, max(match.last_fetch_ms, consumer.last_seen_ms)) > left_ms
                for match in slot.matches
            )
            if is_outlived or (has_left and connection.last_fetch_ms > coordinator.closed_ms + CONNECT_MS):
                self._exclude(slot, connection)

    def _exclude(self, slot: ConnectionSlot, connection: ClientConnection) -> None:
        if connection in slot.candidates and not connection.is_proven:
            slot.remove(connection)
            self._solve([slot], [connection])

    def _solve(
        self, changed: list[ConnectionSlot], connections: list[ClientConnection], adopted: ConnectionSlot | None = None
    ) -> None:
        if changed:
            self._follow([pair for pair in solve(changed, connections) if pair[0] is not adopted])
            self._expected_fetches.changed.notify_watchers()

    def _follow(self, new_matches: list[tuple[ConnectionSlot, ClientConnection]]) -> None:
        for slot, connection in new_matches:
            for fetcher in list(connection.partitions.values()):
                self._begin(slot, fetcher)


def _starts_again(expected: ExpectedFetch, fetcher: PartitionFetcher) -> bool:
    """Return True if a move is the start after an OffsetFetch, and not a later seek of a consumer that has gone on."""
    if expected.offset_request is None:
        return False
    move = fetcher.move
    if move.was_refused:
        return expected.offset_request.offset in (None, move.wanted, move.offset)
    return (
        expected.offset_request.offset in (None, move.offset, fetcher.previous_end)
        or move.found_end_ms >= expected.at_ms
    )
