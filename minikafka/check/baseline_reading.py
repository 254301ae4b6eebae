"""Derives the baseline from the runs without faults, or the reason why there is none."""

from __future__ import annotations

import re
from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from functools import reduce
from operator import and_

from msgspec.structs import replace

from minikafka.check.application_run import KafkaUsage
from minikafka.check.baseline import Baseline
from minikafka.check.check_impossible import OWN_INPUT, CheckImpossible, SharedState, error_fix
from minikafka.check.check_options import CheckOptions
from minikafka.check.input_records import record_names
from minikafka.check.observed_run import ObservedRun
from minikafka.check.omissions import field_list, omission_remarks
from minikafka.check.result_fields import (
    BYTES,
    KEY,
    differing_fields,
    fields_of,
    fingerprint,
    has_name,
    is_total,
    last_results,
)
from minikafka.check.results import COMMAND, LOGS, NO_SCHEMA, RECEIVER, AppResult, is_own_topic
from minikafka.core.base.words import format_count, format_list

AGREEMENT = 0.8
"""The runs without faults must agree on this fraction of the records that have results.
Otherwise the verdict would cover only a small part of the input.
"""
EPOCH_MIN = 1e9
"""A greater number may be a time, which is higher in each run."""

SHARED_STATE = "give each run a file or a database of its own with {dir} or {run}, or empty it with --before"


def baseline_of(
    options: CheckOptions, topics: Sequence[str], runs: Sequence[ObservedRun]
) -> Baseline:
    """Return the baseline of an application.

    Args:
        topics: the input topics.
        runs: without faults. Those after the first get the partitions in another order, so that
            they show which fields depend on that order, or on the time.

    Raises:
        CheckImpossible: the runs have no results, or do not agree.
    """
    first = runs[0]
    baseline = Baseline(
        list(topics), _places(options, topics, first), usage=_common_usage(runs)
    )
    baseline.dead_letter_topics = list(options.dead_letters)
    baseline.dead_letter_count = len(baseline.dead_letters(first.results))
    _refuse_errors(options, baseline, first)
    candidates = baseline.places
    named = dict.fromkeys(each.place for each in baseline.relevant(first.results))
    raw = [each for each in first.results if each.undecoded and each.place in baseline.places]
    if any(each.place in named and not baseline.names(each) for each in raw):
        named = {}  # among raw bytes, an id is found only if its neighbours are not letters
    baseline.compare = options.compare or ("ids" if named else "all")
    if baseline.compare == "ids" and named:
        baseline.places = list(named)
    given = _given_fields(options, [e for e in first.results if e.place in candidates])
    baseline.ignore("ignored", given)
    baseline.startup = {fingerprint(each, given) for each in first.before}
    if not baseline.relevant(first.results) or _is_guess(options, baseline, first):
        raise CheckImpossible(_why_nothing(options, baseline, first), first.output)
    for run in runs:
        refuse_old_results(baseline, run, first)
    if baseline.compare == "ids":
        _count_results(baseline, runs)
        if options.compare is None and not baseline.is_log:
            _find_sums(baseline, runs, candidates, given)
        baseline.keeps_order = not options.program or all(_in_order(baseline, r) for r in runs)
    else:
        _choose_comparison(baseline, runs, is_free=options.compare is None)
    _refuse_undecoded(baseline, has_ignored=BYTES in given)
    passed_on = [each for each in first.results if each.place in baseline.intermediate_topics]
    if (detours := baseline.names_in(passed_on)) < first.inputs.keys():
        baseline.detours = detours
    baseline.basis = _basis(baseline, runs, baseline.ignored.keys() - baseline.totals)
    baseline.remarks += _remarks(options, baseline, first, candidates)
    return baseline


def refuse_old_results(baseline: Baseline, run: ObservedRun, first: ObservedRun) -> None:
    """Refuse a run that begins with results of another run.

    Raises:
        SharedState: it does.
    """
    old = [each for each in run.before if each.place == COMMAND]
    made = {each.value for each in first.results} - {each.value for each in first.before}
    if any(record_names(baseline.topics, each.text) or each.value in made for each in old):
        raise SharedState(
            f"the runs share state: --results printed results before the run began; {SHARED_STATE}"
        )


