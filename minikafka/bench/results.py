"""The results of an experiment, as `minikafka bench run --json` writes them.

Times are seconds since the start of the load. A figure that was not measured is None.
"""

from collections.abc import Hashable, Iterable
from typing import Any, Literal

from msgspec import Struct, field, to_builtins

from minikafka.core.base.story import Story


class Latency(Struct):
    """Milliseconds from the planned time of a record; the percentiles are within 2 %."""

    p50: float | None = None
    p99: float | None = None
    p999: float | None = None
    max: float | None = None


class Stall(Struct):
    """A time in which a record of a partition was due, and none was acknowledged or processed.

    Attributes:
        partition: the partition's name, for example "orders-0".
        group: the group that processed nothing; None for a pause of writes.
        cause: what the run observed during the pause, in sentences.
        producer: the producer that got no acknowledgement; None for a group or a command.
        is_lower_bound: the end of the load, or the repair after it, has cut the pause short.
        observed: `cause` without the parts that only call it unknown. This field and the next are not in the JSON file.
        states: the kinds of the states that `cause` names.
    """

    partition: str
    from_s: float
    to_s: float
    group: str | None = None
    cause: str = ""
    producer: str | None = None
    is_lower_bound: bool = False
    observed: str = ""
    states: list[str] = []


class AffectedRecords(Struct):
    """Records with the same bad outcome, by the times at which they were planned."""

    kind: Literal["lost", "failed", "unknown", "duplicated", "skipped", "repeated"]
    from_s: float
    to_s: float
    count: int
    group: str | None = None


class OutcomeCause(Struct):
    """Why records were lost, duplicated, reordered, skipped or repeated.

    Attributes:
        kind: a short name, for example "failover"; "unknown" if the events do not decide.
        reason: a clause that can follow "because"; empty if the cause is unknown.
        evidence: the observed events, in sentences.
        cure: a sentence; empty if the run cannot tell what would have prevented it.
        settings: the configs of the cure, by Kafka's names.
        records: the number of records with this cause.
    """

    of: Literal["lost", "duplicated", "reordered", "skipped", "repeated"]
    kind: str
    reason: str = ""
    evidence: str = ""
    cure: str = ""
    settings: dict[str, Any] = {}
    group: str | None = None
    records: int = 0

    @property
    def finding(self) -> Hashable:
        """The cause without the evidence and the count of one run."""
        return self.of, self.group, self.kind, self.reason, self.cure


class FaultSpan(Struct):
    """One fault of a run.

    Attributes:
        do: the name of the fault in the file.
        text: what happened, for example "broker 2 was killed".
        brokers: the brokers that it hit.
        ended_s: its repair; None if it needs none, or lasted until the end of the load.
        in_sync_s: the time after its repair when all replicas were in sync.
        led_s: the time when other brokers led all partitions of the brokers that it took out;
            `at_s` if they led none.
        controlled_s: the time when there was another controller; `at_s` if the controller stayed.
        resumed_s: the first acknowledgement of a record that was planned after both.
        client: the client whose process it hit.
        lasts: it stayed in effect until `ended_s`, or until the end of the load.
        is_outage: its brokers could not serve while it lasted.
        drops_data: its brokers may have lost data that they had written.
        cuts: the pairs of brokers whose link it cut.
        exits: the processes that it hit exited.
    """

    do: str
    text: str
    at_s: float
    brokers: list[int] = []
    ended_s: float | None = None
    in_sync_s: float | None = None
    led_s: float | None = None
    controlled_s: float | None = None
    resumed_s: float | None = None
    client: str | None = None
    lasts: bool = False
    is_outage: bool = False
    drops_data: bool = False
    cuts: list[tuple[int, int]] = []
    exits: bool = False


class RoleChange(Struct):
    """The leader and the ISR of a partition from a time on, or the controller.

    Attributes:
        of: a partition such as "orders-0", or "controller".
        leader: None if there is none.
    """

    at_s: float
    of: str
    leader: int | None
    isr: list[int] = []
    leader_epoch: int = -1


