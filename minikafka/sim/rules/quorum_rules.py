"""Rules of the metadata quorum: K1, K6 to K10, K12 to K17, C8 (docs/maintainers/invariants.md).

K2, K4, K5 and K11 are R1, R3, R2 and R13, which apply to the metadata log as to any other.
"""

import uuid
from collections.abc import Iterator
from typing import Any

from minikafka.core.base.errors import KafkaError
from minikafka.core.base.ids import ZERO_ID, BrokerId, Offset
from minikafka.core.metadata.image import MetadataImage
from minikafka.core.metadata.image_parts import MetadataContent
from minikafka.core.metadata.metadata_records import decode_record
from minikafka.core.quorum.control import voter_sets
from minikafka.core.quorum.roles import Role
from minikafka.core.quorum.snapshots import SnapshotStore, snapshot_payloads
from minikafka.core.quorum.voters import Voter, VoterSet
from minikafka.core.wire.versions import ApiKey
from minikafka.sim.model.definitions import is_majority
from minikafka.sim.rules.invariants import (
    ApplyEvent,
    OpenEvent,
    ReplicaEvent,
    ResponseEvent,
    SnapshotEvent,
    StartEvent,
    register_check,
)


@register_check("K1", "led")
def _check_one_leader_in_an_epoch(replica: ReplicaEvent) -> str | None:
    """Two nodes never lead in one epoch."""
    if not replica.expected.internal:
        return None
    broker, _ = replica.model.quorum_leaders.setdefault(replica.epoch, (replica.broker, replica.log))
    if broker != replica.broker:
        return f"nodes {broker} and {replica.broker} both lead the quorum in epoch {replica.epoch}"
    return None


@register_check("K10", "led")
def _check_no_epoch_is_led_by_two_processes(replica: ReplicaEvent) -> str | None:
    """A restarted node never leads in an epoch that its previous process led (KAFKA-10527)."""
    if not replica.expected.internal:
        return None
    before = replica.model.quorum_leaders.get(replica.epoch)
    if before is not None and before[1] is not replica.log:
        return f"a restarted process of node {replica.broker} leads the quorum in epoch {replica.epoch} again"
    return None


@register_check("K6", "watermark")
def _check_committed_records_are_durable_on_majority(replica: ReplicaEvent) -> str | None:
    """The leader's high watermark passes only records that a majority has on disk.

    The last record below the high watermark is from the leader's own epoch.
    """
    expected = replica.expected
    living = replica.model.brokers.get(replica.broker)
    if not expected.internal or replica.epoch < 0 or living is None:
        return None
    watermark = replica.log.high_watermark
    voters = living.quorum.machine.voter_set
    holders = [voter.voter_id for voter in voters if _durable_end_of_voter(replica, voter) >= watermark]
    if not is_majority(len(holders), voters.ids):
        return (
            f"node {replica.broker} commits metadata below {watermark}, but only {holders} "
            f"of the voters {voters.ids} have it on disk"
        )
    entry = replica.chain.entry_at(watermark - 1)
    if entry is not None and entry.epoch != replica.epoch:
        return (
            f"node {replica.broker} in epoch {replica.epoch} commits offset {watermark - 1} "
            f"of epoch {entry.epoch} before a record of its own epoch"
        )
    return None


def _durable_end_of_voter(replica: ReplicaEvent, voter: Voter) -> Offset:
    """Return the end of a voter's durable metadata; for a replaced disk, its last end."""
    replaced = replica.model.replaced.get(voter.directory_id)
    if replaced is not None:
        return replaced
    chain = replica.expected.chains.get(voter.voter_id)
    return 0 if chain is None else chain.log.durable_end_offset


@register_check("K7", "answered", ApiKey.VOTE)
def _check_one_durable_vote_in_an_epoch(answer: ResponseEvent) -> str | None:
    """A node votes once in an epoch, and stores the vote on its disk before it responds."""
    granted = _granted_vote_request(answer)
    machine = answer.broker.quorum.machine
    known = answer.model.quorum_epochs
    known[machine.node_id] = max(known.get(machine.node_id, 0), machine.epoch)
    if granted is None or granted.pre_vote:
        return None
    voter = machine.node_id
    epoch = granted.replica_epoch
    given = answer.model.votes.setdefault((voter, epoch), granted.replica_id)
    if given != granted.replica_id:
        return f"node {voter} votes for {given} and {granted.replica_id} in epoch {epoch}"
    stored = machine.read_election_state()
    if (stored.epoch, stored.voted_id) != (epoch, granted.replica_id):
        return f"node {voter} votes for {granted.replica_id} in epoch {epoch}, but has stored {stored}"
    return None


@register_check("K8", "answered", ApiKey.VOTE)
def _check_vote_requires_up_to_date_candidate_log(answer: ResponseEvent) -> str | None:
    """A candidate gets a vote only if its log is not behind the voter's."""
    granted = _granted_vote_request(answer)
    if granted is None:
        return None
    machine = answer.broker.quorum.machine
    epoch = granted.last_offset_epoch if granted.last_offset else -1
    candidate_end = epoch, granted.last_offset
    own_end = machine.last_epoch, machine.log.log_end_offset
    if candidate_end < own_end:
        return f"node {machine.node_id} with log end {own_end} votes for a log that ends at {candidate_end}"
    return None


