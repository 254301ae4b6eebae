"""The verdict of a program, from the runs that have ended."""

from __future__ import annotations

import asyncio

import pytest

from minikafka.check.anomaly_cause import AnomalyCause
from minikafka.check.application_run import KafkaUsage
from minikafka.check.baseline import Baseline
from minikafka.check.check_impossible import CheckImpossible
from minikafka.check.check_options import CheckOptions
from minikafka.check.findings import Finding
from minikafka.check.input_records import CheckInput
from minikafka.check.observed_run import ObservedRun
from minikafka.check.process.program_check import ProgramCheck
from minikafka.check.process.run_plan import FaultChoice

MISSING = Finding("lost", "7", 0, [], AnomalyCause.NOT_SENT_AGAIN, [])


def check_after(run: ObservedRun, *findings: Finding, serves: bool = False) -> ProgramCheck:
    """Return the check of a program without input, whose first seed has ended."""
    options = CheckOptions(program=("worker",))
    check = ProgramCheck(options, lambda *_: None, asyncio.run)
    check._baseline = Baseline([], ["orders"], usage=KafkaUsage(serves_requests=serves))
    check._choice = FaultChoice(options, CheckInput(), check._baseline, is_single=False)
    check._runs[0] = run, list(findings)
    return check


def test_fault_that_met_nothing_is_not_covered() -> None:
    """The verdict has the reason that the run saw. Without any fault there is no pass."""
    check = check_after(ObservedRun([], {}, [], not_covered="it never wrote"))
    verdict = check.verdict_so_far()
    assert verdict is not None
    assert verdict.not_covered[check._choice.fault_of(0).words] == "it never wrote"
    assert verdict.not_covered["a refused result"] == "too few runs"
    with pytest.raises(CheckImpossible, match="no fault took place: it never wrote"):
        check._final_verdict()


def test_service_with_unknown_clients_is_not_accused() -> None:
    """The requests behind its missing results may never have been accepted."""
    run = ObservedRun([], {}, [], faults=["a kill"])
    assert len(check_after(run, MISSING)._final_verdict().findings) == 1
    assert not check_after(run, serves=True)._final_verdict().findings
    with pytest.raises(CheckImpossible, match="--request"):
        check_after(run, MISSING, serves=True)._final_verdict()
