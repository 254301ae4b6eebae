"""Checks an application with many seeds, and tries the settings that may prevent what it finds."""

from __future__ import annotations

import json
from collections.abc import (
    Callable,
    Coroutine,
    Generator,
    Iterable,
    Iterator,
    Mapping,
    Sequence,
)
from contextlib import closing
from dataclasses import dataclass, replace
from importlib.util import find_spec
from itertools import count, islice
from typing import Any

from minikafka.base.arguments import checks_arguments
from minikafka.base.config import config_text
from minikafka.base.config_keys import ConfigInput
from minikafka.check.anomaly_cause import is_related, settings_against
from minikafka.check.findings import Finding, TriedCure, finding_text, merged_findings
from minikafka.check.input_records import PARTITIONS
from minikafka.sim.runner.job import Job, Report
from minikafka.sim.runner.seed_runner import run_seeds

__all__ = [
    "ApplicationCheck",
    "ApplicationFailed",
    "CheckImpossible",
    "CheckOutcome",
    "check_application",
]

TRIAL = "minikafka.check.simulated.application_trial"
CLIENTS = "aiokafka"
ENOUGH_RUNS = 25
"""After a finding, the check ends if this many further runs show no other cause."""
TRIED_RUNS = 20

Engine = Callable[[Job, Sequence[int]], Generator[Report]]
"""Runs the seeds of a job, as `run_seeds` does."""


class ApplicationFailed(AssertionError):
    """An application loses, repeats or misreads records. The message has their stories.

    Attributes:
        findings: one for each cause.
    """

    def __init__(self, text: str, findings: Sequence[Finding]) -> None:
        super().__init__(text)
        self.findings = findings


class CheckImpossible(ValueError):
    """The application cannot be simulated, or it processes nothing."""


@dataclass(frozen=True)
class CheckOutcome:
    """The result of a check.

    Args:
        runs: number of runs.
        broken: why other runs have no result, by seed.
    """

    findings: Sequence[Finding]
    runs: int
    broken: Mapping[int, str]


class ApplicationCheck:
    """The check of one application.

    Args:
        application: `module:function`.
        topics: the input topics, as {name: number of partitions}; empty for those that the
            application's group reads.
        records: number of input records in each run.
        outputs: topics with the results; empty for every topic that the application writes to.
        accept_repeats: leave out records with too many results.
        config: configs of the brokers by Kafka's names.
        engine: runs the seeds.
    """

    def __init__(
        self,
        application: str,
        *,
        topics: Mapping[str, int],
        records: int,
        outputs: Sequence[str],
        accept_repeats: bool = False,
        config: Mapping[str, str] | None = None,
        engine: Engine = run_seeds,
    ) -> None:
        self._application = application
        self._topics = topics
        self._records = records
        self._outputs = outputs
        self._accept_repeats = accept_repeats
        self._config = dict(config or {})
        self._engine = engine

    def run(self, runs: int, advance: Callable[[], None] = lambda: None) -> CheckOutcome:
        """Run seeds until no new causes appear, then try settings against each finding.

        Args:
            advance: called after each run.

        Raises:
            CheckImpossible: the application does nothing that can be checked.
            JobRefused: the application is not an importable async function.
            WorkerFailed: no seed can be run.
        """
        job = self._prepared()
        outcome = self._outcome(job, range(runs), ENOUGH_RUNS, advance)
        tried = [self._with_trial(job, each) for each in outcome.findings]
        return replace(outcome, findings=tried)

    def run_seed(self, seed: int) -> CheckOutcome:
        """Run only one seed."""
        return self._outcome(self._prepared(), [seed])

    def command(self) -> list[str]:
        """Return the command that makes the same check."""
        words = ["minikafka", "check", self._application]
        for name, partitions in self._topics.items():
            words += ["--topic", f"{name}:{partitions}"]
        words += ["--records", str(self._records)]
        words += [word for topic in self._outputs for word in ("--output", topic)]
        settings = [f"{name}={value}" for name, value in self._config.items()]
        return words + [word for each in settings for word in ("--config", each)]

    def _prepared(self) -> Job:
        """Run the application without faults; return the job for the other runs."""
        if find_spec(CLIENTS) is None:
            message = f"{CLIENTS} is not installed; run: pip install 'minikafka[sim]'"
            raise CheckImpossible(message)
        options: dict[str, Any] = {
            "application": self._application,
            "topics": self._topics or self._topics_read(),
            "records": self._records,
            "outputs": self._outputs,
            "config": self._config,
        }
        normal = self._first_run(_job("run_application", options))
        expected = normal["expected"]
        if len(expected) == self._records and not any(expected.values()):
            if normal["stopped"] is not None:
                why = f"it ended: {normal['stopped']}"
            elif not normal["outputs"]:
                why = "it wrote to no topic"
            else:
                why = "no result contains the key or the id of an input record, such as order-1"
            raise CheckImpossible(f"the application processed nothing without faults: {why}")
        options |= {"normal": normal, "outputs": normal["outputs"]}
        return _job("run_application", options)

    def _first_run(self, job: Job) -> Any:
        """Run the application once; return the JSON data of its report."""
        (report,) = self._engine(job, [0])
        if not report.ok:
            raise CheckImpossible(f"the application cannot be simulated: {_last_line(report)}")
        return json.loads(report.text)

    def _topics_read(self) -> dict[str, int]:
        """Return the topics that the application reads."""
        found = self._first_run(_job("input_topics", {"application": self._application}))
        if not found:
            raise CheckImpossible(
                "the application reads no topic as a group: name its input topics with --topic"
            )
        return dict.fromkeys(found, PARTITIONS)

    def _outcome(
        self,
        job: Job,
        seeds: Sequence[int],
        enough: int | None = None,
        advance: Callable[[], None] = lambda: None,
    ) -> CheckOutcome:
        runs: list[tuple[int, list[dict[str, Any]]]] = []
        broken: dict[int, str] = {}
        causes: dict[tuple[str, str], None] = {}
        new_at = 0
        with closing(self._engine(job, seeds)) as reports:
            for report in _in_order(seeds, reports):
                advance()
                if not report.ok:
                    broken[report.seed] = _last_line(report)
                    continue
                found = [
                    each
                    for each in json.loads(report.text)["findings"]
                    if not (self._accept_repeats and each["anomaly"] == "duplicated")
                ]
                runs.append((report.seed, found))
                known = len(causes)
                causes |= dict.fromkeys((each["anomaly"], each["cause"]) for each in found)
                if len(causes) > known:
                    new_at = len(runs)
                if causes and enough is not None and len(runs) >= new_at + enough:
                    break
        if not runs:
            why = next(iter(broken.values()), "there was none")
            raise CheckImpossible(f"no run has a result: {why}")
        return CheckOutcome(merged_findings(runs), len(runs), broken)

    def _with_trial(self, job: Job, finding: Finding) -> Finding:
        """Return the finding, with the first settings that prevent it if there are any."""
        for settings in settings_against(finding.cause):
            if runs := self._runs_without(job, finding, settings):
                named = ", ".join(f"{name}={value}" for name, value in settings.items())
                return replace(finding, tried=TriedCure(named, runs))
        return finding

    def _runs_without(self, job: Job, finding: Finding, settings: Mapping[str, object]) -> int:
        """Run seeds with other settings; return their number, or 0 if the finding recurs."""
        seeds = list(islice(_first_and_others(finding.seeds), TRIED_RUNS))
        again = replace(job, options={**job.options, "settings": settings})
        with closing(self._engine(again, seeds)) as reports:
            for report in reports:
                if not report.ok or any(
                    each["anomaly"] == finding.anomaly
                    and is_related(each["cause"], finding.cause)
                    for each in json.loads(report.text)["findings"]
                ):
                    return 0
        return len(seeds)


