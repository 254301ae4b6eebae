"""Checks a program: runs without faults, and then many runs with one fault each."""

from __future__ import annotations

import os
import re
from collections import deque
from collections.abc import Iterable, Sequence
from itertools import count, pairwise
from pathlib import PurePath
from typing import Literal

from msgspec.structs import replace

from minikafka import system
from minikafka.check.anomaly_cause import AnomalyCause
from minikafka.check.baseline import Baseline
from minikafka.check.baseline_reading import SHARED_STATE, baseline_of, refuse_old_results
from minikafka.check.check_impossible import CheckImpossible, SharedState, TopicsMissing
from minikafka.check.check_options import CheckOptions
from minikafka.check.findings import Finding, findings_summary, merged_findings
from minikafka.check.input_records import CheckInput, input_of, input_sources
from minikafka.check.input_schemas import encoded_input
from minikafka.check.observed_run import ObservedRun
from minikafka.check.process.program_engines import ProgramEngine, gather_all, program_engine
from minikafka.check.process.program_faults import run_program
from minikafka.check.process.program_input import fed_input, input_topics
from minikafka.check.process.run_plan import FaultChoice, RunPlan
from minikafka.check.process.sqlite_sink import SQLITE
from minikafka.check.run_findings import run_findings
from minikafka.check.verdict import Drive, Progress, Verdict, verdict_of
from minikafka.cluster.timing.seed_and_clock import wall_ms

JOBS_PER_CORE = 3
"""Programs wait most of the time: for their group, for a timer, or for a new connection."""
JOBS_MAX = 8
"""All brokers run in one process, which more runs would overload."""
TIMEOUT_FACTOR = 1.5
"""The factor for the waits of a run that is repeated because the program may have been slow."""

_RUNS = count(1)
_WRAPPERS = (
    "python", "node", "java", "ruby", "php", "sh", "bash", "dotnet", "npm", "npx", "uv", "go",
    "env", "timeout", "exec", "run", "start", "poetry", "setsid",
)  # fmt: skip


