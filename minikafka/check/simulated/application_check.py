"""Checks an application with many seeds, and tries the settings that may prevent what it finds."""

import sys
from collections.abc import Generator, Iterable, Iterator, Sequence
from contextlib import closing
from dataclasses import replace
from importlib.util import find_spec

import msgspec
from msgspec import structs

from minikafka.check.anomaly_cause import SETTINGS_AGAINST, AnomalyCause, TriedSettings, are_causes_related
from minikafka.check.baselines.baseline import Baseline
from minikafka.check.baselines.baseline_gaps import refuse_gaps
from minikafka.check.baselines.baseline_reading import derive_baseline
from minikafka.check.baselines.stalls import StallProbe
from minikafka.check.check_impossible import CheckImpossible
from minikafka.check.check_options import FAULTS, OF_SIMULATION, PARTITIONS, CheckOptions
from minikafka.check.input.input_records import CheckInput, build_input_records, load_input_sources
from minikafka.check.input.input_schemas import encode_input_with_schemas, find_array_inputs
from minikafka.check.judging.baseline_losses import FailsWithoutFaults, refuse_endless_loop
from minikafka.check.judging.findings import Finding, RunOutcome, TriedCure
from minikafka.check.judging.verdict import Drive, JudgedRun, Progress, Verdict, build_verdict
from minikafka.check.observation.observed_run import ObservedRun
from minikafka.check.remarks import Remark
from minikafka.check.simulated.application_loading import application_display_name
from minikafka.check.simulated.obstacles import describe_obstacles, exit_reasons, refuse_for_obstacles
from minikafka.core.base.extras import install_instruction
from minikafka.sim.engine.sim_errors import RUN_AS_PROGRAM
from minikafka.sim.runner.job import Job, JobRefused, Report
from minikafka.sim.runner.seed_runner import WorkerFailed, run_seeds
lazy from minikafka.sim.runner.dask_seeds import run_seeds_on_dask

TRIAL = "minikafka.check.simulated.application_trial"
CLIENTS = "aiokafka"
ENOUGH_RUNS = 25
"""After a finding, the check ends if this many further runs show no other cause."""
TRIED_RUNS = 20  # for each setting; runs are not a proof, so the verdict gives their number
BROKEN_RUNS_MAX = 10
"""A check with a run that has no verdict cannot pass, so it ends after this many of them."""
_OBSTACLES_SHOWN_MAX = 5
_NOT_DRAWN = "no run drew it"
_OF_WRITES = ("lose-response", "refuse", "power")