class Series(Struct):
    """Figures over time. Item `i` of each list covers the time from `i * step_s` for `step_s`.

    Attributes:
        acknowledged: records a second; for a command, the records that the brokers committed.
        processed: records a second, by group.
        lag: records, by group.
        isr: the size of the smallest ISR.
    """

    step_s: float = 0.1
    acknowledged: list[float] = []
    latency_p50_ms: list[float | None] = []
    latency_p99_ms: list[float | None] = []
    processed: dict[str, list[float]] = {}
    lag: dict[str, list[int | None]] = {}
    isr: list[int | None] = []


class WriteFigures(Struct, kw_only=True):
    """The figures of one producer, or of all. In a row, `lost`, `duplicated` and `reordered` include commands.

    Attributes:
        planned: records of the schedule.
        failed: records that were sent, and got an error or no response.
        lost: acknowledged records that are missing at the end.
        unknown: records of which the run cannot tell whether they were stored.
        duplicated: copies of records that the log has already.
        reordered: records that are stored behind a later one of the same producer and partition.
        longest_pause_s: the longest pause of writes to one partition.
        states: the planned records by their outcome; see `bench.run.record_states`.
    """

    planned: int = 0
    sent: int = 0
    acknowledged: int | None = None
    failed: int | None = None
    lost: int | None = None
    unknown: int | None = None
    duplicated: int | None = None
    reordered: int | None = None
    records_per_s: float = 0.0
    longest_pause_s: float = 0.0
    latency_ms: Latency = field(default_factory=Latency)
    states: dict[str, int] = {}


class GroupFigures(Struct):
    """The figures of a consumer group.

    Attributes:
        processed: records, with repetitions; for a command, the records that it committed.
        repeated: how often a record was processed again.
        repeated_median: the same for each restart of a member: the median.
        repeated_max: the same for each restart of a member: the greatest.
        skipped: stored records that the group passed and never processed.
        pending: stored records that still lay ahead of the group at the end.
        unknown: records of which the run cannot tell whether the group has missed them.
        dirty: processed records that were lost or aborted.
        results_missing: records that the group is done with, and whose result is not stored.
        results_duplicated: further copies of results.
        lag: records that were not yet processed at the end of the load.
        revoked: how often a partition was revoked from a member during the load.
        revoked_partitions: the number of different partitions among these.
        rebalances: the new generations in which members got an assignment during the load.
        stopped_s: the time without a working member, summed over all partitions.
        caught_up_s: the time from the end of the last fault until the lag stayed below a second of input.
        joined_s: the longest time from the start of an added member to its first record.
        latency_ms: the time until the record was processed.
        states: the records of its topics by their outcome; see `bench.run.record_states`.
    """

    processed: int = 0
    records_per_s: float = 0.0
    repeated: int | None = None
    repeated_median: int | None = None
    repeated_max: int | None = None
    skipped: int | None = None
    pending: int | None = None
    unknown: int | None = None
    dirty: int | None = None
    results_missing: int | None = None
    results_duplicated: int | None = None
    longest_pause_s: float = 0.0
    lag: int = 0
    lag_max: int = 0
    revoked: int | None = None
    revoked_partitions: int | None = None
    rebalances: int | None = None
    stopped_s: float | None = None
    caught_up_s: float | None = None
    joined_s: float | None = None
    latency_ms: Latency = field(default_factory=Latency)
    states: dict[str, int] = {}


class RowStory(Struct):
    """What happened to one record.

    Attributes:
        title: the story's heading, for example "Record 812 of producer-1 in orders-0 was lost".
        steps: time and sentence; the time is None for the state at the end.
        cause: why it happened, and what prevents it.
    """

    kind: Literal["lost", "duplicated", "skipped", "repeated"]
    title: str
    steps: Story
    cause: str


