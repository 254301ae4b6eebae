"""Judge missed_records with drawn schedules. The exit code is 1 if a seed has a problem.

python -m tests.judges misses --seeds 0:500
python -m tests.judges misses --seeds 0:100 --sockets --jobs 8
python -m tests.judges misses --seeds 0:500 --crowds
python -m tests.judges misses --seeds 17:18 --explain
"""

import argparse
import multiprocessing
import os
from collections import Counter
from concurrent.futures import ProcessPoolExecutor
from functools import partial
from tempfile import TemporaryDirectory

from tests.judges.misses.members import compile_java_consumer
from tests.judges.misses.plans import SOCKET_LIBRARIES
from tests.judges.misses.runs import judge_seed
from tests.support import line_consumers


def parse_options():
    parser = argparse.ArgumentParser(
        prog="python -m tests.judges misses", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("--seeds", default="0:100", metavar="FIRST:END")
    kinds = parser.add_mutually_exclusive_group()
    kinds.add_argument("--crowds", action="store_true", help="only start three kinds of consumer at once, with pauses")
    kinds.add_argument(
        "--sockets",
        nargs="*",
        choices=SOCKET_LIBRARIES,
        help="use these clients in turn, or all; some need Maven or Go",
    )
    parser.add_argument("--jobs", type=int, default=1, help="how many seeds run at once; those on sockets mostly wait")
    parser.add_argument("--explain", action="store_true", help="print the steps and the answers of each seed")
    return parser.parse_args()


def main():
    options = parse_options()
    os.environ["PYTHONHASHSEED"] = "0"  # aiokafka iterates over sets
    seeds = range(*map(int, options.seeds.split(":")))
    libraries = () if options.sockets is None else options.sockets or SOCKET_LIBRARIES
    line_consumers.build(libraries)
    totals = Counter()
    with (
        TemporaryDirectory() as folder,
        ProcessPoolExecutor(options.jobs, multiprocessing.get_context("spawn")) as pool,
    ):
        java_command = compile_java_consumer(folder) if any("java" in name for name in libraries) else None
        judge = partial(judge_seed, libraries=libraries, java_command=java_command, is_crowd=options.crowds)
        for outcome in pool.map(judge, seeds):
            totals.update(outcome.counts)
            totals["runs"] += 1
            totals["runs with a problem"] += bool(outcome.problems)
            if options.explain:
                print(f"=== seed {outcome.seed}", *outcome.story, sep="\n")
            elif outcome.story[-1].startswith("no rest"):
                print(f"seed {outcome.seed}: {outcome.story[-1]}", flush=True)
            if outcome.problems:
                print(f"seed {outcome.seed}: {outcome.problems[0]} ({len(outcome.problems)} in all)", flush=True)
    for name, count in sorted(totals.items()):
        print(f"{count:8,}  {name}")
    return 1 if totals["runs with a problem"] else 0