class ApplicationCheck:
    """The check of one application."""

    def __init__(self, options: CheckOptions, progress: Progress, run_coroutine: Drive) -> None:
        self._options = options
        self._progress = progress
        self._drive = run_coroutine
        self._setup: dict[str, object] = {"options": options}
        self._baseline: Baseline
        self._runs: list[JudgedRun] = []
        self._broken: list[str] = []
        self._obstacles: dict[str, str] = {}
        self._missed: dict[str, str] = {}

    def verdict_so_far(self) -> Verdict | None:
        """Return the verdict of the runs that have ended, or None if there are none."""
        if not self._runs:
            return None
        obstacles = [f"{run}, {text}" for text, run in self._obstacles.items()][:_OBSTACLES_SHOWN_MAX]
        remarks = [*self._baseline.remarks, *map(Remark, [*obstacles, *self._broken])]
        options = self._options
        missed = self._reasons(options.faults if options.seed is None else ()) | self._missed
        verdict = build_verdict(options, self._baseline.basis, self._runs, remarks, missed)
        fitting = [fault for fault, why in self._reasons(OF_SIMULATION).items() if why == _NOT_DRAWN]
        return replace(verdict, default_faults=fitting)

    def _reasons(self, faults: Iterable[str]) -> dict[str, str]:
        """Return why no run may have planned each of the faults. A single seed plans only a few."""
        options = self._options
        usage = self._baseline.usage
        reasons = dict.fromkeys(faults, _NOT_DRAWN)
        if not self._baseline.output_topics:
            reasons |= {name: "the application writes to no topic" for name in _OF_WRITES if name in reasons}
        elif "power" in reasons and usage.waits_for_replicas:
            reasons["power"] = "no run needed it, because the application's producers wait for all replicas"
        if not (usage.transactional or options.is_fault_requested("abort-input")):
            reasons.pop("abort-input", None)
        elif "abort-input" in reasons and self._baseline.compare != "ids":
            reasons["abort-input"] = "the results do not name their records"
        return {FAULTS[name]: why for name, why in reasons.items()}

    def run(self) -> Verdict:
        """Run seeds until no new causes appear, then try settings against each finding.

        Raises:
            CheckImpossible: the application cannot be simulated, or does nothing to check.
        """
        if find_spec(CLIENTS) is None:
            message = f"{CLIENTS} is not installed; {install_instruction('sim')}"
            raise CheckImpossible(message)
        options = self._options
        if options.folder not in sys.path:
            sys.path.insert(0, options.folder)  # for the workers
        try:
            self._progress.advance("without faults", 0)
            given = self._setup["input"] = self._build_input()
            self._baseline = self._setup["baseline"] = self._measure_baseline(given)
            self._run_seeds_with_faults()
            verdict = self.verdict_so_far()
            broken = self._broken
            if verdict is None or (not verdict.findings and (broken or not verdict.covered)):
                raise CheckImpossible(next(iter(broken), "no fault took place: raise --runs"))
            if options.seed is not None:
                return verdict
            return replace(
                verdict, findings=[self._attach_settings_that_prevent_finding(finding) for finding in verdict.findings]
            )
        except FailsWithoutFaults as failure:
            return failure.verdict(options)
        except (JobRefused, WorkerFailed) as error:
            raise CheckImpossible(str(error)) from error

    def _measure_baseline(self, given: CheckInput) -> Baseline:
        calm = self._run_without_faults("run_application", [0, 1], ObservedRun)
        self._obstacles = {text: "without faults" for run in calm for text in describe_obstacles(run)}
        for run in calm:
            refuse_endless_loop(run, list(given.topics), application_display_name(self._options.application or ""))
        try:
            baseline = derive_baseline(self._options, list(given.topics), calm)
            refuse_gaps(baseline, calm, given.records)
            self._refuse_lasting_stalls(StallProbe(baseline, calm[0], given))
        except CheckImpossible as error:
            refuse_for_obstacles(calm[0])
            error.output += self._obstacles
            raise
        return baseline

    def _refuse_lasting_stalls(self, probe: StallProbe) -> None:
        while longer := probe.next_input():
            try:
                (run,) = self._run_without_faults(
                    "run_application", [0], ObservedRun, input=longer, keeps_partitions=True
                )
            except CheckImpossible as error:
                probe.judge_failure(error)
            else:
                probe.judge(run)

    def _run_seeds_in_workers(self, function: str, seeds: Sequence[int], **more: object) -> Generator[Report]:
        setup = msgspec.to_builtins({**self._setup, **more})
        check = f"{TRIAL}:check_importable"
        job = Job(f"{TRIAL}:{function}", {"setup": setup}, check=check, imports=(CLIENTS,))
        if self._options.scheduler is None:
            return run_seeds(job, seeds)
        return run_seeds_on_dask(job, seeds, self._options.scheduler)

    def _run_without_faults[T](
        self, function: str, seeds: Sequence[int], result_type: type[T], **more: object
    ) -> list[T]:
        """Run the application without faults; return the data of the reports."""
        reports = sorted(self._run_seeds_in_workers(function, seeds, **more), key=lambda report: report.seed)
        for report in reports:
            if not report.ok:
                problem = f"the application cannot be simulated: {_error_without_traceback(report)}"
                raise CheckImpossible(problem if RUN_AS_PROGRAM in problem else f"{problem}; {RUN_AS_PROGRAM}")
        return [msgspec.json.decode(report.text, type=result_type) for report in reports]

    def _build_input(self) -> CheckInput:
        options = self._options
        sources = load_input_sources(options, self._drive(find_array_inputs(options)) if options.schema else ())
        topics = options.topics
        if not topics and not (sources and all(source.topic for source in sources)):
            ((names, run),) = self._run_without_faults("report_input_topics", [0], tuple[list[str], ObservedRun])
            topics = dict.fromkeys(names, PARTITIONS)
            if not topics:
                refuse_for_obstacles(run)
                if reasons := exit_reasons(run):
                    raise CheckImpossible(f"the application ended before it read a topic: {reasons[0]}", run.output)
                raise CheckImpossible("the application reads no topic as a group: name its input topics with --topic")
        plain = build_input_records(options, sources, topics)
        return self._drive(encode_input_with_schemas(options, plain)) if options.schema else plain

    def _run_seeds_with_faults(self) -> None:
        """Store the faults and findings of each seed, or the reason why it has no verdict."""
        seeds = self._options.seeds
        runs = self._runs
        broken = self._broken
        causes: set[tuple[str, AnomalyCause]] = set()
        new_at = 0
        with closing(self._run_seeds_in_workers("run_application", seeds)) as reports:
            for report in _in_seed_order(seeds, reports):
                self._progress.advance("with faults", 1)
                if not report.ok:
                    broken.append(f"seed {report.seed} has no verdict: {_error_without_traceback(report)}")
                    if len(broken) == BROKEN_RUNS_MAX:
                        break
                    continue
                outcome = msgspec.json.decode(report.text, type=RunOutcome)
                runs.append(JudgedRun(report.seed, outcome.faults, outcome.findings))
                self._missed |= outcome.missed
                for text in outcome.remarks:
                    self._obstacles.setdefault(text, f"with seed {report.seed}")
                run_causes = {
                    (finding.kind, finding.cause)
                    for finding in outcome.findings
                    if not finding.is_accepted(self._options.duplicate_tolerance)
                }
                new_at = len(runs) if run_causes - causes else new_at
                causes |= run_causes
                if causes and len(runs) >= new_at + ENOUGH_RUNS:
                    break

    def _attach_settings_that_prevent_finding(self, finding: Finding) -> Finding:
        """Return the finding, with the first settings that prevent it if there are any."""
        for settings in SETTINGS_AGAINST.get(finding.cause, ()):
            self._progress.advance("trying a setting", 0)
            if runs := self._count_runs_without_finding(finding, settings):
                return structs.replace(finding, tried=TriedCure(_format_settings(settings), runs))
        return finding

    def _count_runs_without_finding(self, finding: Finding, settings: TriedSettings) -> int:
        """Run seeds with other settings; return their number, or 0 if the finding recurs or is traded for a repeat."""
        runs = min(TRIED_RUNS, len(self._options.seeds))
        first = finding.seeds[: (runs + 1) // 2]  # up to half are seeds with the finding
        seeds = [*first, *(seed for seed in range(runs) if seed not in first)][:runs]
        known = {other.merge_key for run in self._runs for other in run.findings}

        def refutes_settings(other: Finding) -> bool:
            is_same = other.kind == finding.kind and are_causes_related(other.cause, finding.cause)
            return is_same or (other.is_repeat and other.is_avoidable and other.merge_key not in known)

        with closing(self._run_seeds_in_workers("run_application", seeds, settings=settings)) as reports:
            for report in reports:
                if not report.ok:
                    return 0
                if any(map(refutes_settings, msgspec.json.decode(report.text, type=RunOutcome).findings)):
                    return 0
        return len(seeds)


def _in_seed_order(seeds: Iterable[int], reports: Iterable[Report]) -> Iterator[Report]:
    """Yield the reports in the order of the seeds.

    So the check ends after the same run on every machine, however long each run takes.
    """
    ready: dict[int, Report] = {}
    waiting = iter(reports)
    for seed in seeds:
        while seed not in ready:
            report = next(waiting)
            ready[report.seed] = report
        yield ready.pop(seed)


def _error_without_traceback(report: Report) -> str:
    """Return the error without its traceback."""
    return report.sentence or report.text.strip().rpartition("\n")[2]


def _format_settings(settings: TriedSettings) -> str:
    """Return a client's settings as keyword arguments, and a topic's configs as Kafka writes them."""
    arguments = {name: f'"{value}"' if isinstance(value, str) else value for name, value in settings.of_clients.items()}
    return ", ".join(f"{name}={value}" for name, value in (arguments | settings.of_topics).items())
