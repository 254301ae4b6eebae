"""Builds the story of a violation in at most 15 lines, from the steps that a run recorded.

Each kind of subject has a function that ranks steps: 0 or less for essential steps, higher
numbers for context, None for all others. The story keeps the steps with the lowest ranks, and
prefers newer steps within a rank.
"""

import math
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from typing import NamedTuple

from minikafka.core.base.ids import CLUSTER_METADATA_TOPIC, BrokerId, Offset, TopicPartition
from minikafka.core.base.story import STORY_LINES_MAX, Story, clip_text, format_timestamped_lines
from minikafka.core.base.words import name_controller_role, name_node
from minikafka.faults import Crash, NetworkPartition, Pause, Restart, listed, named
from minikafka.sim.rules.subjects import Subject
from minikafka.sim.stories.cluster_recorder import PROCESS_KINDS, ClusterStep

type StepRanker = Callable[[ClusterStep], "int | None"]

_ENDS = ("killed", "power", "halted")
_TEXT_MAX = 240
_ENDED = ("Complete", "Empty")


def describe_relevant_steps(
    steps: Sequence[ClusterStep],
    subject: Subject,
    closing_lines: Iterable[str],
    *,
    down: Sequence[BrokerId] = (),
    names: Mapping[tuple[TopicPartition, Offset], str] | None = None,
    controllers: Collection[int] = (),
) -> list[str]:
    """Return the story of a subject, oldest line first.

    Args:
        steps: the steps of the whole run.
        closing_lines: the last lines, which have no time.
        down: brokers that do not work at the end, if that is the problem.
        names: the names of the records whose values are text.
        controllers: the ids of the dedicated controllers.
    """
    last = [clip_text(line, _TEXT_MAX) for line in closing_lines][:STORY_LINES_MAX]
    room = STORY_LINES_MAX - len(last)
    position = subject.partition, subject.offset
    record = "a record"
    if subject.partition is not None:
        record = (names or {}).get((subject.partition, subject.offset), record)
    ranked = _rank_and_merge_steps(steps, _choose_relevance_ranker(steps, subject, down), position)
    while subject.offset >= 0 and ranked and ranked[-1].rank > 1:
        ranked.pop()  # drop context after the record's last step
    chosen = _top_ranked_steps(ranked, room)
    return format_timestamped_lines(_describe_steps(chosen, record, controllers, one_record=subject.offset >= 0), last)


# --- which steps matter ------------------------------------------------------------------------


def _choose_relevance_ranker(steps: Sequence[ClusterStep], subject: Subject, down: Sequence[BrokerId]) -> StepRanker:
    if down:
        return _make_outage_relevance_ranker(steps, down)
    if subject.partition is not None and subject.offset >= 0:
        return _RecordRelevanceRanker(steps, subject).rank
    if subject.group is not None:
        return _make_group_relevance_ranker(steps, subject)
    if subject.transactional_id is not None:
        return _make_transaction_relevance_ranker(steps, subject.transactional_id)
    if subject.partition is not None:
        return _make_partition_relevance_ranker(subject.partition)
    return _rank_relevance_to_cluster


def _rank_relevance_to_cluster(step: ClusterStep) -> int | None:
    """Rank leaders of the topics of clients, lost records, and what happened to brokers."""
    if step.partition is not None and step.partition.topic.startswith("__"):
        return 1 if _is_new_controller(step) else None
    if step.kind in ("elected", "missing", "truncated"):
        return 0 if step.epoch != 0 else None  # omit the first leader of a new topic
    if step.kind in PROCESS_KINDS:
        return 1
    return 2 if _isolates_brokers(step) else None


def _make_partition_relevance_ranker(partition: TopicPartition) -> StepRanker:
    def rank(step: ClusterStep) -> int | None:
        if step.partition == partition:
            kinds = ("elected", "isr", "missing", "truncated")
            return 0 if step.kind in kinds or _is_new_controller(step) else None
        if step.kind in PROCESS_KINDS:
            return 1
        return 2 if _isolates_brokers(step) else None

    return rank


