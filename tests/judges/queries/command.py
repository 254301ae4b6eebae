"""Judge all queries in all states, with and without Kafka's defaults. The exit code is 1 if an answer is false.

python -m tests.judges queries --jobs 4
python -m tests.judges queries --states one-back frozen --defaults kafka --only "groups"
"""

import argparse
import multiprocessing
from concurrent.futures import ProcessPoolExecutor
from functools import partial
from itertools import product

from tests.judges.queries.runs import judge_state
from tests.judges.queries.states import STATES


def main():
    parser = argparse.ArgumentParser(
        prog="python -m tests.judges queries", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("--states", nargs="+", choices=STATES, default=list(STATES))
    parser.add_argument("--defaults", nargs="+", choices=("minikafka", "kafka"), default=["minikafka", "kafka"])
    parser.add_argument("--only", default="", metavar="PATTERN", help="ask only the queries whose names match")
    parser.add_argument("--jobs", type=int, default=1, help="how many states run at once; they mostly wait")
    options = parser.parse_args()
    runs = list(product(options.states, options.defaults))
    asked = false = 0
    with ProcessPoolExecutor(options.jobs, multiprocessing.get_context("spawn")) as pool:
        outcomes = pool.map(partial(judge_state, only=options.only), *zip(*runs, strict=True))
        for (state, defaults), outcome in zip(runs, outcomes, strict=True):
            counts = f"{outcome.asked} queries, {outcome.failed} failed, {len(outcome.problems)} false"
            print(f"{state}, defaults={defaults}: {counts}", *outcome.problems, sep="\n    ", flush=True)
            asked += outcome.asked
            false += len(outcome.problems)
    print(f"{false} of {asked:,} answers are false")
    return 1 if false else 0
