"""What the search does after an episode has lost a record, or has no verdict."""

import pytest

from minikafka.check.anomaly_cause import COMMITS_WITHOUT_RESULT, EARLY_COMMITS, AnomalyCause
from minikafka.check.application_run import KafkaUsage, PlayedEpisode
from minikafka.check.baseline import Baseline
from minikafka.check.check_impossible import CheckImpossible
from minikafka.check.check_options import CheckOptions
from minikafka.check.episodes.episode_choice import FaultEpisodeSelector
from minikafka.check.episodes.loss_causes import LossCauses
from minikafka.check.episodes.search import EpisodeSearch
from minikafka.check.findings import Finding, merge_findings
from minikafka.check.input_records import build_input_records
from minikafka.check.observed_run import ObservedRun
from minikafka.check.verdict import Progress


async def search_with(names, *, loses=(), crashes="", reports_errors=False, loses_without_kill=()):
    """Play one run's episodes; return the search, and its runs and announcements in order."""
    options = CheckOptions(program=("worker",))
    baseline = Baseline(["orders"], ["invoices"], usage=KafkaUsage(groups=["shop"], commits=9))
    choice = FaultEpisodeSelector(options, build_input_records(options, [], {"orders": 1}), baseline, is_single=False)
    log = []
    progress = Progress()
    progress.announce_finding = lambda text: log.append(text.partition(";")[0])

    async def play(episodes, _):
        run = ObservedRun([], {}, [])
        log.append([])
        for episode in episodes:
            log[-1].append(episode.name)
            run.episodes.append(
                PlayedEpisode(episode.name, 0, episode.fault_descriptions, has_failed_write=reports_errors)
            )
            if episode.name == crashes:
                error = CheckImpossible("a crash loop")
                error.episode = crashes
                raise error
            causes = loses if episode.allows_confirming_kill else loses_without_kill
            if episode.name in causes:
                cause = causes[episode.name]
                anomaly = "stuck" if cause is AnomalyCause.NOT_REACHED else "lost"
                alternatives = [AnomalyCause.DROPPED] if episode.event == "rebalance" and cause in EARLY_COMMITS else []
                details = {"episode": episode.name, "alternative_causes": alternatives}
                return run, [Finding(anomaly, "order-1", 0, [episode.name], cause, ["a cure"], **details)]
        return run, []

    search = EpisodeSearch(options, choice, play, progress)
    await search.run_scheduled_episodes([list(map(choice.episode_named, names))], 1)
    return search, log


async def test_record_loss_is_reported_at_once_and_scenarios_that_extend_the_failed_one_are_skipped():
    names = ["error-middle", "error-middle+rebalance", "hold-last", "refuse"]
    search, log = await search_with(names, loses={"error-middle": AnomalyCause.ERROR_SWALLOWED})
    assert log == [["error-middle"], "Lost: order-1 (error-middle)", ["hold-last", "refuse"]]
    assert "after a loss" in search.not_covered["a rebalance"]


async def test_inconclusive_fault_scenario_is_rerun_alone_and_listed_as_untested():
    search, log = await search_with(["refuse", "hold-last"], crashes="hold-last")
    assert log == [["refuse", "hold-last"], ["hold-last"], ["refuse"]]
    assert search.not_covered["the episode hold-last"] == "its run has no verdict"


async def test_inconclusive_fault_scenario_chosen_by_the_user_aborts_the_check():
    with pytest.raises(CheckImpossible, match=r"episode refuse\) has no verdict: a crash loop"):
        await search_with(["hold-last", "refuse"], crashes="refuse")


async def test_early_commit_gets_one_story_whichever_faults_reveal_it():
    loses = {"stop": AnomalyCause.NOT_FLUSHED, "kill-after-commit": AnomalyCause.COMMITTED_EARLY}
    search, _ = await search_with(list(loses), loses=loses)
    runs = search.finished_episodes_with_findings()
    (finding,) = merge_findings(finding for run in runs for finding in run.findings)
    assert (finding.story, finding.records) == (["kill-after-commit"], 2)


async def test_ignored_error_gets_one_story_even_if_held_writes_time_out():
    loses = {
        "stop": AnomalyCause.NOT_FLUSHED,
        "kill-before-result": AnomalyCause.COMMITTED_EARLY,
        "slow-result": AnomalyCause.HIGHEST_OFFSET,
        "refuse": AnomalyCause.ERROR_SWALLOWED,
    }
    search, _ = await search_with(list(loses), loses=loses, reports_errors=True)
    runs = search.finished_episodes_with_findings()
    (finding,) = merge_findings(finding for run in runs for finding in run.findings)
    assert (finding.story, finding.cause) == (["refuse"], AnomalyCause.ERROR_SWALLOWED)


@pytest.mark.parametrize(
    ("stalls", "anomalies"),
    [("error-last", {"lost"}), ("lose-response-last", {"lost"}), ("hold-last", {"lost", "stuck"})],
)
async def test_stall_is_left_out_only_if_the_same_faults_also_lose_a_record(stalls, anomalies):
    loses = {stalls: AnomalyCause.NOT_REACHED, "refuse": AnomalyCause.ERROR_SWALLOWED}
    search, _ = await search_with(list(loses), loses=loses)
    assert {f.anomaly for run in search.finished_episodes_with_findings() for f in run.findings} == anomalies


