"""What the search does after an episode has lost a record, or has no verdict."""

import pytest

from minikafka.check.anomaly_cause import COMMITS_WITHOUT_RESULT, EARLY_COMMITS, AnomalyCause
from minikafka.check.baselines.baseline import Baseline
from minikafka.check.check_impossible import CheckImpossible
from minikafka.check.check_options import CheckOptions
from minikafka.check.cures import write_fixes
from minikafka.check.episodes.episode_choice import FaultEpisodeSelector
from minikafka.check.episodes.loss_causes import LossCauses
from minikafka.check.episodes.search import RERUNS_WITHOUT_KILL_MAX, EpisodeSearch
from minikafka.check.evidence import Fact
from minikafka.check.input.input_records import build_input_records
from minikafka.check.judging.findings import merge_findings
from minikafka.check.judging.verdict import Progress
from minikafka.check.observation.application_run import CONFIRMING_KILL, KafkaUsage, PlayedEpisode
from minikafka.check.observation.observed_run import ObservedRun
from tests.support.check_findings import make_finding, sentences_of


async def search_with(
    names, *, loses=(), crashes="", loses_without_kill=(), kills=False, commits_ahead=True, keeps_running=False
):
    """Play one run's episodes; return the search, and its runs and announcements in order.

    Args:
        kills: True if the check kills the program at a commit without a result.
        commits_ahead: False if a run without that kill sees no such commit.
        keeps_running: True if the program never exits by itself.
    """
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
            report = PlayedEpisode(episode.name, 0, episode.fault_descriptions)
            report.has_failed_write = episode.disturbs_a_write
            report.has_suspicion = commits_ahead and not episode.allows_confirming_kill
            if kills and episode.allows_confirming_kill and episode.event != "kill":
                report.faults.append(CONFIRMING_KILL)
            run.episodes.append(report)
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
                details["facts"] = [Fact.DELIVERED, Fact.COMMITTED, Fact.UNACKNOWLEDGED, Fact.WRITE_FAILED]
                is_killed = episode.event in ("kill", "stop") or CONFIRMING_KILL in report.faults
                details["has_kept_running"] = keeps_running and not is_killed
                return run, [make_finding(anomaly, "order-1", 0, [episode.name], cause, ["a cure"], **details)]
        return run, []

    search = EpisodeSearch(options, baseline, choice, play, progress)
    await search.run_scheduled_episodes([list(map(choice.episode_named, names))], 1)
    return search, log


async def test_record_loss_is_reported_at_once_and_scenarios_that_extend_the_failed_one_are_skipped():
    names = ["error-middle", "error-middle+rebalance", "hold-last", "refuse"]
    search, log = await search_with(names, loses={"error-middle": AnomalyCause.ERROR_SWALLOWED})
    assert log == [["error-middle"], "Lost: order-1 (error-middle)", ["hold-last", "refuse"]]
    assert "a simpler episode has failed" in search.not_covered["a rebalance"]


async def test_generated_episode_without_a_verdict_is_no_pass():
    with pytest.raises(CheckImpossible, match=r"episode hold-last\) has no verdict: a crash loop"):
        await search_with(["refuse", "hold-last"], crashes="hold-last")


async def test_generated_episode_without_a_verdict_is_rerun_alone_and_does_not_hide_a_later_finding():
    loses = {"refuse": AnomalyCause.ERROR_SWALLOWED}
    search, log = await search_with(["hold-last", "refuse"], crashes="hold-last", loses=loses)
    assert log == [["hold-last"], ["hold-last"], ["refuse"], "Lost: order-1 (refuse)"]
    assert search.not_covered["the episode hold-last"] == "its run has no verdict"


async def test_inconclusive_fault_scenario_chosen_by_the_user_aborts_the_check():
    with pytest.raises(CheckImpossible, match=r"episode refuse\) has no verdict: a crash loop"):
        await search_with(["hold-last", "refuse"], crashes="refuse")


async def test_early_commit_gets_one_story_whichever_faults_reveal_it():
    loses = {"stop": AnomalyCause.NOT_FLUSHED, "kill-after-commit": AnomalyCause.COMMITTED_EARLY}
    search, _ = await search_with(list(loses), loses=loses)
    runs = search.finished_episodes_with_findings()
    (finding,) = merge_findings(finding for run in runs for finding in run.findings)
    assert (sentences_of(finding), finding.records) == (["kill-after-commit"], 2)


