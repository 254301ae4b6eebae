"""Run correct programs through stops, pauses, crashes and cuts, and look for false alarms in the summary.

The exit code is 1 if a likely cause has no true harm, or if a run has no verdict.

python -m tests.judges alarms --seeds 0:150
python -m tests.judges alarms --seeds 150:200 --sockets --jobs 4
python -m tests.judges alarms --seeds 17:18 --explain
"""

import argparse
import multiprocessing
import os
from collections import Counter
from concurrent.futures import ProcessPoolExecutor
from functools import partial
from tempfile import TemporaryDirectory

from tests.judges.alarms.runs import judge_seed
from tests.judges.duplicates.clients import compile_java_clients
from tests.judges.duplicates.libraries import LIBRARIES
from tests.support import line_consumers, line_producers


def parse_options():
    parser = argparse.ArgumentParser(
        prog="python -m tests.judges alarms", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("--seeds", default="0:100", metavar="FIRST:END")
    parser.add_argument(
        "--sockets", nargs="*", choices=LIBRARIES, help="use these clients in turn, or all; some need Maven or Go"
    )
    parser.add_argument("--jobs", type=int, default=1, help="how many seeds run at once; those on sockets mostly wait")
    parser.add_argument("--explain", action="store_true", help="print the steps and the summary of each seed")
    return parser.parse_args()


def main():
    options = parse_options()
    os.environ["PYTHONHASHSEED"] = "0"  # aiokafka iterates over sets
    seeds = range(*map(int, options.seeds.split(":")))
    libraries = () if options.sockets is None else tuple(options.sockets or LIBRARIES)
    line_consumers.build(libraries)
    line_producers.build(libraries)
    totals = Counter()
    with (
        TemporaryDirectory() as folder,
        ProcessPoolExecutor(options.jobs, multiprocessing.get_context("spawn")) as pool,
    ):
        java_command = compile_java_clients(folder) if "java" in libraries else None
        for outcome in pool.map(partial(judge_seed, libraries=libraries, java_command=java_command), seeds):
            totals.update(outcome.counts)
            totals["runs"] += 1
            totals["runs with a false alarm"] += bool(outcome.alarms)
            totals["runs without a verdict"] += bool(outcome.failure)
            if options.explain:
                print(f"=== seed {outcome.seed}", *outcome.story, sep="\n")
            for text in filter(None, [*outcome.alarms, outcome.failure]):
                print(f"seed {outcome.seed}: {text}", flush=True)
    for name, count in sorted(totals.items()):
        print(f"{count:8,}  {name}")
    return int(totals["runs with a false alarm"] + totals["runs without a verdict"] > 0)