class Explanation(Struct, frozen=True):
    """A finding of one run. Code decides by its level, its kind and what it is about, and only prints its words.

    Attributes:
        level: in the row's sentence, "delay" explains a time, and "warning" limits what the figures prove.
            "unexplained" names pauses whose cause is at least partly unknown. A "note" is a limit of the
            measurement, and a "condition" is a setting that a reader needs to judge the figures.
        kind: a short name, for example "late-producer".
        about: what tells it from other findings of its kind, without the evidence of one run.
        text: the finding with its evidence and its cure.
        brief: a shorter text that depends only on `kind` and `about`, so that rows can share it; empty if there is none.
        cure: the cure that goes with `brief`.
        gist: the finding without the brokers that a fault has hit, for rows that differ only in these.
    """

    level: Literal["delay", "warning", "unexplained", "note", "condition"]
    kind: str
    about: tuple[str, ...]
    text: str
    brief: str = ""
    cure: str = ""
    gist: Explanation | None = None

    @property
    def subject(self) -> tuple[str, ...]:
        """What the same finding has in common in all runs."""
        return self.kind, *self.about


def note(kind: str, *about: str, text: str) -> Explanation:
    """Return a note that has no brief form."""
    return Explanation("note", kind, about, text)


def condition(kind: str, *about: str, text: str) -> Explanation:
    """Return a condition that has no brief form."""
    return Explanation("condition", kind, about, text)


class ExperimentRow(WriteFigures, kw_only=True):
    """The results of one run of a combination of settings.

    Attributes:
        run: the number of the run among those of its row.
        settings: the values of the sweep, by their keys in the file.
        setting: the same as text, by the titles of their columns.
        figures: the columns of the table as text, by their titles.
        sentence: what the figures mean.
        seconds: length of the load.
        stored: records in the topics at the end.
        latency_by_phase_ms: the latency of records that were due "during" a failover, "after" it until the
            replicas were in sync, or at other times: "before".
        isr_min: the size of the smallest ISR during the load.
        new_leader_s: the longest time from a fault to the elections that it caused. None if there
            was no election, or if a fault lasted longer than that without getting its election.
        new_controller_s: the same for the controller.
        next_write_s: the longest time from a fault to `FaultSpan.resumed_s`.
        outages_without_writes: the faults that took brokers out of the cluster, and have no `FaultSpan.resumed_s`
            although enough in-sync replicas remained.
        controllers: the ids of the dedicated controllers.
        recovered_s: the time of the last fault or repair, or of the last ISR change after it.
        stalls: the longest ones, at most 20 of writes and 20 of each group, in the order of time.
        not_covered: the reason for each fault of the file that did not take place.
        unanswered_faults: the faults to which the cluster had not reacted when the load ended.
        unmet: a sentence for each line of `[expect]` that does not hold.
        violations: outcomes that Kafka rules out for the settings.
        lower_bounds: the paths of the figures that may be too low, for example because the load ended too early.
        repaired_s: when the run repaired the faults that lasted until the end of the load; None if none did.
        sentence_parts: the sentence as a list. This field and the next two are not in the JSON file.
        explanations: the findings. The JSON file has the texts of some as `conditions` and `notes`.
        given_figures: the columns that were not measured, by their titles.
    """

    settings: dict[str, Any] = {}
    setting: dict[str, str] = {}
    figures: dict[str, str] = {}
    sentence: str = ""
    seconds: float = 0.0
    stored: int = 0
    latency_by_phase_ms: dict[str, Latency] = {}
    isr_min: int | None = None
    new_leader_s: float | None = None
    new_controller_s: float | None = None
    next_write_s: float | None = None
    outages_without_writes: int | None = None
    recovered_s: float | None = None
    producers: dict[str, WriteFigures] = {}
    groups: dict[str, GroupFigures] = {}
    faults: list[FaultSpan] = []
    roles: list[RoleChange] = []
    stalls: list[Stall] = []
    series: Series = field(default_factory=Series)
    harms: list[AffectedRecords] = []
    causes: list[OutcomeCause] = []
    story: RowStory | None = None
    not_covered: dict[str, str] = {}
    unmet: list[str] = []
    violations: list[str] = []
    controllers: list[int] = []
    run: int = 1
    lower_bounds: list[str] = []
    repaired_s: float | None = None
    unanswered_faults: list[str] = []
    sentence_parts: list[str] = []
    explanations: list[Explanation] = []
    given_figures: dict[str, int | None] = {}

    @property
    def conditions(self) -> list[str]:
        """The settings that a reader needs to judge the figures, in sentences."""
        return [each.text for each in self.explanations_at("condition")]

    @property
    def notes(self) -> list[str]:
        """The limits of the measurement, for example that the load generator was too slow."""
        return [each.text for each in self.explanations_at("note")]

    def explanations_at(self, *levels: str) -> list[Explanation]:
        """Return the findings of these levels, level after level."""
        return [each for level in levels for each in self.explanations if each.level == level]

    def extend_sentence(self, parts: Iterable[str | Explanation]) -> None:
        """Add to the sentence. The short form leaves out a plain text, so the table must have its facts."""
        parts = list(parts)
        self.explanations += [each for each in parts if isinstance(each, Explanation)]
        self.sentence_parts += [each.text if isinstance(each, Explanation) else each for each in parts]
        self.sentence = " ".join(self.sentence_parts)

    def add_given_figure(self, title: str, value: int | None) -> None:
        """Add a column whose value follows from the row's settings."""
        self.given_figures[title] = value
        self.figures[title] = "-" if value is None else str(value)