def _common_usage(runs: Sequence[ObservedRun]) -> KafkaUsage:
    first = runs[0].usage
    return replace(
        first,
        step_s=max(run.usage.step_s for run in runs),
        # Instances with a random group id share no partitions.
        groups=[name for name in first.groups if all(name in r.usage.groups for r in runs)],
    )


def _places(options: CheckOptions, topics: Sequence[str], run: ObservedRun) -> list[str]:
    """Return the places that the options name, or else those that have results."""
    places = list(options.output)
    if options.results is not None:
        other = COMMAND if options.results_command else RECEIVER
        places.append(LOGS.get(options.stream or "", other))
    written = [each for each in _records_written(run) if each.place not in options.dead_letters]
    if places or all(each.looks_rejected for each in written):
        return places or [LOGS["stdout"]]
    # A topic that the application reads is a step on the way, unless some record ends there.
    final = [each for each in written if each.place not in run.usage.fetched]
    finished = {name for each in final for name in record_names(topics, each.text)}
    return list(
        dict.fromkeys(
            each.place
            for each in written
            if not final
            or each.place not in run.usage.fetched
            or not finished.issuperset(record_names(topics, each.text))
        )
    )


def _records_written(run: ObservedRun) -> list[AppResult]:
    return [r for r in run.results if r.position.partition >= 0 and not is_own_topic(r.place)]


def _refuse_errors(options: CheckOptions, baseline: Baseline, run: ObservedRun) -> None:
    """Refuse a run in which the application rejected its input."""
    dead = [
        each
        for each in _records_written(run)
        if each.place not in baseline.places
        and (each.looks_rejected or each.place in options.dead_letters)
    ]
    has_results = not baseline.is_log and any(e.place in baseline.places for e in run.results)
    # A program may reject some records on purpose, so both rules need half of the input.
    if dead and not has_results and 2 * len(dead) >= len(run.inputs):
        topics = format_list(dict.fromkeys(each.place for each in dead))
        fix = error_fix(run.output) if run.errors else f"if it cannot read them, {OWN_INPUT}"
        raise CheckImpossible(
            f"without faults, the application wrote only dead letters, to {topics}: {fix}; "
            "if these records are its results, name the topic with --output",
            run.output,
        )
    if not has_results and run.inputs and 2 * run.errors >= len(run.inputs):
        raise CheckImpossible(
            f"without faults, the application printed {format_count(run.errors, 'error')} for "
            f"{format_count(len(run.inputs), 'record')}: {error_fix(run.output)}",
            run.output,
        )


def _refuse_undecoded(baseline: Baseline, *, has_ignored: bool) -> None:
    """Refuse values that can neither be decoded nor be compared byte for byte."""
    raw = [each for each in baseline.results if each.undecoded]
    if not raw or has_ignored:
        return
    # Binary data without a schema sometimes begins like data with one, but not in each result.
    if BYTES in baseline.ignored or all(each.undecoded != NO_SCHEMA for each in raw):
        raise CheckImpossible(
            f"the values in {raw[0].place} cannot be decoded ({raw[0].undecoded}): let the program "
            f"register their schema at {{registry}}, or leave the values out with --ignore {BYTES}"
        )
    baseline.remarks.append(
        f"the values in {raw[0].place} cannot be decoded, so they are compared byte for byte"
    )


def _is_guess(options: CheckOptions, baseline: Baseline, run: ObservedRun) -> bool:
    """Return True if standard output was not named, and may be only a log."""
    is_default = baseline.is_log and options.results is None
    return is_default and (baseline.compare != "ids" or bool(run.sinks))


