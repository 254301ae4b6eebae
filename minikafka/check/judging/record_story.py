"""Describes the history of one record in at most 15 lines."""

from collections.abc import Sequence
from dataclasses import replace

from minikafka.check.anomaly_cause import LOOPS, AnomalyCause
from minikafka.check.judging.application_anomalies import ApplicationAnomaly
from minikafka.check.observation.application_run import ApplicationRun, RunStep
from minikafka.core.base.story import STORY_LINES_MAX, Story

_SENTENCES = {
    "stored": "{text} stored {record} as {position}",
    "answered": "{name} answered the request for {record} with {text}",
    "saved": "{record} was still unfinished in the database of {name} after {text} s",
    "failed": "{text}",
    "received": "{name} received {record} from {position}",
    "received from broker": "{text} sent {record} from {position} to {name}",
    "sent": "{name} sent a result to {text}",
    "acknowledged": "{text} acknowledged {result} as {position}",
    "refused": "{name} got {text} for {result}",
    "unconfirmed": "{name} waits for no response, because of acks=0",
    "forwarded": "{name} passed {record} on to {position}",
    "committed": "{name} committed offset {offset}",
    "committed automatically": "auto-commit committed offset {offset}",
    "committed elsewhere": "{name} committed offset {offset} of {partition}",
    "resumed": "{name} reads from the committed offset {offset} {text}",
    "resumed without offset": "{name} found no committed offset",
    "sought": "{name} reads from offset {offset}, because it called seek {text}",
    "began": "{name} reads from offset {offset}",
    "signalled": "{name} got SIGTERM",
    "killed": "{name} was killed {text}",
    "stopped": "{name} ended: {text}",
    "stopped on request": "{name} ended",
    "started": "{name} started again",
    "aborted": "the transaction with {record} was aborted",
    "transaction-committed": "{name} committed its transaction",
    "transaction-aborted": "{name} aborted its transaction",
    "rebalanced": "{text}",
    "fault": "{text}",
    "event": "{text}",
    "disrupted": "{text}",
}
_ENDINGS = {
    "lost": "{record} has no result",
    "stuck": "{record} has no result, and {name} did nothing more",
    "repeated": "{record} has {count} results: {positions}",
    "aborted-read": "{record} has a result, although its transaction was aborted",
    "reordered": "{record} has its result after that of a later record",
}
_ENDS = ("killed", "stopped")
_OF_RUN = (*_ENDS, "signalled", "started", "rebalanced", "fault", "failed", "event", "disrupted")
_FAULTS = ("killed", "signalled", "rebalanced", "fault", "failed", "event", "disrupted", "refused")
_ANSWERS = ("acknowledged", "refused", "committed")


def tell_record_history(run: ApplicationRun, anomaly: ApplicationAnomaly, name: str) -> Story:
    """Return the story of the anomaly's record, oldest line first.

    Args:
        name: the name of the application.
    """
    record = anomaly.record
    episode, end_s = run.find_episode_causing_anomaly(anomaly.name, record)
    # The faults of other episodes would distract from the one that caused the anomaly.
    own = [
        step
        for step in run.steps
        if step.at_s <= end_s and (step.at_s >= episode.began_s or step.kind not in (*_OF_RUN, "refused"))
    ]
    run = replace(run, steps=own)
    steps = _add_fault_steps(_RecordStepSelector(run, anomaly).steps(), run)
    results = run.outputs.get(record, ())
    positions = ", ".join(map(str, results[:4])) + (", …" if len(results) > 4 else "")
    ending = _choose_ending(run, anomaly)
    last_line = ending.format(
        record=record, name=name, count=len(results), positions=positions, sink=run.sinks.get(record)
    )
    return _tell_steps(steps, [last_line], anomaly, name)


def _choose_ending(run: ApplicationRun, anomaly: ApplicationAnomaly) -> str:
    if anomaly.cause in LOOPS.values():
        return "{record} came again and again, and was never committed"
    if anomaly.name == "lost" and (run.outputs.get(anomaly.record) or run.other_writes.get(anomaly.record)):
        return "{record} lacks a result in {sink}"
    return _ENDINGS[anomaly.name]


def _add_fault_steps(steps: list[RunStep], run: ApplicationRun) -> list[RunStep]:
    """Add the fault of the run to the steps of a record, even if it met another record."""
    faults = [step for step in run.steps if step.kind in _FAULTS]
    if run.usage.sees_calls:  # a simulated run has several faults
        is_shown = any(step in faults for step in steps)
        wanted = [] if is_shown else [s for s in faults if s.at_s <= steps[-1].at_s][-1:]
    else:
        wanted = faults[:1]
        for kind in ("killed", "rebalanced", "disrupted"):  # the second event of an episode
            wanted += [step for step in faults if step.kind == kind][:1]
    missing = [step for step in dict.fromkeys(wanted) if step not in steps]
    if not missing:
        return steps
    order = {step: index for index, step in enumerate(run.steps)}
    return sorted([*steps, *missing], key=lambda step: (step.at_s, order.get(step, -1)))


def tell_run_history(steps: Sequence[RunStep], ending: Sequence[str], name: str) -> Story:
    """Return the story of a run in which no single record explains the results.

    Args:
        ending: the lines that show the results.
    """
    refusal = next((step for step in steps if step.kind == "refused"), None)
    chosen = [step for step in steps if step.kind in _OF_RUN or step is refusal]
    return _tell_steps(chosen, ending, None, name)


