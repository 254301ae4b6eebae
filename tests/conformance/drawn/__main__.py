"""Compares drawn sequences: `python -m tests.conformance.drawn --sequences 1000 --seed 1`."""

import argparse
import json
import sys
import time
from pathlib import Path

from tests.conformance.drawn.program import load
from tests.conformance.drawn.record import append, publish, total
from tests.conformance.drawn.running import running_pairs
from tests.conformance.drawn.search import Count, Search

__all__ = ["main"]


def main() -> int:
    """Draw and compare; return 1 if an unlisted difference can be reproduced."""
    parser = argparse.ArgumentParser(description=main.__doc__)
    parser.add_argument("--sequences", type=int, default=100)
    parser.add_argument("--length", type=int, default=30, help="fewest requests of a sequence")
    parser.add_argument("--seed", type=int, default=1, help="of the first sequence")
    parser.add_argument("--brokers", type=int, default=1)
    parser.add_argument("--threads", type=int, default=4, help="sequences at the same time")
    parser.add_argument("--findings", type=int, default=20, help="end after so many")
    parser.add_argument("--as-found", action="store_true", help="do not shorten sequences that differ")
    parser.add_argument("--portion", type=int, default=100, help="sequences for each line of the record")
    parser.add_argument("--record", type=Path, help="a file that keeps the counts of all runs")
    parser.add_argument("--total", action="store_true", help="only print the sums of the record")
    parser.add_argument(
        "--publish", action="store_true", help="with --total: write them for docs/reference/coverage.md"
    )
    parser.add_argument("--play", type=Path, help="a file with one program, instead of drawing")
    parser.add_argument("--kafka", help="a running Apache Kafka, instead of one started here")
    options = parser.parse_args()
    if options.total:
        count = total(options.record)
        print(count.table())
        if options.publish:
            publish(options.record)
        return 0
    with running_pairs(options.brokers, options.kafka, options.threads) as pairs:
        if options.play:
            outcome = pairs[0].play(load(options.play.read_text()), "p")
            print(*outcome.differences, json.dumps(outcome.answers, indent=1), sep="\n")
            return 1 if outcome.differences else 0
        begun = time.monotonic()

        def keep(portion: Count) -> None:
            if options.record:
                append(options.record, portion, brokers=options.brokers)
            _say(f"{portion.line()}, {time.monotonic() - begun:.0f} s")

        search = Search(
            pairs,
            options.length,
            _say,
            options.findings,
            shortens=not options.as_found,
            keep=keep,
            portion=options.portion,
        )
        count = search.run(range(options.seed, options.seed + options.sequences))
        print(count.table())
    return 1 if len(count.different) > count.fleeting else 0


def _say(report: str) -> None:
    print(report, flush=True)


if __name__ == "__main__":
    sys.exit(main())
