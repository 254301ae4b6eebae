"""Runs the checks of a release that have not passed since the package last changed, and records their results."""

import argparse
import sys
from collections import Counter
from collections.abc import Sequence
from pathlib import Path

from tools.release_check.record import ROOT, Result, read_record
from tools.release_check.running import run_steps, states_of
from tools.release_check.steps import Step, all_steps
lazy from tools import gen_docs


def main() -> int:
    """Return 0 only if every chosen step has passed, or cannot run on any machine."""
    parser = argparse.ArgumentParser(prog="release-check", description=__doc__)
    steps = {step.name: step for step in all_steps()}
    which = parser.add_mutually_exclusive_group()
    which.add_argument("names", nargs="*", default=[], metavar="STEP", help=f"only these steps: {', '.join(steps)}")
    for group, meaning in (("readme", "whose results the README quotes"), ("long", "that a release does not require")):
        which.add_argument(f"--{group}", dest="group", action="store_const", const=group, help=f"the steps {meaning}")
    action = parser.add_mutually_exclusive_group()
    action.add_argument("--status", action="store_true", help="list the steps and their states, and run nothing")
    action.add_argument("--again", action="store_true", help="also run the steps that have passed")
    options = parser.parse_args()
    if unknown := [name for name in options.names if name not in steps]:
        parser.error(f"there is no step {unknown[0]!r}: choose from {', '.join(steps)}")
    chosen = [steps[name] for name in options.names]
    chosen = chosen or [step for step in steps.values() if step.group == (options.group or "required")]
    if not options.status:
        try:
            run_steps(chosen, ROOT, again=options.again)
        except KeyboardInterrupt:
            print("Interrupted. Run the same command to continue.", file=sys.stderr)
            return 130
        finally:
            gen_docs.main([])
    return report(chosen, len(steps), ROOT)


def report(chosen: Sequence[Step], step_count: int, root: Path) -> int:
    """Print the states of the chosen steps, and return the exit code."""
    states = states_of(chosen, root)
    record = read_record(root)
    for name, state in states.items():
        print(f"{state:10} {name}" + (f" ({_describe(record[name])})" if name in record else ""))
    counts = Counter(states.values())
    print(f"{len(chosen)} of {step_count} steps:", ", ".join(f"{count} {state}" for state, count in counts.items()))
    return 0 if counts.keys() <= {"passed", "not run"} else 1


def _describe(result: Result) -> str:
    ending = f", because {result['reason']}" if "reason" in result else f" in {result['seconds']} s"
    return f"{result['outcome']} at {result['commit']}{ending}"


if __name__ == "__main__":
    sys.exit(main())
