"""`sim.test`: a scenario as a test function that runs many seeds.

pytest collects it like any function. The plugin adds options such as `--sim-seed`.
"""

# ruff: noqa: PT028 - `test` is our decorator, not a test

import inspect
import sys
from collections.abc import Callable, Mapping, Sequence
from contextlib import closing
from dataclasses import dataclass
from operator import index
from typing import Any, SupportsIndex

from minikafka.core.base.arguments import with_argument_type_checks
from minikafka.core.config.keys import ConfigInput
from minikafka.sim.engine.trace import escape_unprintable
from minikafka.sim.runner.assert_rewriting import rules_of_running_pytest
from minikafka.sim.runner.job import Job, Report
from minikafka.sim.runner.replay import Replay, replay_failed_seed
from minikafka.sim.runner.seed_runner import run_seeds
from minikafka.sim.scenario import Scenario, run, run_scenario
from minikafka.sim.situations import situations_declared_in, unreached_situations
from minikafka.system import join_shell_command
lazy from minikafka.sim.picture.drawn_seed import run_seed_and_write_picture
lazy from minikafka.sim.reduction.shrinking import shrink_scenario


class SimTestFailed(AssertionError):
    """A seed of a simulated test failed. The message has the command that replays it."""


@dataclass(frozen=True)
class SimTest:
    """A scenario with its options.

    Args:
        seeds: the seeds to run.
        options: arguments of `run`.
    """

    scenario: Scenario
    seeds: Sequence[int]
    options: Mapping[str, Any]

    def run_seed(self, seed: int, trace_file: str | None = None, picture_file: str | None = None) -> Report:
        """Run one seed in this process."""
        files = {"trace_file": trace_file, "picture_file": picture_file}
        return run_scenario(self.scenario, seed=seed, **files, **self.options)

    def build_worker_job(self) -> Job:
        """Return the description from which a worker process runs the scenario.

        Raises:
            ValueError: the scenario is defined in a function, so a worker cannot import it.
        """
        name = self.scenario.__qualname__
        if "<locals>" in name:
            raise ValueError(f"{name} is defined in a function: a worker cannot import it")
        module = self.scenario.__module__
        file = inspect.getsourcefile(self.scenario)
        return Job(f"{module}:{name}.simulation", file=file, rewrite_rules=rules_of_running_pytest(module))

    def assert_seeds_pass(
        self,
        *,
        seed: int | None = None,
        seeds: int | None = None,
        jobs: int | None = None,
        test_id: str | None = None,
        timeline_lines: int = 0,
        shrink_s: float | None = None,
        write_to: str | None = None,
        picture_file: str | None = None,
    ) -> None:
        """Run each seed in its own process; stop at the first failure.

        Args:
            seed: run only this seed.
            seeds: number of seeds; the default is the test's own number.
            jobs: number of seeds to run at the same time; the default is one per core.
            test_id: pytest's name of the test.
            timeline_lines: number of events that the message shows.
            shrink_s: real seconds to search for the few faults that the failure needs;
                None for no search.
            write_to: file for a test with only these faults.
            picture_file: file for the picture of the failed seed, or else of the first seed.

        Raises:
            SimTestFailed: with the seed, the replay command and the story; or no run has
                reached a situation of `sometimes`.
        """
        wanted = self.seeds if seeds is None else range(seeds)
        if seed is not None:
            wanted = [seed]
        job = self.build_worker_job()
        passed: list[Report] = []
        with closing(run_seeds(job, wanted, jobs=jobs)) as reports:
            failed = None
            for report in reports:
                if not report.ok:
                    failed = report
                    break
                passed.append(report)
        if picture_file is not None:
            run_seed_and_write_picture(job, wanted[0] if failed is None else failed.seed, picture_file)
        if failed is not None:
            again = replay_failed_seed(job, failed, timeline_lines=timeline_lines)
            message = self._failure_message(failed, again, test_id)
            raise SimTestFailed(message + self._shrink_failure(job, failed, shrink_s, write_to))
        runs = [report.situations for report in passed]
        if seed is None and (missing := unreached_situations(situations_declared_in(self.scenario), runs)):
            raise SimTestFailed(
                f"none of {len(runs)} runs reached: {', '.join(missing)}. "
                "Run more seeds, or make the scenario reach it more often."
            )

    def assert_seed_passes_in_process(
        self, *, seed: int | None = None, test_id: str | None = None, timeline_lines: int = 0
    ) -> None:
        """Run one seed in this process, for a debugger. Raise the scenario's exception."""
        if seed is None:
            seed = self.seeds[0]
        result = run(self.scenario, seed=seed, **self.options)
        if result.error is not None:
            report = Report(seed, result.hash, result.violations, text=result.story())
            events = result.timeline(timeline_lines) if timeline_lines else ""
            again = Replay(report, identical=None, timeline=events)
            result.error.add_note(self._failure_message(report, again, test_id))
            raise result.error

    def _shrink_failure(self, job: Job, failed_report: Report, seconds: float | None, write_to: str | None) -> str:
        """Return text with the faults that a failure needs, or the option to find them."""
        if not failed_report.faults or not self.options["random_faults"]:
            return ""
        if seconds is None:
            return "\n\nFor only the faults that it needs, add --sim-shrink."
        summary = shrink_scenario(job, failed_report, self.scenario, self.options, seconds=seconds, write_to=write_to)
        return f"\n\n{summary}"

    def _failure_message(self, report: Report, replay_result: Replay, test_id: str | None) -> str:
        where = test_id or f"{self._source_file()}::{self.scenario.__qualname__}"
        lines = [
            f"seed {report.seed}: {escape_unprintable(report.verdict)}",
            f"replay with: pytest {join_shell_command([where])} --sim-seed={report.seed}",
            f"versions: {report.format_versions() or f'python {sys.version.split()[0]}'}",
            replay_result.describe_outcome(),
        ]
        hint = "For the last requests and faults, add --sim-timeline=80."
        parts = ["\n".join(lines), replay_result.report.text, replay_result.timeline or hint]
        return "\n\n".join(filter(None, parts)).rstrip()

    def _source_file(self) -> str:
        return inspect.getsourcefile(self.scenario) or "?"