class FigureRange(Struct):
    """One figure in all runs of a row.

    Attributes:
        path: the figure's name in `[figures]`.
        text: the cell of the table.
        measured: the number of runs that have the figure. The median and the range cover only these.
        cut_short: the number of runs in which it is a lower bound.
    """

    path: str
    text: str
    median: float | None = None
    min: float | None = None
    max: float | None = None
    measured: int = 0
    cut_short: int = 0

    @property
    def marked_text(self) -> str:
        """The cell for readers, which says if it is a lower bound."""
        return f"at least {self.text}" if self.cut_short else self.text


class RowSummary(Struct):
    """All runs of one combination of settings.

    Attributes:
        rows: the indexes of its runs in `ExperimentResults.rows`.
        figures: the columns of the table, by their titles.
        harmed_runs: for each harm that occurred, such as "lost", the numbers of the runs with it.
    """

    settings: dict[str, Any]
    setting: dict[str, str]
    rows: list[int]
    figures: dict[str, FigureRange]
    harmed_runs: dict[str, list[int]] = {}


class FigureComparison(Struct):
    """How a figure of a row relates to that of another row.

    It is "unknown" if a run lacks the figure, or if the full value of a lower bound could change the verdict.
    """

    verdict: Literal["higher", "lower", "chance", "equal", "too few runs", "unknown"]
    p_value: float | None = None


class Comparison(Struct):
    """Two rows that differ in one swept key.

    Attributes:
        row: the index of the later row in `ExperimentResults.summaries`.
        against: the index of the earlier one.
    """

    row: int
    against: int
    key: str
    figures: dict[str, FigureComparison]
    sentence: str


class ExperimentResults(Struct):
    """The results of a file.

    Attributes:
        title: the question of the experiment.
        benchmark: the name of its file, without the ending.
        rows: all runs, row after row.
        source: the text of the file.
        changes: the arguments of `--set`.
        versions: the versions of Python, minikafka and the clients.
        failure: why the remaining rows did not run.
        signal: the number of the signal that interrupted the command, or 0.
        left_behind: the changes of the user's cluster that could not be undone, with their repairs.
        comparisons: empty for a file without `runs`.
        comparison_method: the statistical test, in sentences.
    """

    title: str
    benchmark: str
    rows: list[ExperimentRow]
    is_virtual: bool = False
    source: str = ""
    changes: list[str] = []
    versions: dict[str, str] = {}
    failure: str = ""
    signal: int = 0
    left_behind: list[str] = []
    summaries: list[RowSummary] = []
    comparisons: list[Comparison] = []
    comparison_method: str = ""

    @property
    def runs_of_rows(self) -> list[list[ExperimentRow]]:
        """The runs of each summary."""
        return [[self.rows[index] for index in summary.rows] for summary in self.summaries]

    def as_dict(self) -> dict[str, Any]:
        """Return the content of the JSON file."""
        content: dict[str, Any] = to_builtins(self)
        for run, row in zip(self.rows, content["rows"], strict=True):
            del row["sentence_parts"], row["explanations"], row["given_figures"]
            row |= {"conditions": run.conditions, "notes": run.notes}
            for stall in row["stalls"]:
                del stall["observed"], stall["states"]
        return content