@register_check("K12", "answered", ApiKey.VOTE)
def _check_no_pre_vote_against_a_live_leader(answer: ResponseEvent) -> str | None:
    """A leader, or a follower with a live leader, grants no pre-vote (KIP-996).

    No node stores a pre-vote.
    """
    granted = _granted_vote_request(answer)
    if granted is None or not granted.pre_vote:
        return None
    machine = answer.broker.quorum.machine
    if machine.role is Role.LEADER or (machine.role is Role.FOLLOWER and machine.has_fetched_from_leader):
        return (
            f"node {machine.node_id} grants a pre-vote to {granted.replica_id} while it is "
            f"{machine.role.value} in epoch {machine.epoch}"
        )
    node = machine.node_id
    stored = machine.read_election_state()
    given = answer.model.votes.get((node, stored.epoch))
    if stored.voted_id == granted.replica_id != given:
        return f"node {node} has stored a pre-vote for {granted.replica_id}: {stored}"
    return None


@register_check("K13", "appended")
def _check_voters_change_one_at_a_time(replica: ReplicaEvent) -> str | None:
    """Voters change one at a time, and each change is committed before the next (KIP-853).

    No change comes before a record of the leader's own epoch is committed. The check uses the
    voters and the high watermark from before the append.
    """
    living = replica.model.brokers.get(replica.broker)
    if not replica.expected.internal or living is None:
        return None
    machine = living.quorum.machine
    leadership = machine.leadership
    history = machine.history
    if leadership is None or machine.log is not replica.log:
        return None
    for offset, voters in _appended_voter_sets(replica):
        replica.model.voter_records[offset, machine.epoch] = voters
        committed = replica.log.high_watermark
        if offset - leadership.epoch_start_offset <= 2 and voters == history.latest:
            continue  # the leader writes the unchanged voters with its first record
        votes = len(_identities(history.latest) ^ _identities(voters))
        before = max(history.latest_offset, leadership.epoch_start_offset)
        if votes > 1 or committed <= before:
            return (
                f"node {replica.broker} changes the voters from {history.latest} to {voters} at "
                f"offset {offset}, but the high watermark is {committed}, the last change was "
                f"at offset {history.latest_offset}, and the first record of its epoch is at "
                f"{leadership.epoch_start_offset}"
            )
    return None


def _identities(voters: VoterSet) -> set[tuple[BrokerId, uuid.UUID]]:
    return {(voter.voter_id, voter.directory_id) for voter in voters}


def _appended_voter_sets(replica: ReplicaEvent) -> Iterator[tuple[Offset, VoterSet]]:
    for entry in replica.entries:
        result = replica.log.read(entry.base_offset, 1, entry.next_offset, at_least_one=True)
        for batch in result.batches:
            yield from voter_sets(batch)


@register_check("K17", "watermark")
def _check_node_uses_latest_voter_set_in_log(replica: ReplicaEvent) -> str | None:
    """A node uses the last voters in its log, whether they are committed or not (KIP-853)."""
    living = replica.model.brokers.get(replica.broker)
    records = replica.model.voter_records
    if not replica.expected.internal or living is None:
        return None
    machine = living.quorum.machine
    if machine.log is not replica.log:
        return None
    for offset, epoch in sorted(records, reverse=True):
        entry = replica.chain.entry_at(offset)
        if entry is None or entry.epoch != epoch:
            continue  # the record is not in this node's log, or no longer
        voters = records[offset, epoch]
        if machine.voter_set != voters:
            return (
                f"node {replica.broker} uses the voters {machine.voter_set}, but its log has "
                f"{voters} at offset {offset}"
            )
        return None
    return None


@register_check("K14", "snapshot")
def _check_snapshot_matches_its_records(snapshot_event: SnapshotEvent) -> str | None:
    """A snapshot ends between log start offset and high watermark.

    It contains the state of the committed records below its end.
    """
    snapshot = snapshot_event.snapshot
    log = snapshot_event.broker.quorum.machine.log
    broker = snapshot_event.broker.node_id
    if not log.log_start_offset <= snapshot.end_offset <= log.high_watermark:
        return f"broker {broker} writes {snapshot} of {log}"
    true = snapshot_event.history.after_batch.get(snapshot.end_offset)
    if true is None or true.epoch != snapshot.epoch:
        return f"broker {broker} writes {snapshot}, but no batch of that epoch ends there"
    payloads = snapshot_payloads(snapshot_event.broker.quorum.machine.snapshots.batches(snapshot))
    loaded, _ = MetadataImage.empty(true.static_config).apply(map(decode_record, payloads), snapshot.end_offset)
    if wrong := [name for name in MetadataContent.__struct_fields__ if getattr(loaded, name) != getattr(true, name)]:
        return f"broker {broker} writes {snapshot}, which differs from the state of the records below it in {wrong}"
    return None


