"""Judge lost_records with drawn faults. The exit code is 1 if a seed has a problem.

python -m tests.judges losses --seeds 0:500
python -m tests.judges losses --seeds 0:60 --sockets --jobs 4
python -m tests.judges losses --seeds 0:100 --folders --jobs 4
python -m tests.judges losses --seeds 17:18 --explain
"""

import argparse
import multiprocessing
import os
from collections import Counter
from concurrent.futures import ProcessPoolExecutor
from functools import partial

from tests.judges.losses.folder_runs import run_with_folder
from tests.judges.losses.plans import draw_plan
from tests.judges.losses.runs import judge_seed, run_on_sockets, simulate


def main():
    parser = argparse.ArgumentParser(
        prog="python -m tests.judges losses", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("--seeds", default="0:100", metavar="FIRST:END")
    parser.add_argument("--sockets", action="store_true", help="use real sockets, files and confluent-kafka, too")
    parser.add_argument("--folders", action="store_true", help="close and open a folder between the faults")
    parser.add_argument("--jobs", type=int, default=1, help="how many seeds run at once; those on sockets mostly wait")
    parser.add_argument("--explain", action="store_true", help="print each plan, and the events of its cluster")
    options = parser.parse_args()
    os.environ["PYTHONHASHSEED"] = "0"  # aiokafka iterates over sets
    seeds = range(*map(int, options.seeds.split(":")))
    play = run_with_folder if options.folders else run_on_sockets if options.sockets else simulate
    totals = Counter()
    with ProcessPoolExecutor(options.jobs, multiprocessing.get_context("spawn")) as pool:
        for outcome in pool.map(partial(judge_seed, play=play), seeds):
            totals.update(outcome.counts)
            totals["runs"] += 1
            totals["runs with a problem"] += bool(outcome.problems)
            totals["runs with a lost record"] += any(name.startswith("reason") for name in outcome.counts)
            if options.explain:
                print(draw_plan(outcome.seed), outcome.events, *outcome.problems, sep="\n")
            elif outcome.problems:
                print(f"seed {outcome.seed}: {outcome.problems[0]} ({len(outcome.problems)} in all)", flush=True)
    for name, count in sorted(totals.items()):
        print(f"{count:8,}  {name}")
    return 1 if totals["runs with a problem"] else 0
