"""Checks whether the voters of the metadata quorum may change, and computes the new ones.

Pure. Counterparts: org.apache.kafka.raft.internals.AddVoterHandler, RemoveVoterHandler,
UpdateVoterHandler. KIP-853; Ongaro's thesis, 4.1, and its later correction
(own-epoch-before-voter-change).

Rules of this file
    one-voter-at-a-time: One change adds or removes one voter, so that each old majority and
        each new one share a voter.
    one-voter-change-pending: The voters cannot change while another change is not committed.
    own-epoch-before-voter-change: The voters cannot change before the leader has committed a
        record of its own epoch.
"""

import uuid

from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import BrokerId, Offset
from minikafka.core.quorum.voters import Voter, VoterHistory, VoterSet


def check_voter_change_allowed(
    history: VoterHistory, voters: VoterSet, high_watermark: Offset, epoch_start_offset: Offset
) -> None:
    """Raise KafkaError if a leader must not change the voters to `voters` now.

    Args:
        high_watermark: the high watermark of the leader, exclusive.
        epoch_start_offset: the offset of the first record in the leader's epoch.

    Raises:
        KafkaError: UNSUPPORTED_VERSION if the voters are fixed; REQUEST_TIMED_OUT if it is too
            early, so that the client retries; INVALID_REQUEST if `voters` is empty or differs
            by more than one voter.
    """
    check_ready_for_voter_change(history, high_watermark, epoch_start_offset)
    if not len(voters):
        raise KafkaError(ErrorCode.INVALID_REQUEST, "the quorum needs at least one voter")
    if history.latest.count_differing_voters(voters) > 1:
        raise KafkaError(ErrorCode.INVALID_REQUEST, "only one voter can change at a time")


def check_ready_for_voter_change(
    history: VoterHistory, high_watermark: Offset, epoch_start_offset: Offset, change: str = "changing"
) -> None:
    """Raise the KafkaError of `check_voter_change_allowed` if no change of voters is possible now.

    Args:
        change: "adding" or "removing", for Kafka's message.
    """
    # Until then, an earlier leader's uncommitted change could still win an election. Two
    # changes of the same voters can have majorities that do not overlap.
    if high_watermark <= epoch_start_offset:
        raise KafkaError(ErrorCode.REQUEST_TIMED_OUT, "The leader has not committed anything of its epoch.")
    if history.latest.is_static:
        raise KafkaError(
            ErrorCode.UNSUPPORTED_VERSION,
            f"Cluster doesn't support {change} voter because the kraft.version feature is 0",
        )
    if high_watermark <= history.latest_offset:
        raise KafkaError(ErrorCode.REQUEST_TIMED_OUT, "The last change of voters is not committed yet.")


def check_can_add_voter(voters: VoterSet, voter: Voter) -> None:
    """Raise KafkaError DUPLICATE_VOTER if the id of `voter` is taken."""
    if voters.get(voter.voter_id) is not None:
        raise KafkaError(ErrorCode.DUPLICATE_VOTER, f"The voter id {voter.voter_id} is in the voters already.")


def add_voter(voters: VoterSet, voter: Voter) -> VoterSet:
    """Return the voters with a new one; raise KafkaError DUPLICATE_VOTER if its id is taken."""
    check_can_add_voter(voters, voter)
    return voters.with_voter(voter)


def remove_voter(voters: VoterSet, voter_id: BrokerId, directory_id: uuid.UUID) -> VoterSet:
    """Return the voters without one of them.

    Raises:
        KafkaError: VOTER_NOT_FOUND, also if only the directory id differs; INVALID_REQUEST for
            the last voter.
    """
    if not voters.has_voter(voter_id, directory_id):
        raise KafkaError(ErrorCode.VOTER_NOT_FOUND, f"There is no voter {voter_id} with directory {directory_id}.")
    if len(voters) == 1:
        raise KafkaError(ErrorCode.INVALID_REQUEST, "The last voter cannot be removed.")
    return voters.without_voter(voter_id)


def update_voter(voters: VoterSet, voter: Voter) -> VoterSet:
    """Return the voters with new endpoints of one; raise KafkaError VOTER_NOT_FOUND."""
    if not voters.has_voter(voter.voter_id, voter.directory_id):
        raise KafkaError(
            ErrorCode.VOTER_NOT_FOUND, f"There is no voter {voter.voter_id} with directory {voter.directory_id}."
        )
    return voters.with_voter(voter)