async def test_ignored_error_gets_one_story_even_if_held_writes_time_out():
    loses = {
        "stop": AnomalyCause.NOT_FLUSHED,
        "kill-before-result": AnomalyCause.COMMITTED_EARLY,
        "slow-result": AnomalyCause.HIGHEST_OFFSET,
        "refuse": AnomalyCause.ERROR_SWALLOWED,
    }
    without_kill = {"kill-before-result": AnomalyCause.DROPPED}
    search, _ = await search_with(list(loses), loses=loses, loses_without_kill=without_kill, kills=True)
    runs = search.finished_episodes_with_findings()
    (finding,) = merge_findings(finding for run in runs for finding in run.findings)
    assert (sentences_of(finding), finding.cause) == (["refuse"], AnomalyCause.ERROR_SWALLOWED)


@pytest.mark.parametrize(
    ("stalls", "anomalies"),
    [("error-last", {"lost"}), ("lose-response-last", {"lost"}), ("hold-last", {"lost", "stuck"})],
)
async def test_stall_is_left_out_only_if_the_same_faults_also_lose_a_record(stalls, anomalies):
    loses = {stalls: AnomalyCause.NOT_REACHED, "refuse": AnomalyCause.ERROR_SWALLOWED}
    search, _ = await search_with(list(loses), loses=loses)
    assert {f.kind for run in search.finished_episodes_with_findings() for f in run.findings} == anomalies


TIMER = {"kill-before-result": AnomalyCause.COMMITTED_EARLY}
IGNORED = {"refuse": AnomalyCause.ERROR_SWALLOWED}


@pytest.mark.parametrize(
    ("loses", "without_kill", "cause"),
    [
        (TIMER | IGNORED, None, "COMMITTED_EARLY"),
        (TIMER | IGNORED, "DROPPED", "ERROR_SWALLOWED"),
        (TIMER | IGNORED, "COMMITTED_ON_CLOSE", "COMMITTED_ON_CLOSE"),
        (TIMER | IGNORED, "NOT_REACHED", "UNDETERMINED"),  # a stall proves nothing
        (TIMER, "DROPPED", "DROPPED"),
        (IGNORED, None, "COMMITTED_EARLY"),
        (IGNORED, "ERROR_SWALLOWED", "ERROR_SWALLOWED"),
        (IGNORED, "COMMITTED_ON_CLOSE", "COMMITTED_ON_CLOSE"),
    ],
)
async def test_rerun_without_the_kill_decides_the_cause_of_a_loss_after_a_disturbed_write(loses, without_kill, cause):
    shown = dict.fromkeys(loses, AnomalyCause[without_kill]) if without_kill else {}
    search, _ = await search_with(list(loses), loses=loses, loses_without_kill=shown, kills=True)
    (finding,) = merge_findings(finding for run in search.finished_episodes_with_findings() for finding in run.findings)
    assert (finding.cause.name, finding.records) == (cause, len(loses))
    assert finding.story


async def test_verdict_lists_the_remaining_causes_and_their_cures_if_the_reruns_miss_the_commit():
    search, log = await search_with(list(IGNORED), loses=IGNORED, kills=True, commits_ahead=False)
    (finding,) = (finding for run in search.finished_episodes_with_findings() for finding in run.findings)
    assert (finding.cause, finding.fixes) == (AnomalyCause.UNDETERMINED, write_fixes(AnomalyCause.UNDETERMINED.cures))
    assert log.count(["refuse"]) == 1 + RERUNS_WITHOUT_KILL_MAX


def causes_of(search):
    runs = search.finished_episodes_with_findings()
    return [finding.cause for finding in merge_findings(finding for run in runs for finding in run.findings)]


async def test_early_commit_without_a_failed_write_needs_no_rerun():
    loses = {"kill-after-commit": AnomalyCause.COMMITTED_EARLY, **TIMER}
    search, log = await search_with(list(loses), loses=loses, kills=True)
    assert causes_of(search) == [AnomalyCause.COMMITTED_EARLY]
    assert [entry for entry in log if isinstance(entry, list)] == [[name] for name in loses]


