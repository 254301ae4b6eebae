"""The history of a trial under faults agrees with the metadata log and with the partitions' logs."""

import gc
from collections import defaultdict

import pytest

from minikafka.cluster.internals import brokers_of
from minikafka.core.base.events import IsrChanged, LeaderChanged, LogTruncated, PartitionAdded
from minikafka.core.metadata.metadata_records import PartitionChanged, PartitionCreated, TopicCreated, decode_record
from minikafka.core.quorum.batches import committed_batches
from tests.trials.profiles import PROFILES
from tests.trials.trial import Trial, run_trial

pytest.importorskip("aiokafka")

# A killed host neither closes its clients nor finishes its coroutines.
pytestmark = pytest.mark.filterwarnings("ignore::ResourceWarning", "ignore:coroutine .* was never awaited")


@pytest.fixture(autouse=True)
def _collect_killed_hosts():
    """Let their warnings come while this test's filters apply, not during a later test."""
    yield
    gc.collect()


class Comparison:
    """Follows the logs of a simulation without the help of its history."""

    def __init__(self, simulation):
        self.cluster = simulation.cluster
        self.states = defaultdict(list)  # leader, epoch and ISR after each batch, by topic id and partition
        self.committed = defaultdict(set)  # offset and leader epoch, by topic id and partition
        self._offset = 0
        self._names = {}
        self._read_metadata(max((node.broker for node in self._nodes()), key=lambda broker: broker.image.offset))
        simulation.invariants.add_check("events", "applied", self._on_metadata_applied)
        simulation.invariants.add_check("events", "watermark", self._on_high_watermark)

    def _nodes(self):
        return brokers_of(self.cluster).nodes.values()

    def _on_metadata_applied(self, event):
        # A trial can restart the broker in this very step; the next broker then has these batches.
        broker = event.model.brokers[event.broker]
        if broker.image.offset > self._offset:
            self._read_metadata(broker)

    def _read_metadata(self, broker):
        end = broker.image.offset
        for batch in committed_batches(broker.quorum.machine.log, self._offset, end):
            changed = {}
            for record in map(decode_record, batch.payloads):
                if isinstance(record, TopicCreated):
                    self._names[str(record.topic_id)] = record.topic
                elif isinstance(record, PartitionCreated | PartitionChanged):
                    leader = None if record.leader < 0 else record.leader
                    changed[str(record.topic_id), record.partition] = (leader, record.leader_epoch, sorted(record.isr))
            append_changes(self.states, changed)
        self._offset = end

    def _on_high_watermark(self, event):
        log = event.log
        offsets = range(max(event.before, log.log_start_offset), log.high_watermark)
        if event.is_current_leader and str(log.topic_id) in self._names:
            self.committed[log.topic_id, log.partition].update((o, log.epochs.epoch_of(o)) for o in offsets)

    def lost_offsets(self):
        """Yield each committed offset that the final leader lacks, or has from another epoch."""
        view = brokers_of(self.cluster).view
        for (topic_id, partition), records in self.committed.items():
            log = view.leader_log(*partition) if topic_id in view.image().topic_names else None
            for offset, epoch in records if log is not None else ():
                if offset >= log.log_start_offset and not is_kept(log, offset, epoch):
                    yield partition, offset


def is_kept(log, offset, epoch):
    """Return True if the log has the record of this epoch, or compaction has removed it."""
    if offset >= log.log_end_offset:
        return False
    if log.epochs.epoch_of(offset) == epoch:
        return True
    # A follower that copies a compacted log begins an epoch at the first batch that is left of it.
    batches = (batch for segment in log.segments for batch in segment.batches_from(segment.base_offset))
    is_in_gap = not any(batch.base_offset <= offset <= batch.last_offset for batch in batches)
    return is_in_gap and offset < log.compaction_gaps_below and log.epochs.epoch_of(offset) < epoch


def append_changes(states, changed):
    for partition, state in changed.items():
        if states[partition][-1:] != [state]:
            states[partition].append(state)


def replay(events):
    """Return the states of each partition that the events alone lead to."""
    states = defaultdict(list)
    topic_ids = {}
    for position, event in enumerate(events):
        if event.kind == "topic_created":
            topic_ids[event.topic] = event.topic_id
        if not isinstance(event, PartitionAdded | IsrChanged | LeaderChanged):
            continue
        key = (topic_ids[event.topic], event.partition)
        if isinstance(event, IsrChanged):
            leader, epoch, isr = states[key][-1]
            assert list(event.previous) == isr, event
            following = events[position + 1] if position + 1 < len(events) else None
            if isinstance(following, LeaderChanged) and is_same_change(event, following):
                continue
            append_changes(states, {key: (leader, epoch, list(event.isr))})
        else:
            assert isinstance(event, PartitionAdded) or event.previous == states[key][-1][0], event
            append_changes(states, {key: (event.leader, event.leader_epoch, list(event.isr))})
    return states


def is_same_change(isr_change, election):
    fields = ("time_ms", "topic", "partition", "isr", "leader")
    return all(getattr(isr_change, name) == getattr(election, name) for name in fields)


def explains_loss(event, partition, offset):
    if (event.topic, event.partition) != partition:
        return False
    return isinstance(event, LogTruncated) and 0 <= offset - event.start_offset < event.committed_count


def run_and_compare(seed, profile, monkeypatch):
    """Return the numbers of states, of lost records, and of those that only an election explains."""
    run = Trial.run
    found = []

    async def run_with_comparison(trial, *arguments, **named):
        comparison = Comparison(trial._simulation)
        await run(trial, *arguments, **named)
        events = comparison.cluster.events
        found.append((comparison.states, list(comparison.lost_offsets()), list(events), events.dropped))

    monkeypatch.setattr(Trial, "run", run_with_comparison)
    report = run_trial(seed, profile=profile, seconds=30.0)
    assert found, report
    ((states, lost, events, dropped),) = found
    assert not dropped
    assert replay(events) == states
    # A replica that never returns truncates nothing, so the election is the only event.
    others = [
        (partition, offset)
        for partition, offset in lost
        if not any(explains_loss(e, partition, offset) for e in events)
    ]
    unclean = {
        (event.topic, event.partition) for event in events if (event.kind, event.reason) == ("leader", "unclean")
    }
    assert [(partition, offset) for partition, offset in others if partition not in unclean] == []
    return sum(map(len, states.values())), len(lost), len(others)


@pytest.mark.long
@pytest.mark.parametrize(("seed", "profile"), [(1, "default"), (7, "kafka")])
def test_events_give_the_committed_leaders_and_isrs_and_explain_each_loss(seed, profile, monkeypatch):
    run_and_compare(seed, profile, monkeypatch)


@pytest.mark.nightly
@pytest.mark.parametrize("seed", range(200))
def test_events_match_committed_leaders_isrs_and_lost_offsets_in_every_profile(seed, monkeypatch):
    profile = sorted(PROFILES)[seed % len(PROFILES)]
    print(profile, *run_and_compare(seed, profile, monkeypatch))