@pytest.mark.parametrize(
    ("without_kill", "causes"),
    [
        ({}, {"COMMITTED_BY_TIMER"}),
        ({"refuse": AnomalyCause.ERROR_SWALLOWED}, {"ERROR_SWALLOWED"}),
        ({"refuse": AnomalyCause.NOT_REACHED}, {"COMMITTED_BY_TIMER", "ERROR_SWALLOWED"}),  # a stall proves neither
    ],
)
async def test_rerun_without_a_kill_distinguishes_auto_commit_from_an_ignored_write_error(without_kill, causes):
    loses = {"kill-before-result": AnomalyCause.COMMITTED_BY_TIMER, "refuse": AnomalyCause.ERROR_SWALLOWED}
    search, _ = await search_with(list(loses), loses=loses, reports_errors=True, loses_without_kill=without_kill)
    findings = merge_findings(finding for run in search.finished_episodes_with_findings() for finding in run.findings)
    assert {finding.cause.name for finding in findings} == causes
    assert all(loses[finding.story[0]] is finding.cause for finding in findings)
    assert sum(finding.records for finding in findings) == 2


@pytest.mark.parametrize(
    ("others", "is_lost_without_kill", "cause"),
    [
        ([], True, AnomalyCause.DROPPED),
        ([], False, AnomalyCause.COMMITTED_EARLY),
        (["kill-after-commit"], True, AnomalyCause.COMMITTED_EARLY),
    ],
)
async def test_rerun_without_a_kill_distinguishes_an_early_commit_from_a_dropped_record(
    others, is_lost_without_kill, cause
):
    loses = dict.fromkeys(["hold-middle+rebalance", *others], AnomalyCause.COMMITTED_EARLY)
    without_kill = {"hold-middle+rebalance": AnomalyCause.DROPPED} if is_lost_without_kill else {}
    search, _ = await search_with(list(loses), loses=loses, loses_without_kill=without_kill)
    (finding,) = merge_findings(finding for run in search.finished_episodes_with_findings() for finding in run.findings)
    assert (finding.cause, finding.records) == (cause, len(loses))


@pytest.mark.parametrize("cause", [*EARLY_COMMITS, AnomalyCause.ERROR_SWALLOWED])
async def test_dropped_record_is_attributed_to_an_early_commit_or_ignored_error_from_another_run(cause):
    loses = {"slow-result": AnomalyCause.DROPPED, "refuse": cause}
    search, _ = await search_with(list(loses), loses=loses, reports_errors=True)
    (finding,) = merge_findings(finding for run in search.finished_episodes_with_findings() for finding in run.findings)
    assert (finding.story, finding.cause) == (["refuse"], cause)


@pytest.mark.parametrize("cause", [cause for cause in COMMITS_WITHOUT_RESULT if cause.name != "LOST_ON_THE_WAY"])
async def test_bug_that_loses_records_from_both_the_input_and_the_retry_topic_is_reported_once(cause):
    loses = {"slow-result": AnomalyCause.LOST_ON_THE_WAY, "refuse": cause}
    search, _ = await search_with(list(loses), loses=loses, reports_errors=True)
    (finding,) = merge_findings(finding for run in search.finished_episodes_with_findings() for finding in run.findings)
    assert (finding.story, finding.cause, finding.records) == (["refuse"], cause, 2)


@pytest.mark.parametrize("others", [{}, {"refuse": AnomalyCause.ERROR_SWALLOWED}])
async def test_record_lost_from_a_retry_topic_is_not_blamed_on_an_ignored_error_if_no_write_failed(others):
    loses = {"kill-after-commit": AnomalyCause.LOST_ON_THE_WAY, **others}
    search, _ = await search_with(list(loses), loses=loses)
    assert {f.cause for run in search.finished_episodes_with_findings() for f in run.findings} == set(loses.values())


@pytest.mark.parametrize("inferred", [AnomalyCause.HIGHEST_OFFSET, AnomalyCause.ERROR_SWALLOWED])
@pytest.mark.parametrize("alternative", [AnomalyCause.SKIPPED, AnomalyCause.TAKEN_FOR_DONE])
def test_ambiguous_record_loss_is_attributed_to_a_cause_observed_under_another_fault(inferred, alternative):
    unclear = Finding("lost", "order-1", 0, ["unclear"], inferred, [], alternative_causes=[alternative])
    clear = Finding("lost", "order-2", 0, ["clear"], alternative, [])
    for findings in ([unclear], [unclear, clear]):
        causes = LossCauses([(finding, PlayedEpisode("", 0)) for finding in findings], None)
        (merged,) = merge_findings(map(causes.attribute, findings))
        assert (merged.story, merged.cause, merged.records) == (findings[-1].story, findings[-1].cause, len(findings))


@pytest.mark.parametrize("others", [[], ["kill-after-commit"]])
async def test_remark_blames_a_bad_record_only_if_no_reported_early_commit_explains_the_loss(others):
    loses = dict.fromkeys(["bad-record", *others], AnomalyCause.COMMITTED_EARLY)
    search, _ = await search_with(list(loses), loses=loses)
    assert any("--fault bad-record" in remark for remark in search.remarks_for_verdict()) == (not others)