def _tell_steps(
    steps: Sequence[RunStep], ending: Sequence[str], anomaly: ApplicationAnomaly | None, name: str
) -> Story:
    lines: Story = [(step.at_s, _describe_step(step, anomaly, name)) for step in steps]
    room = STORY_LINES_MAX - len(ending)
    if len(lines) > room:
        left_out = len(lines) - room + 1
        half = (room - 1) // 2
        cut = range(half, half + left_out)
        fault = next((n for n, step in enumerate(steps) if step.kind in _FAULTS), None)
        if fault is not None and fault in cut:
            lines[half - 1] = lines[fault]  # in place of the line before the cut
        lines[half : half + left_out] = [(None, f"({left_out} more events)")]
    return [*lines, *((None, text) for text in ending)]


def _describe_step(step: RunStep, anomaly: ApplicationAnomaly | None, name: str) -> str:
    kind: str = step.kind
    position = step.position
    offset = -1 if position is None else position.offset
    partition = "" if position is None else f"{position.topic}-{position.partition}"
    if kind == "committed" and step.automatic:
        kind = "committed automatically"
    elif kind == "committed" and anomaly is not None and anomaly.other is not None:
        kind = "committed elsewhere"
    elif kind == "received" and step.text:
        kind = "received from broker"
    elif kind == "stopped" and not step.text:
        kind = "stopped on request"
    elif kind == "resumed" and offset < 0:
        kind = "resumed without offset"
    record = "" if anomaly is None else anomaly.record
    result = "the result"
    if step.records and record not in step.records:
        record = step.records[0]
        result = f"the result of {record}"
    fields = {"name": name, "record": record, "result": result, "text": step.text}
    return _SENTENCES[kind].format(**fields, position=position, offset=offset, partition=partition).rstrip()


class _RecordStepSelector:
    """Selects the steps of a record, and what happened to the application between them."""

    def __init__(self, run: ApplicationRun, anomaly: ApplicationAnomaly) -> None:
        self._run = run
        self._anomaly = anomaly
        self._partition = run.inputs[anomaly.record][:2]
        self._own = {index for index, step in enumerate(run.steps) if self._concerns_record(step)}
        self._is_running = True
        self._has_ended = False
        self._awaits_answer = False

    def _concerns_record(self, step: RunStep) -> bool:
        anomaly = self._anomaly
        return anomaly.record in step.records or step is anomaly.commit or step is anomaly.other

    def steps(self) -> list[RunStep]:
        """Return the selected steps, oldest first."""
        first = self._first_relevant_step_index()
        last = self._last_relevant_step_index()
        chosen = [
            step
            for index, step in enumerate(self._run.steps[: last + 1])
            if (index >= first or step.kind == "stored") and self._is_relevant_to_anomaly(index, step)
        ]
        # A consumer may receive a record before its producer gets the response.
        stored = [step for step in chosen if step.kind == "stored"]
        rest = [step for step in chosen if step.kind != "stored"]
        if stored and rest:
            stored = [step._replace(at_s=min(step.at_s, rest[0].at_s)) for step in stored]
        return stored + rest

    def _first_relevant_step_index(self) -> int:
        """Return the index of the delivery without a result, or of the record's first step."""
        first = min(self._own)
        if self._anomaly.commit is not None and self._anomaly.cause is not AnomalyCause.TAKEN_FOR_DONE:
            for index in sorted(self._own):
                step = self._run.steps[index]
                if step is self._anomaly.commit:
                    break
                if step.kind == "received" and step is not self._anomaly.other:
                    first = index
        return first

    def _last_relevant_step_index(self) -> int:
        """Return the index of the record's last step.

        For a record without a result, that is the step in which the next process of the
        application reads the partition.
        """
        last = max(self._own)
        if self._anomaly.name not in ("lost", "stuck"):
            return last
        steps = self._run.steps
        ended = False
        last = max([last, *(n for n, step in enumerate(steps) if step.kind in ("event", "disrupted"))])
        for index in range(self._first_relevant_step_index(), len(steps)):
            ended = ended or steps[index].kind in _ENDS
            if (
                ended
                and index >= min(last, self._index_of_final_commit_step())
                and self._is_resume_from_offset_step(steps[index])
            ):
                return max(self._first_fetch_index(index), last)
        return last

    def _first_fetch_index(self, resume_index: int) -> int:
        """Return the index of the first fetch after a step that found no committed offset."""
        steps = self._run.steps
        position = steps[resume_index].position
        if position is None or position.offset >= 0:
            return resume_index
        later = range(resume_index + 1, len(steps))
        return next((n for n in later if self._is_resume_from_offset_step(steps[n])), resume_index)

    def _index_of_final_commit_step(self) -> int:
        """Return the index of the commit after which the record was not delivered again."""
        return next((i for i in self._own if self._run.steps[i] is self._anomaly.commit), max(self._own))

    def _is_resume_from_offset_step(self, step: RunStep) -> bool:
        position = step.position
        return step.kind in ("resumed", "sought", "began") and position is not None and position[:2] == self._partition

    def _is_relevant_to_anomaly(self, index: int, step: RunStep) -> bool:
        """Return True if the step belongs to the story. To be called for all steps, in order."""
        if index in self._own:
            if step.kind == "sent":
                self._awaits_answer = True
            elif step.kind in _ANSWERS:
                self._awaits_answer = False
            return True
        if step.kind in _ENDS:
            was_running = self._is_running
            self._is_running = False
            self._has_ended = True
            self._awaits_answer = False
            return was_running
        if step.kind in ("signalled", "rebalanced"):
            return self._is_running
        if step.kind == "started":
            self._is_running = True
            return self._has_ended
        if step.kind == "fault":
            return self._awaits_answer
        return step.kind in ("failed", "event", "disrupted") or self._is_resume_from_offset_step(step)
