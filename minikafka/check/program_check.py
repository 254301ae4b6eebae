"""Checks a program: runs without faults, and then the episodes with faults."""

import dataclasses
from collections.abc import Iterable, Sequence
from functools import cached_property, partial
from typing import Literal

from msgspec.structs import replace

from minikafka import system
from minikafka.check.anomaly_cause import LOOPS, AnomalyCause
from minikafka.check.baselines.baseline import Baseline
from minikafka.check.baselines.baseline_gaps import refuse_gaps
from minikafka.check.baselines.baseline_reading import SHARED_STATE, check_no_results_from_earlier_run, derive_baseline
from minikafka.check.baselines.row_keys import find_key_field, guess_decisive_records, row_keys_by_field
from minikafka.check.baselines.stalls import StallProbe
from minikafka.check.check_impossible import FIXED_COUNT, CheckImpossible, ResultsVary, SharedState, TopicsMissing
from minikafka.check.check_options import CheckOptions
from minikafka.check.episode import Episode
from minikafka.check.episodes.episode_choice import FaultEpisodeSelector
from minikafka.check.episodes.run_program import run_program
from minikafka.check.episodes.schedule import distribute_episodes_over_runs
from minikafka.check.episodes.search import EpisodeSearch
from minikafka.check.episodes.stage import record_counts_per_episode
from minikafka.check.input.input_records import CheckInput, build_input_records, load_input_sources
from minikafka.check.input.input_schemas import encode_input_with_schemas, find_array_inputs
from minikafka.check.judging.baseline_losses import FailsWithoutFaults, refuse_endless_loop, settle_gaps
from minikafka.check.judging.findings import Finding
from minikafka.check.judging.run_findings import compare_run_with_baseline
from minikafka.check.judging.unsent_results import cut_to_common_length
from minikafka.check.judging.verdict import Drive, Progress, Verdict, build_verdict
from minikafka.check.observation.observed_run import ObservedRun
from minikafka.check.process.further_input import (
    RECORDS_WITH_FURTHER,
    can_combine_episodes_in_one_run,
    drop_extra_records_from_run,
    extend_baseline_with_extra_records,
)
from minikafka.check.process.program_engines import ProgramEngine, gather_or_cancel_on_error, open_local_or_dask_engine
from minikafka.check.process.program_input import capture_feed_command_input, discover_input_topics
from minikafka.check.process.program_name import program_name
from minikafka.check.process.run_plan import RunPlan
from minikafka.check.process.sqlite_sink import SQLITE
from minikafka.check.remarks import Remark
from minikafka.cluster.runtime.seed_and_clock import wall_ms
from minikafka.core.base.words import format_count
from minikafka.harness.input_sources import InputSource
from minikafka.system import usable_cores

JOBS_PER_CORE = 4
"""Programs wait most of the time: for their group, for a timer, or for a new connection."""
SHARED_LOAD_RATIO = 0.4
"""The load of a run with many episodes, relative to the first run, which is mostly start-up."""
JOBS_MAX = 8
"""All brokers run in one process, which more runs would overload."""
EPISODES_PER_RUN_MAX = 16
KEYED_RECORDS = 113
"""Each round of records with distinct keys costs a reading, so such a program gets fewer records."""


