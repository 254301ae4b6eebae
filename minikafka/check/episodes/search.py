"""Runs the episodes of a check, and keeps the outcome of each."""

from collections import deque
from collections.abc import Awaitable, Callable, Iterator, Sequence
from itertools import cycle, islice
from typing import NamedTuple

from msgspec.structs import replace

from minikafka.advice import cures
from minikafka.check.anomaly_cause import COMMITS_WITHOUT_RESULT, EARLY_COMMITS, AnomalyCause
from minikafka.check.baselines.baseline import Baseline
from minikafka.check.check_impossible import CheckImpossible
from minikafka.check.check_options import CheckOptions
from minikafka.check.cures import write_fixes
from minikafka.check.episode import LARGE_BACKLOG, Episode
from minikafka.check.episodes.episode_choice import FaultEpisodeSelector
from minikafka.check.episodes.loss_causes import LossCauses
from minikafka.check.judging.findings import Finding, merge_findings, summarize_findings
from minikafka.check.judging.run_findings import suggest_fixes
from minikafka.check.judging.verdict import JudgedRun, Progress
from minikafka.check.observation.application_run import CONFIRMING_KILL, PlayedEpisode
from minikafka.check.observation.observed_run import ObservedRun
from minikafka.check.process.program_engines import gather_or_cancel_on_error
from minikafka.check.remarks import Remark

TIMEOUT_FACTOR = 1.5
"""The factor for the waits of a run that is repeated because the program may have been slow."""
RERUNS_WITHOUT_KILL_MAX = 2
"""A run without the kill can miss the moment at which the first run lost its record."""
_LEFT_OUT = "a simpler episode has failed; check again when that is fixed"

type Play = Callable[[Sequence[Episode], float], Awaitable[tuple[ObservedRun, list[Finding]]]]
"""Runs the program with some episodes and a factor for its waits, and judges the run."""


class _Outcome(NamedTuple):
    report: PlayedEpisode
    findings: list[Finding]
    is_unsure: bool


