"""Runs a check with the runner that fits the application: `minikafka.run_check`."""

import asyncio
import time
from collections.abc import Callable, Coroutine, Mapping
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from typing import Any

from minikafka.check.check_impossible import CheckImpossible
from minikafka.check.check_options import CheckOptions, read_options
from minikafka.check.judging.verdict import ApplicationFailed, Drive, Progress, Verdict
from minikafka.check.judging.verdict_files import write_junit_and_html_reports
from minikafka.check.remarks import Remark
from minikafka.core.base.arguments import with_argument_type_checks
from minikafka.core.base.placeholders import placeholder_warnings
from minikafka.core.config.keys import ConfigInput
lazy from minikafka.check.program_check import ProgramCheck
lazy from minikafka.check.simulated.application_check import ApplicationCheck


class CheckInterrupted(KeyboardInterrupt):
    """A signal interrupted the check.

    Attributes:
        verdict: the verdict for the completed runs, or None if there were none.
    """

    def __init__(self, verdict: Verdict | None) -> None:
        super().__init__()
        self.verdict = verdict


def run_check(name: str | None = None, **options: Any) -> Verdict:
    """Run `minikafka check` from a test, and fail if the application loses or repeats records.

    Args:
        name: a check in `pyproject.toml`, or `module:function` of an application to simulate.
        options: the command's options, with underscores: `program=["python", "worker.py"]`,
            `topic="orders:3"`, `env={"DATABASE": "{dir}/orders.db"}`, `at_least_once=True`. They
            override the options of the named check.

    Returns:
        The verdict, with `basis`, `remarks`, `covered` and `text()`.

    Raises:
        ApplicationFailed: the check failed. This `AssertionError` lists the causes in `findings`.
        ValueError: an option is wrong, or the application cannot be checked.
    """
    __tracebackhide__ = True
    try:
        verdict = run_check_and_write_reports(read_options(name, options))
    except CheckImpossible as error:
        if error.output:
            error.add_note("\n".join(error.output))
        raise
    if verdict.findings:
        raise ApplicationFailed(verdict.text(), verdict.findings)
    return verdict


@with_argument_type_checks
def check_application(
    application: str | Callable[[str], Coroutine[Any, Any, Any]],
    *,
    topics: Mapping[str, int] | None = None,
    output: str | None = None,
    records: int = 47,
    runs: int = 100,
    seed: int | None = None,
    at_least_once: bool = False,
    config: Mapping[str, ConfigInput] | None = None,
    dead_letters: str | None = None,
) -> None:
    """Simulate an aiokafka application under faults, and fail if it loses or repeats records.

    Use this function to run `minikafka check` from a test.

    Args:
        application: an async function that gets the bootstrap address, or its name as
            `module:function`. Worker processes import it by its name.
        topics: the topics that the application reads, as {name: number of partitions}. The default
            is every topic that its group reads, with 3 partitions.
        output: the topic that receives its results. The default is every topic that it writes to.
        records: number of records to feed it in each run.
        runs: number of runs, each with different faults.
        seed: run only this seed.
        at_least_once: accept records with more than one result.
        config: broker configs by Kafka's names, e.g. {"min.insync.replicas": 1}. By default, topics
            have three replicas, two of which must be in sync.
        dead_letters: the application's dead-letter topic. Its records do not count as lost.

    Raises:
        ApplicationFailed: an `AssertionError` that shows one record's history for each cause.
        ValueError: the application cannot be checked, or a number is less than 1.
    """
    for name, number in (("records", records), ("runs", runs)):
        if number < 1:
            raise ValueError(f"{name} must be at least 1, not {number}")
    if not isinstance(application, str):
        if not callable(application):
            raise TypeError(f"application must be an async function, not {application!r}")
        application = f"{application.__module__}:{application.__qualname__}"
    if ":" not in application:
        raise ValueError(f"application must look like module:function, not {application!r}")
    run_check(
        application,
        topic=topics,
        output=output,
        records=records,
        runs=runs,
        seed=seed,
        at_least_once=at_least_once,
        config=config,
        dead_letters=dead_letters,
    )


def run_check_and_write_reports(
    options: CheckOptions, progress: Progress | None = None, run_coroutine: Drive | None = None
) -> Verdict:
    """Run a check, and write the files that the options name.

    Raises:
        CheckImpossible: the application cannot be checked.
        CheckInterrupted: a signal has ended the check.
    """
    began_s = time.monotonic()  # noqa: TID251 - the user's waiting time
    progress = progress or Progress()
    remarks = [Remark(warning) for warning in placeholder_warnings(options.program)]
    check: ProgramCheck | ApplicationCheck
    if options.program:
        check = ProgramCheck(options, progress, run_coroutine or _run_in_new_loop)
    else:
        check = ApplicationCheck(options, progress, run_coroutine or _run_in_new_loop)

    def finalize_verdict(verdict: Verdict) -> Verdict:
        seconds = time.monotonic() - began_s  # noqa: TID251
        verdict = replace(verdict, notes=[*remarks, *verdict.notes], seconds=seconds)
        write_junit_and_html_reports(options, verdict)
        return verdict

    try:
        verdict = check.run()
    except CheckImpossible as error:
        error.output += [f"Remark: {remark}" for remark in remarks]
        mask = options.make_password_masker()
        error.args = (mask(str(error)),)
        error.output = list(map(mask, error.output))
        write_junit_and_html_reports(options, error)
        raise
    except KeyboardInterrupt:
        # Otherwise the files of an earlier check would stay, and could show a pass.
        if (partial := check.verdict_so_far()) is None:
            write_junit_and_html_reports(options, CheckImpossible("the check was interrupted"))
            raise CheckInterrupted(None) from None
        raise CheckInterrupted(finalize_verdict(replace(partial, interrupted=True))) from None
    return finalize_verdict(verdict)


def _run_in_new_loop(work: Coroutine[Any, Any, Any]) -> Any:
    """Run a coroutine in a new event loop, using another thread if this one already runs a loop."""
    try:
        asyncio.get_running_loop()
    except RuntimeError:
        return asyncio.run(work)
    with ThreadPoolExecutor(1) as pool:
        return pool.submit(asyncio.run, work).result()
