"""Judge the waits with generated services and tests. The exit code is 1 if a seed is wrong, fails or has got worse.

python -m tests.judges waits --seeds 0:3000 --output now.jsonl
python -m tests.judges waits --seeds 0:300 --sockets --jobs 8
python -m tests.judges waits --seeds 0:3000 --source ../minikafka-0.8.0 --output before.jsonl
python -m tests.judges waits --read now.jsonl --compare before.jsonl
python -m tests.judges waits --seeds 17:18 --explain
"""

import argparse
import json
import multiprocessing
import os
from collections import defaultdict
from collections.abc import Iterator
from concurrent.futures import ProcessPoolExecutor
from functools import partial
from pathlib import Path
from typing import Any

from tests.judges.waits.plans import LIBRARIES
from tests.judges.waits.workers import judge_seed, prepare
from tests.support import line_consumers

Result = dict[str, Any]


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        prog="python -m tests.judges waits", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("--seeds", default="0:100", metavar="FIRST:END")
    parser.add_argument(
        "--sockets", nargs="*", choices=LIBRARIES, help="use these clients in turn, or all; some need Go"
    )
    parser.add_argument("--jobs", type=int, default=1, help="how many seeds run at once; those on sockets mostly wait")
    parser.add_argument("--source", type=lambda path: Path(path).resolve(), help="the source tree of another release")
    parser.add_argument("--bug", help="plant this bug of planted_bugs.py")
    parser.add_argument("--explain", action="store_true", help="print each plan, and all that happened")
    parser.add_argument("--output", type=Path, help="write the verdicts to this file")
    parser.add_argument("--read", type=Path, help="read the verdicts from this file, instead of running seeds")
    parser.add_argument("--compare", type=Path, help="name the seeds that are right in this file, but not now")
    parser.add_argument("--accept", action="append", default=[], help="an exception or a timeout that --compare allows")
    return parser.parse_args()


def run_seeds(options: argparse.Namespace) -> Iterator[Result]:
    os.environ["PYTHONHASHSEED"] = "0"  # aiokafka iterates over sets
    seeds = range(*map(int, options.seeds.split(":")))
    libraries = () if options.sockets is None else options.sockets or LIBRARIES
    line_consumers.build(libraries)
    context = multiprocessing.get_context("spawn")
    with (
        ProcessPoolExecutor(options.jobs, context, prepare, (options.source, options.bug)) as pool,
        Path(options.output or os.devnull).open("w", buffering=1, encoding="utf-8") as file,
    ):
        for result in pool.map(partial(judge_seed, libraries=libraries, explain=options.explain), seeds):
            file.write(json.dumps(result) + "\n")
            if options.explain:
                print(result.get("explanation"), *result["verdicts"], sep="\n")
            yield result


def read_results(path: Path) -> list[Result]:
    return [json.loads(line) for line in path.read_text("utf-8").splitlines()]


def faults(result: Result) -> list[Result]:
    return [verdict for verdict in result["verdicts"] if verdict["fault"]]


def print_seeds(seeds: dict[str, list[int]]) -> None:
    for label, numbers in sorted(seeds.items()):
        print(f"{len(numbers):5}  {label}  (seeds {' '.join(map(str, list(dict.fromkeys(numbers))[:6]))})")


def print_counts(results: list[Result]) -> int:
    """Print the calls of each kind of fault with their first seeds, and return the number of bad seeds."""
    seeds = defaultdict(list)
    for result in results:
        if result["error"]:
            seeds[f"failed: {result['error'][:100]}"].append(result["seed"])
        for verdict in faults(result):
            label = f"exception, {verdict['exception']}" if verdict["exception"] else f"WRONG, {verdict['kind']}"
            seeds[f"{label}: {verdict['wait']} {verdict['fault']}"].append(result["seed"])
    print_seeds(seeds)
    wrong = sum(any(not verdict["exception"] for verdict in faults(result)) for result in results)
    failed = sum(result["error"] is not None for result in results)
    calls = sum(len(result["verdicts"]) for result in results)
    seconds = sum(result["processor_s"] for result in results)
    print(f"{len(results)} seeds, {calls} calls, {seconds:.0f} s of processor time: {wrong} wrong, {failed} failed")
    return wrong + failed


def print_changed_outcomes(results: list[Result], earlier: list[Result], accepted: list[str]) -> int:
    """Print each kind of call whose outcome differs, and count those that returned rightly and now time out."""

    def calls(results: list[Result]) -> dict[tuple[Any, ...], Result]:
        return {(r["seed"], r["sockets"], v["step"], v["wait"]): v for r in results for v in r["verdicts"]}

    def describe(verdict: Result) -> str:
        if verdict["kind"] and not verdict["fault"]:
            return f"{verdict['outcome']} (right, because of {verdict['kind']!r})"
        reason = verdict["exception"] or f"WRONG, {verdict['kind']}"
        return f"{verdict['outcome']} ({reason if verdict['fault'] else 'right'})"

    before = calls(earlier)
    seeds = defaultdict(list)
    new_timeouts = 0
    for key, now in calls(results).items():
        if key in before and before[key]["outcome"] != now["outcome"]:
            seeds[f"{now['wait']}: {describe(before[key])} -> {describe(now)}"].append(key[0])
            new_timeouts += now["outcome"] == "timed out" and not before[key]["fault"] and now["kind"] not in accepted
    print_seeds(seeds)
    print(f"{new_timeouts} calls returned rightly in the other run, and now time out")
    return new_timeouts


def print_regressions(results: list[Result], earlier: list[Result], accepted: list[str]) -> int:
    """Name and count the seeds that had no fault, and have one now in a wait that both runs called, even a listed one."""
    right = {
        (result["seed"], result["sockets"]): {(verdict["step"], verdict["wait"]) for verdict in result["verdicts"]}
        for result in earlier
        if not faults(result) and not result["error"]
    }
    shared = [result for result in results if (result["seed"], result["sockets"]) in right]
    worse = defaultdict(list)
    for result in shared:
        for verdict in faults(result):
            was_called = (verdict["step"], verdict["wait"]) in right[result["seed"], result["sockets"]]
            if was_called and verdict["exception"] not in accepted:
                label = f"the exception {verdict['exception']!r}" if verdict["exception"] else "WRONG"
                worse[f"{label}: {verdict['wait']} {verdict['fault']}"].append(result["seed"])
    print(f"{len(shared)} of these seeds were right in the other run. Now with a fault: {dict(worse) or 'none'}")
    return len(worse)


def main() -> int:
    options = parse_arguments()
    results = read_results(options.read) if options.read else list(run_seeds(options))
    bad = print_counts(results)
    if options.compare:
        earlier = read_results(options.compare)
        bad += print_changed_outcomes(results, earlier, options.accept)
        bad += print_regressions(results, earlier, options.accept)
    return int(bad > 0)
