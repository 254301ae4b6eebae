"""The results of an application without faults, which it must also have under faults."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Collection, Iterable
from functools import lru_cache
from typing import Literal

from msgspec import Struct, field
from msgspec.structs import replace

from minikafka.check.application_run import KafkaUsage
from minikafka.check.input_records import record_names
from minikafka.check.result_fields import all_higher, fingerprint, last_results, shape_of
from minikafka.check.results import COMMAND, LOGS, AppResult, is_own_topic

SOME_RESULT = "*"
"""Stands for the record of a missing result that has no id."""

_ids_in = lru_cache(maxsize=1 << 14)(record_names)
"""The same results are searched again at each commit."""


class Baseline(Struct):
    """The results of the runs without faults, and how other results are compared with them.

    Args:
        topics: the input topics.
        places: the topics or the other source with the results.
        compare: `ids` finds results by the ids of input records. `all` compares all results, and
            `last` the last one of each key.
        counts: for `ids`, the least and the greatest number of results of each record, by place.
        results: those of the first run.
        ignored: the fields that are not compared, each with the name of its rule in `omissions.py`.
        totals: ignored fields that depend on the order of the input, but whose last value for
            each key does not.
        sums: for `ids`, the totals among the results that have no id.
        sums_ignored: the fields of those results that are not compared.
        startup: fingerprints of the results that do not come from the input.
        owners: the input record of a result without an id, by its fingerprint.
        overwrites: True if results replace earlier ones.
        dead_letter_topics: the topics in which the application sets records aside on purpose.
        dead_letter_count: the number of records that they have without faults.
        detours: the records that went through an intermediate topic, if the others did not.
        keeps_order: False if a program's results overtake each other even without faults.
        basis: the first line of the verdict.
        remarks: what a reader of the verdict should know about these runs.
    """

    topics: list[str]
    places: list[str]
    compare: Literal["ids", "all", "last"] = "ids"
    usage: KafkaUsage = field(default_factory=KafkaUsage)
    counts: dict[str, dict[str, tuple[int, int]]] = {}
    results: list[AppResult] = []
    ignored: dict[str, str] = {}
    totals: set[str] = set()
    sums: list[AppResult] = []
    sums_ignored: dict[str, str] = {}
    startup: set[str] = set()
    owners: dict[str, str] = {}
    overwrites: bool = False
    dead_letter_topics: list[str] = []
    dead_letter_count: int = 0
    detours: set[str] = set()
    keeps_order: bool = True
    basis: str = ""
    remarks: list[str] = []

    @property
    def outputs(self) -> list[str]:
        """The topics with results."""
        return [place for place in self.places if " " not in place]

    @property
    def intermediate_topics(self) -> list[str]:
        """The topics that the application reads, and that have neither its input nor its results."""
        return [
            topic
            for topic in self.usage.fetched
            if topic not in (*self.places, *self.dead_letter_topics) and not is_own_topic(topic)
        ]

    @property
    def spreadable(self) -> list[str]:
        """The topics with results that a run may give more partitions, because no order counts."""
        fixed = {*self.usage.created, *self.usage.fetched, *(e.place for e in self.sums)}
        is_unordered = self.compare == "ids" and not self.totals
        return [topic for topic in self.outputs if is_unordered and topic not in fixed]

    @property
    def is_log(self) -> bool:
        """True if the results are lines among others that the application prints."""
        return all(place in LOGS.values() for place in self.places)

    @property
    def shows_early_commits(self) -> bool:
        """True if the results show at each commit whether its records are finished.

        A transaction's results appear a moment after its commit, and those in memory are not durable.
        """
        usage = self.usage
        has_commits = bool(self.topics and usage.commits)
        return (
            self.compare == "ids"
            and has_commits
            and not (usage.transactional or usage.in_memory)
        )

    def ignore(self, rule: str, fields: Iterable[str]) -> None:
        """Leave fields out of the comparison. A field keeps the first rule that applied to it."""
        self.ignored = dict.fromkeys(fields, rule) | self.ignored

    def limited_to(self, records: Collection[str]) -> Baseline:
        """Return the baseline of a run that got only some of the records."""
        return replace(
            self,
            counts={name: counts for name, counts in self.counts.items() if name in records},
            results=[r for r in self.results if all(name in records for name in self.names(r))],
        )

    def repeated(self, results: Iterable[AppResult]) -> list[str]:
        """Return the records that have more results than without faults."""
        by_record = self.by_record(results)
        return [
            name
            for name, counts in self.counts.items()
            if any(len(by_record[name][place]) > most for place, (_, most) in counts.items())
        ]

    def names(self, result: AppResult) -> tuple[str, ...]:
        """Return the input records that a result belongs to, as far as they are known."""
        if self.compare == "ids":
            return _ids_in(tuple(self.topics), result.text)
        owner = self.owners.get(fingerprint(result, self.ignored))
        return () if owner is None else (owner,)

    def names_in(self, results: Iterable[AppResult]) -> set[str]:
        """Return the input records that any of the results belongs to."""
        return {name for each in results for name in self.names(each)}

    def relevant(self, results: Iterable[AppResult]) -> list[AppResult]:
        """Return the results that count."""
        found = [each for each in results if each.place in self.places]
        if self.compare == "ids":
            return [each for each in found if self.names(each)]
        return [
            each
            for each in found
            if each.place == COMMAND or fingerprint(each, self.ignored) not in self.startup
        ]

    def by_record(self, results: Iterable[AppResult]) -> dict[str, dict[str, list[AppResult]]]:
        """Return the results that count, by input record and place."""
        found: dict[str, dict[str, list[AppResult]]] = defaultdict(lambda: defaultdict(list))
        for each in self.relevant(results):
            for name in self.names(each):
                found[name][each.place].append(each)
        return found

    def dead_letters(self, results: Iterable[AppResult]) -> list[AppResult]:
        """Return the records that the application put aside instead of processing them."""
        return [each for each in results if each.place in self.dead_letter_topics]

    def lacking(self, results: Iterable[AppResult], records: Iterable[str]) -> list[str]:
        """Return those of the records that have too few results and no dead letter.

        Results without ids are compared as a whole; `SOME_RESULT` then stands for what is missing.
        """
        results = list(results)
        if self.compare != "ids":
            missing, extra = self.differences(results)
            is_whole = not missing or (
                self.is_state and all_higher(missing, extra, self.ignored)
            )
            return [] if is_whole else [SOME_RESULT]
        found = self.by_record(results)
        aside = self.names_in(self.dead_letters(results))
        return [
            name
            for name in records
            if name not in aside and self.short_place(name, found[name]) is not None
        ]

    def short_place(self, record: str, found: dict[str, list[AppResult]]) -> str | None:
        """Return a place in which a record has too few results.

        One line of a log is enough, because another line may report the commit.
        """
        for place, (least, _) in self.counts.get(record, {}).items():
            if len(found.get(place, ())) < (min(least, 1) if place in LOGS.values() else least):
                return place
        return None

    @property
    def is_state(self) -> bool:
        """True if the compared results are a state, in which a repeat changes values."""
        return self.compare == "last" or self.overwrites

    def differences(
        self, results: Iterable[AppResult], *, totals: bool = False
    ) -> tuple[list[AppResult], list[AppResult]]:
        """Return the results of the baseline that are missing, and those that are too many.

        Args:
            totals: compare the last result of each key with the fields in `totals`.
        """
        expected = self.results
        found = self.relevant(results)
        ignored = self.ignored.keys() - (self.totals if totals else ())
        if totals or self.compare == "last":
            expected = last_results(expected)
            found = last_results(found)
        return subtract_results(expected, found, ignored), subtract_results(
            found, expected, ignored
        )

    def nameless(
        self, results: Iterable[AppResult], places: Collection[str]
    ) -> list[AppResult]:
        """Return the results without an id: all rows of `--results`, or the last one of each key."""
        found = [each for each in results if each.place in places and not self.names(each)]
        rows = [each for each in found if each.place == COMMAND]
        return rows + last_results(each for each in found if each.place != COMMAND)

    def changed_sums(
        self, results: Iterable[AppResult]
    ) -> tuple[list[AppResult], list[AppResult]]:
        """Return the totals without an id that are missing, and those that took their place."""
        ignored = self.sums_ignored
        found = self.nameless(results, {e.place for e in self.sums})
        missing = subtract_results(self.sums, found, ignored)
        extra = subtract_results(found, self.sums, ignored)
        old, new = (Counter(shape_of(e, ignored) for e in each) for each in (missing, extra))
        # A total for each minute or batch can be spread over more results than without faults.
        shapes = {shape for shape in old if new[shape] <= old[shape]}
        return (
            [each for each in missing if shape_of(each, ignored) in shapes],
            [each for each in extra if shape_of(each, ignored) in shapes],
        )


def subtract_results(
    ones: list[AppResult], others: list[AppResult], ignored: Collection[str]
) -> list[AppResult]:
    """Return those of the first results that have no counterpart among the others."""
    left = Counter(fingerprint(each, ignored) for each in others)
    found = []
    for each in ones:
        mark = fingerprint(each, ignored)
        left[mark] -= 1
        if left[mark] < 0:
            found.append(each)
    return found
