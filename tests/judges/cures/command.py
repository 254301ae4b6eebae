"""Follow the cure for each symptom with each client library. The exit code is 1 unless every cure works.

python -m tests.judges cures --jobs 4
python -m tests.judges cures --libraries sarama kafka-go --symptoms duplicate
"""

import argparse
import logging
import multiprocessing
from concurrent.futures import ProcessPoolExecutor

from tests.judges.cures.libraries import LIBRARIES
from tests.judges.cures.symptoms import SYMPTOMS
from tests.judges.cures.trial import CURED, Trial, possible_trials, try_cure


def _try(pair: tuple[str, str]) -> list[Trial]:
    logging.disable(logging.CRITICAL)
    try:
        return list(try_cure(*pair))
    except Exception as error:  # noqa: BLE001 - the other trials go on, and the command reports it
        return [Trial(f"the trial has failed: {error!r}")]


def main() -> int:
    parser = argparse.ArgumentParser(
        prog="python -m tests.judges cures", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("--libraries", nargs="+", choices=LIBRARIES, help="some need Node.js, Maven or Go")
    parser.add_argument("--symptoms", nargs="+", choices=SYMPTOMS)
    parser.add_argument("--jobs", type=int, default=1, help="how many trials run at once; they mostly wait")
    options = parser.parse_args()
    pairs = possible_trials(options.libraries or LIBRARIES, options.symptoms or SYMPTOMS)
    results = []
    with ProcessPoolExecutor(options.jobs, multiprocessing.get_context("spawn")) as pool:
        for (library, symptom), trials in zip(pairs, pool.map(_try, pairs), strict=True):
            for trial in trials:
                print(f"{library}, {symptom}: {trial.result}\n  {trial.source}: {trial.text.strip()}", flush=True)
                results.append(trial.result)
    print(f"{results.count(CURED)} of {len(results)} cures work as they are printed.")
    return int(results.count(CURED) < len(results))