@checks_arguments
def check_application(
    application: str | Callable[[str], Coroutine[Any, Any, Any]],
    *,
    topics: Mapping[str, int] | None = None,
    output: str | None = None,
    records: int = 50,
    runs: int = 100,
    seed: int | None = None,
    at_least_once: bool = False,
    config: Mapping[str, ConfigInput] | None = None,
) -> None:
    """Check in simulated runs that an aiokafka application loses and repeats no record.

    This is `minikafka check` for a test.

    Args:
        application: an async function that gets the bootstrap address, or its name as
            `module:function`. Worker processes import it by its name.
        topics: the topics that the application reads, as {name: number of partitions}. The default
            is every topic that its group reads, with 3 partitions.
        output: topic with its results. The default is every topic that it writes to.
        records: number of records to feed it in each run.
        runs: number of runs, each with other faults.
        seed: run only this seed.
        at_least_once: accept records with more than one result.
        config: broker configs by Kafka's names, e.g. {"min.insync.replicas": 1}. By default, topics
            have three replicas, two of which must be in sync.

    Raises:
        ApplicationFailed: an `AssertionError` with the story of a record for each cause.
        ValueError: the application cannot be checked, or a number is less than 1.
    """
    for name, number in (("records", records), ("runs", runs)):
        if number < 1:
            raise ValueError(f"{name} must be at least 1, not {number}")
    if not isinstance(application, str):
        if not callable(application):
            raise TypeError(f"application must be an async function, not {application!r}")
        application = f"{application.__module__}:{application.__qualname__}"
    checked = ApplicationCheck(
        application,
        topics=topics or {},
        records=records,
        outputs=[] if output is None else [output],
        accept_repeats=at_least_once,
        config={name: config_text(value) for name, value in (config or {}).items()},
    )
    outcome = checked.run(runs) if seed is None else checked.run_seed(seed)
    if outcome.findings:
        command = checked.command()
        text = "\n\n".join(finding_text(each, command) for each in outcome.findings)
        raise ApplicationFailed(text, outcome.findings)


def _in_order(seeds: Iterable[int], reports: Iterable[Report]) -> Iterator[Report]:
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


def _first_and_others(seeds: Sequence[int]) -> Iterator[int]:
    """Yield half of the tried seeds from `seeds`, then the lowest others."""
    first = seeds[: TRIED_RUNS // 2]
    yield from first
    yield from (seed for seed in count() if seed not in first)


def _job(function: str, options: dict[str, Any]) -> Job:
    check = f"{TRIAL}:check_importable"
    return Job(f"{TRIAL}:{function}", options, check=check, imports=(CLIENTS,))


def _last_line(report: Report) -> str:
    """Return the error without its traceback."""
    return report.text.strip().rpartition("\n")[2]