def _make_group_relevance_ranker(steps: Sequence[ClusterStep], subject: Subject) -> StepRanker:
    """Rank generations, commits, the group's coordinators, and the faults of all machines."""
    offsets_partitions = {step.partition: None for step in steps if _has_kind_and_name(step, "group", subject.group)}

    def rank(step: ClusterStep) -> int | None:
        if step.kind in ("group", "offset"):
            if step.name != subject.group:
                return None
            return 0 if step.kind == "group" or step.partition == subject.partition else None
        if step.kind == "elected" and step.partition in offsets_partitions:
            return 0 if step.epoch else None
        if step.kind in PROCESS_KINDS:
            return 1
        return 1 if step.kind == "fault" and _is_process_fault(step) else None

    return rank


def _make_transaction_relevance_ranker(steps: Sequence[ClusterStep], transactional_id: str) -> StepRanker:
    """Rank the states of the last transaction, and the faults of all machines meanwhile."""
    start_s = _previous_transaction_end_s(steps, transactional_id)

    def rank(step: ClusterStep) -> int | None:
        if step.at_s < start_s:
            return None
        if step.kind == "transaction":
            return 0 if step.name == transactional_id else None
        if step.kind == "elected" and step.partition is not None and step.epoch:
            return 1 if step.partition.topic == "__transaction_state" else None
        if step.kind in PROCESS_KINDS:
            return 1
        return 2 if step.kind == "fault" and _is_process_fault(step) else None

    return rank


def _previous_transaction_end_s(
    steps: Sequence[ClusterStep], transactional_id: str, until_s: float = math.inf
) -> float:
    """Return when the transaction before the last one ended: the last one starts after that."""
    own = [
        step for step in steps if step.kind == "transaction" and step.name == transactional_id and step.at_s <= until_s
    ]
    while own and own[-1].text.startswith(_ENDED):
        own.pop()
    return next((step.at_s for step in reversed(own) if step.text.startswith(_ENDED)), 0.0)


def _make_outage_relevance_ranker(steps: Sequence[ClusterStep], down: Sequence[BrokerId]) -> StepRanker:
    """Rank the crash or halt that began each broker's outage, and the steps after it."""
    wanted: dict[int, int] = {}
    for broker in down:
        own = [
            step
            for step in steps
            if step.broker == broker and (step.kind in PROCESS_KINDS or _is_metadata_log_loss(step))
        ]
        first = _outage_start_index(own)
        seen: dict[str, None] = {}
        for step in own[first:]:
            if step.kind != "restarted" and step.kind not in seen:
                seen[step.kind] = None
                wanted[id(step)] = 1 if step.kind == "missing" else 0
    return lambda step: wanted.get(id(step))


def _outage_start_index(broker_steps: Sequence[ClusterStep]) -> int:
    """Return the index of the crash or halt after which a broker never worked again."""
    first = max(len(broker_steps) - 1, 0)
    index = len(broker_steps) - 1
    while index >= 0:
        kind = broker_steps[index].kind
        if kind in _ENDS:
            first = index
        elif kind == "restarted" and not any(step.kind == "unstarted" for step in broker_steps[index + 1 : first + 1]):
            break
        index -= 1
    return first


