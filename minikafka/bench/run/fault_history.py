"""The faults of a run over time, and the `Connectivity` that they leave at each time. Pure."""

import math
from bisect import bisect_right
from collections.abc import Iterable, Iterator, Sequence

from minikafka.bench.run.connectivity import Connectivity, InjectedFault
from minikafka.faults.effect import Endpoint

_RETRANSMISSION_MAX_S = 120.0  # the longest retransmission timeout of TCP on Linux


class FaultHistory:
    """The faults that have happened so far.

    Args:
        voters: the times from which the quorum had certain voters. The list may still grow.
        are_votes_on_disks: a replaced disk loses its vote. A user's own cluster may have a static quorum.

    Attributes:
        faults: oldest first.
    """

    def __init__(self, voters: Sequence[tuple[float, Sequence[int]]] = (), *, are_votes_on_disks: bool = True) -> None:
        self.faults: list[InjectedFault] = []
        self._voters = voters
        self._are_votes_on_disks = are_votes_on_disks

    def active_at(self, at_s: float) -> list[InjectedFault]:
        """Return the faults that were in effect at a time."""
        return [
            each
            for each in self.faults
            # A refusal without a repair, such as that of a bad certificate, stays until a later fault ends it.
            if (each.span.lasts or each.effect.refuses or each.effect.accepts)
            and each.span.at_s <= at_s
            and (each.ended_s is None or at_s < each.ended_s)
        ]

    def at(self, at_s: float, further_faults: Iterable[InjectedFault] = ()) -> Connectivity:
        """Return who could reach whom at a time, as if some further faults were in effect, too."""
        return self.with_only(at_s, [*further_faults, *self.active_at(at_s)])

    def now(self) -> Connectivity:
        """Return who can reach whom under the faults that have not ended."""
        return self.at(math.inf)

    def with_only(self, at_s: float, faults: Iterable[InjectedFault]) -> Connectivity:
        """Return who would have reached whom at a time, under these faults alone."""
        lost_votes: dict[Endpoint, InjectedFault] = {}
        for each in self.faults if self._are_votes_on_disks else ():
            if each.span.at_s <= at_s:
                lost_votes |= dict.fromkeys(each.effect.wipes, each)
                for voter in each.effect.resets_votes:
                    lost_votes.pop(voter, None)
        known = bisect_right(self._voters, at_s, key=lambda entry: entry[0])
        return Connectivity(faults, self._voters[max(0, known - 1)][1] if self._voters else (), lost_votes)

    def recovering_cuts(self, at_s: float) -> list[InjectedFault]:
        """Return the faults that have stopped dropping packets, but that TCP may not have overcome at a time."""
        return [
            each
            for each in self.faults
            if each.effect.drops_packets
            and each.ended_s is not None
            and each.ended_s <= at_s < _recovered_s(each.span.at_s, each.ended_s)
        ]

    def last_arrival_s(self, clients: Iterable[Endpoint], now_s: float) -> float:
        """Return until when a request of some clients may be on a link that was cut or slow."""
        names = list(clients)
        until_s = first_s = now_s
        for each in self.faults:
            effect = each.effect
            is_cut = any(map(effect.cuts.touches, names))
            if is_cut or any(map(effect.slows.touches, names)):
                end_s = each.span.ended_s or now_s
                first_s = min(first_s, each.span.at_s)
                if not is_cut and (effect.bandwidth, effect.loss) == (None, None):
                    until_s = max(until_s, end_s + effect.delay_s)
                else:
                    until_s = max(until_s, _recovered_s(first_s, end_s))
        return until_s

    def change_times(self) -> Iterator[float]:
        """Yield the times at which an answer of this history can change."""
        yield from (at_s for at_s, _ in self._voters)
        for each in self.faults:
            yield from (each.span.at_s, each.span.in_sync_s or math.inf)
            if each.ended_s is not None:
                yield from (each.ended_s, _recovered_s(each.span.at_s, each.ended_s))


def _recovered_s(from_s: float, to_s: float) -> float:
    """TCP doubles its pauses, so it can stay silent for as long as the link was bad."""
    return to_s + min(to_s - from_s, _RETRANSMISSION_MAX_S)
