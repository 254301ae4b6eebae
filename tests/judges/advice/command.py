"""Follows the first cure for each broken service, and counts the services that are cured."""

import argparse
import sys
from concurrent.futures import ThreadPoolExecutor

from tests.judges.advice.broken_services import SERVICES
from tests.judges.advice.trial import CURED, try_first_cure


def main() -> int:
    """Print the outcome for each service; return 1 unless all are cured."""
    parser = argparse.ArgumentParser(prog="python -m tests.judges advice", description=__doc__)
    parser.add_argument("names", nargs="*", metavar="NAME", help="try only these services")
    parser.add_argument("--python", default=sys.executable, help="the interpreter whose minikafka gives the advice")
    parser.add_argument("--parallel", type=int, default=1, help="checks at a time")
    given = parser.parse_args()
    names = given.names or list(SERVICES)
    if unknown := [name for name in names if name not in SERVICES]:
        parser.error(f"there is no service {unknown[0]}; the services are: {', '.join(SERVICES)}")

    def is_cured(name: str) -> bool:
        trial = try_first_cure(SERVICES[name], given.python)
        print(f"{name}: {trial.outcome}\n  Why: {trial.cause}\n  Fix: {trial.cure}", flush=True)
        return trial.outcome == CURED

    with ThreadPoolExecutor(given.parallel) as pool:
        cured = sum(pool.map(is_cured, names))
    print(f"The first cure works for {cured} of {len(names)} services.")
    return int(cured < len(names))