@register_check("K14", "watermark")
def _check_log_starts_at_zero_or_snapshot_end(replica: ReplicaEvent) -> str | None:
    """A log that does not start at 0 starts exactly at the end of a snapshot (KAFKA-14618)."""
    living = replica.model.brokers.get(replica.broker)
    if not replica.expected.internal or living is None:
        return None
    machine = living.quorum.machine
    start = replica.log.log_start_offset
    if machine.log is not replica.log or not start:
        return None
    earliest = machine.snapshots.earliest
    if earliest is None or earliest.end_offset != start:
        return f"node {replica.broker}: the metadata log starts at {start}, but the first snapshot is {earliest}"
    return None


@register_check("K14", "opened")
def _check_snapshot_files_are_complete(open_event: OpenEvent) -> str | None:
    """After any crash, a file with the name of a snapshot is a complete snapshot."""
    log = open_event.log
    if not open_event.expected.internal:
        return None
    snapshots = SnapshotStore(log.storage, str(log.partition))
    for snapshot in snapshots.ids:
        try:
            snapshots.batches(snapshot)
        except KafkaError as error:
            return f"node {open_event.broker} has the invalid {snapshot}: {error}"
    if log.log_start_offset and snapshots.latest is None:
        return f"node {open_event.broker} has no snapshot, but its log starts at {log}"
    return None


@register_check("K15", "answered")
def _check_leaders_have_fetches_from_a_majority(answer: ResponseEvent) -> str | None:
    """A leader resigns if no majority has fetched from it for 1.5 fetch timeouts."""
    machine = answer.broker.quorum.machine
    if machine.leadership is None:
        return None
    # Use the last tick: a process that was paused has not run its timer yet.
    ticked_ms = answer.broker.quorum.ticked_ms
    stagger_ms = 10 * (machine.node_id % 5)  # so that the voters do not time out together
    timeout_ms = answer.broker.config.controller_quorum_fetch_timeout_ms + stagger_ms
    since_ms = ticked_ms - timeout_ms * 3 // 2
    fetchers = machine.leadership.fetchers
    voters = machine.voter_set.ids
    in_contact = [voter for voter in voters if voter == machine.node_id or fetchers[voter].fetch_ms >= since_ms]
    if not is_majority(len(in_contact), voters):
        return (
            f"node {answer.broker.node_id} leads at {ticked_ms} ms, but no majority of the "
            f"voters {voters} has fetched since {since_ms} ms"
        )
    return None


@register_check("K16", "answered")
def _check_leader_is_a_voter(answer: ResponseEvent) -> str | None:
    """The leader is a voter, unless its own removal is not committed yet (KIP-853)."""
    machine = answer.broker.quorum.machine
    if machine.leadership is None:
        return None
    disks = machine.directory_id, ZERO_ID  # static voters have no directory id
    if any(voter.voter_id == machine.node_id and voter.directory_id in disks for voter in machine.voter_set):
        return None
    taken = machine.history.latest_offset
    if taken < machine.high_watermark:
        return f"node {machine.node_id} leads, although the removal of its vote at offset {taken} is committed"
    return None


@register_check("K9", "started")
def _check_epochs_survive_restarts(start_event: StartEvent) -> str | None:
    """A node does not restart in a lower epoch than it has reported."""
    machine = start_event.broker.quorum.machine
    known = start_event.model.quorum_epochs.get(machine.node_id, 0)
    if machine.epoch < known and machine.log.last_epoch < known:
        return f"node {machine.node_id} starts in epoch {machine.epoch} after epoch {known}"
    return None


@register_check("K9", "answered", ApiKey.VOTE)
def _check_epochs_never_fall(answer: ResponseEvent) -> str | None:
    """A node's epoch never falls below an epoch that it has reported."""
    machine = answer.broker.quorum.machine
    known = answer.model.quorum_epochs.get(machine.node_id, 0)
    if machine.epoch < known:
        return f"node {machine.node_id} is in epoch {machine.epoch} after epoch {known}"
    return None


@register_check("C8", "applied")
def _check_applied_metadata_is_committed(apply_event: ApplyEvent) -> str | None:
    """Brokers act on committed metadata only."""
    living = apply_event.model.brokers.get(apply_event.broker)
    if living is None:
        return None
    committed = living.quorum.machine.high_watermark
    if apply_event.image.offset > committed:
        return (
            f"broker {apply_event.broker} applies metadata below {apply_event.image.offset}, but "
            f"only records below {committed} are committed"
        )
    return None


def _granted_vote_request(answer: ResponseEvent) -> Any:
    """Return the partition of a granted Vote request; None for any other request."""
    if not answer.response.get("topics"):
        return None
    if not answer.response["topics"][0]["partitions"][0].get("vote_granted"):
        return None
    return answer.request.topics[0].partitions[0]