class _RecordRelevanceRanker:
    """Ranks the steps of one record, its partition's leaders, and the brokers that had it."""

    def __init__(self, steps: Sequence[ClusterStep], subject: Subject) -> None:
        self._partition = subject.partition
        self._offset = subject.offset
        self._in_group = subject.group is not None
        own = [step for step in steps if self._concerns_record(step)]
        self._first_s = own[0].at_s if own else 0.0
        self._holders = {step.broker: None for step in own if step.kind in ("stored", "copied")}
        self._holders[subject.broker] = None
        self._transactions = {
            step.name: _previous_transaction_end_s(steps, step.name, step.at_s)
            for step in own
            if step.kind == "stored" and step.name
        }
        self._decisive = self._crashes_before_election_or_loss(steps)
        self._delivered = False

    def _concerns_record(self, step: ClusterStep) -> bool:
        return (
            step.partition == self._partition
            and step.kind not in ("offset", "group")
            and step.start >= 0
            and step.concerns_offset(self._offset)
        )

    def _crashes_before_election_or_loss(self, steps: Sequence[ClusterStep]) -> dict[int, None]:
        """Return the ids of the crashes and halts that preceded an election or a loss."""
        last: dict[BrokerId, ClusterStep] = {}
        leader: BrokerId = -1
        step_ids: dict[int, None] = {}
        for step in steps:
            if step.kind in _ENDS:
                last[step.broker] = step
            elif step.partition == self._partition and step.kind in ("elected", "missing"):
                lost = step.broker if step.kind == "missing" else leader
                if lost in last:
                    step_ids[id(last[lost])] = None
                leader = step.broker if step.kind == "elected" else leader
        return step_ids

    def rank(self, step: ClusterStep) -> int | None:
        """Return the rank of a step. Call this method for all steps, in order."""
        if step.kind == "transaction":
            start_s = self._transactions.get(step.name)
            return 1 if start_s is not None and step.at_s >= start_s else None
        if step.at_s < self._first_s:
            return None
        if self._concerns_record(step):
            return self._rank_record_step(step)
        if step.partition == self._partition:
            return {"elected": 0, "isr": 3}.get(step.kind)
        if step.kind in PROCESS_KINDS and step.broker in self._holders:
            return 1 if id(step) in self._decisive else 3
        if self._in_group and _is_process_fault(step):
            return 2
        return 2 if _is_network_cut_or_pause(step) and self._affects_broker_with_record(step) else None

    def _rank_record_step(self, step: ClusterStep) -> int | None:
        if step.kind == "stored":
            return -1  # the story begins here
        if step.kind == "delivered":
            first = not self._delivered
            self._delivered = True
            return 1 if first else None
        return 1 if step.kind in ("copied", "committed", "given") else 0

    def _affects_broker_with_record(self, step: ClusterStep) -> bool:
        return any(broker in self._holders for broker in _brokers_affected_by_fault(step))


def _is_new_controller(step: ClusterStep) -> bool:
    """Return True if a broker becomes controller in an epoch after the first one."""
    return step.kind == "led" and _is_metadata_log_step(step) and step.epoch > 1


def _has_kind_and_name(step: ClusterStep, kind: str, name: str | None) -> bool:
    return step.kind == kind and step.name == name


def _is_metadata_log_step(step: ClusterStep) -> bool:
    return step.partition is not None and step.partition.topic == CLUSTER_METADATA_TOPIC


def _is_metadata_log_loss(step: ClusterStep) -> bool:
    return step.kind == "missing" and _is_metadata_log_step(step)


def _is_network_cut_or_pause(step: ClusterStep) -> bool:
    return isinstance(step.fault, NetworkPartition | Pause)


def _isolates_brokers(step: ClusterStep) -> bool:
    return _is_network_cut_or_pause(step) and bool(_brokers_affected_by_fault(step))


def _is_process_fault(step: ClusterStep) -> bool:
    return isinstance(step.fault, Crash | Pause | Restart)


def _brokers_affected_by_fault(step: ClusterStep) -> list[int]:
    endpoints = () if step.fault is None else step.fault.endpoints
    return [endpoint for endpoint in endpoints if isinstance(endpoint, int)]


# --- lines -------------------------------------------------------------------------------------


class _RankedStep(NamedTuple):
    """A step of the story; `copies` are the brokers that copied the record, in one line."""

    rank: int
    step: ClusterStep
    copies: tuple[BrokerId, ...] = ()


def _rank_and_merge_steps(
    steps: Sequence[ClusterStep], rank: StepRanker, position: tuple[TopicPartition | None, Offset]
) -> list[_RankedStep]:
    """Return the ranked steps, and merge consecutive copies of the record into one step."""
    ranked: list[_RankedStep] = []
    copied = -1
    last = {repr(step.fault): id(step) for step in steps if _is_network_cut_or_pause(step)}
    for step in steps:
        value = rank(step)
        if value is None or (_is_network_cut_or_pause(step) and last[repr(step.fault)] != id(step)):
            continue  # keep only the last of equal faults
        if ranked and _repeats_transaction_state(ranked[-1].step, step):
            continue
        if step.kind == "missing" and ranked and ranked[-1].step.kind == "restarted":
            ranked.pop()  # the line for "missing" includes the restart
        if step.kind in ("stored", "copied", "missing") and position[1] >= 0:
            step = step._replace(start=position[1])
        if step.kind == "copied" and copied >= 0:
            known = ranked[copied]
            if step.broker not in known.copies:
                ranked[copied] = known._replace(copies=(*known.copies, step.broker))
            continue
        if step.kind == "copied":
            copied = len(ranked)
        elif step.kind in ("stored", "truncated", "missing", "elected"):
            copied = -1
        copies = (step.broker,) if step.kind == "copied" else ()
        ranked.append(_RankedStep(value, step, copies))
    return ranked


