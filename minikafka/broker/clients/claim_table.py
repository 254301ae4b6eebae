"""The claims of the running consumers, and which of them has to wait for a namesake.

The claims of a consumer are removed when it disconnects, so a finished group costs later consumers nothing.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping

from minikafka.broker.clients.claims import Claim, Question
from minikafka.broker.clients.connections import ClientConnection, Consumer, Reading
from minikafka.broker.purgatory import Condition
from minikafka.core.base.ids import TopicPartition

HOLD_MS = 2_000
"""A consumer begins to fetch within this time after it has got its offset, unless it is paused or very slow."""
_SILENCE_MS = 500
"""A consumer that has sent no request for this long after a response is taken for paused, and holds up no namesake."""


class ClaimTable:
    """Each consumer has at most one claim on a partition.

    Attributes:
        changed: wakes when a consumer may no longer have to wait for a namesake.
    """

    def __init__(self) -> None:
        self.changed = Condition()
        self._claims: dict[TopicPartition, dict[str, list[Claim]]] = {}
        self._claims_of: dict[Consumer, dict[TopicPartition, Claim]] = {}
        self._starting: dict[Claim, None] = {}

    def on_assigned(self, consumer: Consumer, partitions: Iterable[TopicPartition], now_ms: int) -> None:
        """Replace the claims of a member, and those of the partitions' former owners."""
        assigned = {each: self._renewed_claim(consumer, each, now_ms) for each in partitions}
        formers = [*self._of_group(consumer.group, each) for each in assigned]
        for former in (*formers, *self._claims_of.get(consumer, {}).values()):
            former.revoke(now_ms)
        for claim in assigned.values():
            claim.reinstate()
            if self.claim_of(consumer, claim.partition) is not claim:
                self.add(claim)
        consumer.set_assigned(is_assigned=True)
        self.changed.notify_watchers()

    def _renewed_claim(self, consumer: Consumer, partition: TopicPartition, now_ms: int) -> Claim:
        """Keep a claim whose consumer is about to fetch, because it asks no more after an incremental rebalance."""
        claim = self.claim_of(consumer, partition)
        if claim is None or claim.question is None or claim.takers or claim.is_served():
            return Claim(consumer, partition, now_ms, self.latest_readings(consumer.group, partition))
        claim.keep_over_rebalance()
        return claim

    def on_asked(self, asker: Consumer, at: TopicPartition, question: Question, *, is_tool: bool) -> Claim | None:
        """Return the claim that an OffsetFetch makes or confirms; None if the client only looks at the offset.

        Args:
            is_tool: True if the group has members, and the client is not known as one.
        """
        claim = self._member_claim(asker.group, at) or self.claim_of(asker, at)
        if claim is None:
            if is_tool or asker.is_assigned:
                return None
            claim = self.add(Claim(asker, at, question.answered_ms, self.latest_readings(asker.group, at)))
        elif not self._may_ask_for(claim, asker.connection):
            return None
        elif claim.question is not None and not claim.is_kept:
            if not claim.takers:
                claim.on_asked(claim.question._replace(offset=question.offset), is_new_evidence=False)
            return None
        elif claim.has_presumed_takers():
            claim.on_asked(question, is_new_evidence=False)  # for its real connection, if the presumption is wrong
            return claim
        elif claim.takers:  # a fetch from its former position was still under way
            claim = self.add(Claim(claim.consumer, at, question.answered_ms, claim.latest_readings()))
        claim.on_asked(question)
        self._starting.pop(claim, None)
        self._starting[claim] = None
        return claim

    def withdraw(self, consumer: Consumer) -> None:
        """Remove the claims of a consumer."""
        for claim in list(self._claims_of.get(consumer, {}).values()):
            self._remove(claim)
        consumer.set_assigned(is_assigned=False)
        self.changed.notify_watchers()

    def claim_of(self, consumer: Consumer, partition: TopicPartition) -> Claim | None:
        """Return the current claim of a consumer on a partition."""
        claim = self.last_claim_of(consumer, partition)
        return None if claim is None or claim.is_revoked else claim

    def last_claim_of(self, consumer: Consumer, partition: TopicPartition) -> Claim | None:
        """Return the current claim of a consumer on a partition, or the one that it has lost."""
        return self._claims_of.get(consumer, {}).get(partition)

    def add(self, claim: Claim) -> Claim:
        """Add and return a claim, in place of its consumer's former one."""
        if (former := self.last_claim_of(claim.consumer, claim.partition)) is not None:
            self._remove(former)
        self._claims.setdefault(claim.partition, {}).setdefault(claim.group, []).append(claim)
        self._claims_of.setdefault(claim.consumer, {})[claim.partition] = claim
        return claim

    def _remove(self, claim: Claim) -> None:
        self._starting.pop(claim, None)
        groups, own = self._claims[claim.partition], self._claims_of[claim.consumer]
        groups[claim.group].remove(claim)
        del own[claim.partition]
        if not own:
            del self._claims_of[claim.consumer]
        if not groups[claim.group]:
            del groups[claim.group]
        if not groups:
            del self._claims[claim.partition]

    def _of_group(self, group: str, partition: TopicPartition) -> list[Claim]:
        return [each for each in self._claims.get(partition, {}).get(group, ()) if not each.is_revoked]

    def _member_claim(self, group: str, partition: TopicPartition) -> Claim | None:
        return next(
            (
                each
                for each in self._of_group(group, partition)
                if each.consumer.is_assigned and each.consumer.is_member
            ),
            None,
        )

    def latest_readings(self, group: str, partition: TopicPartition) -> list[Reading]:
        """Return the readings that have served a group last."""
        return [*claim.latest_readings() for claim in self._of_group(group, partition)[-1:]]

    @staticmethod
    def _may_ask_for(claim: Claim, connection: ClientConnection) -> bool:
        """franz-go asks on a connection that has not carried its member id yet, so only other members are known."""
        asker = connection.consumers.get(claim.group)
        is_other_member = asker is not None and asker is not claim.consumer and asker.is_member
        return connection.client_id == claim.consumer.client_id and not is_other_member

    # --- one start after the other ---

    def claims_about_to_start(
        self, group: str, connection: ClientConnection, partitions: Iterable[TopicPartition]
    ) -> list[Claim]:
        """Return the claims of a member that an OffsetFetch on this connection is going to confirm."""
        claims = filter(None, (self._member_claim(group, each) for each in partitions))
        return [
            each
            for each in claims
            if (each.question is None or each.is_kept) and not each.takers and self._may_ask_for(each, connection)
        ]

    def namesake_starts_until_ms(
        self, consumer: Consumer, leaders: Mapping[TopicPartition, int], now_ms: int, busy_ms: Callable[[], int]
    ) -> int:
        """Return until when a member of another group with this client id is expected to connect; 0 if none is.

        Args:
            busy_ms: returns when a client with this id has last prepared a first fetch.
        """
        for claim in reversed(self._recent_starts(now_ms)):
            if (
                claim.partition in leaders
                and claim.group != consumer.group
                and claim.consumer.client_id == consumer.client_id
                and claim.consumer.is_member
                and not claim.is_revoked
                and not claim.is_served()
                and not claim.has_connection_to(leaders[claim.partition])
            ):
                since_ms = claim.at_ms if now_ms < claim.at_ms + _SILENCE_MS else busy_ms()
                return min(claim.at_ms + HOLD_MS, since_ms + _SILENCE_MS)
        return 0

    def may_have_to_wait(self, consumer: Consumer, now_ms: int) -> bool:
        """Return True if a member has yet to ask for the offset of a partition on which a namesake is starting."""
        return any(
            claim.group != consumer.group
            and claim.consumer.client_id == consumer.client_id
            and (own := self.claim_of(consumer, claim.partition)) is not None
            and own.question is None
            and not own.former
            and not (claim.is_revoked or claim.is_served())
            for claim in self._recent_starts(now_ms)
        )

    def _recent_starts(self, now_ms: int) -> dict[Claim, None]:
        while self._starting and (oldest := next(iter(self._starting))).at_ms + HOLD_MS <= now_ms:
            del self._starting[oldest]
        return self._starting

    # --- the claims that concern a connection ---

    def namesake_claims(self, partition: TopicPartition, client_id: str, since_ms: int) -> list[Claim]:
        """Return the claims on a partition that the consumers with a client id have had after some time."""
        claims = (each for own in self._claims.get(partition, {}).values() for each in own)
        return [each for each in claims if each.consumer.client_id == client_id and since_ms < each.revoked_ms]

    def claim_for(self, owner: Consumer, reading: Reading) -> Claim | None:
        """Return the latest claim that a reading may serve for one of its owners."""
        claims = self._of_group(owner.group, reading.partition)
        successors = [
            each for each in claims if each.consumer.client_id == owner.client_id and each.may_continue(reading, owner)
        ]
        return max(successors, key=lambda each: each.at_ms, default=None)

    def claims_that_reset_in_place(
        self, connection: ClientConnection, partition: TopicPartition, now_ms: int
    ) -> Iterator[tuple[Claim, Reading]]:
        """Yield the claims, with their readings, of the running consumers that may have looked up a log's end."""
        if partition in connection.partitions:
            reading = connection.partitions[partition]
            found = [
                (self.claim_for(each.consumer, reading), reading)
                for each in connection.seats
                if connection in each.occupants
            ]
        elif connection.fetch_times:
            return
        else:  # kafkajs and franz-go look offsets up on another connection
            recent = (
                each
                for each in self._recent_starts(now_ms)
                if each.former and each.partition == partition and not each.is_revoked
            )
            found = [
                (claim, each)
                for claim in recent
                for each in claim.consumer.readings_of(partition)
                if not each.connection.lookups
            ]
        for claim, reading in found:
            is_namesake = reading.connection.client_id == connection.client_id
            if claim is not None and claim.awaits_start_of(reading) and is_namesake and reading.connection.is_open:
                yield claim, reading