class EpisodeSearch:
    """The episodes of one check.

    Attributes:
        runs: the number of judged runs, without those that repeat an episode.
        outcomes: the outcome of each completed episode.
        not_covered: why a fault did not take place, by its words.
    """

    def __init__(
        self, options: CheckOptions, baseline: Baseline, choice: FaultEpisodeSelector, play: Play, progress: Progress
    ) -> None:
        self._options = options
        self._baseline = baseline
        self._choice = choice
        self._play = play
        self._progress = progress
        self._remarks: list[Remark] = []
        self._announced: set[tuple[str, AnomalyCause]] = set()
        self._postponed: list[Episode] = []
        self._unjudged: list[CheckImpossible] = []
        self.runs = 0
        self.outcomes: dict[Episode, _Outcome] = {}
        self.not_covered: dict[str, str] = {}

    async def run_scheduled_episodes(self, schedule: Sequence[Sequence[Episode]], jobs: int) -> None:
        """Play all episodes. One that fails is repeated alone, because others may be the cause.

        Raises:
            CheckImpossible: an episode has no verdict, and no other one has a finding.
        """
        self._progress.set_episode_count(sum(map(len, schedule)))
        while schedule:
            await self._run_schedule(schedule, jobs)
            self._leave_out_stalls_explained_by_a_loss()
            await self._rerun_inconclusive_episodes()
            schedule = [[episode] for episode in self._postponed]
            self._postponed = []
        await self._repeat_faults_survived_only_with_a_kill(jobs)
        await self._tell_early_commit_from_dropped_record()
        await self._find_cause_hidden_by_kill()
        await self._tell_ignored_error_from_early_commit()
        if self._unjudged and not any(map(self._findings_that_fail_check, self.outcomes)):
            raise self._unjudged[0]

    async def _run_schedule(self, schedule: Sequence[Sequence[Episode]], jobs: int) -> None:
        waiting = deque(schedule)
        failed: list[tuple[Episode, CheckImpossible]] = []

        async def run_waiting_episodes() -> None:
            while waiting and not failed:
                episodes = list(filter(self._should_run_episode, waiting.popleft()))
                if not episodes:
                    continue
                try:
                    await self._run_episodes(episodes)
                except CheckImpossible as error:
                    culprit = next((e for e in episodes if e.name == error.episode), episodes[0])
                    failed.append((culprit, error))
                    episodes.remove(culprit)
                waiting.append([episode for episode in episodes if episode not in self.outcomes])

        while waiting:
            await gather_or_cancel_on_error(run_waiting_episodes() for _ in range(jobs))
            was_alone = jobs == 1 and all(len(run) == 1 for run in schedule)
            for episode, error in sorted(failed, key=lambda failure: failure[0].seed):
                if not await self._retry_failed_episode(episode, error, was_alone=was_alone):
                    waiting.clear()
                    break
            jobs = max(1, jobs // 2) if failed else jobs
            failed.clear()

    def _should_run_episode(self, episode: Episode) -> bool:
        """Return False for a generated episode if some of its faults already leave results out."""
        for earlier, outcome in self.outcomes.items() if episode.is_generated else ():
            harms = [f for f in self._counted_findings(earlier) if f.kind in ("lost", "stuck")]
            faults = set(outcome.report.faults) - {CONFIRMING_KILL}
            is_early = any(f.cause in EARLY_COMMITS and AnomalyCause.DROPPED not in f.alternative_causes for f in harms)
            is_implied = is_early or faults <= set(episode.fault_descriptions)
            if not (harms and is_implied):
                continue
            if outcome.is_unsure:
                self._postponed.append(episode)
            else:
                self.not_covered |= dict.fromkeys(episode.fault_descriptions, _LEFT_OUT)
                self._progress.advance("", 1)
            return False
        return True

    def _leave_out_stalls_explained_by_a_loss(self) -> None:
        """Forget the stall of a generated episode if its faults lost a record in another episode.

        A skipped record looks like a stall until a later one is committed. The episode would not have run if the
        loss had been known earlier.
        """
        losing_faults = [
            self._faults_as_seen_by_program(episode)
            for episode in self.outcomes
            if any(finding.kind == "lost" for finding in self._findings_that_fail_check(episode))
        ]
        for episode, outcome in list(self.outcomes.items()):
            is_stall = {finding.kind for finding in outcome.findings if not finding.is_repeat} == {"stuck"}
            faults = self._faults_as_seen_by_program(episode)
            if is_stall and episode.is_generated and any(map(faults.issuperset, losing_faults)):
                del self.outcomes[episode]
                self.not_covered |= dict.fromkeys(episode.fault_descriptions, _LEFT_OUT)

    def _faults_as_seen_by_program(self, episode: Episode) -> set[str]:
        """Return the faults that took place. All ways in which a write can fail count as the same fault."""
        faults = set(self.outcomes[episode].report.faults) - {CONFIRMING_KILL}
        first = episode.fault_descriptions[0]
        return {"a failed write" if episode.breaks_a_write and fault == first else fault for fault in faults}

    async def _run_episodes(self, episodes: Sequence[Episode], wait_factor: float = 1.0) -> None:
        self._progress.advance(episodes[0].description, 0)
        run, findings = await self._play(episodes, wait_factor)
        if episodes[0] not in self.outcomes:
            self.runs += 1
        reports = {report.name: report for report in run.episodes}
        for episode in episodes:
            report = reports.get(episode.name)
            if report is None or not (report.is_complete or episode == episodes[0]):
                continue
            is_killed = episode.event == "kill" or CONFIRMING_KILL in report.faults
            report.is_cut_short = report.has_failed_write and is_killed
            own = [replace(f, seed=episode.seed) for f in findings if f.episode == episode.name]
            if episode.first_fault_name in ("bad-record", "abort-input"):
                # The additional record has results of its own, and changes offsets and totals.
                own = [finding for finding in own if finding.kind != "different"]
            if not (own or report.can_show_loss):
                report.faults = []
                report.not_covered = (
                    "the affected records have no result of their own; "
                    "give each record its own key with --key or --input"
                )
            retry = "" if self._options.episode else f"; try it alone with --episode {episode.name}"
            why = report.not_covered or f"the program did not reach the step at which it takes place{retry}"
            self.not_covered |= dict.fromkeys(episode.fault_descriptions, why)
            self._progress.advance("", episode.allows_confirming_kill and episode not in self.outcomes)
            if episode.statement is not None and not report.faults:
                self.not_covered[f"an error for {episode.statement.kind}"] = why
            if episode.position == "backlog":
                self.not_covered[LARGE_BACKLOG] = why
            if report.kept_second_instance and all(finding.is_repeat for finding in own):
                self.not_covered[f"the first instance working alone after {episode.description}"] = (
                    "records were still unfinished, so the second instance kept running"
                )
            is_unsure = run.is_unsure and report is run.episodes[-1]
            self.outcomes[episode] = _Outcome(report, own, is_unsure)
            self._announce_new_findings(episode)

    def _counted_findings(self, episode: Episode) -> list[Finding]:
        return self._choice.findings_that_count(episode, self.outcomes[episode].findings)

    def _findings_that_fail_check(self, episode: Episode) -> list[Finding]:
        if self.outcomes[episode].is_unsure:
            return []
        return [f for f in self._counted_findings(episode) if not f.is_accepted(self._options.duplicate_tolerance)]

    def _announce_new_findings(self, episode: Episode) -> None:
        for finding in self._findings_that_fail_check(episode):
            if (finding.kind, finding.cause) not in self._announced:
                self._announced.add((finding.kind, finding.cause))
                text = f"{finding.title}; for its story, add --episode {episode.name}"
                self._progress.announce_finding(self._options.make_password_masker()(text))

    async def _retry_failed_episode(self, episode: Episode, error: CheckImpossible, *, was_alone: bool) -> bool:
        """Repeat an episode that failed; return False if the check ends here."""
        must_survive = self._choice.must_survive(episode)
        if must_survive and not was_alone:
            try:
                await self._run_episodes([episode])
                return True
            except CheckImpossible as again:
                error = again
        why = f"the run with {episode.description} (episode {episode.name}) has no verdict: {error}"
        if must_survive:
            self._unjudged.append(CheckImpossible(why, error.output))
        self._remarks.append(Remark(why))
        self.not_covered[f"the episode {episode.name}"] = "its run has no verdict"
        # After a generated episode, the simpler ones may yet show a finding, which says more than no verdict.
        return episode.is_generated or not must_survive

    async def _rerun_inconclusive_episodes(self) -> None:
        """Repeat, alone and with longer waits, an episode whose program may only have been slow.

        Raises:
            CheckImpossible: the repeated run fails.
        """
        confirmed = {f.cause for episode in self.outcomes for f in self._findings_that_fail_check(episode)}
        for episode, outcome in self._sorted_outcomes():
            causes = {finding.cause for finding in self._counted_findings(episode) if not finding.is_repeat}
            if not outcome.is_unsure or causes <= confirmed:
                continue
            await self._run_episodes([episode], TIMEOUT_FACTOR)
            confirmed |= {finding.cause for finding in self.outcomes[episode].findings}
            if causes - confirmed:
                observation = (
                    f"after {episode.description} (episode {episode.name}), the program fell silent once "
                    "with results missing; it did not when the episode was repeated alone"
                )
                sequel = f"To look for a rare hang, check again with --episode {episode.name}"
                self._remarks.append(Remark(observation, sequel=sequel))
        for episode, outcome in self.outcomes.items():
            self.outcomes[episode] = outcome._replace(is_unsure=False)

    async def _repeat_faults_survived_only_with_a_kill(self, jobs: int) -> None:
        """Repeat a fault without the kill at an early commit, because the restart may have repaired a hang."""
        findings = (finding for each in self.outcomes for finding in self._findings_that_fail_check(each))
        if self._unjudged or any(not finding.is_repeat for finding in findings):
            return  # the check cannot pass anyway
        killed: dict[str, Episode] = {}
        survived = set()
        for episode, outcome in self._sorted_outcomes():
            faults = outcome.report.faults
            if CONFIRMING_KILL not in faults:
                survived.update(faults)
            elif episode.first_fault_name != "kill" and episode.event not in ("kill", "stop"):
                killed = dict.fromkeys(faults, episode) | killed
        unproven = [episode for fault, episode in killed.items() if fault not in (*survived, CONFIRMING_KILL)]
        repeats = {each._replace(allows_confirming_kill=False): each for each in unproven}
        runs = self.runs
        await self._run_schedule([[repeat] for repeat in repeats], jobs)
        await self._rerun_inconclusive_episodes()
        self.runs = runs
        for repeat, episode in repeats.items():
            unaided = self.outcomes.pop(repeat, None)
            if unaided is not None and not all(finding.is_repeat for finding in unaided.findings):
                self.outcomes[episode] = unaided

    async def _tell_early_commit_from_dropped_record(self) -> None:
        """Repeat an episode without the kill at the commit, if only rebalances have shown an early commit.

        A program that has discarded the record loses it without the kill, too. That run then replaces the first one.
        """
        early_commits = self._loss_causes().remaining.intersection(EARLY_COMMITS)
        losses = [
            (episode, finding)
            for episode, _ in self._sorted_outcomes()
            for finding in self._findings_that_fail_check(episode)
            if finding.cause in early_commits
        ]
        if not losses or any(AnomalyCause.DROPPED not in finding.alternative_causes for _, finding in losses):
            return
        episode, _ = losses[-1]  # generated episodes come last, and depend less on timing
        try:
            run, findings = await self._play_without_confirming_kill(episode)
        except CheckImpossible:
            return  # the loss is known, so the verdict keeps its story
        if any(finding.cause is AnomalyCause.DROPPED for finding in findings):
            findings = [replace(finding, seed=episode.seed) for finding in findings]
            self.outcomes[episode] = _Outcome(run.episodes[-1], findings, is_unsure=False)

    async def _play_without_confirming_kill(self, episode: Episode) -> tuple[ObservedRun, list[Finding]]:
        self._progress.advance(episode.description, 0)
        return await self._play([episode._replace(allows_confirming_kill=False)], TIMEOUT_FACTOR)

    async def _find_cause_hidden_by_kill(self) -> None:
        """Repeat an episode without its kill, to see what the program does about a write that fails or waits.

        A program that commits too early still stores the result. One that has given up goes on or exits without it.
        """
        causes = self._loss_causes()
        guesses = [
            (episode, finding.cause)
            for episode, outcome in self._sorted_outcomes()
            for finding in self._findings_that_fail_check(episode)
            if causes.is_guess(finding, outcome.report)
        ]
        # A program that does not wait for its writes also misses their errors, so held writes tell more.
        guesses.sort(key=lambda guess: (guess[0].breaks_a_write, COMMITS_WITHOUT_RESULT.index(guess[1])))
        for episode, guess in islice(cycle(guesses), RERUNS_WITHOUT_KILL_MAX):
            try:
                run, findings = await self._play_without_confirming_kill(episode)
            except CheckImpossible:
                continue  # the losses are known, so the check keeps its verdict
            harms = [replace(finding, seed=episode.seed) for finding in findings if not finding.is_repeat]
            if losses := [harm for harm in harms if harm.cause in COMMITS_WITHOUT_RESULT]:
                self._replace_guesses_with(losses[0].cause)
                self.outcomes[episode] = self.outcomes[episode]._replace(findings=losses)
                return
            if not harms and run.episodes[-1].has_suspicion:
                self._confirm_early_commit(episode, guess)
                return

    async def _tell_ignored_error_from_early_commit(self) -> None:
        """Repeat a failed write without the kill, if its loss counts towards an early commit.

        A program that also ignores errors loses the record while it keeps running. That run then replaces the first one.
        """
        remaining = self._loss_causes().remaining
        if AnomalyCause.ERROR_SWALLOWED in remaining or remaining.isdisjoint(EARLY_COMMITS):
            return
        suspects = [
            episode
            for episode, outcome in self._sorted_outcomes()
            if episode.breaks_a_write and not episode.event and CONFIRMING_KILL in outcome.report.faults
            if any(finding.cause is AnomalyCause.ERROR_SWALLOWED for finding in self._findings_that_fail_check(episode))
        ]
        for episode in suspects[:RERUNS_WITHOUT_KILL_MAX]:
            try:
                run, findings = await self._play_without_confirming_kill(episode)
            except CheckImpossible:
                continue  # the losses are known, so the check keeps its verdict
            if any(finding.cause is AnomalyCause.ERROR_SWALLOWED and finding.has_kept_running for finding in findings):
                findings = [replace(finding, seed=episode.seed) for finding in findings]
                self.outcomes[episode] = _Outcome(run.episodes[-1], findings, is_unsure=False)
                return

    def _replace_guesses_with(self, shown: AnomalyCause) -> None:
        """Count the losses with a guessed cause towards the cause of a loss that needed no kill."""
        causes = self._loss_causes()

        def settle(finding: Finding) -> Finding:
            # A program that goes on after a timeout also goes on after an error.
            is_right = shown is AnomalyCause.DROPPED and finding.cause is AnomalyCause.ERROR_SWALLOWED
            return finding if is_right else replace(finding, cause=shown, steps=[])

        for report, findings, _ in self.outcomes.values():
            findings[:] = [settle(f) if causes.is_guess(f, report) else f for f in findings]
            report.is_cut_short = False

    def _confirm_early_commit(self, episode: Episode, guess: AnomalyCause) -> None:
        """Note that the program had not given up its write in an episode, but had committed ahead of it."""
        cause = guess if guess in EARLY_COMMITS else AnomalyCause.COMMITTED_EARLY
        report, findings, _ = self.outcomes[episode]
        report.has_failed_write = False
        findings[:] = [self._with_cause(f, cause) if f.cause is guess else f for f in findings]

    def _with_cause(self, finding: Finding, cause: AnomalyCause) -> Finding:
        finding = replace(finding, cause=cause.if_shown_by(set(finding.facts)))
        return replace(finding, fixes=suggest_fixes(finding, self._baseline))

    # --- for the verdict -------------------------------------------------------------------------

    def _sorted_outcomes(self) -> list[tuple[Episode, _Outcome]]:
        items = self.outcomes.items()
        return sorted(items, key=lambda item: (item[0].is_generated, item[0].seed, item[0].name))

    def _loss_causes(self) -> LossCauses:
        findings = [
            (finding, outcome.report)
            for episode, outcome in self._sorted_outcomes()
            for finding in self._findings_that_fail_check(episode)
        ]
        return LossCauses(findings)

    def finished_episodes_with_findings(self) -> Iterator[JudgedRun]:
        """Yield the episodes that have ended, with the findings that count."""
        causes = self._loss_causes()
        for episode, outcome in self._sorted_outcomes():
            seed = None if episode.is_generated else episode.seed
            findings = [
                self._with_cause(finding, AnomalyCause.UNDETERMINED)
                if finding.cause in causes.undetermined
                else finding
                for finding in map(causes.attribute, self._counted_findings(episode))
            ]
            if episode.first_fault_name == "bad-record":
                fixes = write_fixes([cures.CATCH_BAD_RECORD])
                findings = [replace(f, fixes=fixes) if f.cause is AnomalyCause.DROPPED else f for f in findings]
            yield JudgedRun(seed, outcome.report.faults, findings, episode.name)

    def remarks_for_verdict(self) -> Iterator[Remark]:
        """Yield what a reader should know about the episodes, besides their findings."""
        yield from self._remarks
        outages: dict[str, tuple[float, bool]] = {}
        # A known early commit loses records in any episode, so that episode's fault is not to blame.
        explained = self._loss_causes().remaining.intersection(EARLY_COMMITS)
        for episode, (report, findings, _) in self._sorted_outcomes():
            all_harms = [finding for finding in findings if not finding.is_repeat]
            counted = self._counted_findings(episode)
            if harms := merge_findings(
                harm for harm in all_harms if harm.cause not in explained and harm not in counted
            ):
                is_bad_record = episode.first_fault_name == "bad-record"
                fixes = write_fixes([cures.CATCH_BAD_RECORD]) if is_bad_record else harms[0].fixes
                yield Remark(
                    f"with {episode.description}: {summarize_findings(harms, unit=None)}",
                    fixes[0].text if fixes else "",
                    f"To make this a finding, add --fault {episode.first_fault_name}",
                )
            if report.has_suspicion and not all_harms:
                yield Remark(
                    f"with {episode.description}, the program committed a record before it had a result",
                    "to see whether a kill then loses the record, allow the fault kill",
                )
            if report.outage is not None and report.faults:
                sink, seconds, has_given_up = report.outage
                outages[sink] = max((seconds, has_given_up), outages.get(sink, (0.0, False)))
        for sink, (seconds, has_given_up) in outages.items():
            ending = (
                ", until the program exited or gave up a write"
                if has_given_up
                else "; the program may lose records in a longer outage"
            )
            yield Remark(f"{sink} was down for {seconds:.1f} s{ending}", level="fact")
