"""The history of an application's records in one run, as plain data.

The application reads input records and writes results. Each input record has a name, such as
`order-37`.
"""

from collections.abc import Mapping, Sequence, Set
from dataclasses import dataclass, field
from math import inf
from typing import Literal, NamedTuple, override

from msgspec import Struct

from minikafka.advice.cure import Setting
from minikafka.check.anomaly_cause import AnomalyCause

type StepKind = Literal[
    "stored",
    "answered",
    "received",
    "saved",
    "sent",
    "acknowledged",
    "refused",
    "unconfirmed",
    "forwarded",
    "committed",
    "resumed",
    "sought",
    "began",
    "signalled",
    "killed",
    "stopped",
    "started",
    "aborted",
    "transaction-committed",
    "transaction-aborted",
    "rebalanced",
    "fault",
    "failed",
    "event",
    "disrupted",
]

CONFIRMING_KILL = "a kill at an early commit"
"""The fault that shows whether a committed record without a result is lost."""
RARE_READ = -1
"""The number of a statement that looks like a read and is too rare to belong to each record."""


class Position(NamedTuple):
    """An offset in a partition. With partition -1, the number of a line or of a request."""

    topic: str
    partition: int
    offset: int

    @override
    def __str__(self) -> str:
        if self.partition < 0:
            return f"number {self.offset} in {self.topic}"
        return f"{self.topic}-{self.partition}@{self.offset}"


class RunStep(NamedTuple):
    """One event in the life of a record or of the application.

    Args:
        at_s: seconds since the start of the run.
        kind: `stored`: a broker acknowledged an input record. `received`: the application got
            it. `sent`, `acknowledged`, `refused` and, with acks=0, `unconfirmed`: a result, by its
            `number`. `forwarded`: a broker stored the record in a topic that has no results.
            `committed`: the group's offset. `resumed`: the committed offset from which
            the application reads a partition. `sought`: the offset that it reads from after a
            seek. `began`: the offset of a process's first fetch, if it is another one.
            `signalled`: it got SIGTERM. `killed`, `stopped`, `started`: the application.
            `aborted`: the transaction of input records. `rebalanced`: another consumer joined the
            group or left it. `fault`: a request failed. `event`: a fault that concerns all
            records. `failed`: a store outside Kafka failed. `disrupted`: an event that can keep
            the application from committing its work. These five are described in `text`.
            `answered`: the program accepted the request with an input record. `saved`: at the end,
            the program's own database had the record, but the record had no result.
            `transaction-committed`, `transaction-aborted`: a transaction of the application with results.
        records: names of the input records that the step is about.
        position: the position of the record or its result, or the committed offset.
        text: the broker, the error or the fault. For `received`, the broker that sent the record,
            if nothing shows when the application got it. For `resumed` and `sought`, the text
            shows whether a rebalance was the reason.
        number: the sequence number of the result.
        automatic: True for a commit that the application did not request.
        ending: True for a commit that the application requested after SIGTERM.
        clean: True if a program stopped with exit code 0, or with 143 after SIGTERM.
        ends_instance: True for the `event` that one of two instances has ended. It is not a `stopped` step, because the
            other instance keeps running.
    """

    at_s: float
    kind: StepKind
    records: tuple[str, ...] = ()
    position: Position | None = None
    text: str = ""
    number: int = 0
    automatic: bool = False
    ending: bool = False
    clean: bool = False
    ends_instance: bool = False

    @property
    def is_sequence_error(self) -> bool:
        """True if a broker refused a result for its sequence number, which no fault injects."""
        return self.kind == "refused" and "sequence" in self.text.lower()


class RecordStatement(NamedTuple):
    """One of the statements that a program sends to a server for a record.

    Args:
        kind: the kind of statement, for example `INSERT payments` or `HGET`.
        number: how many of the record's earlier statements have the same kind, or `RARE_READ`.
    """

    kind: str
    number: int
    is_write: bool