def _why_nothing(options: CheckOptions, baseline: Baseline, run: ObservedRun) -> str:
    what = "program" if options.program else "application"
    ends = [step.text for step in run.steps if step.kind == "stopped" and step.text]
    is_named = bool(options.results or options.output)
    if run.sinks and not is_named:
        return (
            f"the program writes to no topic, but it uses {format_list(run.sinks)}: add --results with "
            "a command that prints the stored results, or --results stdout if its lines are the results"
        )
    if ends and not options.program:
        why = f"it ended: {ends[0]}; {error_fix([*run.output, ends[0]])}"
    elif baseline.topics and not any(step.kind == "received" for step in run.steps):
        why = f"it received no record of {format_list(baseline.topics)}; name the topic that it reads with --topic"
    elif baseline.compare == "ids" and options.compare:
        why = (
            "no result contains the id of an input record; use --compare all or --compare last"
        )
    elif is_named:
        why = f"it left no result in {_where(baseline.places)}{_what_was_seen(options, run)}"
    elif any(record_names(baseline.topics, each.text) for each in run.results):
        why = (
            "it wrote to no topic; if its lines on stderr are the results, add --results stderr"
        )
    elif run.errors:
        why = f"it wrote to no topic{_what_was_seen(options, run)}"
    else:
        why = f"it wrote to no topic; name the place of its results with --results, or {OWN_INPUT}"
    return f"the {what} processed nothing without faults: {why}"


def _what_was_seen(options: CheckOptions, run: ObservedRun) -> str:
    """Return what an application without results did instead, and the option that fits that."""
    if run.errors:
        return f", and printed {format_count(run.errors, 'error')}; {error_fix(run.output)}"
    if run.unreached is not None and options.program:
        return (
            f", and had not committed {run.unreached} when the wait ended; if it writes its "
            "results rarely, raise --timeout"
        )
    return (
        ", although it read all records without printing an error; check where --results or "
        f"--output looks. If it skips records that it does not know, {OWN_INPUT}"
    )


def _given_fields(options: CheckOptions, results: Sequence[AppResult]) -> set[str]:
    """Return the fields that `--ignore` names."""
    fields = dict.fromkeys(name for each in results for name in fields_of(each))
    found = set()
    for name in options.ignore:
        exact = fields.keys() & {name}
        named = exact or {each for each in fields if has_name(each, name)}
        if fields and not named:
            known = ", ".join(list(fields)[:20])
            raise CheckImpossible(
                f"--ignore: no result has the field {name}; they have: {known}"
            )
        found |= named
    return found


# --- results with ids --------------------------------------------------------------------------


def _count_results(baseline: Baseline, runs: Sequence[ObservedRun]) -> None:
    """Set the number of results of each record, and the fields in which the runs differ."""
    found = [baseline.by_record(run.results) for run in runs]
    disputed = 0
    for name in runs[0].inputs:
        counts = {
            place: [len(each[name][place]) for each in found] for place in baseline.places
        }
        baseline.counts[name] = {place: (min(n), max(n)) for place, n in counts.items()}
        has_result = [any(each[name].values()) for each in found]
        # An application may wait for more records before it processes the last ones.
        disputed += any(has_result) and any(
            not has and _is_committed(run, name)
            for has, run in zip(has_result, runs, strict=True)
        )
        if all(has_result):
            own = [[e for results in each[name].values() for e in results] for each in found]
            baseline.ignore("varying", differing_fields(own))
    agreed = sum(map(_has_result, baseline.counts.values()))
    if agreed < AGREEMENT * (agreed + disputed) or not agreed:
        raise _disagreement(baseline, runs)
    baseline.results = baseline.relevant(runs[0].results)
    baseline.ignore("sequence", _sequences(baseline, runs))
    lasts = [last_results(baseline.relevant(run.results)) for run in runs]
    # Two results per key, on average, suggest updates of a state such as a running total.
    if len(runs) > 1 and 2 * len(lasts[0]) <= len(baseline.results) and not baseline.is_log:
        # Only numbers are totals. Other fields of the last result belong to its record.
        steady = baseline.ignored.keys() - differing_fields(lasts)
        values = [fields_of(each) for each in baseline.results]
        baseline.totals = {
            n for n in steady if all(_is_number(each.get(n, "")) for each in values)
        }


