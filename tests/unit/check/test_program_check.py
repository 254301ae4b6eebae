"""The verdict of a program, from the runs that have ended."""

import asyncio

import pytest

from minikafka.check.anomaly_cause import AnomalyCause
from minikafka.check.baselines.baseline import Baseline
from minikafka.check.check_impossible import CheckImpossible
from minikafka.check.check_options import CheckOptions
from minikafka.check.episodes.episode_choice import FaultEpisodeSelector
from minikafka.check.episodes.search import EpisodeSearch
from minikafka.check.input.input_records import CheckInput
from minikafka.check.judging.findings import Finding
from minikafka.check.judging.verdict import Progress
from minikafka.check.observation.application_run import KafkaUsage, PlayedEpisode
from minikafka.check.observation.observed_run import ObservedRun
from minikafka.check.program_check import ProgramCheck
from minikafka.check.remarks import Remark

MISSING = Finding("lost", "7", 0, [], AnomalyCause.NOT_SENT_AGAIN, [], episode="lose-response")


def check_after(report: PlayedEpisode, *findings: Finding, serves: bool = False) -> ProgramCheck:
    """Return the check of a program without input, whose first seed has ended."""
    options = CheckOptions(program=("worker",), runs=1, skip_fault=("stop",))
    check = ProgramCheck(options, Progress(), asyncio.run)
    check._first = ObservedRun([], {}, [])
    check._baseline = Baseline([], ["orders"], usage=KafkaUsage(serves_requests=serves))
    choice = FaultEpisodeSelector(options, CheckInput(), check._baseline, is_single=False)

    async def play(*_):
        return ObservedRun([], {}, [], episodes=[report]), list(findings)

    check._search = EpisodeSearch(options, check._baseline, choice, play, Progress())
    asyncio.run(check._search.run_scheduled_episodes(check._plan_episodes_per_run(choice), 1))
    return check


def test_fault_that_never_triggered_is_reported_as_not_covered() -> None:
    """The verdict has the reason that the run saw. Without any fault there is no pass."""
    check = check_after(PlayedEpisode("lose-response", 0, not_covered="it never wrote"))
    verdict = check.verdict_so_far()
    assert verdict is not None
    assert verdict.not_covered["a lost response"] == "it never wrote"
    assert verdict.not_covered["a refused result"] == "too few runs"
    with pytest.raises(CheckImpossible, match="no fault took place: it never wrote"):
        check._final_verdict()


def test_check_without_any_fault_keeps_the_remarks_that_may_explain_it() -> None:
    check = check_after(PlayedEpisode("lose-response", 0))
    check._baseline.remarks.append(Remark("7 of 47 records stalled"))
    with pytest.raises(CheckImpossible, match="no fault took place") as caught:
        check._final_verdict()
    assert caught.value.output == ["Remark: 7 of 47 records stalled"]


def test_missing_results_are_inconclusive_if_the_check_did_not_send_the_http_requests_itself() -> None:
    """The requests behind its missing results may never have been accepted."""
    run = PlayedEpisode("lose-response", 0, faults=["a kill"])
    assert len(check_after(run, MISSING)._final_verdict().findings) == 1
    assert not check_after(run, serves=True)._final_verdict().findings
    with pytest.raises(CheckImpossible, match="--request"):
        check_after(run, MISSING, serves=True)._final_verdict()