@with_argument_type_checks
def test(
    seeds: int | Sequence[int] = 20,
    *,
    brokers: int = 3,
    topics: Mapping[str, int] | None = None,
    config: Mapping[str, ConfigInput] | None = None,
    racks: Sequence[str] | None = None,
    controllers: int = 0,
    defaults: str | None = None,
    version: str | float | None = None,
    races: bool = False,
    replication_factor: int | None = None,
    time_limit: float | None = 3_600.0,
    random_faults: bool = True,
) -> Callable[[Scenario], Callable[[], None]]:
    """Turn the decorated `async def scenario(s: Simulation)` into a test.

    The test runs the scenario once for each seed, each time on a new cluster and in a process
    of its own. It stops at the first failure. The scenario must be a module-level function, because
    the processes import it.

    Args:
        seeds: number of seeds, counted from 0, or a list of seeds.
        brokers: number of brokers.
        topics: topics to create first, as {name: number of partitions}.
        config: broker configs, keyed by their Kafka names.
        racks: `broker.rack` of each broker, in order of the ids.
        controllers: number of dedicated controllers; see `AsyncCluster`.
        defaults: "kafka" to use Kafka's default for every config; see `AsyncCluster`.
        version: release of Apache Kafka that the brokers emulate; see `AsyncCluster`.
        races: let clients lose the races that Kafka has without any fault; see `AsyncCluster`.
        replication_factor: applies to `topics`; the default is 3, or all brokers if there are fewer.
        time_limit: virtual seconds after which a run fails; None for no limit.
        random_faults: if False, `Simulation.chaos` injects no faults, and only repairs yours.

    Raises:
        TypeError: an argument has the wrong type.
        ValueError: there is no seed to run.
    """
    chosen = _parse_seeds(seeds)

    def decorate(scenario: Scenario) -> Callable[[], None]:
        options = {
            "brokers": brokers,
            "topics": topics,
            "config": config,
            "racks": racks,
            "controllers": controllers,
            "defaults": defaults,
            "version": version,
            "races": races,
            "replication_factor": replication_factor,
            "time_limit_s": time_limit,
            "random_faults": random_faults,
        }
        return _make_test_function(scenario, SimTest(scenario, chosen, options))

    return decorate


def _make_test_function(scenario: Scenario, simulation: SimTest) -> Callable[[], None]:
    """Return a test function with the name of the scenario."""

    def run_all_seeds() -> None:
        simulation.assert_seeds_pass()

    for name in ("__name__", "__qualname__", "__module__", "__doc__"):
        setattr(run_all_seeds, name, getattr(scenario, name))
    run_all_seeds.simulation = simulation  # type: ignore[attr-defined]
    return run_all_seeds


def _parse_seeds(seeds: object) -> Sequence[int]:
    """Return the seeds to run.

    Raises:
        TypeError: `seeds` is neither a number nor a list.
        ValueError: no seed would run, so that the test would always pass.
    """
    if callable(seeds):
        raise TypeError("sim.test needs parentheses: write @sim.test()")
    if isinstance(seeds, str) or not isinstance(seeds, SupportsIndex | Sequence):
        raise TypeError(f"seeds must be a number or a list of numbers, not {seeds!r}")
    chosen = range(index(seeds)) if isinstance(seeds, SupportsIndex) else seeds
    if not chosen:
        raise ValueError(f"seeds must be at least one, not {seeds!r}")
    return chosen


# Otherwise pytest collects the decorator as a test in each module that imports it by name.
test.__test__ = False  # type: ignore[attr-defined]
