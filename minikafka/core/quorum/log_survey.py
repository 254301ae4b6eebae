"""Lets a voter that may have lost its metadata log vote only for the best copy.

An election is safe because every majority includes a voter with each committed record. That does
not hold if a voter has a new directory: with one voter that is behind, it forms a majority without
these records. Kafka's static quorum accepts this loss: DIVERGENCE(best-copy).
"""

from collections.abc import Iterable

from minikafka.core.base.ids import BrokerId
from minikafka.core.quorum.election import LogEnd


class VoterLogEnds:
    """The ends of the voters' logs. A voter without a leader sends its end in each vote request.

    Args:
        may_be_new: the cluster may never have run, so a majority of empty logs can begin it.
    """

    def __init__(self, *, may_be_new: bool) -> None:
        self.ends: dict[BrokerId, LogEnd] = {}
        self._may_be_new = may_be_new

    def voters_yet_to_report(self, voters: Iterable[BrokerId]) -> list[BrokerId]:
        """Return the voters whose logs have to be known before an election."""
        if self._may_be_new and not any(end.offset for end in self.ends.values()):
            return []
        return [voter for voter in voters if voter not in self.ends]

    def has_most_up_to_date_log(self, candidate: LogEnd, voters: Iterable[BrokerId]) -> bool:
        """Return True if no voter can have a better log than a candidate."""
        has_better = any(end.offset and end > candidate for end in self.ends.values())
        return not has_better and not self.voters_yet_to_report(voters)
