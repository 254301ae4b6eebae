"""Distributes episodes over as few runs as possible, because each run starts the program."""

from __future__ import annotations

import math
from collections.abc import Sequence

from minikafka.check.episode import Episode

_LAST = ("second-instance", "pause", "power", "rolling-restart", "abort-input", "bad-record")
"""Events that leave a second instance or an extra record behind, or need a cluster of their own."""


def schedule_runs(episodes: Sequence[Episode], capacity: int, jobs: int) -> list[list[Episode]]:
    """Return the episodes of each run.

    Args:
        capacity: the number of episodes for which a run has input.
        jobs: the number of runs that can take place at a time.
    """
    if capacity == 1:
        return [[episode] for episode in episodes]
    endings = [[episode] for episode in episodes if episode.event in _LAST]
    # The values of results are not judged after an extra record, so another one can follow.
    aborted = [ending for ending in endings if ending[0].event == "abort-input"]
    unparsable = [ending for ending in endings if ending[0].event == "bad-record"]
    for first, second in zip(aborted, unparsable, strict=False):
        endings.remove(second)
        first += second
    count = max(jobs, len(endings), math.ceil(len(episodes) / capacity))
    runs = endings + [[] for _ in range(count - len(endings))]
    others = [episode for episode in episodes if episode.event not in _LAST]
    for episode in sorted(others, key=lambda e: (e.position != "start", -_cost(e))):
        candidates = [run for run in runs if len(run) < capacity]
        if episode.position == "start":
            candidates = [run for run in candidates if all(e.position != "start" for e in run)]
        if episode.fate == "slow" or episode.event == "leader-change":
            # These need other partitions or replicas than a power loss does.
            candidates = [run for run in candidates if all(e.event != "power" for e in run)]
        if candidates:
            min(candidates, key=lambda run: sum(map(_cost, run))).append(episode)
        else:
            runs.append([episode])
    return [sorted(run, key=_order) for run in runs if run]


def _order(episode: Episode) -> tuple[bool, bool, int]:
    """Sort single faults first, so that a loss is found with its smallest set of faults."""
    return episode.position != "start", episode.event in _LAST, len(episode.faults)


def _cost(episode: Episode) -> int:
    """Return roughly how many times longer an episode takes than a single failed write."""
    if episode.name in ("stop", "kill-before-result") or episode.fate == "outage":
        return 10
    return 1 if episode.event in ("", "error", "refuse-commit") else 4
