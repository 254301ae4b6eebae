"""Records fault histories on Apache Kafka, and compares minikafka with them."""

import argparse
import logging
import sys
from collections.abc import Callable
from concurrent.futures import ProcessPoolExecutor
from functools import partial

from minikafka.core.base.errors import KafkaError
from tests.conformance.kafka import missing_tools
from tests.histories.comparison import PAUSES, Difference, compare
from tests.histories.generator import generate
from tests.histories.history import History, Run, kafka_runs, path_of, read_history, recorded_seeds, to_text, with_runs
from tests.histories.idle_machine import BusyMachineError, require_idle_machine, run_undisturbed
from tests.histories.recording import prepare_java, record
from tests.histories.replay import replay_in_virtual_time, replay_on_sockets


def _record(seed: int, *, count: int, keep: bool) -> None:
    history = read_history(seed) if path_of(seed).exists() else generate(seed)
    runs = kafka_runs(history) if keep else []
    runs += [run_undisturbed(f"history {seed}", partial(record, history)) for _ in range(count)]
    path_of(seed).write_text(to_text(with_runs(history, runs)), "utf-8")
    print(f"recorded {path_of(seed)}", flush=True)


def _replay(seed: int, replay: Callable[[History], Run]) -> list[Difference]:
    history = read_history(seed)
    try:
        return list(compare(history, replay(history), kafka_runs(history)))
    except (OSError, KafkaError) as error:
        return [Difference("state", "the run", repr(error), ["completed"])]


def _replay_undisturbed(history: History) -> Run:
    return run_undisturbed(f"history {history.seed}", partial(replay_on_sockets, history))


def _compare_kafka_with_itself(seed: int) -> list[Difference]:
    history = read_history(seed)
    *others, last = kafka_runs(history)
    return list(compare(history, last, others))


def _compare_harmless_double(seed: int) -> list[Difference]:
    history = read_history(seed)
    run = kafka_runs(history)[-1]
    run.totals = {name: value if name in PAUSES else 0 for name, value in run.totals.items()}
    return list(compare(history, run, kafka_runs(history)))


_COMPARISONS = {
    "replay": partial(_replay, replay=_replay_undisturbed),
    "simulate": partial(_replay, replay=replay_in_virtual_time),
    "spread": _compare_kafka_with_itself,
    "harmless": _compare_harmless_double,
}
_IN_REAL_TIME = ("record", "replay")


def _parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="python -m tests.histories", description=__doc__)
    parser.add_argument(
        "action",
        choices=("record", *_COMPARISONS),
        help="record runs Kafka, replay runs minikafka on sockets and simulate in virtual time, "
        "spread compares the last run of Kafka with the others, "
        "and harmless scores a double that has Kafka's states but never harms a record",
    )
    parser.add_argument("seeds", nargs="*", type=int, help="default: all recorded seeds")
    parser.add_argument("--runs", type=int, default=3, help="runs of Kafka for each seed")
    parser.add_argument("--keep", action="store_true", help="add to the recorded runs")
    parser.add_argument("--jobs", type=int, default=1, help="histories at the same time, except for record and replay")
    options = parser.parse_intermixed_args()
    if options.action in _IN_REAL_TIME:
        if options.jobs > 1:
            parser.error(f"{options.action} needs the cores for one history at a time; leave out --jobs")
        if tool := missing_tools():
            parser.error(f"{tool} is not installed; Apache Kafka and its client need java and mvn")
    return options


def main() -> int:
    """Return 1 if the state or the harm differs in a history, and 2 if the machine is busy."""
    try:
        return _run(_parse_options())
    except BusyMachineError as error:
        print(f"histories: {error}", file=sys.stderr)
        return 2


def _run(options: argparse.Namespace) -> int:
    seeds = options.seeds or recorded_seeds()
    if options.action == "spread":
        seeds = [seed for seed in seeds if len(kafka_runs(read_history(seed))) > 1]
    elif options.action in _IN_REAL_TIME:
        require_idle_machine()
        prepare_java()
    # The clients would log each failed request.
    with ProcessPoolExecutor(options.jobs, initializer=logging.disable) as pool:
        if options.action == "record":
            list(pool.map(partial(_record, count=options.runs, keep=options.keep), seeds))
            return 0
        job = _COMPARISONS[options.action]
        kinds = []
        for seed, differences in zip(seeds, pool.map(job, seeds), strict=True):
            kinds.append({difference.kind for difference in differences})
            for line in differences or ["agrees"]:
                print(f"{seed}: {line}", flush=True)
    for kind in ("state", "harm", "pauses"):
        print(f"{kind}: {sum(kind not in own for own in kinds)} of {len(seeds)} agree")
    agreeing = sum(own <= {"pauses"} for own in kinds)
    print(f"state and harm: {agreeing} of {len(seeds)} agree")
    return int(agreeing < len(seeds))