class KafkaUsage(Struct):
    """How an application uses Kafka.

    Args:
        sees_calls: True if the steps are the application's calls of its clients. Otherwise they
            are requests, which do not show the record that the application works on.
        client: the names that its clients gave to the brokers.
        groups: the consumer groups that it joined.
        has_classic_group: True if it joined a group with the classic protocol.
        commits: the number of its commits.
        commit_s: the interval between its commits, if they follow a timer. That can be auto-commit, or the
            timeout of a poll or a batch.
        commits_next_offset: True if it committed an offset past all records that it had received.
        transactional: True if it ended a transaction.
        idempotent: True if an idempotent producer wrote all results in topics.
        awaits_acks: False if it sent a result with acks=0.
        waits_for_replicas: True if all of its producers have acks=all.
        ignores_copies: True if it writes no result for a record that it receives again in the
            same process.
        written: the topics that it wrote to.
        read: the topics from which it received records, besides the input topics.
        fetched: the topics for which it sent fetch requests, besides the input topics.
        created: the topics that it created, with the settings that decide whether acknowledged
            records are lost.
        located: the input partitions that it reads.
        step_s: the longest time between two steps of its work.
        fetch_wait_s: the time for which a fetch waits for more data, although there is some.
        in_memory: True if its results ended with its process.
        flushes_at_exit: True if it wrote some results only after the SIGTERM at the end of the run.
        stores: the names of the relays that it used, and of its SQLite database.
        known_protocols: the names of the relays that can answer a write with an error.
        writes_per_record: the number of writes for one record, by the name of each sink except SQLite.
        statements: for each relay, the statements of a record that can get an error.
        relevance: for each relay, its `Relay.relevance`.
        servers: the other servers to which it stayed connected, besides Kafka.
        changelogs: the topics that it writes and reads back without a group's offsets.
        keeps_files: True if it created files in `{dir}`.
        serves_requests: True if clients connected to a port of the program.
        load: the processor time of its processes, as a fraction of the run's time.
        settings: True for a setting that all its clients have, and False if one lacks it. Other settings are unknown.
        transactional_topics: the topics that it wrote to in transactions.
        commits_in_transactions: True if it added offsets to a transaction.
    """

    sees_calls: bool = True
    client: str = ""
    groups: list[str] = []
    has_classic_group: bool = False
    has_consumer_protocol: bool = False
    commits: int = 0
    commit_s: float | None = None
    commits_next_offset: bool = False
    transactional: bool = False
    idempotent: bool = False
    awaits_acks: bool = True
    waits_for_replicas: bool = True
    ignores_copies: bool = False
    written: list[str] = []
    read: list[str] = []
    fetched: list[str] = []
    created: dict[str, dict[str, str]] = {}
    located: list[tuple[str, int]] = []
    step_s: float = 0.0
    fetch_wait_s: float = 0.0
    in_memory: bool = False
    flushes_at_exit: bool = False
    stores: list[str] = []
    known_protocols: list[str] = []
    writes_per_record: dict[str, int] = {}
    statements: dict[str, list[RecordStatement]] = {}
    relevance: dict[str, int] = {}
    servers: list[str] = []
    changelogs: list[str] = []
    keeps_files: bool = False
    serves_requests: bool = False
    load: float = 0.0
    settings: dict[Setting, bool] = {}
    transactional_topics: list[str] = []
    commits_in_transactions: bool = False

    @property
    def commits_with_end_txn(self) -> bool:
        """True if a fault at a commit must aim at transactions, and not at OffsetCommit requests."""
        return self.transactional and (self.commits_in_transactions or not self.commits)

    def note_setting(self, setting: Setting, is_used: bool) -> None:
        """Note whether a request or a client of the application has a setting."""
        self.settings[setting] = is_used and self.settings.get(setting, True)

    def note_transactional_topic(self, topic: str) -> None:
        """Note a topic to which the application writes in a transaction."""
        if topic not in self.transactional_topics:
            self.transactional_topics.append(topic)


