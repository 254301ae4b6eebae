"""Explains why keys are in more than one partition, by comparing their places with the hashes of clients. No I/O."""

from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping, Sequence
from math import log
from typing import Literal, NamedTuple

from minikafka.cluster.client.write_rules import PARTITIONERS

_JUDGED_MAX = 200
"""The placements of one client that are compared with a hash."""
_FORMER_COUNTS_MAX = 256
_ODDS_MIN = log(100)
"""Keys that were placed in another way fit by chance in at most one of a hundred topics."""


class Placement(NamedTuple):
    """A client has written a key to a partition. The client id is None without a history of the write."""

    key: bytes
    partition: int
    client_id: str | None


class SplitKeys(NamedTuple):
    """Some keys, and why they are in more than one partition.

    Args:
        keys: the placements of each.
        counts: the former numbers of partitions, if these explain it.
        hashes: the clients that follow each partitioner; None stands for any other placement, or too few keys to tell.
    """

    reason: Literal["partitions", "hashes", "none"]
    keys: Mapping[bytes, Sequence[Placement]]
    counts: Sequence[int] = ()
    hashes: Mapping[str | None, Sequence[str | None]] = {}


class _Fit(NamedTuple):
    """A partitioner that explains some placements, with these former numbers of partitions."""

    name: str
    counts: tuple[int, ...]


def explain_split_keys(placements: Iterable[Placement], count: int, former_counts: Collection[int]) -> list[SplitKeys]:
    """Return the keys that are in more than one partition, by reason.

    Args:
        count: the number of partitions.
        former_counts: the numbers that the topic is known to have had.
    """
    by_key: defaultdict[bytes, list[Placement]] = defaultdict(list)
    for each in dict.fromkeys(placements):
        by_key[each.key].append(each)
    split = {key: own for key, own in by_key.items() if any(each.partition != own[0].partition for each in own)}
    if not split:
        return []
    by_client: defaultdict[str | None, list[Placement]] = defaultdict(list)
    for own in (*split.values(), *(own for key, own in by_key.items() if key not in split)):
        for each in own:
            by_client[each.client_id].append(each)
    fits = {client: _fits(own[:_JUDGED_MAX], count, former_counts) for client, own in by_client.items()}
    counts = {client: len(own) for client, own in by_client.items()}
    found: dict[str, SplitKeys] = {}
    mixed = _mixed_hashes([*own for own in list(split.values())[:_JUDGED_MAX]], count)
    for key, own in split.items():
        clients = tuple(dict.fromkeys(each.client_id for each in own))
        explanation = _explain(clients, fits, counts, count, mixed)
        keys = found.setdefault(explanation.reason, explanation).keys
        assert isinstance(keys, dict)
        keys[key] = own
    return list(found.values())


def _explain(
    clients: Sequence[str | None],
    fits: Mapping[str | None, Sequence[_Fit]],
    placement_counts: Mapping[str | None, int],
    count: int,
    mixed: Mapping[str | None, Sequence[str | None]],
) -> SplitKeys:
    for name in PARTITIONERS:
        own = [fit for client in clients for fit in fits[client] if fit.name == name]
        if len(own) == len(clients):
            return SplitKeys("partitions", {}, counts=sorted({*fit.counts for fit in own}))
    hashed = [client for client in clients if fits[client]]
    evident = [client for client in hashed if _is_evident(placement_counts[client], 1, count)]
    if not evident and len(hashed) == len(clients):  # the clients may be evident together
        total, tries = sum(placement_counts[client] for client in clients), len(PARTITIONERS) ** (len(clients) - 1)
        evident = hashed if _is_evident(total, 1, count, tries) else []
    if evident and (len(hashed) == len(clients) or not mixed):
        hashes: dict[str | None, list[str | None]] = {}
        for client in clients:
            hashes.setdefault(fits[client][0].name if client in evident else None, []).append(client)
        return SplitKeys("hashes", {}, hashes=hashes)
    return SplitKeys("hashes" if mixed else "none", {}, hashes=mixed)


def _is_evident(placement_count: int, choices: int, count: int, tries: int = 1) -> bool:
    """Return True if so many placements hardly fit by chance, if each may be in some of the partitions."""
    return placement_count * log(count / choices) >= _ODDS_MIN + log(len(PARTITIONERS) * tries)


def _fits(placements: Sequence[Placement], count: int, former_counts: Collection[int]) -> list[_Fit]:
    """Return the partitioners that explain all placements; those that need no former number come first."""
    fits = []
    for name, choose in PARTITIONERS.items():
        others = [each for each in placements if choose(each.key, count) != each.partition]
        used = [next((n for n in former_counts if choose(key, n) == partition), 0) for key, partition, _ in others]
        if all(used):
            fits.append(_Fit(name, tuple(sorted(set(used)))))
        elif _is_evident(len(placements), 2, count, count):
            # The topic may have grown before the history began.
            guesses = range(max(each.partition for each in others) + 1, min(count, _FORMER_COUNTS_MAX))
            fitting = (n for n in guesses if all(choose(key, n) == partition for key, partition, _ in others))
            fits += [_Fit(name, (n,)) for n in fitting][:1]
    return sorted(fits, key=lambda fit: len(fit.counts))


def _mixed_hashes(placements: Sequence[Placement], count: int) -> dict[str | None, list[str | None]]:
    """Return two partitioners that explain the placements together, as if their clients had one client id."""
    placements = placements[: 2 * _JUDGED_MAX]
    # The two places of a key can be assigned to two hashes in two ways.
    if len(placements) * log(count) - len(placements) / 2 * log(2) < _ODDS_MIN + log(len(PARTITIONERS)):
        return {}
    followers = {
        name: [each for each in placements if choose(each.key, count) == each.partition]
        for name, choose in PARTITIONERS.items()
    }
    for left_out in reversed(list(PARTITIONERS)):
        pair = {name: own for name, own in followers.items() if name != left_out}
        if {*own for own in pair.values()} == set(placements):
            return {name: list(dict.fromkeys(each.client_id for each in own)) for name, own in pair.items()}
    return {}
