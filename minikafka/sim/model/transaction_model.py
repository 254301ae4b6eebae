"""The model of transactions: the committed `__transaction_state` and the written markers.

The rules in `transaction_rules` compare brokers with this model.
"""

from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import NamedTuple

from minikafka.core.base.ids import LeaderEpoch, Offset, ProducerId, TopicPartition
from minikafka.core.records.record_parser import decode_records
from minikafka.core.transactions.metadata import TransactionMetadata, TransactionState
from minikafka.core.transactions.transaction_records import TransactionRecord, decode_transaction
from minikafka.sim.model.definitions import PREPARED
lazy from minikafka.core.log.partition_log import PartitionLog


@dataclass
class DecidedTxn:
    """A transaction whose commit or abort is committed in `__transaction_state`.

    Attributes:
        marked: offset and leader epoch of the last marker that a leader has written, by
            partition.
    """

    transactional_id: str
    committed: bool
    partitions: tuple[TopicPartition, ...]
    marked: dict[TopicPartition, tuple[Offset, LeaderEpoch]] = field(default_factory=dict)


class TransactionStep(NamedTuple):
    """One committed record of a transactional id. An unknown or expired id has state None.

    Args:
        asked: a client has requested the commit or abort; always True for other steps.
        idle_ms: time since the previous record of the id, by the clocks of the coordinators.
    """

    transactional_id: str
    before: TransactionMetadata | None
    after: TransactionMetadata | None
    asked: bool
    idle_ms: int = 0


class TransactionModel:
    """All transactional ids.

    Attributes:
        known: the committed state of each id.
        of_producer: the transactional id of a producer id.
        decided: the last commit or abort of a producer id, with the epoch that its markers
            carry.
        asked: requested ends of transactions, as producer id, epoch and True for a commit.
        initialized: committed producer ids and epochs.
        may_have_lost: records were lost, as the settings permit; the rules no longer apply.
    """

    def __init__(self) -> None:
        self.known: dict[str, TransactionMetadata] = {}
        self.of_producer: dict[ProducerId, str] = {}
        self.decided: dict[tuple[ProducerId, int], DecidedTxn] = {}
        self.asked: dict[tuple[ProducerId, int, bool], None] = {}
        self.initialized: dict[tuple[ProducerId, int], None] = {}
        self.may_have_lost = False
        self._ends: dict[int, Offset] = {}
        self._used_ms: dict[str, int] = {}

    def record_possible_state_loss(self, *, may_have_lost: bool) -> None:
        """Stop checking if a partition of `__transaction_state` may have lost records."""
        self.may_have_lost = self.may_have_lost or may_have_lost

    def apply_committed_records(self, log: PartitionLog, end: Offset) -> Iterator[TransactionStep]:
        """Apply the committed records of `log` up to `end`, and yield a step for each."""
        index = log.partition.partition
        start = self._ends.get(index, 0)
        self._ends[index] = max(start, end)
        while start < end and not self.may_have_lost:
            batch = log.read(start, 1, end, at_least_one=True).batches[0]
            start = batch.next_offset
            for record in () if batch.is_control else decode_records(batch):
                decoded = decode_transaction(record.key, record.value)
                if decoded is not None:
                    step = self._apply_record(decoded)
                    now_ms = batch.max_timestamp_ms
                    last_ms = self._used_ms.get(decoded.transactional_id, now_ms)
                    self._used_ms[decoded.transactional_id] = now_ms
                    yield step._replace(idle_ms=now_ms - last_ms)

    def _apply_record(self, record: TransactionRecord) -> TransactionStep:
        transactional_id = record.transactional_id
        after = record.metadata
        before = self.known.get(transactional_id)
        if after is None:
            self.known.pop(transactional_id, None)
            return TransactionStep(transactional_id, before, None, True)
        self.known[transactional_id] = after
        self.of_producer[after.producer_id] = transactional_id
        asked = True
        if after.state in PREPARED:
            committed = after.state is TransactionState.PREPARE_COMMIT
            decided = DecidedTxn(transactional_id, committed, after.topic_partitions)
            self.decided[after.producer_id, after.producer_epoch] = decided
            epoch = after.producer_epoch if before is None else before.producer_epoch
            asked = (after.producer_id, epoch, committed) in self.asked
        elif after.state is TransactionState.EMPTY:
            self.initialized[after.producer_id, after.producer_epoch] = None
        return TransactionStep(transactional_id, before, after, asked)

    def metadata_for_producer(self, producer_id: ProducerId) -> TransactionMetadata | None:
        """Return the committed state of a producer id; None if it has no transactional id."""
        transactional_id = self.of_producer.get(producer_id)
        known = None if transactional_id is None else self.known.get(transactional_id)
        return known if known is not None and known.producer_id == producer_id else None
