"""Judge duplicate_records and the causes of duplicates and broken order with drawn schedules.

The exit code is 1 if a statement is false, or if fewer than 95 % of one kind of incident have their cause.

python -m tests.judges duplicates --seeds 0:500
python -m tests.judges duplicates --seeds 0:100 --sockets --jobs 6
python -m tests.judges duplicates --seeds 0:100 --correct
python -m tests.judges duplicates --seeds 17:18 --explain
"""

import argparse
import multiprocessing
import os
from collections import Counter
from concurrent.futures import ProcessPoolExecutor
from functools import partial
from tempfile import TemporaryDirectory

from tests.judges.duplicates.clients import compile_java_clients
from tests.judges.duplicates.libraries import LIBRARIES
from tests.judges.duplicates.runs import judge_seed
from tests.judges.duplicates.verdicts import shares_with_cause
from tests.support import line_consumers, line_producers

SHARE_MIN = 0.95


def parse_options():
    parser = argparse.ArgumentParser(
        prog="python -m tests.judges duplicates",
        description=__doc__,
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    parser.add_argument("--seeds", default="0:100", metavar="FIRST:END")
    parser.add_argument(
        "--sockets", nargs="*", choices=LIBRARIES, help="use these clients in turn, or all; some need Maven or Go"
    )
    parser.add_argument("--correct", action="store_true", help="draw only correct programs, and no faults")
    parser.add_argument("--jobs", type=int, default=1, help="how many seeds run at once; those on sockets mostly wait")
    parser.add_argument("--explain", action="store_true", help="print the steps, accounts and summary of each seed")
    parser.add_argument("--explain-failures", action="store_true", help="print them only for a problem or a gap")
    return parser.parse_args()


def print_outcome(outcome, options):
    if options.explain or (options.explain_failures and (outcome.problems or outcome.gaps)):
        print(f"=== seed {outcome.seed}", *outcome.story, sep="\n")
    for name, texts in (("problem", outcome.problems), ("gap", outcome.gaps)):
        if texts:
            print(f"seed {outcome.seed}: {name}: {texts[0]} ({len(texts)} in all)", flush=True)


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
        judge = partial(judge_seed, libraries=libraries, java_command=java_command, is_correct=options.correct)
        for outcome in pool.map(judge, seeds):
            totals.update(outcome.counts)
            totals["runs"] += 1
            totals["runs with a problem"] += bool(outcome.problems)
            print_outcome(outcome, options)
    for name, count in sorted(totals.items()):
        print(f"{count:8,}  {name}")
    shares = shares_with_cause(totals)
    for name, share in shares.items():
        print(f"{share:8.1%}  of the {name} that a broker could see have their cause")
    return 1 if totals["runs with a problem"] or min(shares.values(), default=1) < SHARE_MIN else 0
