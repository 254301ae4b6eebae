"""Guesses which input records overwrite each other's results. A run without faults tests the guess."""

from collections.abc import Sequence

from minikafka.check.baselines.baseline import Baseline
from minikafka.check.observation.application_run import Position
from minikafka.check.observation.result_fields import KEY, fields_of, last_result_per_key
from minikafka.check.observation.results import COMMAND, AppResult
from minikafka.harness.record_reader import InputRecord

_PARTITION = ""
"""No record has this field, so it gives all records of a partition the same key."""


def row_keys_by_field(records: Sequence[InputRecord], field: str) -> dict[str, str]:
    """Return the key of each record. Only records of one partition have an order, and share a key."""
    return {record.name: f"{record.topic}-{record.partition} {input_fields(record).get(field)}" for record in records}


def find_key_field(baseline: Baseline, records: Sequence[InputRecord], *, has_overwritten: bool) -> str | None:
    """Return the field of the input for whose values the program keeps one row with an id each.

    Args:
        has_overwritten: True if a row was seen to disappear.
    """
    rows = {name: counts.get(COMMAND, (0, 0))[0] for name, counts in baseline.counts.items()}
    most = max(rows.values(), default=0)
    has_own_rows = all(len(baseline.record_ids_of(result)) == 1 for result in baseline.results)
    if baseline.compare != "ids" or baseline.sums or not (most and has_own_rows and baseline.topics):
        return None
    survivors = {name for name, count in rows.items() if count == most}
    for field, last_records in _last_records_by_field(records):
        keys = row_keys_by_field(records, field)
        has_one_per_key = len({keys[name] for name in survivors}) == len(survivors)
        if survivors == last_records or (has_overwritten and has_one_per_key):
            return field
    return None


def guess_decisive_records(baseline: Baseline, records: Sequence[InputRecord]) -> list[InputRecord]:
    """Return the last record of each key if these alone may explain results without ids."""
    results = baseline.results
    count = len(last_result_per_key(results) if baseline.compare == "last" else results)
    if baseline.compare == "ids" or not (baseline.compare == "last" or COMMAND in baseline.sinks):
        return []
    # Each key has the same number of rows, unless a filter drops some of the keys.
    candidates = [last for _, last in reversed(_last_records_by_field(records))]
    fitting = [last for last in candidates if count % len(last) == 0] or candidates
    if not fitting or (count >= len(records) and not baseline.overwrites):
        return []
    return [record for record in records if record.name in fitting[0]]


def _last_records_by_field(records: Sequence[InputRecord]) -> list[tuple[str, set[str]]]:
    """Return the fields whose values recur, with the last record of each value; the fewest first."""
    candidates = []
    for field in (*input_fields(records[0]), _PARTITION) if records else ():
        last = {key: name for name, key in row_keys_by_field(records, field).items()}
        if len(last) < len(records):
            candidates.append((field, set(last.values())))
    return sorted(candidates, key=lambda candidate: len(candidate[1]))


def input_fields(record: InputRecord) -> dict[str, str]:
    """Return the fields of an input record's value, and its key."""
    value = AppResult(Position(record.topic, 0, 0), "", (record.value or b"").decode("latin-1"))
    return {**fields_of(value), KEY: repr(record.key)}
