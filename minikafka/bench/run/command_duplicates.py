"""Counts the duplicates and the reordered records of a user's commands, which report nothing to the run.

The counts come from the cluster's history of writes (design note 0042). Equal records do not prove a
retry, so a copy counts only if the brokers saw that the write before it was not acknowledged in time.
"""

from collections import Counter, defaultdict
from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import Any, NamedTuple

from minikafka.advice import cures
from minikafka.advice.cure import Setting
from minikafka.bench.clients.events import OTHERS, parse_producer_and_record_number
from minikafka.bench.experiment import Experiment
from minikafka.bench.results import OutcomeCause
from minikafka.bench.run.admin_requests import INITIAL_VALUE
from minikafka.bench.run.command_losses import CommandCount, CommandLosses
from minikafka.bench.run.cure_sentences import spell_for_any_command, write_cures
from minikafka.bench.run.fault_history import FaultHistory
from minikafka.broker.clients.refused_batches import Overtaking, content_of
from minikafka.broker.clients.write import Write
from minikafka.broker.clients.writes import OVERTAKINGS_MAX
from minikafka.cluster.brokers import Brokers
from minikafka.cluster.client.cluster_connections import CLIENT_ID
from minikafka.cluster.duplicates.duplicate_records import index_writes
from minikafka.cluster.duplicates.finder import pair_duplicates
from minikafka.cluster.duplicates.write_index import WriteIndex
from minikafka.cluster.views.partition_state import Record
from minikafka.core.base.errors import KafkaError
from minikafka.core.base.words import format_count
from minikafka.core.records.record_parser import DecodedRecord

_RESENT = {
    "unacknowledged": "a command sent a write again that was stored, but not acknowledged",
    "slow-response": "a command sent a write again whose response was slow",
}
_OVERTAKEN = "a broker refused a batch of a command, and later ones were stored before its retry"
_MUST_DIFFER = (
    "The program's records must differ in their key or value. If they already do, the program has sent these twice."
)


class _Resending(NamedTuple):
    """What the brokers saw of a write that came again.

    Attributes:
        has_moved: the copy has no key, and is in another partition.
    """

    trouble: str
    is_idempotent: bool
    has_acks_all: bool
    has_moved: bool