class ProgramCheck:
    """The check of one program."""

    def __init__(self, options: CheckOptions, progress: Progress, drive: Drive) -> None:
        self._options = options
        self._progress = progress
        self._drive = drive
        self._engine: ProgramEngine
        self._name = program_name(options.program)
        self._input = CheckInput()
        self._topics: list[str] = []
        self._jobs = 1
        self._is_single = False
        self._remarks: list[str] = []
        self._runs: dict[int, tuple[ObservedRun, list[Finding]]] = {}
        self._first: ObservedRun
        self._baseline: Baseline
        self._choice: FaultChoice

    def run(self) -> Verdict:
        """Run the program without faults and with each seed, and return the verdict.

        Raises:
            CheckImpossible: the program cannot be checked.
        """
        verdict: Verdict = self._drive(self._run_on_engine())
        return verdict

    async def _run_on_engine(self) -> Verdict:
        async with program_engine(self._options.scheduler) as self._engine:
            await self._run_all()
        return self._final_verdict()

    def _final_verdict(self) -> Verdict:
        verdict = self.verdict_so_far()
        if verdict is None or not (verdict.covered or verdict.findings):
            reasons = dict.fromkeys(run.not_covered for run, _ in self._runs.values())
            why = "; ".join(filter(None, reasons)) or "raise --runs, or choose other faults"
            raise CheckImpossible(f"no fault took place: {why}")
        self._refuse_unknown_requests(verdict)
        return verdict

    async def _run_all(self) -> None:
        options = self._options
        if "stop" in options.fault and not system.HAS_SIGTERM:
            raise CheckImpossible(
                "--fault stop needs SIGTERM, which this system lacks: choose other faults"
            )
        self._progress("finding the input", 0)
        self._input = _stamped(await self._find_input())
        self._progress("without faults", 0)
        self._baseline = await self._find_baseline()
        self._choice = FaultChoice(
            options, self._input, self._baseline, is_single=self._is_single
        )
        if not self._choice.plans:
            why = "; ".join(f"{name}: {why}" for name, why in self._choice.left_out.items())
            raise CheckImpossible(
                f"no chosen fault fits the program ({why}): choose other faults"
            )
        await self._run_seeds()
        await self._confirm()

    def verdict_so_far(self) -> Verdict | None:
        """Return the verdict of the runs that have ended, or None if there are none."""
        if not self._runs:
            return None
        options, judged, own_remarks = self._options, [], list(self._remarks)
        missed = {p.words: "too few runs" for p in self._choice.plans if options.seed is None}
        for seed, (run, findings) in sorted(self._runs.items()):
            fault = self._choice.fault_of(seed)
            must_survive = self._choice.must_survive(fault)
            missed[fault.words] = run.not_covered or "its moment did not come"
            judged.append((seed, run.faults, findings if must_survive else []))
            own_remarks += [] if must_survive else self._side_remarks(seed, findings)
        remarks = [
            *self._baseline.remarks,
            *dict.fromkeys(own_remarks),
            *self._late_remark(each for _, _, findings in judged for each in findings),
        ]
        return verdict_of(
            options, self._baseline.basis, judged, remarks, {**self._choice.left_out, **missed}
        )

    # --- without faults ------------------------------------------------------------------------

    async def _find_input(self) -> CheckInput:
        options = self._options
        if options.feed is not None:
            return await self._engine.call(fed_input, options, _run_number())
        sources, topics = input_sources(options), options.topics
        if options.request is not None:
            if any(each.topic for each in sources):
                raise CheckImpossible("--input names a topic, but --request sends the records")
            return CheckInput({}, input_of(options, sources, {"request": 1}).records)
        # Mistakes of the template show before the program is started to find its topics.
        known = topics or {each.topic: 1 for each in sources if each.topic}
        if not topics and not (sources and all(each.topic for each in sources)):
            if options.schema and not any("=" in each for each in options.schema):
                await encoded_input(options, input_of(options, sources, known or {"input": 1}))
            topics = await self._engine.call(input_topics, options, _run_number())
            if not topics and (sources or options.schema):
                raise CheckImpossible(
                    "the program reads no topic: leave out --input, or add --topic"
                )
            if not topics:
                return CheckInput()
        return await encoded_input(options, input_of(options, sources, topics))

    async def _run(self, plan: RunPlan) -> ObservedRun:
        plan = replace(
            plan, number=_run_number(), topics=self._topics, is_single=self._is_single
        )
        return await self._engine.call(run_program, self._options, self._input, plan)

    async def _find_baseline(self) -> Baseline:
        """Run the program without faults: once alone, and then in other orders at the same time."""
        options, topics = self._options, list(self._input.topics)
        while True:
            try:
                self._first = first = await self._run(RunPlan(""))
                break
            except TopicsMissing as error:
                self._topics = [*self._topics, *error.args[0]]
                if len(self._topics) > 100:  # random names would repeat this run endlessly
                    raise CheckImpossible(
                        "the program asks for more than 100 topics"
                    ) from error
        rough = baseline_of(options, topics, [first])
        if options.request is not None and rough.compare != "ids":
            raise CheckImpossible(
                "--request needs results with ids, to tell which requests they belong to: put {id} "
                "into a field of --input that the results keep, and leave out --compare"
            )
        self._jobs = self._jobs_for(first.usage.load)
        feeds: list[Literal["burst", "single"]] = ["burst"]
        if self._jobs > 1 or (rough.compare != "ids" and topics):
            feeds.append("burst" if rough.compare == "ids" else "single")
        plans = [RunPlan("", feed=each, baseline=rough) for each in feeds]
        if self._jobs > 1:
            try:
                runs = await gather_all(map(self._run, plans))
                return baseline_of(options, topics, [first, *runs])
            except SharedState:
                raise
            except CheckImpossible:
                self._jobs, self._is_single = 1, True
                self._remarks.append(
                    "two runs disturb each other, so one run took place at a time; for more speed, "
                    f"give the program {{free_port}}, and {SHARED_STATE}"
                )
        return baseline_of(options, topics, [first, *[await self._run(each) for each in plans]])

    def _jobs_for(self, load: float) -> int:
        """Return the number of runs that can take place at a time."""
        options = self._options
        if options.jobs is not None:
            return options.jobs
        commands = [
            each for each in (options.before, options.after, options.results_command) if each
        ]
        is_shared = any(
            not any(f"{{{name}}}" in each for name in ("dir", "run", "free_port", "address"))
            for each in commands
        )
        if options.address or options.receiver_port or is_shared:
            return 1
        cores = os.cpu_count() or 1
        return self._engine.slots or max(
            2, min(JOBS_MAX, int(cores / max(load, 1 / JOBS_PER_CORE)))
        )

    # --- with faults ---------------------------------------------------------------------------

    async def _run_seed(self, seed: int, wait_factor: float = 1.0) -> None:
        fault = self._choice.fault_of(seed)
        self._progress(fault.words, 0)
        run = await self._run(
            RunPlan("", seed, fault, baseline=self._baseline, wait_factor=wait_factor)
        )
        refuse_old_results(self._baseline, run, self._first)
        findings = run_findings(run, self._baseline, self._name, seed)
        if fault.name in ("bad-record", "abort-input"):
            # The additional record has results of its own, and changes offsets and totals.
            findings = [each for each in findings if each.anomaly != "different"]
        self._progress("", int(seed not in self._runs))
        self._runs[seed] = run, findings

    async def _run_seeds(self) -> None:
        """Run all seeds. A run that fails is repeated alone, because other runs may be the cause."""
        waiting, failed = deque(self._options.seeds), list[tuple[int, CheckImpossible]]()

        async def work() -> None:
            while waiting and not failed:
                seed = waiting.popleft()
                try:
                    await self._run_seed(seed)
                except CheckImpossible as error:
                    failed.append((seed, error))

        while waiting:
            await gather_all(work() for _ in range(self._jobs))
            for seed, error in sorted(failed, key=lambda each: each[0]):
                if not await self._run_again(seed, error):
                    return
            self._jobs = max(1, self._jobs // 2) if failed else self._jobs
            failed.clear()

    async def _run_again(self, seed: int, error: CheckImpossible) -> bool:
        """Repeat a run that failed; return False if the check ends here.

        Raises:
            CheckImpossible: it fails again, and nothing was found so far.
        """
        fault = self._choice.fault_of(seed)
        must_survive = self._choice.must_survive(fault)
        if must_survive and self._jobs > 1:
            try:
                await self._run_seed(seed)
                return True
            except CheckImpossible as again:
                error = again
        why = f"the run with {fault.words} (seed {seed}) has no verdict: {error}"
        if must_survive and not any(map(self._accuses, self._runs)):
            raise CheckImpossible(why, error.output) from error
        self._remarks.append(why)
        return not must_survive

    def _accuses(self, seed: int) -> bool:
        run, findings = self._runs[seed]
        counts = self._choice.must_survive(self._choice.fault_of(seed)) and not run.is_unsure
        return counts and any(
            not (self._options.at_least_once and e.is_repeat) for e in findings
        )

    async def _confirm(self) -> None:
        """Repeat, alone and with longer waits, a run whose program may only have been slow.

        Raises:
            CheckImpossible: the repeated run fails.
        """
        confirmed: set[str] = set()
        for seed, (run, findings) in sorted(self._runs.items()):
            fault = self._choice.fault_of(seed)
            causes = {each.cause for each in findings if not each.is_repeat}
            if not run.is_unsure or causes <= confirmed or not self._choice.must_survive(fault):
                continue
            await self._run_seed(seed, TIMEOUT_FACTOR)
            confirmed |= {each.cause for each in self._runs[seed][1]}
            if causes - confirmed:
                self._remarks.append(
                    f"after {fault.words} (seed {seed}), the program fell silent once with results "
                    "missing; it did not when the run was repeated alone"
                )

    def _side_remarks(self, seed: int, findings: Sequence[Finding]) -> list[str]:
        """Return the remark for a fault that the program need not survive."""
        fault = self._choice.fault_of(seed)
        merged = merged_findings(finding for finding in findings if not finding.is_repeat)
        if not merged:
            return []
        what = findings_summary(merged, with_runs=False)
        cure = merged[0].cures[0]
        if fault.name == "bad-record":
            cure = "catch the error, and write the record to a topic for dead letters"
        return [
            f"with {fault.words}: {what}; {cure}. To make this a finding, add --fault {fault.name}"
        ]

    def _late_remark(self, findings: Iterable[Finding]) -> list[str]:
        """Return the limit of a loss in a program that may keep unfinished work in a server."""
        usage = self._baseline.usage
        has_server = usage.servers or any(name != SQLITE for name in usage.stores)
        if self._options.late or not has_server or all(f.anomaly != "lost" for f in findings):
            return []
        return [
            "if the program takes up unfinished records after some time, add --late SECONDS"
        ]

    def _refuse_unknown_requests(self, verdict: Verdict) -> None:
        """Refuse to call a result lost if the check cannot know that its request was accepted."""
        causes = [finding.cause for finding in verdict.findings]
        if AnomalyCause.NOT_SENT_AGAIN in causes and self._baseline.usage.serves_requests:
            raise CheckImpossible(
                "results are missing after a fault, but the program serves requests, and the check "
                "cannot see which of them it accepted: let the check send them with --request. If "
                "the requests are not its input, run the check without their client"
            )


def _run_number() -> str:
    """Return a value for `{run}`, which no other check on this machine has at the same time."""
    return f"{os.getpid()}{next(_RUNS):04}"


def _stamped(given: CheckInput) -> CheckInput:
    """Return the input with the same timestamps for all runs, so that windows are the same."""
    now_ms = wall_ms()
    records = [
        replace(each, timestamp_ms=now_ms) if each.timestamp_ms < 0 else each
        for each in given.records
    ]
    return replace(given, records=records)


def program_name(command: Sequence[str]) -> str:
    """Return a short name for stories.

    >>> program_name(["node", "src/worker.js", "--fast"])
    'worker'
    >>> program_name(["sh", "-c", "timeout 60 python3 billing.py | tee log"])
    'billing'
    >>> program_name(["python3", "-c", "from shop import main; main()"])
    'the program'
    """
    words = [word for part in command for word in part.split()]
    for previous, word in pairwise(["", *words]):
        if word in ("-c", "-e") and re.search(r"(python|node|ruby)[\d.]*(\.exe)?$", previous):
            break  # source code follows
        if previous in ("-cp", "-classpath") or not re.fullmatch(r"[\w./][\w./-]*", word):
            continue
        # A module or a class.
        is_dotted = previous == "-m" or re.fullmatch(r"(\w+\.){3,}\w+", word)
        for name in reversed(word.split(".")) if is_dotted else [PurePath(word).stem]:
            if name.rstrip("0123456789.") not in (*_WRAPPERS, ""):
                return name
    return "the program"
