"""Finds all that can be true if as many seats as possible each get another one of their candidates."""

from collections.abc import Iterable, Mapping, Sequence
from typing import NamedTuple


class Matchings[S, C](NamedTuple):
    """What is true in at least one largest matching.

    Args:
        pairs: a seat has this candidate.
        vacant: these seats have none.
        seated: these candidates have a seat in *every* one.
    """

    pairs: set[tuple[S, C]]
    vacant: set[S]
    seated: set[C]


def largest_matchings[S, C](candidates: Mapping[S, Sequence[C]]) -> Matchings[S, C]:
    """Return the Dulmage-Mendelsohn decomposition of a bipartite graph.

    >>> found = largest_matchings({"first": [1, 2], "second": [2]})
    >>> sorted(found.pairs), found.vacant
    ([('first', 1), ('second', 2)], set())
    """
    seat_of: dict[C, S] = {}

    def place(seat: S, tried: set[C]) -> bool:
        for each in sorted(candidates[seat], key=seat_of.__contains__):
            if each not in tried:
                tried.add(each)
                if each not in seat_of or place(seat_of[each], tried):
                    seat_of[each] = seat
                    return True
        return False

    unplaced = [seat for seat in candidates if not place(seat, set())]
    displaces = {seat: [seat_of[each] for each in own if each in seat_of] for seat, own in candidates.items()}
    reach = {seat: _reachable([seat], displaces) for seat in candidates}
    vacant = _reachable(unplaced, displaces)
    with_spare = {seat for seat, own in candidates.items() if any(each not in seat_of for each in own)}
    seated = {each for each, seat in seat_of.items() if reach[seat].isdisjoint(with_spare)}
    pairs = {
        (seat, each)
        for seat, own in candidates.items()
        for each in own
        if seat in vacant or each not in seated or seat in reach[seat_of[each]]
    }
    return Matchings(pairs, vacant, seated)


def _reachable[S](starts: Iterable[S], successors: Mapping[S, list[S]]) -> set[S]:
    left = list(starts)
    found = set(left)
    while left:
        new = [each for each in successors[left.pop()] if each not in found]
        found.update(new)
        left += new
    return found
