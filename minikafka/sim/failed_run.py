"""The text of a failed run: the error in one sentence, then the events that led to it."""

import traceback
from collections.abc import Collection, Iterator
from functools import partial
from types import TracebackType

from minikafka.cluster.internals import brokers_of
from minikafka.core.base.errors import KafkaError
from minikafka.core.base.ids import BrokerId, Offset, TopicPartition
from minikafka.core.log.partition_log import PartitionLog
from minikafka.core.records.record_parser import decode_records
from minikafka.sim.acked_losses import AckedLoss, first_acked_loss
from minikafka.sim.applications.application_watch import ApplicationWatch
from minikafka.sim.checks import acked_if_known
from minikafka.sim.engine.sim_errors import SimError
from minikafka.sim.engine.trace import escape_unprintable
from minikafka.sim.rules.invariants import Violation
from minikafka.sim.rules.subjects import Subject
from minikafka.sim.simulation import Simulation, cluster_problems_of
from minikafka.sim.stories.cluster_recorder import ClusterRecorder
from minikafka.sim.stories.standstill import ClusterProblem
from minikafka.sim.stories.story import describe_relevant_steps
from minikafka.sim.stories.verdict_sentences import summarize_violation

_STANDSTILLS = ("L1", "L2", "L3", "L4", "L5", "L6", "L7", "L8", "L10")
"""Rules that are violated if something does not happen in time."""
_NAME_MAX = 40
_REASONS_MAX = 5
_CALLERS = ("sim/engine/virtual_run.py", "asyncio/base_events.py", "sim/scenario.py")
"""The files of the functions that call a scenario."""


