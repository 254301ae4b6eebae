"""The steps of the release check. They are small, so that an interrupted check repeats little.

A release requires a sample of every kind of step, which takes at most two hours on two cores. A long
step has a narrower subject than the package, and needs to run again only if that has changed.
"""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
import tomllib
from collections.abc import Iterator
from typing import NamedTuple

from benchmarks.page import PAGE, commands
from tests.histories.history import MEASURED_SEEDS
from tools import readme_figures
from tools.release_check.record import PACKAGE, ROOT
from tools.versions import combinations

_JAVA = ("java", "mvn")
_PYTEST_SUMMARY = r"\d+ (?:passed|failed|skipped|error).* in [\d.]+s"
_JUDGE_SEED = 8467
"""Choose another seed as soon as one of its services has served to improve the check."""
_CLIENT_CHECKOUTS = {
    "kafka-python": "$CHECKOUT_OF_KAFKA_PYTHON",
    "librdkafka": "$CHECKOUT_OF_LIBRDKAFKA",
    "librdkafka-consumer-protocol": "$CHECKOUT_OF_LIBRDKAFKA",
}
_CORE = ("minikafka/core", "minikafka/broker")
_CLUSTER = (*_CORE, "minikafka/cluster")
_COMMANDS = ("minikafka/cli",)
_SIMULATOR = (*_CORE, "minikafka/sim", "minikafka/selftest")
_EVENT_LOOP = ("minikafka/sim/engine",)
_EXPERIMENTS = (*_CORE, "minikafka/bench")
_LONG_NIGHTLY = {
    "tests/clients/races/test_races.py": _CLUSTER,
    "tests/clients/races/test_races_under_faults.py": _CLUSTER,
    "tests/clients/shared_process/test_ingredients.py": _CLUSTER,
    "tests/clients/test_ended_clients.py": _CLUSTER,
    "tests/clients/test_experiment_table.py": _EXPERIMENTS,
    "tests/clients/test_shipped_experiments.py": (*_EXPERIMENTS, "examples/experiments"),
    "tests/clients/test_start_under_load.py": _CLUSTER,
    "tests/cluster/detached/test_cli_projects.py": _COMMANDS,
    "tests/cluster/discovery/test_cli_project_file.py": _COMMANDS,
    "tests/cluster/test_bench_failover.py": _EXPERIMENTS,
    "tests/cluster/test_damaged_files.py": _CLUSTER,
    "tests/cluster/test_folder_mishaps.py": _CLUSTER,
    "tests/cluster/test_operator_mistakes.py": _CLUSTER,
    "tests/contract/test_calls_end.py": _CLUSTER,
    "tests/contract/test_faults.py": _CLUSTER,
    "tests/contract/test_views.py": _CLUSTER,
    "tests/histories/test_replay.py": _CORE,
    "tests/manual/test_with_races.py": (*_CLUSTER, "examples/recipes"),
    "tests/release/test_installed.py": ("pyproject.toml", "examples"),
    "tests/simulation/test_best_copy.py": _SIMULATOR,
    "tests/simulation/test_determinism.py": _SIMULATOR,
    "tests/simulation/test_event_replay.py": _SIMULATOR,
    "tests/simulation/test_experiment_table.py": _EXPERIMENTS,
    "tests/simulation/test_experiment_times.py": _EXPERIMENTS,
    "tests/simulation/test_experiment_truth.py": _EXPERIMENTS,
    "tests/simulation/test_matrix.py": (*_CORE, "minikafka/bench/matrix"),
    "tests/unit/sim/engine/test_loop_connections.py": _EVENT_LOOP,
    "tests/unit/sim/engine/test_transports_ending.py": _EVENT_LOOP,
    "tests/unit/sim/engine/test_transports_flow.py": _EVENT_LOOP,
    "tests/unit/sim/engine/test_transports_protocols.py": _EVENT_LOOP,
    "tests/unit/sim/engine/test_transports_resets.py": _EVENT_LOOP,
    "tests/unit/sim/engine/test_transports_tls.py": _EVENT_LOOP,
}
"""The subjects of the files that take long. Any other file, and so any new one, is required."""
_LONG_CONFORMANCE = {
    "tests/conformance/test_kafka_bootstrap.py": ("minikafka/cluster", "minikafka/pytest_plugin", "examples/recipes"),
    "tests/conformance/test_races_on_kafka.py": (),  # it measures Kafka, and none of our code
}
_INCIDENT_SAMPLE = "broker_changes_address disk_error idempotence_after_timeout markers_as_records"
"""One incident for each client library."""
_LIBRDKAFKA_SAMPLE = "0012 0018 0029 0030 0049 0056 0068 0075 0090 0094 0098"
"""Tests of produce and fetch requests, groups, lost connections, idempotence and transactions."""
_REQUIRED_BENCHMARKS = ("bench_groups", "bench_ordinary_test", "bench_restore")