def _repeats_transaction_state(previous_step: ClusterStep, step: ClusterStep) -> bool:
    """Return True for a step that adds only a partition to a transaction."""
    return step.kind == "transaction" and previous_step._replace(at_s=step.at_s) == step


def _top_ranked_steps(ranked: list[_RankedStep], max_steps: int) -> list[_RankedStep]:
    """Return the most important steps in their order; within a rank, prefer the newest."""
    order = sorted(range(len(ranked)), key=lambda index: (ranked[index].rank, -index))
    return [ranked[index] for index in sorted(order[: max(max_steps, 0)])]


def _describe_steps(
    chosen: Sequence[_RankedStep], record: str, controllers: Collection[int], *, one_record: bool
) -> Story:
    lines: Story = []
    stored = False
    for entry in chosen:
        # A story that is not about one record names each record by partition and offset.
        name = "it" if one_record else f"{entry.step.partition}@{entry.step.start}"
        if entry.step.kind == "stored":
            name = "another record" if stored else record
            stored = True
        text = describe_step(entry.step, name, copies=entry.copies, controllers=controllers)
        lines.append((entry.step.at_s, clip_text(text, _TEXT_MAX)))
    return lines


_NO_BROKER = -1


def describe_step(
    step: ClusterStep,
    record: str = "it",
    *,
    pronoun: str = "it",
    copies: Sequence[BrokerId] = (),
    controllers: Collection[int] = (),
) -> str:
    """Return a step as a short sentence without a time.

    Args:
        record: the name of the record that the story is about.
        pronoun: stands for that record in the steps that do not name it.
        copies: the brokers that copied the record, if the step represents several copies.
        controllers: the ids of the dedicated controllers.
    """
    node = name_node(step.broker, controllers)
    if step.kind == "stored" and step.text:
        record = "a control record"
    words = _OF_LEADERS.get(step.kind)
    if words is not None:
        return words.format(step=step, node=node, record=record, it=pronoun)
    if step.kind == "copied":
        return f"{named(copies or [step.broker], controllers)} copied {pronoun}"
    if step.kind == "truncated":
        leader = f"the leader, {name_node(step.other, controllers)},"
        reason = f", because {leader} does not have it" if step.text else f", although {leader} has it"
        where = "" if step.other < 0 else reason
        return f"{node} removed {record} from its log{where}"
    if step.kind == "missing":
        reason = ", although its disk had confirmed it" if step.text else ""
        lost = record
        if step.partition is not None and step.partition.topic == CLUSTER_METADATA_TOPIC:
            lost = f"the metadata from offset {step.start} on"
        return f"{node} was started again without {lost}{reason}"
    return _describe_leader_or_isr_change(step, controllers) if step.fault is None else step.fault.describe(controllers)


_OF_LEADERS = {
    "stored": "{node} stored {record} as {step.partition}@{step.start}",
    "committed": "{it} was replicated: the high watermark passed it",
    "acknowledged": "{node} acknowledged {it} to the producer (acks={step.text})",
    "delivered": "{node} sent {it} to a consumer",
    "given": "{node} gave {it} to the member {step.text} of group {step.name}",
    "done": "the member {step.text} of group {step.name} processed {it}",
    "offset": "group {step.name} committed offset {step.start} of {step.partition}",
    "group": "group {step.name}: {step.text}",
    "transaction": "transaction {step.name}: {step.text}",
}


def _describe_leader_or_isr_change(step: ClusterStep, controllers: Collection[int]) -> str:
    """Return the words for a new leader or another ISR."""
    partition = step.partition
    if partition is not None and partition.topic == CLUSTER_METADATA_TOPIC:
        return f"{name_node(step.broker, controllers)} became {name_controller_role(controllers)} in epoch {step.epoch}"
    if step.kind == "isr":
        return f"the in-sync replicas of {partition} are {listed(step.isr)}"
    if step.broker == _NO_BROKER:
        return f"{partition} has no leader"
    unclean = ", although it was not in sync" if step.unclean else ""
    return f"broker {step.broker} became the leader of {partition}{unclean}"
