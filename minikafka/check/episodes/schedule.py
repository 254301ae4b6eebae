"""Distributes episodes over as few runs as possible, because each run starts the program."""

import math
from collections.abc import Sequence
from functools import partial

from minikafka.check.episode import Episode
from minikafka.check.episodes.kafka_events import SLOW_OFFSETS_S
from minikafka.check.episodes.stage import TIMER_S, WORK_S
from minikafka.check.episodes.write_faults import HOLD_S, OUTAGE_S, STOP_HOLD_S
from minikafka.check.process.program_run import FRUITLESS_EXITS_MAX

_LAST = ("second-instance", "pause", "power", "rolling-restart", "abort-input", "bad-record")
"""Events that can leave a second instance or an extra record behind, or need a cluster of their own."""
_STARTING = ("stop", "lost-disk", "second-instance", "pause", "slow-coordinator")
"""Events that start the program, as kills do."""


def distribute_episodes_over_runs(
    episodes: Sequence[Episode], episodes_per_run: int, jobs: int, startup_s: float
) -> list[list[Episode]]:
    """Return the episodes of each run.

    Args:
        episodes_per_run: the number of episodes for which a run has input.
        jobs: the number of runs that can take place at a time.
        startup_s: the time that the program takes to start.
    """
    if episodes_per_run == 1:
        return [[episode] for episode in episodes]
    large = [[episode] for episode in episodes if episode.position == "backlog"]
    episodes = [episode for episode in episodes if episode.position != "backlog"]
    endings = [[episode] for episode in episodes if episode.event in _LAST]
    # The values of results are not judged after an extra record, so another one can follow.
    aborted = [ending for ending in endings if ending[0].event == "abort-input"]
    unparsable = [ending for ending in endings if ending[0].event == "bad-record"]
    for first, second in zip(aborted, unparsable, strict=False):
        endings.remove(second)
        first += second
    count = max(jobs - len(large), len(endings), math.ceil(len(episodes) / episodes_per_run))
    runs = endings + [[] for _ in range(count - len(endings))]
    others = [episode for episode in episodes if episode.event not in _LAST]
    duration_s = partial(_estimate_duration_s, startup_s=startup_s)
    # The check lasts as long as its longest run, so the long episodes get the emptiest runs.
    for episode in sorted(others, key=duration_s, reverse=True):
        candidates = [run for run in runs if len(run) < episodes_per_run]
        if episode.position == "start":
            candidates = [run for run in candidates if all(e.position != "start" for e in run)]
        if episode.fate == "slow" or episode.event == "leader-change":
            # These need other partitions or replicas than a power loss does.
            candidates = [run for run in candidates if all(e.event != "power" for e in run)]
        if candidates:
            min(candidates, key=lambda run: sum(map(duration_s, run))).append(episode)
        else:
            runs.append([episode])
    runs.sort(key=lambda run: -sum(map(duration_s, run)))
    return [sorted(run, key=_episode_sort_key) for run in runs if run] + large


def _episode_sort_key(episode: Episode) -> tuple[bool, bool, int]:
    """Sort single faults first, so that a loss is found with its smallest set of faults."""
    return episode.position != "start", episode.event in _LAST, len(episode.fault_descriptions)


def _estimate_duration_s(episode: Episode, startup_s: float) -> float:
    """Return roughly how long an episode takes if the program survives it."""
    event = episode.event
    starts = int(event.startswith("kill") or event in _STARTING)
    if event == "bad-record":
        starts = FRUITLESS_EXITS_MAX
    if episode.name == "stop":
        wait_s = STOP_HOLD_S
    elif event == "slow-coordinator":
        wait_s = SLOW_OFFSETS_S
    elif episode.name == "kill-before-result" or episode.fate in ("outage", "errors"):
        wait_s = OUTAGE_S
    elif event in ("second-instance", "pause"):
        wait_s = TIMER_S  # the group rebalances twice
    elif event == "rebalance-after-fetch":
        wait_s = TIMER_S / 2
    elif event in ("kill", "stop", "rebalance", "rolling-restart") or episode.position == "start":
        wait_s = HOLD_S
    else:
        wait_s = 0
    return wait_s + starts * startup_s + 2 * WORK_S