class CommandDuplicates:
    """The records that the commands of one run have written to the file's topics.

    Args:
        brokers: None unless the cluster runs in this process.
        built_in_ids: the client ids of the run's own producers and consumers.
    """

    def __init__(
        self,
        experiment: Experiment,
        brokers: Brokers | None,
        losses: CommandLosses,
        history: FaultHistory,
        built_in_ids: Collection[str],
    ) -> None:
        self._experiment = experiment
        self._brokers = brokers
        self._losses = losses
        self._history = history
        self._own_ids = {*built_in_ids, CLIENT_ID}

    def count(self) -> dict[str, CommandCount]:
        """Return `duplicated` and `reordered` after the logs have settled; nothing if the file has no command."""
        if not self._experiment.has_commands:
            return {}
        brokers, topics = self._brokers, self._losses.written_topics()
        if brokers is None or not topics:
            return _both_unknown(self._losses.describe_blindness("the writes"))
        try:
            records = {topic: self._records_of_commands(brokers, topic) for topic in topics}
        except KafkaError as error:
            return _both_unknown(f"the run could not read a topic ({error})")
        writes = {topic: index_writes(brokers, topic) for topic in topics}
        copies = [self._count_copies(brokers, topic, records[topic], writes[topic]) for topic in topics]
        doubt = next((each for each in copies if each.doubt), CommandCount([]))
        return {
            "duplicated": doubt._replace(causes=[*each.causes for each in copies]),
            "reordered": self._count_overtaken(brokers, records, writes),
        }

    def _records_of_commands(self, brokers: Brokers, topic: str) -> list[Record]:
        plan = self._experiment.topics[topic]
        return [
            each
            for each in brokers.logs.records(topic)
            if parse_producer_and_record_number(each.offset, each.key, each.headers)[0] == OTHERS
            and not (each.value == INITIAL_VALUE and each.offset * plan.partitions + each.partition < plan.records)
        ]

    def _is_of_command(self, write: Write) -> bool:
        return write.client_id not in self._own_ids

    def _count_copies(
        self, brokers: Brokers, topic: str, records: Sequence[Record], writes: WriteIndex
    ) -> CommandCount:
        resendings = Counter[_Resending]()
        others = forgotten = 0
        for copy, blamed, own in pair_duplicates(records, None, writes):
            if blamed is None:
                forgotten += 1
            # One batch does not repeat itself.
            elif blamed.trouble is None or writes.find(copy.first.partition, copy.first.offset) is own:
                others += 1
            else:
                write = blamed.write
                has_moved = copy.record.key is None and copy.record.partition != copy.first.partition
                resendings[_Resending(blamed.trouble, write.is_idempotent, write.acks == -1, has_moved)] += 1
        causes = [_cause_of_copies(*each) for each in resendings.items()]
        if others:
            doubt = (
                f"{topic} has {format_count(others, 'record')} with the key and the value of an earlier one, "
                "and the brokers saw no reason for a retry"
            )
            # Among records that are equal anyway, one after a troubled write is no evidence of a retry.
            return CommandCount([], doubt, _MUST_DIFFER)
        if forgotten:
            doubt = f"the cluster no longer remembers the writes of some equal records in {topic}"
            return CommandCount([], doubt, "Shorten the load. The program's records must also differ.")
        if self._has_removed_suspects(brokers, topic, records):
            doubt = f"retention or compaction has removed records of {topic} that may have had copies"
            return CommandCount(causes, doubt, "Let the topic keep its records until the run ends.")
        return CommandCount(causes)

    def _has_removed_suspects(self, brokers: Brokers, topic: str, records: Sequence[Record]) -> bool:
        """Return True if the log has dropped a record whose write went wrong, so that its copy looks unique."""
        is_compacted = "compact" in brokers.view.image().topic_config(topic).cleanup_policy
        logs = brokers.logs.of_partitions(topic)
        kept = {(each.partition, each.offset) for each in records} if is_compacted else set()
        for write in brokers.clients.writes.suspects():
            if write.partition.topic == topic and self._is_of_command(write):
                number = write.partition.partition
                if (log := logs[number]) is not None and write.start < log.start:
                    return True
                if is_compacted and any((number, offset) not in kept for offset in range(write.start, write.end)):
                    return True
        return False

    def _count_overtaken(
        self, brokers: Brokers, records: Mapping[str, list[Record]], writes: Mapping[str, WriteIndex]
    ) -> CommandCount:
        overtakings = brokers.clients.writes.overtakings
        own = [each for each in overtakings if each.partition.topic in records and self._is_of_command(each.write)]
        stored: defaultdict[tuple[str, int], list[Record]] = defaultdict(list)
        for topic in dict.fromkeys(each.partition.topic for each in own):
            for record in records[topic]:
                stored[topic, _content_of(record)].append(record)
        causes = [
            _cause_of_overtaking(each)
            for each in own
            if _has_arrived_late(each, stored[each.partition.topic, each.content], writes[each.partition.topic])
        ]
        if len(overtakings) == OVERTAKINGS_MAX:
            doubt = f"the cluster remembers only the last {OVERTAKINGS_MAX} overtaken batches"
            return CommandCount(causes, doubt, is_lower_bound=True)
        unordered = [
            each
            for of_topic in writes.values()
            for each in of_topic.in_order
            if not each.write.is_idempotent and self._is_of_command(each.write)
        ]
        # A connection that ends without a response also drops the requests that wait behind it.
        has_lost_response = any(each.trouble == "unacknowledged" for each in unordered)
        if has_lost_response or (unordered and (causes or self._may_have_dropped_requests())):
            doubt = "a command wrote without idempotence, and the brokers do not see every request that is delayed"
            return CommandCount(causes, doubt, is_lower_bound=True)
        return CommandCount(causes)

    def _may_have_dropped_requests(self) -> bool:
        """Return True if a fault has stopped a broker, or has broken the connections of a client."""
        return any(
            any(isinstance(each, int) for each in effect.stops)
            or any(isinstance(each, str) for each in effect.cuts.endpoints)
            or effect.refuses
            or effect.disconnects
            or effect.drops_idle_after_s is not None
            for effect in (fault.effect for fault in self._history.faults)
        )


def _both_unknown(doubt: str) -> dict[str, CommandCount]:
    return dict.fromkeys(("duplicated", "reordered"), CommandCount([], doubt))


def _content_of(record: Record) -> int:
    return content_of(DecodedRecord(record.offset, record.timestamp_ms, record.key, record.value, record.headers))


def _has_arrived_late(overtaking: Overtaking, copies: Iterable[Record], writes: WriteIndex) -> bool:
    """Return False if the refused records never arrived, or reached another partition before the later ones."""
    arrivals = (writes.find(each.partition, each.offset) for each in copies)
    return any(each is None or each.write.sent_ms >= overtaking.write.sent_ms for each in arrivals)


def _cause_of_copies(resending: _Resending, records: int) -> OutcomeCause:
    """The brokers do not know the library, so the cure has the spelling of each."""
    evidence, advice = [], []
    settings: dict[str, Any] = {}
    if resending.is_idempotent:
        evidence.append("The producer was idempotent.")
    else:
        settings = {"enable.idempotence": "true"} | ({} if resending.has_acks_all else {"acks": "all"})
        spelling = spell_for_any_command(Setting.IDEMPOTENCE)
        advice.append(cures.enable_idempotence(spelling, lacks_acks=not resending.has_acks_all))
    if resending.has_moved:
        evidence.append("The copies have no key and went to another partition, which idempotence does not cover.")
        advice.append(cures.KEYED_RECORDS)
    cure = write_cures(*advice, cures.LEAVE_RETRIES)
    trouble = resending.trouble
    return OutcomeCause("duplicated", trouble, _RESENT[trouble], " ".join(evidence), cure, settings, records=records)


def _cause_of_overtaking(overtaking: Overtaking) -> OutcomeCause:
    event = overtaking.event
    alternative = None if overtaking.write.is_idempotent else cures.IDEMPOTENCE_IN_SOME_CLIENTS
    cure = write_cures(cures.AWAIT_EACH_SEND, alternative)
    evidence = f"The leader of {overtaking.partition} answered {event.error}."
    return OutcomeCause("reordered", "overtaken", _OVERTAKEN, evidence, cure, records=event.count)
