"""Decoding the responses of quorum requests."""

import pytest

from minikafka.broker.quorum.quorum_messages import VOTE_VERSION, build_quorum_response, parse_vote_response
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.quorum.election import VoteAnswer
from minikafka.core.wire.shapes import build_response
from minikafka.core.wire.versions import ApiKey


def answered(error: ErrorCode) -> VoteAnswer:
    """Return what a candidate makes of a refusal in epoch 6, which node 1 leads."""
    shape = build_quorum_response(6, 1, error, vote_granted=False)
    return parse_vote_response(build_response(ApiKey.VOTE, VOTE_VERSION, shape))


def test_current_leader_is_read_from_a_vote_response_with_fenced_leader_epoch() -> None:
    """A removed voter has no other source, because the leader contacts only voters."""
    assert answered(ErrorCode.FENCED_LEADER_EPOCH) == VoteAnswer(6, 1, False)


def test_invalid_request_errors_in_a_vote_response_are_raised() -> None:
    for code in (ErrorCode.INVALID_VOTER_KEY, ErrorCode.INVALID_REQUEST):
        with pytest.raises(KafkaError):
            answered(code)