class Step(NamedTuple):
    """One command of the release check.

    Attributes:
        command: for the shell. `$WORK` is a folder that only this step uses, and only for this package.
        needs: programs, and environment variables such as `$NAME`. `a|b` is either of two programs.
        figures: matches the parts of the output that go into the record. A step without a match has failed.
        exit_codes: the exit codes with which the step passes.
        subject: the paths whose change outdates its result.
        is_long: a release does not require it.
        is_in_readme: the README quotes its result beside the version number, so a new number outdates it, too.
    """

    name: str
    command: str
    needs: tuple[str, ...] = ()
    figures: str | None = _PYTEST_SUMMARY
    exit_codes: tuple[int, ...] = (0,)
    subject: tuple[str, ...] = PACKAGE
    is_long: bool = False
    is_in_readme: bool = False

    def as_long_step(self, *subject: str) -> Step:
        """Return this step as one that needs to run again only if one of these paths changes."""
        return self._replace(subject=subject, is_long=True)

    def missing_needs(self) -> list[str]:
        """Return the programs and variables that this machine lacks."""
        return [need for need in self.needs if not any(map(_is_available, need.split("|")))]


def _is_available(need: str) -> bool:
    return bool(os.getenv(need[1:]) if need[0] == "$" else shutil.which(need))


def all_steps() -> list[Step]:
    """Return the steps in the order in which they run."""
    return [
        step._replace(subject=PACKAGE, is_in_readme=True) if step.name in readme_figures.STEPS else step
        for step in (*_test_steps(), *_comparison_steps(), *_measurement_steps())
    ]


def _test_steps() -> Iterator[Step]:
    yield Step("browser", "make browser")
    yield Step("image", "make image", ("docker|podman|buildah",))
    yield Step("schemathesis sample", "SCHEMATHESIS_DIVISOR=10 make schemathesis")
    yield Step("schemathesis", "make schemathesis").as_long_step("minikafka/http")
    for file in _files_with_marker("nightly"):
        step = Step(f"nightly {file}", f"make nightly T={file} ARGS='-n 4'")
        yield step.as_long_step(*_LONG_NIGHTLY[file], file) if file in _LONG_NIGHTLY else step
    manual = "make nightly T=tests/release/test_installed.py ARGS='-n 4 -k \"not examples/\"'"
    yield Step("nightly installed sample", manual)
    yield Step("versions sample", "make versions ONLY=newest TIERS=quick,test")
    for name in combinations(tomllib.loads((ROOT / "pyproject.toml").read_text("utf-8"))["project"]):
        yield Step(f"versions {name}", f"make versions ONLY={name}").as_long_step(
            "pyproject.toml", "minikafka/system.py"
        )
    yield Step("windows", "make windows", ("wine", "micromamba"))
    yield Step("incidents sample", f"make incidents ARGS='{_INCIDENT_SAMPLE}'", figures=None)
    yield Step("incidents", "make incidents", figures=None).as_long_step(*_CORE, "examples/incidents")


