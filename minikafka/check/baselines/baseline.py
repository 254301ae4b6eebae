"""The results of an application without faults, which it must also have under faults."""

from collections import Counter, defaultdict
from collections.abc import Collection, Iterable
from functools import lru_cache
from typing import Literal

from msgspec import Struct, field
from msgspec.structs import replace

from minikafka.check.input.input_records import find_record_ids
from minikafka.check.observation.application_run import KafkaUsage
from minikafka.check.observation.result_fields import (
    are_all_totals_higher,
    fingerprint,
    fingerprint_without_numbers,
    last_result_per_key,
)
from minikafka.check.observation.results import COMMAND, LOGS, AppResult, is_internal_topic
from minikafka.check.remarks import Remark

SOME_RESULT = "*"
"""Stands for the record of a missing result that has no id."""

_ids_in = lru_cache(maxsize=1 << 14)(find_record_ids)
"""The same results are searched again at each commit."""


class Baseline(Struct, frozen=True):
    """The results of the runs without faults, and how other results are compared with them.

    Args:
        topics: the input topics.
        sinks: the topics or the other source with the results.
        compare: `ids` finds results by the ids of input records. `all` compares all results, and
            `last` the last one of each key.
        counts: for `ids`, the least and the greatest number of results of each record, by sink.
        results: the results of the first run.
        ignored: the fields that are not compared, each with the name of its rule in `omissions.py`.
        totals: ignored fields that depend on the order of the input, but whose last value for
            each key does not.
        sums: for `ids`, the totals among the results that have no id.
        sums_ignored: the fields of those results that are not compared.
        counted_topics: for `ids`, the other topics that get one result per record, without its id. The value is
            True if the records that the program filters out of `sinks` get one too.
        startup: fingerprints of the results that do not come from the input.
        owners: the input record of a result without an id, by its fingerprint.
        overwrites: True if results replace earlier ones.
        row_keys: the key of each record, if the next record with that key overwrites its row.
        dead_letter_topics: the topics in which the application sets records aside on purpose.
        dead_letter_count: the number of records that they have without faults.
        detours: the records that went through an intermediate topic, if the others did not.
        keeps_order: False if a program's results overtake each other even without faults.
        basis: the first line of the verdict.
        remarks: what a reader of the verdict should know about these runs.
    """

    topics: list[str]
    sinks: list[str]
    compare: Literal["ids", "all", "last"] = "ids"
    usage: KafkaUsage = field(default_factory=KafkaUsage)
    counts: dict[str, dict[str, tuple[int, int]]] = {}
    results: list[AppResult] = []
    ignored: dict[str, str] = {}
    totals: set[str] = set()
    sums: list[AppResult] = []
    sums_ignored: dict[str, str] = {}
    counted_topics: dict[str, bool] = {}
    startup: set[str] = set()
    owners: dict[str, str] = {}
    overwrites: bool = False
    row_keys: dict[str, str] = {}
    dead_letter_topics: list[str] = []
    dead_letter_count: int = 0
    detours: set[str] = set()
    keeps_order: bool = True
    basis: str = ""
    remarks: list[Remark] = []

    @property
    def output_topics(self) -> list[str]:
        """The topics with results."""
        # The names of all other sinks contain a space, which a topic name cannot.
        return [sink for sink in self.sinks if " " not in sink]

    @property
    def intermediate_topics(self) -> list[str]:
        """The topics that the application reads, and that have neither its input nor its results."""
        return [
            topic
            for topic in self.usage.fetched
            if topic not in (*self.sinks, *self.dead_letter_topics) and not is_internal_topic(topic)
        ]

    @property
    def error_path_topics(self) -> list[str]:
        """The topics for dead letters, and the retry topics that get no record without faults."""
        unused = [topic for topic in self.intermediate_topics if topic not in self.usage.written]
        return [*self.dead_letter_topics, *unused]

    @property
    def output_topics_allowing_more_partitions(self) -> list[str]:
        """The output topics that a run may give more partitions, because order does not matter."""
        fixed = {*self.usage.created, *self.usage.fetched, *(total.sink for total in self.sums)}
        is_unordered = self.compare == "ids" and not self.totals
        return [topic for topic in self.output_topics if is_unordered and topic not in fixed]

    @property
    def has_only_log_sinks(self) -> bool:
        """True if the results are lines among others that the application prints."""
        return all(sink in LOGS.values() for sink in self.sinks)

    @property
    def can_detect_early_commits(self) -> bool:
        """True if the results show at each commit whether its records are finished.

        A transaction's results appear a moment after its commit, and those in memory are not durable.
        """
        usage = self.usage
        has_commits = bool(self.topics and usage.commits)
        return self.compare == "ids" and has_commits and not (usage.transactional or usage.in_memory)

    def would_show_loss_of(self, record: str) -> bool:
        """Return False if the compared results are known to be complete without the record."""
        is_judged_alone = self.compare == "ids" and not (self.sums or self.totals)
        return not is_judged_alone or self.sink_lacking_results(record, {}) is not None

    def ignoring(self, rule: str, fields: Iterable[str]) -> Baseline:
        """Return a baseline that leaves fields out of the comparison. A field keeps the first rule that applied."""
        return replace(self, ignored=dict.fromkeys(fields, rule) | self.ignored)

    def restrict_to_records(self, records: Collection[str]) -> Baseline:
        """Return the baseline of a run that got only some of the records."""
        return replace(
            self,
            counts={name: counts for name, counts in self.counts.items() if name in records},
            results=[r for r in self.results if all(name in records for name in self.record_ids_of(r))],
        )

    def duplicated_records(self, results: Iterable[AppResult]) -> list[str]:
        """Return the records that have more results than without faults."""
        by_record = self.group_by_record(results)
        return [
            name
            for name, counts in self.counts.items()
            if any(len(by_record[name][sink]) > most for sink, (_, most) in counts.items())
        ]

    def record_ids_of(self, result: AppResult) -> tuple[str, ...]:
        """Return the input records that a result belongs to, as far as they are known."""
        if self.compare == "ids":
            return _ids_in(tuple(self.topics), result.text)
        owner = self.owners.get(fingerprint(result, self.ignored))
        return () if owner is None else (owner,)

    def record_ids_in(self, results: Iterable[AppResult]) -> set[str]:
        """Return the input records that any of the results belongs to."""
        return {*self.record_ids_of(result) for result in results}

    def select_results_to_compare(self, results: Iterable[AppResult]) -> list[AppResult]:
        """Return the results that are in a compared sink and that come from the input."""
        in_sinks = [result for result in results if result.sink in self.sinks]
        if self.compare == "ids":
            return [result for result in in_sinks if self.record_ids_of(result)]
        return [
            result
            for result in in_sinks
            if result.sink == COMMAND or fingerprint(result, self.ignored) not in self.startup
        ]

    def group_by_record(self, results: Iterable[AppResult]) -> dict[str, dict[str, list[AppResult]]]:
        """Return the relevant results, grouped by input record and then by sink."""
        grouped: dict[str, dict[str, list[AppResult]]] = defaultdict(lambda: defaultdict(list))
        for result in self.select_results_to_compare(results):
            for name in self.record_ids_of(result):
                grouped[name][result.sink].append(result)
        return grouped

    def dead_letters(self, results: Iterable[AppResult]) -> list[AppResult]:
        """Return the records that the application put aside instead of processing them."""
        return [result for result in results if result.sink in self.dead_letter_topics]

    def records_with_results(self, results: Iterable[AppResult]) -> set[str]:
        """Return the records that have a result in a compared sink."""
        return self.record_ids_in(self.select_results_to_compare(results))

    def shortfalls(self, results: Collection[AppResult], inputs: Collection[str]) -> dict[str, int]:
        """Return how many results each counted topic lacks. The number is negative if it has too many."""
        if not self.counted_topics:
            return {}
        processed = self.records_with_results(results) & self.counts.keys()
        filtered = {name for name in inputs if name in self.counts and self.sink_lacking_results(name, {}) is None}
        due = {
            topic: len(processed | filtered if has_all else processed) for topic, has_all in self.counted_topics.items()
        }
        counts = Counter(result.sink for result in results)
        return {topic: count - counts[topic] for topic, count in due.items() if counts[topic] != count}

    def records_lacking_results(self, results: Iterable[AppResult], records: Iterable[str]) -> list[str]:
        """Return those of the records that have too few results and no dead letter.

        Results without ids are compared as a whole; `SOME_RESULT` then stands for what is missing.
        """
        results = list(results)
        if self.compare != "ids":
            missing, extra = self.missing_and_extra_results(results)
            is_whole = not missing or (
                self.compares_aggregated_state and are_all_totals_higher(missing, extra, self.ignored)
            )
            return [] if is_whole else [SOME_RESULT]
        by_record = self.group_by_record(results)
        dead_lettered = self.record_ids_in(self.dead_letters(results))
        return [
            name
            for name in records
            if name not in dead_lettered and self.sink_lacking_results(name, by_record[name]) is not None
        ]

    def sink_lacking_results(self, record: str, by_sink: dict[str, list[AppResult]]) -> str | None:
        """Return a sink in which a record has too few results.

        One line of a log is enough, because another line may report the commit.
        """
        for sink, (least, _) in self.counts.get(record, {}).items():
            if len(by_sink.get(sink, ())) < (min(least, 1) if sink in LOGS.values() else least):
                return sink
        return None

    @property
    def compares_aggregated_state(self) -> bool:
        """True if the compared results are a state, in which a repeat changes values."""
        return self.compare == "last" or self.overwrites

    def missing_and_extra_results(
        self, results: Iterable[AppResult], *, totals: bool = False
    ) -> tuple[list[AppResult], list[AppResult]]:
        """Return the results of the baseline that are missing, and those that are too many.

        Args:
            totals: compare the last result of each key with the fields in `totals`.
        """
        expected = self.results
        actual = self.select_results_to_compare(results)
        ignored = self.ignored.keys() - (self.totals if totals else ())
        if totals or self.compare == "last":
            expected = last_result_per_key(expected)
            actual = last_result_per_key(actual)
        return subtract_results(expected, actual, ignored), subtract_results(actual, expected, ignored)

    def results_without_id(self, results: Iterable[AppResult], sinks: Collection[str]) -> list[AppResult]:
        """Return the results without an id: all rows of `--results`, or the last one of each key."""
        without_id = [result for result in results if result.sink in sinks and not self.record_ids_of(result)]
        rows = [result for result in without_id if result.sink == COMMAND]
        return rows + last_result_per_key(result for result in without_id if result.sink != COMMAND)

    def find_mismatched_totals(self, results: Iterable[AppResult]) -> tuple[list[AppResult], list[AppResult]]:
        """Return the expected totals without an id that are missing, and the actual ones."""
        ignored = self.sums_ignored
        actual = self.results_without_id(results, {total.sink for total in self.sums})
        missing = subtract_results(self.sums, actual, ignored)
        extra = subtract_results(actual, self.sums, ignored)
        old, new = (
            Counter(fingerprint_without_numbers(result, ignored) for result in side) for side in (missing, extra)
        )
        # A total for each minute or batch can be spread over more results than without faults.
        shapes = {shape for shape in old if new[shape] <= old[shape]}
        return (
            [result for result in missing if fingerprint_without_numbers(result, ignored) in shapes],
            [result for result in extra if fingerprint_without_numbers(result, ignored) in shapes],
        )


def subtract_results(results: list[AppResult], others: list[AppResult], ignored: Collection[str]) -> list[AppResult]:
    """Return the results that have no counterpart in `others`, as a multiset difference."""
    remaining = Counter(fingerprint(result, ignored) for result in others)
    unmatched = []
    for result in results:
        mark = fingerprint(result, ignored)
        remaining[mark] -= 1
        if remaining[mark] < 0:
            unmatched.append(result)
    return unmatched
