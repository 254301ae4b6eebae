"""The names of the events that more than one tool reports.

An event that the brokers record keeps the name that it has there: the reasons of a loss are in
`core/base/event_reasons.py`, and those of missed records in `cluster/missed/missed_range.py`.
"""

from typing import Literal, NamedTuple

from minikafka.advice import cures
from minikafka.advice.cure import Cure

type DepartureReason = Literal["killed", "slow", "silent", "unreachable", "late", "uncommitted"]
"""Why a member lost its partitions before it had committed the records that it was sent."""


class Departure(NamedTuple):
    """What the brokers see of a member that departs, and a cure that is safe for every program that does so.

    Attributes:
        words: a predicate whose subject is the member.
    """

    words: str
    cure: Cure


DEPARTURES = frozendict[DepartureReason, Departure](
    {
        "killed": Departure(
            "disconnected without leaving the group, as a killed process does", cures.IDEMPOTENT_HANDLER
        ),
        "slow": Departure(
            "took longer than max.poll.interval.ms for the records of one poll", cures.RAISE_POLL_INTERVAL
        ),
        "silent": Departure("stayed connected, but sent no heartbeat until its session expired", cures.KEEP_HEARTBEATS),
        "unreachable": Departure(
            "lost contact with the coordinator until its session expired", cures.RAISE_SESSION_TIMEOUT
        ),
        "late": Departure(
            "was removed, because it did not take part in a rebalance in time", cures.RAISE_REBALANCE_TIMEOUT
        ),
        "uncommitted": Departure("left the group without a commit", cures.COMMIT_NEXT_OFFSET),
    }
)