def _comparison_steps() -> Iterator[Step]:
    for file in _files_with_marker("conformance"):
        yield from _conformance_steps(file)
    yield Step("coverage", "make coverage", _JAVA).as_long_step(*_CORE)
    drawn = 'python -m tests.conformance.drawn --record "$WORK/counts.jsonl"'
    comparison = [
        'rm -f "$WORK/counts.jsonl"',  # the counts of an interrupted run would be added twice
        f"{drawn} --sequences 1000 --threads 8 --as-found",
        f"{drawn} --sequences 200 --seed 1001 --brokers 3 --as-found",
        f"{drawn} --total --publish",
    ]
    sums = r"^\d+ sequences, \d+ requests(?=.* end early$)"
    yield Step("requests", " && ".join(comparison), _JAVA, sums).as_long_step(*_CORE)
    yield _client_suite_step("sample", "librdkafka", f"--tests {_LIBRDKAFKA_SAMPLE}")
    for suite in _CLIENT_CHECKOUTS:
        yield _client_suite_step(suite, suite, "--record").as_long_step(*_CORE)
    for action in ("replay", "simulate", "spread", "harmless"):
        # These steps only measure, and exit with 1 for a known difference, too. The nightly tests judge each history.
        command = f"python -m tests.histories {action} {' '.join(map(str, MEASURED_SEEDS))}"
        step = Step(f"histories {action}", command, _JAVA, r"^.+: \d+ of \d+ agree$", exit_codes=(0, 1))
        yield step.as_long_step(*_CORE) if action == "replay" else step


def _client_suite_step(name: str, suite: str, options: str) -> Step:
    checkout = _CLIENT_CHECKOUTS[suite]
    command = f'python -m tools.client_suites {suite} "{checkout}" {options} --resume --results "$WORK"'
    return Step(f"client-suite {name}", command, (*_JAVA, checkout), r"^\d+ differences in \d+ tests")


def _conformance_steps(file: str) -> Iterator[Step]:
    """Yield one step for the file, but several for the fault contracts, which take half an hour."""
    name, command = f"conformance {file}", f"make conformance T={file}"
    if file in _LONG_CONFORMANCE:
        yield Step(name, command, _JAVA).as_long_step(*_LONG_CONFORMANCE[file], file)
    elif not file.startswith("tests/contract/"):
        yield Step(name, command, _JAVA)
    elif file != "tests/contract/test_faults.py":
        yield Step(name, command, _JAVA).as_long_step(*_CORE, file)
    else:
        faults = ("kill", "pause", "isolate")
        for fault in faults:
            yield Step(f"{name} {fault}", f"{command} ARGS='-k {fault}'", _JAVA).as_long_step(*_CORE, file)
        others = Step(f"{name} others", f"""{command} ARGS='-k "not ({" or ".join(faults)})"'""", _JAVA)
        yield others.as_long_step(*_CORE, file)
        yield Step(f"{name} sample", f"""{command} ARGS='-k "unclean or retry"'""", _JAVA)


def _measurement_steps() -> Iterator[Step]:
    needs, counts = ("node", "redis-server", "sqlite3"), r"^\d+ (?:wrong|right) services: .+"
    options = f'--seed {_JUDGE_SEED} --parallel 4 --results "$$WORK/judge.jsonl"'
    yield Step("judge sample", f"make judge ARGS='{options} --services 10'", needs, counts)
    judge = Step("judge", f"make judge ARGS='{options}'", needs, counts)
    yield judge.as_long_step("minikafka/check", "minikafka/harness", "benchmarks/judge")
    # A single seed does not show every harm that the matrix demands.
    yield Step("matrix sample", "minikafka matrix --seeds 3", figures=None)
    matrix = Step("matrix", "minikafka matrix --seeds 25 --write docs/reference/reliability-matrix.md", figures=None)
    yield matrix.as_long_step(*_CORE, "minikafka/bench/matrix")
    for command in commands(PAGE.read_text("utf-8")):
        name = command.removeprefix("python -m benchmarks.")
        step = Step(f"benchmark {name}", command, _JAVA if "kafka1" in command else (), None)
        yield step if name.startswith(_REQUIRED_BENCHMARKS) else step.as_long_step(*_CLUSTER)


def _files_with_marker(marker: str) -> list[str]:
    """Ask pytest, so that no new test can be forgotten."""
    collect = [sys.executable, "-m", "pytest", "--collect-only", "-q", "-m", marker]
    done = subprocess.run(collect, cwd=ROOT, capture_output=True, text=True, check=False)
    if done.returncode:
        sys.exit(f"{done.stdout[-2000:]}{done.stderr}\nrelease-check: pytest cannot collect the {marker} tests")
    return sorted({line.partition("::")[0] for line in done.stdout.splitlines() if ".py::" in line})