def _find_sums(
    baseline: Baseline, runs: Sequence[ObservedRun], places: Sequence[str], given: set[str]
) -> None:
    """Set the totals among the results without an id, if all runs agree on them."""
    found = [baseline.nameless(run.results, set(places) - {*LOGS.values()}) for run in runs]
    rows = [fields_of(each) for each in found[0]]
    # Totals can be consecutive by chance, but they do not begin at 1 as serial ids do.
    serials = {n for n in _serial_fields(found[0]) if any(row[n] == "1" for row in rows)}
    # A count of attempts is 0 or 1 without faults, and may rightly be higher after a fault.
    counts = {name for row in rows for name, text in row.items() if text not in ("0", "1")}
    attempts = {name for row in rows for name in row} - counts
    rules = {
        "attempts": attempts,
        "sequence": serials,
        "varying": differing_fields(found),
        "ignored": given,
    }
    ignored = {name: rule for rule, names in rules.items() for name in names}
    baseline.sums_ignored = ignored
    old = {fingerprint(each, ignored) for each in runs[0].before}
    baseline.sums = [
        each
        for each in found[0]
        if is_total(each, ignored) and fingerprint(each, ignored) not in old
    ]
    if any(baseline.changed_sums(run.results)[0] for run in runs):
        baseline.sums = []
    if not baseline.sums:
        baseline.sums_ignored = {}


def _in_order(baseline: Baseline, run: ObservedRun) -> bool:
    """Return True if each partition has the results of each input partition in their order."""
    offsets: dict[object, list[int]] = defaultdict(list)
    for each in run.results:
        names = baseline.names(each) if each.place in baseline.outputs else ()
        if len(names) == 1 and (source := run.inputs.get(names[0])):
            offsets[each.position[:2], source[:2]].append(source.offset)
    return all(each == sorted(each) for each in offsets.values())


def _has_result(counts: dict[str, tuple[int, int]]) -> bool:
    return any(least for least, _ in counts.values())


def _is_committed(run: ObservedRun, record: str) -> bool:
    position = run.inputs.get(record)
    if position is None or position.partition < 0:  # a request, which may have been refused
        return position is not None
    commits = (step.position for step in run.steps if step.kind == "committed")
    return any(each and each[:2] == position[:2] and each > position for each in commits)


def _is_number(text: str) -> bool:
    return re.fullmatch(r"-?\d+(\.\d+)?", text) is not None


def _sequences(baseline: Baseline, runs: Sequence[ObservedRun]) -> Iterator[str]:
    """Yield the fields with consecutive numbers, unless the runs show that they are input data.

    A sequence follows the order in which records arrive. An amount such as `{n}` follows the
    record's number, also in a run that gets the records in another order.
    """
    has_other_order = any(list(run.inputs) != list(runs[0].inputs) for run in runs)
    by_number = sorted(
        baseline.results, key=lambda r: int(baseline.names(r)[0].rpartition("-")[2])
    )
    for name in _serial_fields(baseline.results):
        values = [int(fields_of(result)[name]) for result in by_number]
        if not has_other_order or values != sorted(values):
            yield name


def _serial_fields(results: Sequence[AppResult]) -> Iterator[str]:
    """Yield the fields that number the results, as a sequence of a database does.

    A kill leaves a gap in such numbers.
    """
    values: dict[str, list[str]] = defaultdict(list)
    for each in results:
        for name, value in fields_of(each).items():
            values[name].append(value)
    for name, texts in values.items():
        # A sequence has at most 64 bits, and so fewer than 20 digits.
        numbers = {int(each) for each in texts if each.isdecimal() and len(each) < 20}
        if 1 < len(results) == len(numbers) == max(numbers) - min(numbers) + 1:
            yield name


# --- results without ids -----------------------------------------------------------------------


