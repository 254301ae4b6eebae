"""The named rules by which a baseline leaves something out, and their remarks in a verdict."""

from collections.abc import Iterable, Iterator, Mapping

from minikafka.check.baselines.baseline import Baseline
from minikafka.check.observation.result_fields import fields_containing_timestamps, fields_of
from minikafka.check.observation.results import AppResult
from minikafka.check.remarks import Remark
from minikafka.core.base.words import format_list

FIELDS_MAX = 40
"""A remark counts the fields beyond this number, since each element of an array is a field."""

REASONS: Mapping[str, str] = {
    "ignored": "--ignore names them",
    "varying": "they differ between the runs without faults",
    "sequence": "they number the results as a database sequence does, and a fault leaves gaps",
    "attempts": "they are always 0 or 1, as a count of attempts is",
    "running-total": "they depend on the order of the input, so only each key's last value counts",
    "time": "they contain dates or times, so only the text around these counts",
    "header": "headers only serve to find the id of a record",
    "log": "printed lines are only counted",
    "batch": "in some results they belong to several records, which depends on the batches",
    "varying-count": "for some records, the number of results differs without faults",
    "no-id": "in some results they belong to no record and are not a total",
    "last-only": "only the last result of each key counts",
    "dead-letter": "a dead letter can change them",
}
"""Why the values of some fields are not compared, by the name of the rule."""
_CURES = frozendict({"no-id": "add --compare all"})


def describe_ignored_fields(baseline: Baseline, results: Iterable[AppResult]) -> Iterator[Remark]:
    """Yield a remark for each rule that leaves out fields of the results of a run without faults."""
    fields: dict[str, set[str]] = {rule: set() for rule in REASONS}
    for name, rule in [*baseline.ignored.items(), *baseline.sums_ignored.items()]:
        fields["running-total" if name in baseline.totals else rule].add(name)
    for result in results:
        compared = fields_of(result).keys() - baseline.ignored
        fields["time"] |= fields_containing_timestamps(result) & compared
        fields["header"] |= {line.partition("=")[0] for line in result.headers.splitlines()}
        if rule := _rule_excluding_result_from_comparison(baseline, result):
            fields[rule] |= compared
    for rule, names in fields.items():
        if names:
            when = "in a run with more dead letters than without faults, " * (rule == "dead-letter")
            observation = f"{when}the values of {format_field_names(names)} are not compared: {REASONS[rule]}"
            cure = _CURES.get(rule, "")
            yield Remark(observation, cure, rule=rule, level="scope" if cure else "fact")


def _rule_excluding_result_from_comparison(baseline: Baseline, result: AppResult) -> str:
    """Return the rule that can leave out all values of a result, or ""."""
    records = baseline.record_ids_of(result)
    has_ids = baseline.compare == "ids"
    counts = [baseline.counts.get(name, {}).get(result.sink, (0, 0)) for name in records]
    looks_like_aggregate = result in baseline.sums
    is_earlier_total = (
        not (records or looks_like_aggregate)
        and result.key is not None
        and any((total.sink, total.key) == (result.sink, result.key) for total in baseline.sums)
    )
    applies = {
        "log": has_ids and baseline.has_only_log_sinks,
        "last-only": baseline.compare == "last" or is_earlier_total,
        "batch": has_ids and len(records) > 1,
        "varying-count": any(least < most for least, most in counts),
        "no-id": has_ids and not records and not looks_like_aggregate,
        "dead-letter": bool(baseline.dead_letter_topics),
    }
    return next((rule for rule, is_true in applies.items() if is_true), "")


def format_field_names(names: Iterable[str]) -> str:
    """Format field names as a list for use in a sentence.

    >>> format_field_names({"cents", "2"})
    'column 2 and cents'
    """
    words = [f"column {name}" if name.isdecimal() else name for name in sorted(names)]
    more = [f"{len(words) - FIELDS_MAX} more fields"] if len(words) > FIELDS_MAX else []
    return format_list([*words[:FIELDS_MAX], *more])
