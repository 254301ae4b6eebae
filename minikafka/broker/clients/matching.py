"""Matches slots with candidates, one each, and finds what is possible in any matching that fills the most slots."""

from collections.abc import Iterable, Mapping, Sequence
from typing import NamedTuple


class Matchings[S, C](NamedTuple):
    """What is true in the largest matchings.

    Args:
        pairs: a slot has this candidate in at least one of them.
        vacant: these slots have no candidate in at least one of them.
        always_matched: these candidates have a slot in *every* one.
    """

    pairs: set[tuple[S, C]]
    vacant: set[S]
    always_matched: set[C]


def largest_matchings[S, C](candidates: Mapping[S, Sequence[C]]) -> Matchings[S, C]:
    """Return the Dulmage-Mendelsohn decomposition of a bipartite graph.

    >>> found = largest_matchings({"first": [1, 2], "second": [2]})
    >>> sorted(found.pairs), found.vacant
    ([('first', 1), ('second', 2)], set())
    """
    slot_of: dict[C, S] = {}

    def place(slot: S, tried: set[C]) -> bool:
        for each in sorted(candidates[slot], key=slot_of.__contains__):
            if each not in tried:
                tried.add(each)
                if each not in slot_of or place(slot_of[each], tried):
                    slot_of[each] = slot
                    return True
        return False

    unplaced = [slot for slot in candidates if not place(slot, set())]
    # A slot can swap its candidate for that of another slot, if that slot can go on to find another one.
    displaces = {slot: [slot_of[each] for each in own if each in slot_of] for slot, own in candidates.items()}
    reach = {slot: _reachable([slot], displaces) for slot in candidates}
    vacant = _reachable(unplaced, displaces)
    with_spare = {slot for slot, own in candidates.items() if any(each not in slot_of for each in own)}
    always_matched = {each for each, slot in slot_of.items() if reach[slot].isdisjoint(with_spare)}
    pairs = {
        (slot, each)
        for slot, own in candidates.items()
        for each in own
        if slot in vacant or each not in always_matched or slot in reach[slot_of[each]]
    }
    return Matchings(pairs, vacant, always_matched)


def _reachable[S](starts: Iterable[S], successors: Mapping[S, list[S]]) -> set[S]:
    left = list(starts)
    found = set(left)
    while left:
        new = [each for each in successors[left.pop()] if each not in found]
        found.update(new)
        left += new
    return found