class FailedRun:
    """Explains the error of a run from the state in which the run ended.

    Args:
        recorder: the events of the run; None if the run kept no trace, and so has no story.

    Attributes:
        details: all brokers, partitions and waiting tasks at the end.
        loss: an acknowledged record that is lost at the end.
    """

    def __init__(
        self, simulation: Simulation, recorder: ClusterRecorder | None, applications: ApplicationWatch
    ) -> None:
        self._applications = applications
        self._application_problems: list[str] = []
        self.simulation = simulation
        self.recorder = recorder
        self.details = ""
        self.loss: AckedLoss | None = None
        self._standstill: list[ClusterProblem] = []
        self._down: list[BrokerId] = []

    def capture_loss(self) -> None:
        """Store the first acknowledged record that is lost. Call this before the cluster closes."""
        if self.recorder is not None:
            self.loss = first_acked_loss(self.simulation.cluster, partial(acked_if_known, self.simulation))

    def capture_cluster_state(self) -> None:
        """Store the state of the cluster. Call this before the simulated machines stop."""
        simulation = self.simulation
        self._application_problems = self._applications.describe_problems()
        if not brokers_of(simulation.cluster).is_closed:
            self.capture_loss()
        self._standstill = cluster_problems_of(simulation)
        self._down = [broker.id for broker in simulation.brokers if broker.trouble is not None]
        try:
            status = simulation.cluster.status()
        except Exception as error:  # noqa: BLE001 - the failure itself must be shown anyway
            status = f"the state of the cluster is unknown: {error!r}"
        self.details = escape_unprintable(f"{status}\ntasks that wait:\n{simulation.loop.format_pending_tasks()}")

    def summarize_error(self, error: BaseException) -> str:
        """Return what went wrong, in one line."""
        reason = next((each.text for each in self._standstill if each.kind == "no-broker"), "")
        return one_line_error_summary(error, brokers_of(self.simulation.cluster).controller_ids, reason)

    def format_failure_report(self, error: BaseException) -> str:
        """Return the sentence of an error, or its traceback, and then the story."""
        heading = self.summarize_error(error) if isinstance(error, Violation) else _format_error(error)
        return escape_unprintable("\n".join([heading, "", *self.describe_events_leading_to(error)]).rstrip())

    def describe_events_leading_to(self, error: BaseException) -> list[str]:
        """Return what led to an error, oldest line first, and then the problems of the applications."""
        paragraphs = [
            "\n".join(self._describe_cluster_events(error)),
            *map(escape_unprintable, self._application_problems),
        ]
        return "\n\n".join(filter(None, paragraphs)).splitlines()

    def _describe_cluster_events(self, error: BaseException) -> list[str]:
        if not isinstance(error, Violation):
            return self._describe_events_before_scenario_error(error)
        ending = [escape_unprintable(f"{error.name}: {error.text}").partition("\n")[0]]
        if error.name not in _STANDSTILLS:
            return self._describe_events_about(error.subject, ending)
        return self._describe_events_about(
            error.subject, [*self._reasons_for_no_progress(), *ending], is_cluster_stuck=True
        )

    def _describe_events_before_scenario_error(self, error: BaseException) -> list[str]:
        """Return the story of a lost record, or of the cluster if no record was lost."""
        loss = None if isinstance(error, (SimError, TimeoutError)) else self.loss
        if loss is not None:
            offset = loss.record.offset
            text = f"{loss.partition}@{offset} was acknowledged (acks={loss.acks}), and is gone"
            return self._describe_events_about(Subject(loss.partition, offset), [str(loss.event), text])
        is_explained = any(each.text in str(error) for each in self._standstill)
        return self._describe_events_about(Subject(), [] if is_explained else self._reasons_for_no_progress())

    def _reasons_for_no_progress(self) -> list[str]:
        """Return why the cluster is stuck, except for broker faults that the story shows."""
        in_story = () if self.recorder is None else self._down
        reasons = [
            each.text
            for each in self._standstill
            if each.kind not in ("none", "no-broker") and each.node not in in_story
        ]
        return reasons[:_REASONS_MAX]

    def _describe_events_about(
        self, subject: Subject, closing_lines: list[str], *, is_cluster_stuck: bool = False
    ) -> list[str]:
        steps = () if self.recorder is None else self.recorder.steps
        down = self._down if is_cluster_stuck else ()
        names, controllers = (
            dict(self._record_display_names(subject)),
            brokers_of(self.simulation.cluster).controller_ids,
        )
        return describe_relevant_steps(steps, subject, closing_lines, down=down, names=names, controllers=controllers)

    def _record_display_names(self, subject: Subject) -> Iterator[tuple[tuple[TopicPartition, Offset], str]]:
        """Yield the value of the subject's record as its name, if the value is short text."""
        partition = subject.partition
        if partition is None or subject.offset < 0:
            return
        for value in self._record_values_at(partition, subject.offset):
            name = value.decode(errors="replace")
            if name.isprintable() and 0 < len(name) <= _NAME_MAX:
                yield (partition, subject.offset), name
                return

    def _record_values_at(self, partition: TopicPartition, offset: Offset) -> Iterator[bytes]:
        """Yield the values at an offset: a lost one, acknowledged ones, and then those in broker logs."""
        if self.loss is not None and (self.loss.partition, self.loss.record.offset) == (partition, offset):
            yield self.loss.record.value or b""
        for record in acked_if_known(self.simulation, partition.topic, acks=1):
            if (record.partition, record.offset) == (partition.partition, offset):
                yield record.value or b""
        for expected in self.simulation.invariants.model.partitions.values():
            if expected.name != str(partition) or expected.internal:
                continue
            for log in [chain.log for chain in expected.chains.values()]:
                yield from _read_value_at(log, offset)


def _read_value_at(log: PartitionLog, offset: Offset) -> list[bytes]:
    """Return the value at an offset; nothing if the log lacks it or cannot read it."""
    if not log.log_start_offset <= offset < log.log_end_offset:
        return []
    try:
        batches = log.read(offset, 1, log.log_end_offset, at_least_one=True).batches
        records = [*decode_records(batch) for batch in batches if not batch.is_control]
    except KafkaError:
        return []
    return [bytes(record.value or b"") for record in records if record.offset == offset]


def one_line_error_summary(error: BaseException, controllers: Collection[int] = (), reason: str = "") -> str:
    """Return what went wrong, in one line. `summarize_violation` describes the other arguments."""
    if isinstance(error, Violation):
        return escape_unprintable(summarize_violation(error.name, error.text, error.subject, controllers, reason))
    first = escape_unprintable(str(error)).partition("\n")[0]
    return f"{type(error).__name__}: {first}" if first else type(error).__name__


def _format_error(error: BaseException) -> str:
    """Return the text of an error of the simulator, or the traceback of any other error."""
    if isinstance(error, SimError) and error.__cause__ is None:
        return f"{type(error).__name__}: {error}"
    return "".join(traceback.format_exception(type(error), error, _strip_simulator_frames(error))).rstrip()


def _strip_simulator_frames(error: BaseException) -> TracebackType | None:
    """Return the traceback without the simulator's frames that called the scenario."""
    first = error.__traceback__
    while first is not None and first.tb_frame.f_code.co_filename.endswith(_CALLERS):
        first = first.tb_next
    return first or error.__traceback__
