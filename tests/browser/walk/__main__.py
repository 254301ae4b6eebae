"""Walk through the console with drawn steps. The exit code is 1 if a seed fails.

python -m tests.browser.walk --jobs 4
python -m tests.browser.walk --seeds 17:18 --patience 10
python -m tests.browser.walk --minikafka ../released/.venv/bin/minikafka --patience 10
"""

import argparse
import random
import sys
import time
import traceback
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from queue import SimpleQueue

from tests.browser.chromium import running_chromium
from tests.browser.walk.runs import THIS_INSTALLATION, walk
from tests.support.patience import PATIENCE_S

FRESH_SEEDS = 100
WITHOUT_POPUPS = "--disable-features=WebUIOmniboxPopup,WebUIOmniboxAimPopup,PreloadTopChromeWebUI,PaintHolding"
"""Chromium starts two more processes for the address bar of each window, and each seed opens three windows."""


def parse_options():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seeds", metavar="FIRST:END", help=f"the default is {FRESH_SEEDS} seeds from a random one on")
    parser.add_argument("--jobs", type=int, default=1, help="how many seeds run at once; each job has one browser")
    parser.add_argument("--minikafka", type=Path, metavar="PROGRAM", help="the command of another installation")
    parser.add_argument(
        "--patience", type=float, default=PATIENCE_S, metavar="SECONDS", help="how long a difference may last"
    )
    return parser.parse_args()


def walk_seeds(seeds, options):
    """Take seeds from the queue until it gives None, and return those that have failed."""
    command = THIS_INSTALLATION if options.minikafka is None else [options.minikafka.absolute()]
    failed = []
    with running_chromium(WITHOUT_POPUPS) as browser:
        for seed in iter(seeds.get, None):
            began = time.monotonic()
            try:
                walk(browser, seed, command, options.patience)
                print(f"seed {seed} has passed in {time.monotonic() - began:.0f} s", flush=True)
            except Exception as error:  # noqa: BLE001
                failed.append(seed)
                print("".join(traceback.format_exception_only(error)), flush=True)
    return failed


def main():
    options = parse_options()
    first = random.randrange(10**9)
    seeds = range(*map(int, options.seeds.split(":"))) if options.seeds else range(first, first + FRESH_SEEDS)
    queue = SimpleQueue()
    for seed in [*seeds, *[None] * options.jobs]:
        queue.put(seed)
    with ThreadPoolExecutor(options.jobs) as pool:
        jobs = [pool.submit(walk_seeds, queue, options) for _ in range(options.jobs)]
    failed = sorted(seed for job in jobs for seed in job.result())
    print(f"{len(seeds) - len(failed)} of {len(seeds)} seeds have passed; failed: {failed or 'none'}")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
