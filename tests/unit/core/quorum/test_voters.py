"""The set of voters, and when it may change."""

import uuid

import pytest

from minikafka.core.base.errors import BrokerBug, ErrorCode, KafkaError
from minikafka.core.base.ids import ZERO_ID
from minikafka.core.quorum.voter_changes import add_voter, check_voter_change_allowed, remove_voter, update_voter
from minikafka.core.quorum.voters import Endpoint, Voter, VoterHistory, VoterSet, static_voters

DISK, OTHER_DISK = uuid.UUID(int=1), uuid.UUID(int=2)


def voters(*ids: int) -> VoterSet:
    """Return voters that all have the same disk id, which is enough for a test."""
    return VoterSet(Voter(number, DISK) for number in ids)


@pytest.mark.parametrize(
    ("voter", "directory_id", "holds"),
    [
        (Voter(1, DISK), DISK, True),
        (Voter(1, DISK), OTHER_DISK, False),  # KIP-853: it has forgotten its votes
        (Voter(1), DISK, True),  # voters by config have whatever disk they have
        (Voter(1, DISK), ZERO_ID, True),  # a request that does not say
        (Voter(2, DISK), DISK, False),
    ],
)
def test_voter_is_identified_by_node_id_and_directory_id(voter: Voter, directory_id: uuid.UUID, holds: bool) -> None:
    assert VoterSet([voter]).has_voter(1, directory_id) is holds


def test_latest_voter_set_applies_until_its_record_is_truncated() -> None:
    """A voter set takes effect when it is appended, before it is committed."""
    history = VoterHistory(voters(1, 2, 3))
    history.add(5, voters(1, 2))
    history.add(9, voters(1, 2, 4))
    assert history.latest == voters(1, 2, 4)
    assert history.voters_before(9) == voters(1, 2)
    assert history.voters_before(5) == voters(1, 2, 3)
    history.truncate(9)
    assert (history.latest, history.latest_offset) == (voters(1, 2), 5)
    history.truncate(0)
    assert (history.latest, history.latest_offset) == (voters(1, 2, 3), -1)


def test_adding_a_voter_set_at_the_offset_of_the_previous_one_raises() -> None:
    history = VoterHistory(voters(1))
    history.add(5, voters(1, 2))
    with pytest.raises(BrokerBug):
        history.add(5, voters(1, 2, 3))


def test_dropping_voter_sets_before_an_offset_keeps_the_one_in_effect_at_that_offset() -> None:
    history = VoterHistory(voters(1))
    for offset, ids in ((3, (1, 2)), (6, (1, 2, 3)), (9, (1, 2, 3, 4))):
        history.add(offset, voters(*ids))
    history.drop_voter_sets_replaced_before(8)
    assert history.voters_before(8) == voters(1, 2, 3)
    assert history.latest == voters(1, 2, 3, 4)


@pytest.mark.parametrize(
    ("now", "others", "high_watermark", "code"),
    [
        (voters(1, 2, 3), voters(1, 2), 20, None),
        (voters(1, 2, 3), voters(1, 2, 3, 4), 20, None),
        # "leader ... must have committed an entry from its own epoch": KIP-853
        (voters(1, 2, 3), voters(1, 2), 10, ErrorCode.REQUEST_TIMED_OUT),
        # "only one voter can be added or removed at a time": KIP-853
        (voters(1, 2, 3), voters(1, 2), 12, ErrorCode.REQUEST_TIMED_OUT),
        (voters(1, 2, 3), voters(1), 20, ErrorCode.INVALID_REQUEST),
        (voters(1, 2, 3), voters(1, 2, 4), 20, ErrorCode.INVALID_REQUEST),
        (voters(1), voters(), 20, ErrorCode.INVALID_REQUEST),
        (static_voters((1, 2)), voters(1), 20, ErrorCode.UNSUPPORTED_VERSION),
    ],
)
def test_only_one_voter_may_change_at_a_time(
    now: VoterSet, others: VoterSet, high_watermark: int, code: ErrorCode | None
) -> None:
    """The leader's epoch starts at offset 10, and the current voters record is at offset 12."""
    history = VoterHistory(voters(1, 2))
    history.add(12, now)
    if code is None:
        check_voter_change_allowed(history, others, high_watermark, 10)
        return
    with pytest.raises(KafkaError) as refused:
        check_voter_change_allowed(history, others, high_watermark, 10)
    assert refused.value.code is code


def test_voters_are_added_removed_and_updated() -> None:
    """Valid changes of the voters apply, and invalid ones are refused with Kafka's codes."""
    here = voters(1, 2)
    assert add_voter(here, Voter(3, DISK)) == voters(1, 2, 3)
    assert remove_voter(here, 2, DISK) == voters(1)
    moved = update_voter(here, Voter(2, DISK, (Endpoint("C", "h", 1),)))
    assert moved.count_differing_voters(here) == 0
    assert moved != here
    for refuse, code in (
        (lambda: add_voter(here, Voter(2, OTHER_DISK)), ErrorCode.DUPLICATE_VOTER),
        (lambda: remove_voter(here, 2, OTHER_DISK), ErrorCode.VOTER_NOT_FOUND),
        (lambda: remove_voter(here, 3, DISK), ErrorCode.VOTER_NOT_FOUND),
        (lambda: remove_voter(voters(1), 1, DISK), ErrorCode.INVALID_REQUEST),
        (lambda: update_voter(here, Voter(2, OTHER_DISK)), ErrorCode.VOTER_NOT_FOUND),
    ):
        with pytest.raises(KafkaError) as refused:
            refuse()
        assert refused.value.code is code
