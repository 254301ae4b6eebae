"""The steps of the release check: one for each target beside the gate, and for each measurement."""

import os
import shutil
from collections.abc import Callable
from typing import Literal, NamedTuple

from benchmarks.page import PAGE, commands
from tests.histories.history import MEASURED_SEEDS
from tools.windows import missing_python

_JAVA = ("java", "mvn")
_PYTEST_SUMMARY = r"\d+ (?:passed|failed|skipped|error).* in [\d.]+s"
_SUITE_SUMMARY = r"^\d+ differences in \d+ tests"
_JUDGE_SEED = 8467
"""Choose another seed as soon as one of its services has served to improve the check."""
_SLOW_ON_KAFKA = ("tests/conformance/test_kafka_bootstrap.py", "tests/conformance/test_races_on_kafka.py")


class Step(NamedTuple):
    """Commands that run one after the other, and that have one result.

    Attributes:
        commands: for the shell. `$WORK` is a folder that only this step uses, and only for this package.
        needs: programs, and environment variables such as `$NAME`. `a|b` is either of two programs.
        figures: matches the parts of the output that go into the record. A command without a match has failed.
        exit_codes: the exit codes with which a command passes.
        group: every release needs the `required` steps, which take two to three hours on two cores. The
            README quotes the results of the `readme` steps beside the version number.
        obstacle: returns why no machine can run the step at present, or None. With a reason, the step is
            recorded as "not run", which does not fail the check.
    """

    name: str
    commands: list[str]
    needs: tuple[str, ...] = ()
    figures: str | None = _PYTEST_SUMMARY
    exit_codes: tuple[int, ...] = (0,)
    group: Literal["required", "readme", "long"] = "required"
    obstacle: Callable[[], str | None] | None = None

    def missing_needs(self) -> list[str]:
        """Return the programs and variables that this machine lacks."""
        return [need for need in self.needs if not any(map(_is_available, need.split("|")))]


def _is_available(need: str) -> bool:
    return bool(os.getenv(need[1:]) if need[0] == "$" else shutil.which(need))


def all_steps() -> list[Step]:
    """Return the steps in the order in which they run."""
    return [*_required_steps(), *_readme_steps(), *_long_steps()]


def _required_steps() -> list[Step]:
    without_slow = " ".join(f"--ignore={file}" for file in _SLOW_ON_KAFKA)
    judge = f'--seed {_JUDGE_SEED} --parallel 4 --results "$$WORK/judge.jsonl" --services 10'
    verdicts = r"^\d+ (?:wrong|right) services: .+"
    return [
        Step("previous-release", ["make previous-release"]),
        Step("costly", ["make nightly ARGS='-n 6 -m costly'"]),
        Step("installed", ["make installed ARGS='-n 4 -k \"not examples/\"'"]),
        Step("planted-bugs", ["make nightly T=tests/ablations ARGS='-n 4'"]),
        Step("browser", ["make browser"]),
        Step("image", ["make image"], ("docker|podman|buildah",)),
        Step("schemathesis", ["SCHEMATHESIS_DIVISOR=10 make schemathesis"]),
        Step("versions", ["make versions"]),
        Step("windows", ["make windows ARGS='-n 2'"], ("wine", "micromamba"), obstacle=missing_python),
        Step("incidents", ["make incidents"], figures=None),
        # One process must run a whole file, because a test counts what the others in its file have compared.
        Step("conformance", [f"make conformance ARGS='-n 3 --dist loadfile {without_slow}'"], _JAVA),
        Step("judge", [f"make judge ARGS='{judge}'"], ("node", "redis-server", "sqlite3"), verdicts),
    ]


def _readme_steps() -> list[Step]:
    drawn = 'python -m tests.conformance.drawn --record "$WORK/counts.jsonl"'
    comparison = [
        'rm -f "$WORK/counts.jsonl"',  # the counts of an interrupted run would be added twice
        f"{drawn} --sequences 1000 --threads 8 --as-found",
        f"{drawn} --sequences 200 --seed 1001 --brokers 3 --as-found",
        f"{drawn} --total --publish",
    ]
    seeds = " ".join(map(str, MEASURED_SEEDS))
    histories = [f"python -m tests.histories {each} {seeds}" for each in ("replay", "simulate", "spread", "harmless")]
    suites = [_client_suite("kafka-python", "KAFKA_PYTHON"), _client_suite("librdkafka", "LIBRDKAFKA")]
    checkouts = ("$CHECKOUT_OF_KAFKA_PYTHON", "$CHECKOUT_OF_LIBRDKAFKA")
    steps = [
        Step("requests", [" && ".join(comparison)], _JAVA, r"^\d+ sequences, \d+ requests(?=.* end early$)"),
        Step("client-suites", suites, (*_JAVA, *checkouts), _SUITE_SUMMARY),
        # These only measure, and exit with 1 for a known difference, too. The nightly tests judge each history.
        Step("histories", histories, _JAVA, r"^.+: \d+ of \d+ agree$", exit_codes=(0, 1)),
        Step("speed", [command for command in _benchmarks() if _is_in_readme(command)], _JAVA, None),
    ]
    return [step._replace(group="readme") for step in steps]


def _long_steps() -> list[Step]:
    consumer_protocol = _client_suite("librdkafka-consumer-protocol", "LIBRDKAFKA")
    suite_or_tests = f"{_SUITE_SUMMARY}|{_PYTEST_SUMMARY}"
    steps = [
        Step("nightly", ["make nightly"]),
        Step("contracts", [f"make conformance T='tests/contract {' '.join(_SLOW_ON_KAFKA)}'"], _JAVA),
        Step("coverage", ["make coverage", consumer_protocol], (*_JAVA, "$CHECKOUT_OF_LIBRDKAFKA"), suite_or_tests),
        Step("matrix", ["minikafka matrix --seeds 25 --write docs/reference/reliability-matrix.md"], figures=None),
        Step("benchmarks", [command for command in _benchmarks() if not _is_in_readme(command)], _JAVA, None),
    ]
    return [step._replace(group="long") for step in steps]


def _client_suite(suite: str, checkout: str) -> str:
    return f'python -m tools.client_suites {suite} "$CHECKOUT_OF_{checkout}" --record --resume --results "$WORK"'


def _benchmarks() -> list[str]:
    return commands(PAGE.read_text("utf-8"))


def _is_in_readme(benchmark: str) -> bool:
    return "bench_wire" in benchmark or "bench_start --systems" in benchmark
