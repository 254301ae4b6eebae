"""Measures which lines of the broker the trials never execute.

python -m tools.trial_coverage --seeds 0:42 --seconds 20     these seeds of every profile
python -m tools.trial_coverage --data lines.json --missing   the lines that no recorded trial ran

Only lines in functions count. The second share leaves out the branches that refuse bad input or
report a bug of the broker, which a trial of correct clients must not reach.
"""

from __future__ import annotations

import argparse
import ast
import inspect
import json
import re
import sys
from collections.abc import Iterator
from pathlib import Path
from types import CodeType

import minikafka
from tests.trials.commands import summary_line
from tests.trials.profiles import PROFILES
from tests.trials.trial import run_trial

PACKAGE = Path(minikafka.__file__).parent
AREAS = {
    "logs": ("core/log",),
    "replication": ("core/replication", "broker/replicas", "broker/fetch"),
    "coordinators": ("core/groups", "core/shares", "core/transactions", "broker/coordinators", "broker/shares"),
    "handlers": ("broker/apis",),
}
GOAL = 0.9
_BAD_INPUT = re.compile(
    r"INVALID_|UNSUPPORTED_|[Ii]nvalid|BrokerBug|UnreadableFile|ValueError|ConfigError|RegexError|AssertionError"
)


def record(profiles: list[str], seeds: range, seconds: float) -> tuple[set[str], int]:
    """Run trials; return the executed lines as `file:line`, and the number of violations."""
    monitoring = sys.monitoring  # type: ignore[attr-defined,unused-ignore]
    executed: set[tuple[str, int]] = set()

    def on_line(code: CodeType, line: int) -> object:
        executed.add((code.co_filename, line))
        return monitoring.DISABLE  # so each line costs one call

    monitoring.use_tool_id(monitoring.COVERAGE_ID, "trials")
    monitoring.register_callback(monitoring.COVERAGE_ID, monitoring.events.LINE, on_line)
    monitoring.set_events(monitoring.COVERAGE_ID, monitoring.events.LINE)
    failed = 0
    for seed in seeds:
        for profile in profiles:
            report = run_trial(seed, seconds=seconds, profile=profile)
            if not report.ok:
                failed += 1
                sys.stderr.write(f"{profile}: {summary_line(report)}\n")
    monitoring.set_events(monitoring.COVERAGE_ID, 0)
    prefix = f"{PACKAGE}/"
    own = (each for each in executed if each[0].startswith(prefix))
    return {f"{file.removeprefix(prefix)}:{line}" for file, line in own}, failed


def statements(source: str) -> dict[range, bool]:
    """Return the lines of each statement in a function, and whether it refuses bad input.

    A compound statement has the lines of its head.
    """
    with_code = set(_function_lines(compile(source, "", "exec")))
    found: dict[range, bool] = {}

    def visit(block: list[ast.stmt], *, is_inside: bool, is_refusal: bool) -> None:
        for node in block:
            blocks = list(_blocks(node))
            end = blocks[0][0].lineno if blocks else (node.end_lineno or node.lineno) + 1
            lines = range(node.lineno, max(end, node.lineno + 1))
            is_stub = isinstance(node, ast.Expr) and isinstance(node.value, ast.Constant)
            if is_inside and not is_stub and with_code.intersection(lines):
                found[lines] = is_refusal or _refuses(node)
            is_function = isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef)
            for inner in blocks:
                is_branch = isinstance(node, ast.If | ast.Match | ast.Try) and (
                    not isinstance(node, ast.Try) or inner is not node.body
                )
                refuses = is_refusal or (is_branch and len(inner) <= 3 and _refuses(inner[-1]))
                visit(inner, is_inside=is_inside or is_function, is_refusal=refuses)

    visit(ast.parse(source).body, is_inside=False, is_refusal=False)
    return found


def _blocks(node: ast.stmt) -> Iterator[list[ast.stmt]]:
    parts = [node, *getattr(node, "handlers", ()), *getattr(node, "cases", ())]
    for part in parts:
        for name in ("body", "orelse", "finalbody"):
            if block := getattr(part, name, None):
                yield block


def _refuses(node: ast.stmt) -> bool:
    return isinstance(node, ast.Raise) and _BAD_INPUT.search(ast.unparse(node)) is not None


def _function_lines(code: CodeType) -> Iterator[int]:
    if code.co_flags & inspect.CO_NEWLOCALS:
        yield from (line for _, _, line in code.co_lines() if line is not None)
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield from _function_lines(constant)


def report(executed: set[str], *, shows_missing: bool) -> bool:
    """Print the shares of each area; return True if each reaches the goal."""
    is_reached = True
    for area, folders in AREAS.items():
        results: list[tuple[bool, bool]] = []
        for path in sorted(each for name in folders for each in (PACKAGE / name).rglob("*.py")):
            name, missing = path.relative_to(PACKAGE).as_posix(), []
            for lines, is_refusal in statements(path.read_text()).items():
                has_run = any(f"{name}:{line}" in executed for line in lines)
                results.append((has_run, is_refusal))
                if not has_run and not is_refusal:
                    missing.append(lines.start)
            if shows_missing and missing:
                sys.stdout.write(f"  {name}: {' '.join(map(str, missing))}\n")
        counted = [has_run for has_run, is_refusal in results if not is_refusal]
        share = sum(counted) / len(counted)
        sys.stdout.write(
            f"{area}: {sum(has_run for has_run, _ in results) / len(results):.1%} of "
            f"{len(results)} statements, {share:.1%} of {len(counted)} without bad input\n"
        )
        is_reached = is_reached and share >= GOAL
    return is_reached


def main() -> int:
    """Run the trials and report; return 1 after a violation, or below the goal."""
    parser = argparse.ArgumentParser(description=__doc__.partition("\n")[0])
    parser.add_argument("--seeds", default="0:0", metavar="FIRST:END")
    parser.add_argument("--seconds", type=float, default=20.0)
    parser.add_argument("--profile", action="append", choices=PROFILES, help="default: all")
    parser.add_argument("--data", type=Path, help="adds up the lines of several calls")
    parser.add_argument("--missing", action="store_true", help="list the lines that never ran")
    options = parser.parse_args()
    if not re.fullmatch(r"\d+:\d+", options.seeds):
        parser.error("--seeds must look like FIRST:END, for example 0:42")
    seeds = range(*map(int, options.seeds.split(":")))
    executed, failed = record(options.profile or list(PROFILES), seeds, options.seconds)
    if options.data is not None:
        if options.data.exists():
            executed.update(json.loads(options.data.read_text()))
        options.data.write_text(json.dumps(sorted(executed)))
    return int(not report(executed, shows_missing=options.missing) or failed > 0)


if __name__ == "__main__":
    sys.exit(main())