class PlayedEpisode(Struct):
    """What took place in an episode of a program's run.

    Args:
        began_s: seconds since the start of the run.
        faults: the faults that took place, in the words of the verdict.
        not_covered: why the planned fault did not take place, if that is known.
        repeated: the records that had too many results at its end, if another episode could follow.
        outage: the sink that was down, the seconds, and True if the program gave up in that time.
        has_failed_write: True if a write failed, or had to wait and may have timed out.
        is_cut_short: True if the check killed the program during such a write, and no later run has shown what the
            program would have done about it.
        has_suspicion: True if a commit passed a record without a result, and no kill was allowed.
        can_show_loss: False if none of the records that the faults met has a result to compare.
        kept_second_instance: True if a second instance had to stay, so it may have done the work of the first.
        is_complete: False if a kill came before the planned fault, which is still due.
        output: the last lines that the program had printed at the fault.
    """

    name: str
    began_s: float
    faults: list[str] = []
    not_covered: str = ""
    repeated: list[str] = []
    outage: tuple[str, float, bool] | None = None
    has_failed_write: bool = False
    is_cut_short: bool = False
    has_suspicion: bool = False
    can_show_loss: bool = True
    kept_second_instance: bool = False
    is_complete: bool = True
    output: list[str] = []


@dataclass(frozen=True)
class ApplicationRun:
    """A finished run, in which each result is assigned to its input records.

    Args:
        steps: oldest first.
        inputs: where each input record is.
        outputs: the results of each input record that a consumer can read.
        expected: the number of results of a record without faults, if it is not 1.
        unseen: numbers of the results whose error the application never looked at.
        aborted: the input records of aborted transactions.
        usage: how the application used Kafka in the runs without faults.
        vanished: the records with an acknowledged result that the cluster lists as lost, and the reason.
        episodes: empty for a simulated run.
        sinks: for a record with too few or too many results, the sink in which that is so.
        other_writes: for such a record, the numbers of its writes that have no part in that.
    """

    steps: Sequence[RunStep]
    inputs: Mapping[str, Position]
    outputs: Mapping[str, Sequence[Position]]
    expected: Mapping[str, int] = field(default_factory=dict)
    unseen: Set[int] = frozenset()
    aborted: Set[str] = frozenset()
    usage: KafkaUsage = field(default_factory=KafkaUsage)
    vanished: Mapping[str, AnomalyCause] = field(default_factory=dict)
    episodes: Sequence[PlayedEpisode] = ()
    sinks: Mapping[str, str] = field(default_factory=dict)
    other_writes: Mapping[str, Set[int]] = field(default_factory=dict)

    def find_episode_causing_anomaly(self, anomaly: str, record: str) -> tuple[PlayedEpisode, float]:
        """Return the episode that caused an anomaly of a record, and the time at which it ended.

        A missing or changed result ends the run, so its episode is the last one.
        """
        episodes = self.episodes or [PlayedEpisode("", 0.0)]
        ends = [*(episode.began_s for episode in episodes[1:]), inf]
        stored_s = inf
        if anomaly in ("reordered", "aborted-read"):
            stored_s = next((step.at_s for step in self.steps if record in step.records), inf)
        for episode, end_s in zip(episodes, ends, strict=True):
            if stored_s < end_s or (anomaly == "repeated" and record in episode.repeated):
                return episode, end_s
        return episodes[-1], inf

    def are_duplicates_unavoidable(self, since_s: float, until_s: float, record: str = "") -> bool:
        """Return True if a fault between two times forces an at-least-once consumer to repeat work.

        An orderly rebalance does not, and neither does a response that an idempotent producer loses.
        If `record` is given, the refusal of another record's result does not either.
        A producer's own sequence error is not a fault, and neither is the exit that it causes.
        """
        kinds = {"killed", "stopped", "disrupted", "failed", "refused"}
        if not self.usage.idempotent:
            kinds.add("fault")
        steps = [step for step in self.steps if since_s <= step.at_s <= until_s]
        refusals = [step for step in steps if step.kind == "refused"]
        if refusals and all(step.is_sequence_error for step in refusals):
            kinds -= {"refused", "stopped"}
        faults = (step for step in steps if step.kind in kinds)
        return any(not (record and step.records) or record in step.records for step in faults)
