"""Messages between the nodes of the quorum, as plain values.

Fetch is in `wire.fetch`. Counterparts: the request classes of KafkaRaftClient;
KIP-595, KIP-996.
"""

from __future__ import annotations

import uuid
from typing import NamedTuple

from msgspec import Struct

from minikafka.core.base.ids import ZERO_ID, BrokerId, Offset

__all__ = ["LogEnd", "VoteAnswer", "VoteRequest"]


class LogEnd(NamedTuple):
    """The end of a log. If `a >= b`, the log of `a` is at least as complete as that of `b`."""

    epoch: int  # of its last batch, -1 of an empty log
    offset: Offset


class VoteRequest(Struct, frozen=True):
    """A request for a vote; with `pre_vote`, only asks whether the vote would be granted.

    Args:
        epoch: of the election; for a pre-vote, the candidate's current epoch.
        log_end: of the candidate.
    """

    epoch: int
    candidate_id: BrokerId
    log_end: LogEnd
    pre_vote: bool = False
    candidate_directory_id: uuid.UUID = ZERO_ID


class VoteAnswer(Struct, frozen=True):
    """The answer to a vote request, with the voter's epoch and known leader."""

    epoch: int
    leader_id: BrokerId
    granted: bool