@pytest.mark.parametrize("cause", [AnomalyCause.ERROR_SWALLOWED, AnomalyCause.DROPPED])
async def test_loss_without_an_exit_is_not_merged_into_an_early_commit(cause):
    loses = {"refuse": cause, "kill-before-result": AnomalyCause.COMMITTED_EARLY}
    search, _ = await search_with(list(loses), loses=loses, keeps_running=True)
    assert set(causes_of(search)) == set(loses.values())


@pytest.mark.parametrize(
    ("without_kill", "keeps_running", "is_found"), [(IGNORED, True, True), (IGNORED, False, False), ({}, True, False)]
)
async def test_rerun_without_the_kill_finds_an_ignored_error_besides_an_early_commit(
    without_kill, keeps_running, is_found
):
    loses = {"kill-after-commit": AnomalyCause.COMMITTED_EARLY, **IGNORED}
    search, _ = await search_with(
        list(loses), loses=loses, loses_without_kill=without_kill, kills=True, keeps_running=keeps_running
    )
    assert set(causes_of(search)) == {AnomalyCause.COMMITTED_EARLY, *[AnomalyCause.ERROR_SWALLOWED] * is_found}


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
    search, _ = await search_with(list(loses), loses=loses)
    (finding,) = merge_findings(finding for run in search.finished_episodes_with_findings() for finding in run.findings)
    assert (sentences_of(finding), finding.cause) == (["refuse"], cause)


@pytest.mark.parametrize("cause", [cause for cause in COMMITS_WITHOUT_RESULT if cause.name != "LOST_ON_THE_WAY"])
async def test_bug_that_loses_records_from_both_the_input_and_the_retry_topic_is_reported_once(cause):
    loses = {"slow-result": AnomalyCause.LOST_ON_THE_WAY, "refuse": cause}
    search, _ = await search_with(list(loses), loses=loses)
    (finding,) = merge_findings(finding for run in search.finished_episodes_with_findings() for finding in run.findings)
    assert (sentences_of(finding), finding.cause, finding.records) == (["refuse"], cause, 2)


@pytest.mark.parametrize("others", [{}, {"refuse": AnomalyCause.ERROR_SWALLOWED}])
async def test_record_lost_from_a_retry_topic_is_not_blamed_on_an_ignored_error_if_no_write_failed(others):
    loses = {"kill-after-commit": AnomalyCause.LOST_ON_THE_WAY, **others}
    search, _ = await search_with(list(loses), loses=loses)
    assert {f.cause for run in search.finished_episodes_with_findings() for f in run.findings} == set(loses.values())


@pytest.mark.parametrize("inferred", [AnomalyCause.HIGHEST_OFFSET, AnomalyCause.ERROR_SWALLOWED])
@pytest.mark.parametrize("alternative", [AnomalyCause.SKIPPED, AnomalyCause.TAKEN_FOR_DONE])
def test_ambiguous_record_loss_is_attributed_to_a_cause_observed_under_another_fault(inferred, alternative):
    unclear = make_finding("lost", "order-1", 0, ["unclear"], inferred, [], alternative_causes=[alternative])
    clear = make_finding("lost", "order-2", 0, ["clear"], alternative, [])
    for findings in ([unclear], [unclear, clear]):
        causes = LossCauses([(finding, PlayedEpisode("", 0)) for finding in findings])
        (merged,) = merge_findings(map(causes.attribute, findings))
        assert (merged.story, merged.cause, merged.records) == (findings[-1].story, findings[-1].cause, len(findings))


@pytest.mark.parametrize("cause", [AnomalyCause.DROPPED, AnomalyCause.NOT_REACHED, AnomalyCause.SAVED_ONLY])
async def test_bad_record_is_a_finding_only_if_good_records_are_gone(cause):
    loses = {"bad-record": cause}
    search, _ = await search_with(list(loses), loses=loses)
    assert any("--fault bad-record" in remark.sequel for remark in search.remarks_for_verdict()) == (
        cause is not AnomalyCause.DROPPED
    )
    assert causes_of(search) == ([cause] if cause is AnomalyCause.DROPPED else [])