def _choose_comparison(
    baseline: Baseline, runs: Sequence[ObservedRun], *, is_free: bool
) -> None:
    """Set the results that are compared, and the fields in which the runs differ.

    Args:
        is_free: True if the last result of each key may be compared instead of all.
    """
    everything = [baseline.relevant(run.results) for run in runs]
    lasts = [last_results(results) for results in everything]
    baseline.overwrites = any(run.overwrites for run in runs)
    if baseline.is_log and baseline.compare == "all":
        _choose_lines(baseline, runs, everything)
        return
    is_steadier = _has_same_size(lasts) and (
        not _has_same_size(everything) or differing_fields(lasts) < differing_fields(everything)
    )
    # Only a program that updates its keys, twice on average, has a last state to compare.
    if is_free and is_steadier and 2 * len(lasts[0]) <= len(everything[0]):
        baseline.compare = "last"
    compared = lasts if baseline.compare == "last" else everything
    differing = differing_fields(compared) - baseline.ignored.keys()
    baseline.ignore("varying", differing)
    if baseline.compare == "all" and baseline.places == [COMMAND] and len(runs) > 1:
        # A table numbers its rows in order of arrival, usually in its first column or in `id`.
        baseline.ignore(
            "sequence", {"1", "id"} & _shuffled_serials(compared, set(baseline.ignored))
        )
    baseline.startup = {fingerprint(each, baseline.ignored) for each in runs[0].before}
    baseline.results = everything[0]
    has_values = any(fields_of(each).keys() - baseline.ignored - {KEY} for each in compared[0])
    if (
        (baseline.is_state and differing and not has_values)
        or any(any(baseline.differences(run.results)) for run in runs[1:])
        or (baseline.outputs and any(_grows(name, lasts) for name in differing))
    ):
        raise _disagreement(baseline, runs)
    if not baseline.is_state:
        _assign_owners(baseline, runs)


def _has_same_size(runs: Sequence[Sequence[AppResult]]) -> bool:
    return len({len(results) for results in runs}) == 1


def _shuffled_serials(runs: Sequence[Sequence[AppResult]], ignored: set[str]) -> set[str]:
    """Return the fields that number the results, if the runs give a result different numbers."""
    marks = [Counter(fingerprint(each, ignored) for each in results) for results in runs]
    return set() if all(each == marks[0] for each in marks) else set(_serial_fields(runs[0]))


def _grows(field: str, lasts: Sequence[Sequence[AppResult]]) -> bool:
    """Return True if a total goes on from the value at which the first run ended.

    A run that shares a store with the first one adds the same input again, which doubles each total.
    """
    first, *later = (
        {each.key: fields_of(each).get(field, "") for each in results} for results in lasts
    )
    return len(first) > 1 and all(
        _is_number(value)
        and _is_number(other.get(key, ""))
        and 0 < 2 * float(value) <= float(other[key]) < EPOCH_MIN
        for other in later
        for key, value in first.items()
    )


def _choose_lines(
    baseline: Baseline, runs: Sequence[ObservedRun], lines: Sequence[Sequence[AppResult]]
) -> None:
    """Keep the lines of a log that all runs have, and that appeared after an input record."""
    for name in differing_fields(lines):
        values = [{fields_of(each).get(name) for each in found} - {None} for found in lines]
        # A field with hardly any common values, such as a duration, would make all lines differ.
        if len(reduce(and_, values)) < (1 - AGREEMENT) * len(values[0]):
            baseline.ignore("varying", [name])
    marks = [Counter(fingerprint(each, baseline.ignored) for each in found) for found in lines]
    common = reduce(and_, marks)
    for each in lines[0]:
        mark = fingerprint(each, baseline.ignored)
        if common[mark] > 0:
            common[mark] -= 1
            baseline.results.append(each)
    # Many lines of a log are not results, so a small common part is enough.
    if len(baseline.results) < (1 - AGREEMENT) * len(lines[0]) or not baseline.results:
        raise _disagreement(baseline, runs)
    _assign_owners(baseline, runs)


def _assign_owners(baseline: Baseline, runs: Sequence[ObservedRun]) -> None:
    """Assign each result to the input record after which it appeared, if that is only one."""
    owners: dict[str, set[str]] = defaultdict(set)
    for run in runs:
        for name, result in run.owners:
            owners[fingerprint(result, baseline.ignored)].add(name)
    baseline.owners = {mark: min(names) for mark, names in owners.items() if len(names) == 1}
    for name, places in baseline.by_record(baseline.results).items():
        baseline.counts[name] = {
            place: (len(each), len(each)) for place, each in places.items()
        }


# --- words -------------------------------------------------------------------------------------