class ProgramCheck:
    """The check of one program."""

    def __init__(self, options: CheckOptions, progress: Progress, run_coroutine: Drive) -> None:
        self._options = options
        self._progress = progress
        self._drive = run_coroutine
        self._engine: ProgramEngine
        self._name = program_name(options.program)
        self._sources: list[InputSource] = []
        self._input = CheckInput()
        self._topics: list[str] = []
        self._jobs = 1
        self._is_single = False
        self._remarks: list[Remark] = []
        self._capacity = 1
        self._missed: dict[str, str] = {}
        self._default_faults: list[str] = []
        self._has_varying_length = False
        self._search: EpisodeSearch | None = None
        self._first: ObservedRun
        self._baseline: Baseline

    def run(self) -> Verdict:
        """Run the program without faults and with each episode, and return the verdict.

        Raises:
            CheckImpossible: the program cannot be checked.
        """
        verdict: Verdict = self._drive(self._run_check_locally_or_on_dask())
        return verdict

    async def _run_check_locally_or_on_dask(self) -> Verdict:
        async with open_local_or_dask_engine(self._options.scheduler) as self._engine:
            try:
                await self._run_baseline_and_fault_episodes()
            except FailsWithoutFaults as failure:
                return failure.verdict(self._options)
        return self._final_verdict()

    def _final_verdict(self) -> Verdict:
        verdict = self.verdict_so_far()
        if verdict is None or not (verdict.covered or verdict.findings):
            outcomes = self._search.outcomes.values() if self._search else ()
            reasons = dict.fromkeys(outcome.report.not_covered for outcome in outcomes)
            more = "raise --runs, or " if self._options.runs else ""
            why = "; ".join(filter(None, reasons)) or f"{more}choose other faults"
            remarks = verdict.notes if verdict else self._baseline.remarks
            raise CheckImpossible(f"no fault took place: {why}", [f"Remark: {remark}" for remark in remarks])
        self._raise_if_losses_are_unverifiable(verdict)
        return verdict

    async def _run_baseline_and_fault_episodes(self) -> None:
        options = self._options
        if "stop" in options.fault and not system.HAS_SIGTERM:
            raise CheckImpossible("--fault stop needs SIGTERM, which this system lacks: choose other faults")
        self._progress.advance("finding the input", 0)
        self._input = _fill_missing_timestamps(await self._build_or_capture_input(), wall_ms())
        self._progress.advance("without faults", 0)
        usual_input = self._input
        self._baseline = await self._measure_fault_free_baseline()
        await self._refuse_lasting_stalls(usual_input)
        if self._can_episodes_share_runs(self._baseline):
            size = record_counts_per_episode(self._baseline)
            self._capacity = max(1, (len(self._input.records) - size.during) // size.total)
            if self._can_generate_more_input:
                self._capacity = min(self._capacity, EPISODES_PER_RUN_MAX)
        if self._capacity > 1 and not self._is_single:
            self._jobs = self._parallel_jobs_for_cpu_load(self._first.usage.load * SHARED_LOAD_RATIO)
        choice = FaultEpisodeSelector(options, self._input, self._baseline, is_single=self._is_single)
        if not (choice.named or choice.generated):
            why = "; ".join(f"{name}: {why}" for name, why in choice.left_out.items())
            raise CheckImpossible(f"no chosen fault fits the program ({why}): choose other faults")
        self._missed |= choice.left_out
        defaults = replace(options, fault=(), skip_fault=(), runs=None, seed=None, episode=None)
        full = FaultEpisodeSelector(defaults, self._input, self._baseline, is_single=self._is_single)
        self._default_faults = [*episode.fault_descriptions for episode in full.default_episodes()]
        self._search = EpisodeSearch(
            options, self._baseline, choice, self._run_episodes_and_find_anomalies, self._progress
        )
        await self._search.run_scheduled_episodes(self._plan_episodes_per_run(choice), self._jobs)

    def verdict_so_far(self) -> Verdict | None:
        """Return the verdict of the episodes that have ended, or None if there are none."""
        search = self._search
        if search is None or not search.outcomes:
            return None
        judged = list(search.finished_episodes_with_findings())
        remarks = [
            *self._baseline.remarks,
            *self._remarks,
            *dict.fromkeys(search.remarks_for_verdict()),
            *self._suggest_waiting_for_late_results(finding for run in judged for finding in run.findings),
        ]
        missed = self._missed | search.not_covered
        verdict = build_verdict(self._options, self._baseline.basis, judged, remarks, missed)
        return dataclasses.replace(verdict, runs=search.runs, default_faults=self._default_faults)

    # --- without faults ------------------------------------------------------------------------

    async def _build_or_capture_input(self) -> CheckInput:
        options = self._options
        if options.feed is not None:
            return await self._engine.perform(partial(capture_feed_command_input, options))
        sources = self._sources = load_input_sources(options, await find_array_inputs(options))
        topics = options.topics
        if options.request is not None:
            if any(source.topic for source in sources):
                raise CheckImpossible("--input names a topic, but --request sends the records")
            return CheckInput({}, build_input_records(options, sources, {"request": 1}).records)
        # Mistakes of the template show before the program is started to find its topics.
        known = topics or {source.topic: 1 for source in sources if source.topic}
        if not topics and not (sources and all(source.topic for source in sources)):
            if options.schema and not any("=" in schema for schema in options.schema):
                sample = build_input_records(options, sources, known or {"input": 1})
                await encode_input_with_schemas(options, sample)
            topics = await self._engine.perform(partial(discover_input_topics, options))
            if not topics and (sources or options.schema):
                raise CheckImpossible("the program reads no topic: leave out --input, or add --topic")
            if not topics:
                return CheckInput()
        return await encode_input_with_schemas(options, build_input_records(options, sources, topics))

    async def _run_program_once(self, plan: RunPlan, check_input: CheckInput) -> ObservedRun:
        plan = replace(plan, topics=self._topics, is_single=self._is_single)
        run = await self._engine.perform(partial(run_program, self._options, check_input, plan))
        if not plan.episodes:
            refuse_endless_loop(run, list(check_input.topics), self._name)
        return run

    async def _measure_fault_free_baseline(self) -> Baseline:
        """Run the program without faults: once alone, and then in other orders at the same time."""
        options = self._options
        topics = list(self._input.topics)
        while True:
            try:
                self._first = first = await self._run_program_once(RunPlan(), self._input)
                break
            except TopicsMissing as error:
                self._topics = [*self._topics, *error.args[0]]
                if len(self._topics) > 100:  # random names would repeat this run endlessly
                    raise CheckImpossible("the program asks for more than 100 topics") from error
        rough = derive_baseline(options, topics, [first])
        if options.request is not None and rough.compare != "ids":
            raise CheckImpossible(
                "--request needs results with ids, to tell which requests they belong to: put {id} "
                "into a field of --input that the results keep, and leave out --compare"
            )
        self._jobs = self._parallel_jobs_for_cpu_load(first.usage.load)
        key_field = find_key_field(rough, self._input.records, has_overwritten=first.overwrites)
        if key_field is not None:
            baseline, _ = await self._run_with_reordered_input(rough, self._input)
            return await self._measure_rows_before_overwriting(baseline, key_field)
        if self._can_episodes_share_runs(rough) and self._can_generate_more_input:
            try:
                return await self._measure_baseline_with_extra_records(rough)
            except ResultsVary:
                raise
            except CheckImpossible:
                pass  # the program may know only the usual records
        baseline, _ = await self._run_with_reordered_input(rough, self._input)
        if await self._drop_records_without_effect(baseline):
            return await self._measure_fault_free_baseline()
        return baseline

    async def _refuse_lasting_stalls(self, check_input: CheckInput) -> None:
        """Raise `CheckImpossible` if records of the first run stay unfinished although further input follows them."""
        baseline = derive_baseline(self._options, list(check_input.topics), [self._first])
        probe = StallProbe(baseline, self._first, check_input)
        # Without ids, only commits count, and a run with a baseline would end before them.
        plan = RunPlan(baseline=baseline if baseline.compare == "ids" else None)
        while longer := probe.next_input():
            try:
                run = await self._run_program_once(plan, longer)
            except CheckImpossible as error:
                probe.judge_failure(error)
            else:
                probe.judge(run)

    async def _measure_rows_before_overwriting(self, final: Baseline, key_field: str) -> Baseline:
        """Return a baseline with the row of each record, given one with only the final rows."""
        check_input = self._input
        keys = set(row_keys_by_field(check_input.records, key_field).values())
        if self._can_episodes_share_runs(final) and self._can_generate_more_input:
            check_input = await self._generate_longer_input(KEYED_RECORDS)
        row_keys = row_keys_by_field(check_input.records, key_field)
        plan = RunPlan(is_shared=True, baseline=replace(final, row_keys=row_keys))
        works = (self._run_program_once(each, check_input) for each in (plan, replace(plan, feed="burst")))
        runs = await gather_or_cancel_on_error(works) if self._jobs > 1 else [await work for work in works]
        common = runs[0].inputs.keys() & runs[1].inputs.keys()
        runs = [replace(drop_extra_records_from_run(run, final, common), usage=final.usage) for run in runs]
        baseline = derive_baseline(self._options, final.topics, runs, row_keys)
        refuse_gaps(baseline, runs, check_input.records)
        records = [record for record in check_input.records if record.name in common]
        self._input = replace(check_input, records=records)
        basis = f"{baseline.basis}, read before later records overwrite the rows of {format_count(len(keys), 'key')}"
        return replace(baseline, usage=final.usage, basis=basis)

    async def _drop_records_without_effect(self, baseline: Baseline) -> bool:
        """Keep only the last record of each key if that gives the same results; return True if so."""
        records = guess_decisive_records(baseline, self._input.records)
        if not records:
            return False
        shorter = replace(self._input, records=records)
        try:
            run = await self._run_program_once(RunPlan(feed="burst", baseline=baseline), shorter)
        except CheckImpossible:
            return False  # the program needs the earlier records
        if any(baseline.missing_and_extra_results(run.results)):
            return False
        self._input = shorter
        self._missed["several records with one key"] = (
            "the last one would hide the loss of the others; let the results contain {id}"
        )
        return True

    async def _generate_longer_input(self, count: int) -> CheckInput:
        options = replace(self._options, records=count)
        plain = build_input_records(options, self._sources, self._input.topics)
        encoded = await encode_input_with_schemas(options, plain)
        return _fill_missing_timestamps(encoded, self._input.records[0].timestamp_ms)

    @cached_property
    def _can_generate_more_input(self) -> bool:
        """True if the records come from templates, and the user has not chosen their number."""
        options = self._options
        has_templates = all(source.template is not None for source in self._sources)
        return has_templates and not options.feed and options.records is None

    def _can_episodes_share_runs(self, baseline: Baseline) -> bool:
        """Return True if several episodes may take place in one run."""
        options = self._options
        is_selected = (options.runs, options.seed, options.episode) != (None, None, None)
        needs_further_input = "-backlog" in (options.episode or "")
        return (needs_further_input or not is_selected) and can_combine_episodes_in_one_run(baseline, self._first)

    async def _measure_baseline_with_extra_records(self, initial_baseline: Baseline) -> Baseline:
        """Return the baseline, and extend the input with the further records that it covers."""
        usual = self._input.records
        longer = await self._generate_longer_input(RECORDS_WITH_FURTHER)
        baseline, runs = await self._run_with_reordered_input(initial_baseline, longer)
        if not self._can_episodes_share_runs(baseline):
            return baseline
        further = [record.name for record in longer.records[len(usual) :]]
        baseline = extend_baseline_with_extra_records(baseline, runs, further)
        count = len(baseline.counts)
        if count > len(usual):
            baseline = replace(baseline, basis=f"{baseline.basis}; the episodes use up to {count} records")
        spare = [*longer.records[count:], *longer.spare][: len(longer.spare)]
        self._input = replace(longer, records=longer.records[:count], spare=spare)
        return baseline

    async def _run_with_reordered_input(
        self, initial_baseline: Baseline, check_input: CheckInput
    ) -> tuple[Baseline, list[ObservedRun]]:
        """Return the baseline for the usual records, and the later runs without faults."""
        feeds: list[Literal["burst", "single"]] = ["burst"]
        if self._jobs > 1 or (initial_baseline.compare != "ids" and initial_baseline.topics):
            feeds.append("burst" if initial_baseline.compare == "ids" else "single")
        further = len(check_input.records) - len(self._input.records)
        plans = [RunPlan(feed=feed, further=further, baseline=initial_baseline) for feed in feeds]

        def derive_baseline_from(runs: list[ObservedRun]) -> tuple[Baseline, list[ObservedRun]]:
            usual = (
                [drop_extra_records_from_run(run, initial_baseline, self._first.inputs) for run in runs]
                if further
                else runs
            )
            return derive_baseline(self._options, initial_baseline.topics, [self._first, *usual]), runs

        async def repeat_alone(feed: Literal["paced", "burst"], expected: Baseline) -> ObservedRun:
            if feed == "paced":
                return await self._run_program_once(RunPlan(baseline=expected), self._input)
            return await self._run_program_once(replace(plans[0], baseline=expected), check_input)

        parallel: list[ObservedRun] = []
        outcome = None
        if self._jobs > 1:
            try:
                parallel = await gather_or_cancel_on_error(self._run_program_once(plan, check_input) for plan in plans)
                outcome = derive_baseline_from(parallel)
            except SharedState, ResultsVary:
                raise
            except CheckImpossible:
                pass  # the runs below show whether the program fails by itself, too
        alone = [] if outcome else [await self._run_program_once(plan, check_input) for plan in plans]
        outcome = outcome or derive_baseline_from(alone)
        runs = [self._first, *parallel, *alone]
        known = initial_baseline if initial_baseline.compare == "ids" else outcome[0]
        if complete := await settle_gaps(known, runs, check_input.records, repeat_alone, self._name):
            self._first, burst = complete
            outcome = derive_baseline_from([burst])
        if alone and self._jobs > 1:
            self._jobs = 1
            self._is_single = True
            cure = f"for more speed, give the program {{free_port}}, and {SHARED_STATE}"
            self._remarks.append(Remark("two runs disturb each other, so one run took place at a time", cure))
        return outcome

    def _parallel_jobs_for_cpu_load(self, load: float) -> int:
        """Return the number of runs that can take place at a time."""
        options = self._options
        if options.jobs is not None:
            return options.jobs
        commands = [command for command in (options.before, options.after, options.results_command) if command]
        is_shared = any(
            not any(f"{{{name}}}" in command for name in ("dir", "run", "free_port", "address")) for command in commands
        )
        if options.address or options.receiver_port or is_shared:
            return 1
        cores = usable_cores()
        return self._engine.slots or max(2, min(JOBS_MAX, int(cores / max(load, 1 / JOBS_PER_CORE))))

    # --- with faults ---------------------------------------------------------------------------

    def _plan_episodes_per_run(self, choice: FaultEpisodeSelector) -> list[list[Episode]]:
        """Return the episodes of each run, and note those for which there are too few runs."""
        options = self._options
        if options.episode is not None:
            return [[choice.episode_named(options.episode)]]
        if options.seed is not None:
            return [[choice.episode_for_seed(options.seed)]]
        wanted = choice.default_episodes()
        if options.runs is None:
            episodes = [episode for episode in wanted if not episode.is_irreplaceable]
            del episodes[len(options.seeds) * self._capacity :]
            episodes += [episode for episode in wanted if episode.is_irreplaceable]
            why = "episodes share runs only with enough input, ids in each result, and no totals"
        else:
            episodes = list(map(choice.episode_for_seed, options.seeds))
            why = "--runs selects only seeds"
        for episode in wanted:
            reason = why if episode.is_generated and episode not in episodes else "too few runs"
            self._missed = dict.fromkeys(episode.fault_descriptions, reason) | self._missed
        if any(episode.is_generated and episode not in episodes for episode in wanted):
            self._missed["some combinations of faults"] = why
        start_s = next((step.at_s for step in self._first.steps if step.kind == "stored"), 0.0)
        return distribute_episodes_over_runs(episodes, self._capacity, self._jobs, start_s)

    async def _run_episodes_and_find_anomalies(
        self, episodes: Sequence[Episode], wait_factor: float
    ) -> tuple[ObservedRun, list[Finding]]:
        baseline = self._baseline
        is_shared = self._capacity > 1 or bool(baseline.row_keys)
        plan = RunPlan(
            episodes,
            is_shared,
            uses_all_input=not (self._can_generate_more_input or baseline.row_keys),
            baseline=baseline,
            wait_factor=wait_factor,
        )
        run = await self._run_program_once(plan, self._input)
        check_no_results_from_earlier_run(baseline, run, self._first)
        if is_shared:
            baseline = baseline.restrict_to_records(run.inputs)
        if common := cut_to_common_length(run, baseline):
            self._has_varying_length = True
            run, baseline = common
        return run, compare_run_with_baseline(run, baseline, self._name, episodes[0].seed)

    def _suggest_waiting_for_late_results(self, findings: Iterable[Finding]) -> list[Remark]:
        """Name `--late` if a finding rests on how long the check has waited."""
        usage = self._baseline.usage
        late = self._options.late
        fix = "raise --late" if late else "add --late SECONDS"
        has_store = usage.servers or any(name != SQLITE for name in usage.stores)
        has_store = has_store or (usage.keeps_files and SQLITE not in usage.stores)
        remarks = []
        for finding in findings:
            if finding.is_accepted(self._options.duplicate_tolerance):
                continue
            if finding.kind == "stuck" and finding.cause not in LOOPS.values():
                remarks.append(Remark("the check stopped waiting", f"if the program retries later, {fix}"))
            elif finding.kind == "lost" and has_store:
                remarks.append(Remark(f"if the program takes up unfinished records after some time, {fix}"))
            elif finding.cause is AnomalyCause.FROM_BEGINNING and usage.groups and not usage.commits:
                remarks.append(Remark("the check saw no commit", f"if the program commits rarely, {fix}"))
        return list(dict.fromkeys(remarks))

    def _raise_if_losses_are_unverifiable(self, verdict: Verdict) -> None:
        """Refuse to call a result lost if the check cannot know that the program had to write it."""
        if self._has_varying_length and not verdict.findings:
            raise CheckImpossible(
                "there is no verdict, because the program sent a different number of records after a fault, and then "
                f"exited normally. No record that reached a broker was lost. {FIXED_COUNT}"
            )
        causes = [finding.cause for finding in verdict.findings]
        if AnomalyCause.NOT_SENT_AGAIN in causes and self._baseline.usage.serves_requests:
            raise CheckImpossible(
                "results are missing after a fault, but the program serves requests, and the check "
                "cannot see which of them it accepted: let the check send them with --request. If "
                "the requests are not its input, run the check without their client"
            )


def _fill_missing_timestamps(check_input: CheckInput, now_ms: int) -> CheckInput:
    """Return the input with the same timestamps for all runs, so that windows are the same."""
    records = [
        replace(record, timestamp_ms=now_ms) if record.timestamp_ms < 0 else record for record in check_input.records
    ]
    return replace(check_input, records=records)
