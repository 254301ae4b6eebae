"""Runs the table of faults, judges each report, and prints the share of the paused time that has a cause.

    python -m tests.judges causes [--pairs N] [--sockets] [--unjudged] [--verbose] [WORD ...]

Words choose the experiments that have all of them in their name. The exit code is 1 if a run
failed, a cause was false, or an election was dated wrongly.
"""

import argparse
import asyncio
import random
from collections.abc import Iterator
from contextlib import nullcontext
from itertools import count
from pathlib import Path

from minikafka.bench.experiment import ExperimentFailed
from minikafka.bench.file.sweep import parse_and_expand_sweep
from minikafka.bench.run.row_run import run_on_sockets, run_virtually
from tests.judges.experiments.event_truth import EventTruth, explained_seconds
from tests.support.experiment_table import CLIENT_KINDS, ROWS, file_of, one_row_for_each_kind


def _files(options: argparse.Namespace) -> Iterator[tuple[str, str]]:
    rows = [row for row in ROWS if not row.needs_sockets]
    if options.sockets:
        for number, row in enumerate(one_row_for_each_kind()):
            kind = CLIENT_KINDS[number % len(CLIENT_KINDS)]
            yield f"{row.name} / {kind}", file_of([row], kind, client="confluent-kafka", fault_s=14, seconds=30)
    elif options.pairs:
        draws = random.Random(options.seed)
        for seed in count():
            pair = draws.sample(rows, 2)
            kind = draws.choice(CLIENT_KINDS)
            text = file_of(pair, kind, seed=seed, gap_s=draws.choice((0.5, 4, 12)), seconds=55)
            yield f"{seed}: {pair[0].name} + {pair[1].name} / {kind}", text
    else:
        yield from ((f"{row.name} / {kind}", file_of([row], kind)) for row in rows for kind in CLIENT_KINDS)


def _parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="python -m tests.judges causes", description=__doc__.partition("\n")[0])
    parser.add_argument("words", nargs="*")
    parser.add_argument("--pairs", type=int, help="run this many random pairs of faults instead of the table")
    parser.add_argument("--seed", type=int, default=0, help="for the choice of the pairs")
    parser.add_argument("--sockets", action="store_true", help="run each kind of fault once, with confluent-kafka")
    parser.add_argument("--unjudged", action="store_true", help="only measure; for a release without events")
    parser.add_argument("--verbose", action="store_true", help="print the cause of each long pause")
    return parser.parse_args()


def main() -> int:
    """Run the chosen experiments; return the exit code."""
    options = _parse_options()
    explained_s = paused_s = 0.0
    runs = failures = 0
    errors_s: list[float] = []
    for name, text in _files(options):
        if runs == options.pairs:
            break
        if not all(word in name for word in options.words):
            continue
        try:
            (sweep_row,) = parse_and_expand_sweep(text, Path("table.toml"), {}, is_virtual=not options.sockets)
            experiment = sweep_row.experiment
            truth = EventTruth(experiment)
            with nullcontext() if options.unjudged else truth.watching():
                if options.sockets:
                    row = asyncio.run(run_on_sockets(experiment, lambda _: None))
                else:
                    row = run_virtually(experiment, lambda _: None)
        except (ExperimentFailed, ValueError) as error:
            # One fault of a pair can exclude the other, and a release may lack a step.
            failures += not (options.pairs or options.unjudged)
            print(f"{name}: did not run: {str(error)[:200]}", flush=True)
            continue
        problems = [] if options.unjudged else truth.differences(row)
        errors_s += [] if options.unjudged else [abs(each) for each in truth.election_errors_s(row).values() if each]
        known_s, all_s = explained_seconds(row.stalls)
        runs, failures = runs + 1, failures + bool(problems)
        explained_s, paused_s = explained_s + known_s, paused_s + all_s
        print(f"{name}: {known_s:.1f} of {all_s:.1f} s", *problems, sep="\n    WRONG: ", flush=True)
        for stall in row.stalls:
            if stall.to_s - stall.from_s > 1 and (options.verbose or "cause is unknown" in stall.cause):
                print(f"    {stall.group or 'writes'}, {stall.from_s:.1f} to {stall.to_s:.1f} s: {stall.cause}")
    print(f"{runs} runs, {failures} failures; {explained_s:.0f} of {paused_s:.0f} paused seconds have a cause", end="")
    print(
        f" ({explained_s / max(paused_s, 1):.1%}); {len(errors_s)} elections, at most {max(errors_s, default=0):.2f} s off"
    )
    return int(failures > 0)