def _disagreement(baseline: Baseline, runs: Sequence[ObservedRun]) -> CheckImpossible:
    first, *later = (len(baseline.relevant(run.results)) for run in runs)
    if later and not min(later):
        return SharedState(
            f"the runs share state: the first run without faults has {format_count(first, 'result')}, "
            f"and the next one has none; {SHARED_STATE}",
            runs[-1].output,
        )
    other = next((count for count in later if count != first), None)
    how = "values" if other is None else f"numbers of results, {first} and {other}"
    return CheckImpossible(
        f"two runs without faults have different {how}. If the results depend on batches or on the "
        "order of partitions, use --compare last, --ignore FIELD, --key or one partition. "
        f"If the runs share state, {SHARED_STATE}",
        runs[-1].output,
    )


def _where(places: Sequence[str]) -> str:
    topics = [place for place in places if " " not in place]
    words = [f"the topic{'s' * (len(topics) > 1)} {format_list(topics)}"] if topics else []
    return format_list([*words, *(place for place in places if " " in place)])


def _basis(baseline: Baseline, runs: Sequence[ObservedRun], ignored: set[str]) -> str:
    records = len(runs[0].inputs)
    where = _where(baseline.places)
    results = format_count(len(baseline.results), "result")
    assigned = sum(map(_has_result, baseline.counts.values()))
    is_assigned = all(baseline.names(each) for each in baseline.results)
    if baseline.compare == "ids" or (assigned and is_assigned):
        verb = "has" if assigned == 1 else "have"
        text = f"{assigned} of {format_count(records, 'record')} {verb} a result in {where}"
    elif records:
        text = f"{format_count(records, 'record')} gave {results} in {where}"
    else:
        text = f"the program wrote {results} to {where}"
    if baseline.sums:
        text += f"; the check also compares {format_count(len(baseline.sums), 'total')} without an id"
    elif baseline.compare == "all":
        text += "; all results are compared"
    elif baseline.compare == "last":
        keys = format_count(len(last_results(baseline.results)), "key")
        text += f"; the last result of each of {keys} is compared"
    if ignored and baseline.compare != "ids":
        text += f", without {field_list(ignored)}"
    return f"Without faults, {text}"


def _remarks(
    options: CheckOptions, baseline: Baseline, run: ObservedRun, candidates: Sequence[str]
) -> Iterator[str]:
    summed = {(each.place, each.key) for each in baseline.sums if each.place != COMMAND}
    for place in candidates:
        if place not in baseline.places and all(e.place != place for e in baseline.sums):
            yield (
                f"the results in {place} have no ids and are not compared; to check them, "
                "name only that topic with --output [no-id]"
            )
    dead = baseline.dead_letters(run.results)
    if dead:
        topics = format_list(dict.fromkeys(each.place for each in dead))
        yield f"without faults, the application wrote {format_count(len(dead), 'dead letter')} to {topics}"
    known = (*candidates, *options.dead_letters, *run.usage.fetched)
    if others := [each.place for each in _records_written(run) if each.place not in known]:
        yield (
            f"the application also wrote to {format_list(dict.fromkeys(others))}, which is not judged; "
            "to judge it, add --output [other-topic]"
        )
    old = {each.value for each in (*run.before, *baseline.sums)}
    judged = (e for e in run.results if e.place in baseline.places and e.value not in old)
    nameless = sum(not baseline.names(e) and (e.place, e.key) not in summed for e in judged)
    if nameless and baseline.compare == "ids" and not baseline.is_log:
        yield f"the check ignores {format_count(nameless, 'result')} without an id; add --compare all [no-id]"
    without = sum(not _has_result(each) for each in baseline.counts.values()) - len(dead)
    if without > 0:
        yield (
            f"{without} of {format_count(len(run.inputs), 'record')} had no result even without faults, "
            "and are not judged; if that is no filter, the application loses them [no-result]"
        )
    if baseline.is_log and options.results is None:
        yield (
            "the results are lines that the application prints; if they are only a log, "
            "name the real results with --results"
        )
    printed_before = {result.value for result in run.before}
    results = [
        r for r in run.results if r.place in candidates and r.value not in printed_before
    ]
    yield from omission_remarks(baseline, baseline.results if baseline.is_log else results)
    if not baseline.keeps_order:
        yield "the order of the results varies even without faults, and is not judged [varying-order]"
