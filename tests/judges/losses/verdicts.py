"""Compares the cluster's list of lost records with the truth."""

from collections import Counter, defaultdict

from minikafka import KafkaError
from minikafka.cluster.internals import brokers_of
from minikafka.core.records.record_parser import decode_records
from tests.judges.losses.plans import TOPIC
from tests.judges.losses.producers import SHARED_KEY


class Verdict:
    """The problems and the counts of one run.

    Attributes:
        written: in a simulation, the values that any leader has written at each offset; None for a marker.
        may_lack_content: a real file was damaged, of which the cluster gets no notice.
    """

    def __init__(self, cluster, plan, account):
        self.cluster = cluster
        self.plan = plan
        self.account = account
        self.problems = []
        self.counts = Counter()
        self.written = defaultdict(set)
        self._was_readable = {}
        self._deletable = set()
        self.may_lack_content = False

    def leader_records(self):
        """Return the values in the leader's log by offset, committed or not; None if it cannot be read now."""
        try:
            log = brokers_of(self.cluster).view.leader_log(TOPIC, 0)
            if log is None:
                return None
            # Unlike a consumer, this reads past a hole.
            batches = [batch for segment in log.segments for batch in segment.all_batches() if not batch.is_control]
        except KafkaError:
            return None
        records = (record for batch in batches for record in decode_records(batch))
        return {record.offset: bytes(record.value) for record in records if record.offset >= log.log_start_offset}

    def note_readable_records(self):
        """Note what a consumer could read now, whatever its producer knows."""
        try:
            records = self.cluster.records(TOPIC)
        except KafkaError:
            return
        self._was_readable.update((record.value, record.offset) for record in records)

    def note_deletion(self):
        """Excuse the records that a deletion may remove, including those that arrive while it runs."""
        self._deletable.update(self.account.sent)

    def note_append(self, event):
        if event.log.partition.topic == TOPIC and event.epoch >= 0:
            batch = event.log.last_appended_batch
            for record in decode_records(batch):
                self.written[record.offset].add(None if batch.is_control else bytes(record.value))

    def judge(self, model=None):
        """Compare, unless the cluster says that its answer is not final. Return False in that case."""
        report = brokers_of(self.cluster).losses.report(TOPIC)
        stored = self.leader_records()
        if report.unsettled or stored is None:
            return False
        listed = [(loss.event.reason, record) for loss in report.losses for record in loss.records()]
        unknown = {
            *range(batch.start, batch.end) for loss in report.losses for batch in loss.batches if batch.batch is None
        }
        self.counts = Counter(comparisons=self.counts["comparisons"] + 1)
        self.counts["offsets without content"] = len(unknown)
        readable = self._values_of_read_committed()
        self._check_listed(listed, stored, readable)
        self._check_hidden({record.value for _, record in listed}, unknown, stored, readable)
        self._check_missing({record.value for _, record in listed}, unknown, stored)
        if unknown and not self.may_lack_content:
            self.problems.append(f"the content of the offsets {sorted(unknown)} was not kept")
        if not unknown and self.cluster.lost_records(TOPIC) != [record for _, record in listed]:
            self.problems.append("lost_records differs from the report")
        if listed and not self.cluster.events.filter(kind="loss", topic=TOPIC):
            self.problems.append("no event names the loss")
        if model is not None:
            self._check_with_model(model, listed, unknown, stored)
        return True

    def _values_of_read_committed(self):
        """Return what a consumer gets, by offset; None if a hole stops it."""
        try:
            return {record.offset: record.value for record in self.cluster.records(TOPIC)}
        except KafkaError:
            return None

    def _check_hidden(self, listed, unknown, stored, readable):
        """A consumer must not pass over a committed record that is not listed."""
        if readable is None:
            return
        transactional = [
            (offset, value) for offset, value in stored.items() if self.account.sent[value].transaction is not None
        ]
        last_offset = max(readable, default=-1)
        for offset, value in transactional:
            if offset in readable or self.account.sent[value].transaction != "committed":
                continue
            if value in listed or offset in unknown:
                self.counts["committed, hidden and listed"] += 1
            elif offset < last_offset and value not in readable.values() and value not in self._deletable:
                self.problems.append(f"committed and hidden, but not listed: {value} at offset {offset}")

    def _check_listed(self, listed, stored, readable):
        for reason, record in listed:
            self.counts[f"reason {reason}"] += 1
            sent = self.account.sent.get(record.value)
            if sent is None or (record.key, record.headers) != (sent.key, sent.headers):
                self.problems.append(f"invented: {record}")
            elif stored.get(record.offset) == record.value and sent.transaction in ("committed", "open"):
                if (readable or {}).get(record.offset) == record.value:
                    self.problems.append(f"listed, but a consumer can read it: {record}")
            elif stored.get(record.offset) == record.value and sent.producer not in ("acks=1", "acks=all"):
                self.problems.append(f"listed, but still at its offset: {record}")
            elif stored.get(record.offset) == record.value:
                self._check_copy_at_same_offset(record)
            elif reason == "failover" and sent.producer != "acks=1":
                self.problems.append(f"listed for acks=1, but sent with {sent.producer}: {record}")
            else:
                self.counts[_describe_listed(sent, record, stored)] += 1

    def _check_copy_at_same_offset(self, record):
        """A retry can put a copy at the very offset of the lost record, but in a later epoch."""
        log = brokers_of(self.cluster).view.leader_log(TOPIC, 0)
        report = brokers_of(self.cluster).losses.report(TOPIC)
        epochs = {
            batch.epoch for loss in report.losses for batch in loss.batches if record in batch.records(loss.partition)
        }
        if log.epochs.epoch_of(record.offset) in epochs:
            self.problems.append(f"listed, but still at its offset: {record}")
        else:
            self.counts["surplus: the producer sent a copy"] += 1

    def _check_missing(self, listed, unknown, stored):
        promised = {value: sent.offset for value, sent in self.account.sent.items() if sent.offset is not None}
        present = set(stored.values())
        for value, offset in (*promised.items(), *self._was_readable.items()):
            sent = self.account.sent[value]
            is_excused = (
                value in self._deletable
                or (self.plan.is_compacted and sent.key == SHARED_KEY)
                or sent.transaction in ("open", "aborted")
                # An idempotent retry has stored it again.
                or (sent.producer in ("idempotent", "transactional") and value in present)
            )
            if not (stored.get(offset) == value or value in listed or offset in unknown or is_excused):
                self.problems.append(f"gone, but not listed: {value} at offset {offset}, {sent}")

    def _check_with_model(self, model, listed, unknown, stored):
        """The model has the offsets of the committed batches that were lost, also if they have returned."""
        lost = {*range(start, end) for start, end in model.lost}
        hidden = brokers_of(self.cluster).losses.report(TOPIC).losses
        hidden = [*loss.records() for loss in hidden if loss.event.is_hidden]
        for reason, record in listed:
            is_hidden = record in hidden  # the model knows only batches that have left the log
            if reason not in ("failover", "damaged") and record.offset not in lost and not is_hidden:
                self.problems.append(f"the model has not lost offset {record.offset}: {record}, {reason}")
        # An idempotent retry moves a record to another offset, where it may be lost again.
        present = {*stored.values(), *(record.value for _, record in listed)}
        for offset in sorted(lost - unknown - {record.offset for _, record in listed}):
            if not any(self._may_be_unlisted(value, present) for value in self.written[offset]):
                self.problems.append(f"the model has lost offset {offset}, which is not listed")
        self.counts["offsets that the model has lost"] = len(lost)

    def _may_be_unlisted(self, value, present):
        if value is None or value in present or value in self._deletable:
            return True
        sent = self.account.sent[value]
        return sent.transaction in ("open", "aborted") or (self.plan.is_compacted and sent.key == SHARED_KEY)


def _describe_listed(sent, record, stored):
    """Return why a record is in the list, from its producer's point of view."""
    if sent.transaction == "aborted":
        return "surplus: aborted, but no leader has got the marker yet"
    if sent.offset == record.offset:
        return "acknowledged and gone"
    if sent.producer == "acks=0":
        return "surplus: committed with acks=0"
    if sent.offset is not None or record.value in stored.values():
        return "surplus: the producer sent a copy"
    return "surplus: the producer got an error, or no response yet"
