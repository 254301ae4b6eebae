"""Derives the baseline from the runs without faults, or the reason why there is none."""

import re
from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from functools import reduce
from operator import and_

from msgspec.structs import replace

from minikafka.check.baselines.baseline import Baseline
from minikafka.check.baselines.omissions import describe_ignored_fields, format_field_names
from minikafka.check.baselines.stalls import find_stalled_records
from minikafka.check.check_impossible import (
    FIXED_COUNT,
    OWN_INPUT,
    CheckImpossible,
    ResultsVary,
    SharedState,
    suggest_fix_for_program_errors,
    suggest_fix_for_unknown_topic,
)
from minikafka.check.check_options import CheckOptions
from minikafka.check.input.input_records import find_record_ids
from minikafka.check.observation.application_run import KafkaUsage
from minikafka.check.observation.observed_run import ObservedRun
from minikafka.check.observation.result_fields import (
    BYTES,
    KEY,
    field_matches_name,
    fields_differing_between_runs,
    fields_of,
    fingerprint,
    last_result_per_key,
    looks_like_aggregate,
)
from minikafka.check.observation.results import COMMAND, LOGS, NO_SCHEMA, RECEIVER, AppResult, is_internal_topic
from minikafka.check.remarks import Remark
from minikafka.core.base.words import format_count, format_list

AGREEMENT = 0.8
"""The runs without faults must agree on this fraction of the records that have results.
Otherwise the verdict would cover only a small part of the input. `baseline_gaps.py` judges the other records.
"""
EPOCH_MIN = 1e9
"""A greater number may be a time, which is higher in each run."""

SHARED_STATE = "give each run a file or a database of its own with {dir} or {run}, or empty it with --before"


def derive_baseline(
    options: CheckOptions, topics: Sequence[str], runs: Sequence[ObservedRun], row_keys: dict[str, str] | None = None
) -> Baseline:
    """Return the baseline of an application.

    Args:
        topics: the input topics.
        runs: the runs without faults. Later runs get the partitions in another order, so that
            they show which fields depend on that order, or on the time.
        row_keys: see `Baseline`. A run then gets only a part of the input, and has no final totals.

    Raises:
        CheckImpossible: the runs have no results, or do not agree.
    """
    first = runs[0]
    candidates = _find_result_sinks(options, topics, first)
    baseline = _outline(options, topics, runs, candidates, row_keys or {})
    _check_application_accepted_input(options, baseline, first)
    baseline = _with_compared_sinks(baseline, options, first)
    user_ignored = _fields_ignored_by_user(options, [result for result in first.results if result.sink in candidates])
    baseline = _with_startup_results(baseline.ignoring("ignored", user_ignored), first)
    _check_runs_have_own_results(options, baseline, runs)
    if baseline.compare == "ids":
        baseline = _with_running_totals(_with_result_counts(baseline, runs), runs)
        if options.compare is None and not (baseline.has_only_log_sinks or row_keys):
            baseline = _with_totals_without_id(baseline, runs, candidates, user_ignored)
            baseline = replace(baseline, counted_topics=dict(_find_counted_topics(baseline, runs, candidates)))
        keeps_order = not options.program or all(_preserves_input_order(baseline, run) for run in runs)
        baseline = replace(baseline, keeps_order=keeps_order)
    else:
        baseline = _with_results_without_ids(baseline, runs, may_compare_last=options.compare is None)
    remarks = [
        *baseline.remarks,
        *_describe_undecoded_values(baseline, has_ignored=BYTES in user_ignored),
        *_describe_baseline_caveats(options, baseline, first, candidates),
    ]
    basis = _describe_baseline(baseline, runs)
    return replace(baseline, detours=_find_detours(baseline, first), basis=basis, remarks=remarks)


def _outline(
    options: CheckOptions,
    topics: Sequence[str],
    runs: Sequence[ObservedRun],
    sinks: list[str],
    row_keys: dict[str, str],
) -> Baseline:
    """Return a baseline that knows where the results and the dead letters are, but expects no result yet."""
    return Baseline(
        list(topics),
        sinks,
        usage=_merge_kafka_usage(runs),
        row_keys=row_keys,
        dead_letter_topics=list(options.dead_letters),
        dead_letter_count=sum(result.sink in options.dead_letters for result in runs[0].results),
    )


def _with_compared_sinks(baseline: Baseline, options: CheckOptions, first: ObservedRun) -> Baseline:
    """Return the baseline with its way of comparing. If that is by ids, only the sinks with ids remain."""
    named = dict.fromkeys(result.sink for result in baseline.select_results_to_compare(first.results))
    raw = [result for result in first.results if result.undecoded and result.sink in baseline.sinks]
    if any(result.sink in named and not baseline.record_ids_of(result) for result in raw):
        named = {}  # among raw bytes, an id is found only if its neighbours are not letters
    compare = options.compare or ("ids" if named else "all")
    return replace(baseline, compare=compare, sinks=list(named) if compare == "ids" and named else baseline.sinks)


def _with_startup_results(baseline: Baseline, first: ObservedRun) -> Baseline:
    return replace(baseline, startup={fingerprint(result, baseline.ignored) for result in first.before})


def _check_runs_have_own_results(options: CheckOptions, baseline: Baseline, runs: Sequence[ObservedRun]) -> None:
    first = runs[0]
    compared = baseline.select_results_to_compare(first.results)
    if not compared or _may_stdout_hold_logs_instead_of_results(options, baseline, first):
        raise CheckImpossible(_explain_no_results(options, baseline, first), first.output)
    for run in runs:
        check_no_results_from_earlier_run(baseline, run, first)


def _find_detours(baseline: Baseline, first: ObservedRun) -> set[str]:
    """Return the records that reach their result through an intermediate topic, unless all of them do."""
    passed_on = baseline.record_ids_in(r for r in first.results if r.sink in baseline.intermediate_topics)
    is_detour = passed_on < first.inputs.keys()
    return passed_on - baseline.record_ids_in(baseline.dead_letters(first.results)) if is_detour else set()


def check_no_results_from_earlier_run(baseline: Baseline, run: ObservedRun, first: ObservedRun) -> None:
    """Refuse a run that begins with results of another run.

    Raises:
        SharedState: `--results` printed such results before the run got any input.
    """
    old = [result for result in run.before if result.sink == COMMAND]
    produced = {result.value for result in first.results} - {result.value for result in first.before}
    if any(find_record_ids(baseline.topics, result.text) or result.value in produced for result in old):
        raise SharedState(f"the runs share state: --results printed results before the run began; {SHARED_STATE}")


def _merge_kafka_usage(runs: Sequence[ObservedRun]) -> KafkaUsage:
    first = runs[0].usage
    return replace(
        first,
        step_s=max(run.usage.step_s for run in runs),
        commits_next_offset=any(map(_has_committed_next_offset, runs)),
        # Instances with a random group id share no partitions.
        groups=[name for name in first.groups if all(name in r.usage.groups for r in runs)],
    )


def _has_committed_next_offset(run: ObservedRun) -> bool:
    """Return True if a commit names a record that the application had not received yet."""
    received = set()
    for step in run.steps:
        if step.kind == "received":
            received.add(step.position)
        elif step.kind == "committed" and step.position:
            previous = step.position._replace(offset=step.position.offset - 1)
            if previous in received and step.position not in received:
                return True
    return False


def _find_result_sinks(options: CheckOptions, topics: Sequence[str], run: ObservedRun) -> list[str]:
    """Return the sinks that the options name, or else the sinks that contain results."""
    sinks = list(options.output)
    if options.results is not None:
        other = COMMAND if options.results_command else RECEIVER
        sinks.append(LOGS.get(options.results_stream_name or "", other))
    written = [result for result in _results_in_user_topics(run) if result.sink not in options.dead_letters]
    if sinks or all(result.looks_like_dead_letter for result in written):
        return sinks or [LOGS["stdout"]]
    steps = _find_intermediate_topics(options, topics, run)
    return list(dict.fromkeys(result.sink for result in written if result.sink not in steps))


def _find_intermediate_topics(options: CheckOptions, topics: Sequence[str], run: ObservedRun) -> set[str]:
    """Return the topics that the application reads back, and whose records all go on to a result or a dead letter."""
    results = _results_in_user_topics(run)
    dead = [find_record_ids(topics, result.text) for result in results if result.sink in options.dead_letters]
    final = [result for result in results if result.sink not in (*run.usage.fetched, *options.dead_letters)]
    if not final:
        return set()
    finished = {*find_record_ids(topics, result.text) for result in final}.union(*dead)
    left: dict[str, set[str]] = {topic: set() for topic in run.usage.fetched}
    for result in results:
        if result.sink in left:
            left[result.sink] |= set(find_record_ids(topics, result.text)) - finished
    # A dead letter may wrap its record, so that the id is hidden.
    return {topic for topic, names in left.items() if len(names) <= dead.count(())}


def _results_in_user_topics(run: ObservedRun) -> list[AppResult]:
    return [r for r in run.results if r.position.partition >= 0 and not is_internal_topic(r.sink)]


def _check_application_accepted_input(options: CheckOptions, baseline: Baseline, run: ObservedRun) -> None:
    """Refuse a run in which the application rejected its input."""
    dead = [
        result
        for result in _results_in_user_topics(run)
        if result.sink not in (*baseline.sinks, *baseline.intermediate_topics)
        if result.looks_like_dead_letter or result.sink in options.dead_letters
    ]
    has_results = not baseline.has_only_log_sinks and any(result.sink in baseline.sinks for result in run.results)
    # A program may reject some records on purpose, so both rules need half of the input.
    if dead and not has_results and 2 * len(dead) >= len(run.inputs):
        topics = format_list(dict.fromkeys(result.sink for result in dead))
        fix = suggest_fix_for_program_errors(run.output) if run.errors else f"if it cannot read them, {OWN_INPUT}"
        raise CheckImpossible(
            f"without faults, the application wrote only dead letters, to {topics}: {fix}; "
            "if these records are its results, name the topic with --output",
            run.output,
        )
    if not has_results and run.inputs and 2 * run.errors >= len(run.inputs):
        raise CheckImpossible(
            f"without faults, the application printed {format_count(run.errors, 'error')} for "
            f"{format_count(len(run.inputs), 'record')}: {suggest_fix_for_program_errors(run.output)}",
            run.output,
        )


def _describe_undecoded_values(baseline: Baseline, *, has_ignored: bool) -> list[Remark]:
    """Return the remark about values that are compared byte for byte, and refuse those for which that fails too."""
    raw = [result for result in baseline.results if result.undecoded]
    if not raw or has_ignored:
        return []
    # Binary data without a schema sometimes begins like data with one, but not in each result.
    if BYTES in baseline.ignored or all(result.undecoded != NO_SCHEMA for result in raw):
        raise CheckImpossible(
            f"the values in {raw[0].sink} cannot be decoded ({raw[0].undecoded}): let the program "
            f"register their schema at {{registry}}, or leave the values out with --ignore {BYTES}"
        )
    return [Remark(f"the values in {raw[0].sink} cannot be decoded, so they are compared byte for byte", level="fact")]


def _may_stdout_hold_logs_instead_of_results(options: CheckOptions, baseline: Baseline, run: ObservedRun) -> bool:
    """Return True if standard output was not named, and may be only a log."""
    is_default = baseline.has_only_log_sinks and options.results is None
    return is_default and (baseline.compare != "ids" or bool(run.sinks))


def _explain_no_results(options: CheckOptions, baseline: Baseline, run: ObservedRun) -> str:
    what = "program" if options.program else "application"
    ends = [step.text for step in run.steps if step.kind == "stopped" and step.text]
    is_named = bool(options.results or options.output)
    if run.sinks and not is_named:
        return (
            f"the program writes to no topic, but it uses {format_list(run.sinks)}: add --results with "
            "a command that prints the stored results, or --results stdout if its lines are the results"
        )
    if ends and not options.program:
        why = f"it ended: {ends[0]}; {suggest_fix_for_program_errors([*run.output, ends[0]])}"
    elif baseline.topics and not any(step.kind == "received" for step in run.steps):
        why = f"it received no record of {format_list(baseline.topics)}; name the topic that it reads with --topic"
    elif baseline.compare == "ids" and options.compare:
        why = "no result contains the id of an input record; use --compare all or --compare last"
    elif is_named:
        why = f"it left no result in {_describe_sinks(baseline.sinks)}{_describe_run_without_results(options, run)}"
    elif fix := suggest_fix_for_unknown_topic(run.output):
        why = fix
    elif any(find_record_ids(baseline.topics, result.text) for result in run.results):
        why = "it wrote to no topic; if its lines on stderr are the results, add --results stderr"
    elif run.errors:
        why = f"it wrote to no topic{_describe_run_without_results(options, run)}"
    else:
        why = f"it wrote to no topic; name the place of its results with --results, or {OWN_INPUT}"
    return f"the {what} processed nothing without faults: {why}"


def _describe_run_without_results(options: CheckOptions, run: ObservedRun) -> str:
    """Return what an application without results did instead, and the option that fits that."""
    if run.errors:
        return f", and printed {format_count(run.errors, 'error')}; {suggest_fix_for_program_errors(run.output)}"
    if run.unreached is not None and options.program:
        return (
            f", and had not committed {run.unreached} when the wait ended; if it writes its "
            "results rarely, raise --timeout"
        )
    return (
        ", although it read all records without printing an error; check where --results or "
        f"--output looks. If it skips records that it does not know, {OWN_INPUT}"
    )


def _fields_ignored_by_user(options: CheckOptions, results: Sequence[AppResult]) -> set[str]:
    """Return the fields that `--ignore` names."""
    fields = dict.fromkeys(name for result in results for name in fields_of(result))
    ignored = set()
    for name in options.ignore:
        exact = fields.keys() & {name}
        named = exact or {field for field in fields if field_matches_name(field, name)}
        if fields and not named:
            known = ", ".join(list(fields)[:20])
            raise CheckImpossible(f"--ignore: no result has the field {name}; they have: {known}")
        ignored |= named
    return ignored


# --- results with ids --------------------------------------------------------------------------


def _with_result_counts(baseline: Baseline, runs: Sequence[ObservedRun]) -> Baseline:
    """Return the baseline with the number of results of each record, and the fields in which the runs differ."""
    grouped_runs = [baseline.group_by_record(run.results) for run in runs]
    disputed = 0
    expected = {}
    varying: set[str] = set()
    for name in runs[0].inputs:
        counts = {sink: [len(by_record[name][sink]) for by_record in grouped_runs] for sink in baseline.sinks}
        expected[name] = {sink: (min(n), max(n)) for sink, n in counts.items()}
        has_result = [any(by_record[name].values()) for by_record in grouped_runs]
        # An application may wait for more records before it processes the last ones.
        disputed += any(has_result) and any(
            not has and _is_committed(run, name) for has, run in zip(has_result, runs, strict=True)
        )
        if all(has_result):
            own = [[*results for results in by_record[name].values()] for by_record in grouped_runs]
            varying |= fields_differing_between_runs(own)
    agreed = sum(map(_expects_result_in_any_sink, expected.values()))
    if agreed < AGREEMENT * (agreed + disputed) or not agreed:
        raise _build_runs_differ_error(baseline, runs, has_gaps=disputed > 0)
    results = baseline.select_results_to_compare(runs[0].results)
    baseline = replace(baseline, counts=expected, results=results).ignoring("varying", varying)
    return baseline.ignoring("sequence", _find_auto_increment_fields(baseline, runs))


def _with_running_totals(baseline: Baseline, runs: Sequence[ObservedRun]) -> Baseline:
    """Return the baseline with the ignored fields whose last value for each key is the same in all runs."""
    lasts = [last_result_per_key(baseline.select_results_to_compare(run.results)) for run in runs]
    # Two results per key, on average, suggest updates of a state such as a running total.
    if (
        len(runs) > 1
        and 2 * len(lasts[0]) <= len(baseline.results)
        and not (baseline.has_only_log_sinks or baseline.row_keys)
    ):
        # Only numbers are totals. Other fields of the last result belong to its record.
        steady = baseline.ignored.keys() - fields_differing_between_runs(lasts)
        values = [fields_of(result) for result in baseline.results]
        return replace(baseline, totals={n for n in steady if all(_is_number(row.get(n, "")) for row in values)})
    return baseline


def _with_totals_without_id(
    baseline: Baseline, runs: Sequence[ObservedRun], sinks: Sequence[str], user_ignored: set[str]
) -> Baseline:
    """Return the baseline with the totals among the results without an id, if all runs agree on them."""
    without_id = [baseline.results_without_id(run.results, set(sinks) - {*LOGS.values()}) for run in runs]
    rows = [fields_of(result) for result in without_id[0]]
    # Totals can be consecutive by chance, but they do not begin at 1 as serial ids do.
    serials = {n for n in _consecutive_number_fields(without_id[0]) if any(row[n] == "1" for row in rows)}
    # A count of attempts is 0 or 1 without faults, and may rightly be higher after a fault.
    counts = {name for row in rows for name, text in row.items() if text not in ("0", "1")}
    attempts = {*row for row in rows} - counts
    rules = {
        "attempts": attempts,
        "sequence": serials,
        "varying": fields_differing_between_runs(without_id),
        "ignored": user_ignored,
    }
    ignored = {name: rule for rule, names in rules.items() for name in names}
    old = {fingerprint(result, ignored) for result in runs[0].before}
    sums = [
        result
        for result in without_id[0]
        if looks_like_aggregate(result, ignored) and fingerprint(result, ignored) not in old
    ]
    summed = replace(baseline, sums=sums, sums_ignored=ignored)
    return summed if sums and not any(summed.find_mismatched_totals(run.results)[0] for run in runs) else baseline


def _find_counted_topics(
    baseline: Baseline, runs: Sequence[ObservedRun], sinks: Sequence[str]
) -> Iterator[tuple[str, bool]]:
    """Yield the topics without ids that get one result per record in each run, with True if filtered records count.

    Any other number may depend on the time or on the batches, and rightly be lower after a fault.
    """
    due = [len(baseline.records_with_results(run.results)) for run in runs]
    for topic in (sink for sink in sinks if sink not in baseline.sinks and " " not in sink):
        by_run = [[result for result in run.results if result.sink == topic] for run in runs]
        # The next update of a total makes up for a missing one.
        has_totals = any(total.sink == topic for total in baseline.sums)
        is_updated = has_totals and len(last_result_per_key(by_run[0])) < len(by_run[0])
        counts = list(map(len, by_run))
        if counts in (due, [len(run.inputs) for run in runs]) and min(counts) > 1 and not is_updated:
            yield topic, counts != due


def _preserves_input_order(baseline: Baseline, run: ObservedRun) -> bool:
    """Return True if each partition has the results of each input partition in their order."""
    offsets: dict[object, list[int]] = defaultdict(list)
    for result in run.results:
        names = baseline.record_ids_of(result) if result.sink in baseline.output_topics else ()
        if len(names) == 1 and (source := run.inputs.get(names[0])):
            offsets[result.position[:2], source[:2]].append(source.offset)
    return all(sequence == sorted(sequence) for sequence in offsets.values())


def _expects_result_in_any_sink(counts: dict[str, tuple[int, int]]) -> bool:
    return any(least for least, _ in counts.values())


def _is_committed(run: ObservedRun, record: str) -> bool:
    position = run.inputs.get(record)
    if position is None or position.partition < 0:  # a request, which may have been refused
        return position is not None
    commits = (step.position for step in run.steps if step.kind == "committed")
    return any(commit and commit[:2] == position[:2] and commit > position for commit in commits)


def _is_number(text: str) -> bool:
    return re.fullmatch(r"-?\d+(\.\d+)?", text) is not None


def _find_auto_increment_fields(baseline: Baseline, runs: Sequence[ObservedRun]) -> Iterator[str]:
    """Yield the fields with consecutive numbers, unless the runs show that they are input data.

    A sequence follows the order in which records arrive. An amount such as `{n}` follows the
    record's number, also in a run that gets the records in another order.
    """
    has_other_order = any(list(run.inputs) != list(runs[0].inputs) for run in runs)
    by_number = sorted(baseline.results, key=lambda r: int(baseline.record_ids_of(r)[0].rpartition("-")[2]))
    for name in _consecutive_number_fields(baseline.results):
        values = [int(fields_of(result)[name]) for result in by_number]
        if not has_other_order or values != sorted(values):
            yield name


def _consecutive_number_fields(results: Sequence[AppResult]) -> Iterator[str]:
    """Yield the fields that number the results, as a sequence of a database does.

    A kill leaves a gap in such numbers.
    """
    values: dict[str, list[str]] = defaultdict(list)
    for result in results:
        for name, value in fields_of(result).items():
            values[name].append(value)
    for name, texts in values.items():
        # A sequence has at most 64 bits, and so fewer than 20 digits.
        numbers = {int(text) for text in texts if text.isdecimal() and len(text) < 20}
        if 1 < len(results) == len(numbers) == max(numbers) - min(numbers) + 1:
            yield name


# --- results without ids -----------------------------------------------------------------------


def _with_results_without_ids(baseline: Baseline, runs: Sequence[ObservedRun], *, may_compare_last: bool) -> Baseline:
    """Return the baseline with the results that are compared, and the fields in which the runs differ.

    Args:
        may_compare_last: True if the last result of each key may be compared instead of all.
    """
    everything = [baseline.select_results_to_compare(run.results) for run in runs]
    lasts = [last_result_per_key(results) for results in everything]
    baseline = replace(baseline, overwrites=any(run.overwrites for run in runs))
    if baseline.has_only_log_sinks and baseline.compare == "all":
        return _with_owners(_with_common_log_lines(baseline, runs, everything), runs)
    is_steadier = _have_equal_result_counts(lasts) and (
        not _have_equal_result_counts(everything)
        or fields_differing_between_runs(lasts) < fields_differing_between_runs(everything)
    )
    # Only a program that updates its keys, twice on average, has a last state to compare.
    if may_compare_last and is_steadier and 2 * len(lasts[0]) <= len(everything[0]):
        baseline = replace(baseline, compare="last")
    compared = lasts if baseline.compare == "last" else everything
    differing = fields_differing_between_runs(compared) - baseline.ignored.keys()
    if baseline.compares_aggregated_state:
        _check_no_total_is_lower_after_burst(compared, differing, runs[-1].output)
    baseline = baseline.ignoring("varying", differing)
    if baseline.compare == "all" and baseline.sinks == [COMMAND] and len(runs) > 1:
        # A table numbers its rows in order of arrival, usually in its first column or in `id`.
        baseline = baseline.ignoring(
            "sequence", {"1", "id"} & _find_order_dependent_counter_fields(compared, set(baseline.ignored))
        )
    baseline = replace(_with_startup_results(baseline, runs[0]), results=everything[0])
    has_values = any(fields_of(result).keys() - baseline.ignored - {KEY} for result in compared[0])
    if (
        (baseline.compares_aggregated_state and differing and not has_values)
        or any(any(baseline.missing_and_extra_results(run.results)) for run in runs[1:])
        or (baseline.output_topics and any(_accumulates_across_runs(name, lasts) for name in differing))
    ):
        raise _build_runs_differ_error(baseline, runs)
    return baseline if baseline.compares_aggregated_state else _with_owners(baseline, runs)


def _check_no_total_is_lower_after_burst(
    runs: Sequence[Sequence[AppResult]], differing: set[str], output: Sequence[str]
) -> None:
    """Refuse to ignore a number that varies in the way in which a total shows a loss.

    Args:
        runs: the results with paced input, with a burst, and with one record at a time.
    """
    for name in sorted(differing) if len(runs) == 3 else ():
        values = [[fields_of(result).get(name, "") for result in results] for results in runs]
        if not all(_is_number(text) and float(text) < EPOCH_MIN for texts in values for text in texts):
            continue
        paced, burst, single = (sorted(map(float, texts)) for texts in values)
        if paced == single and sum(burst) < sum(paced):
            raise ResultsVary(
                f"there is no verdict, because the values of {format_field_names([name])} add up to {sum(paced):g} "
                f"if the records arrive one after the other, but only to {sum(burst):g} if they arrive at once. "
                "If these are totals, the program loses records even without a fault. If they depend on the batches, "
                f"add --ignore {name}",
                output,
            )


def _have_equal_result_counts(runs: Sequence[Sequence[AppResult]]) -> bool:
    return len({len(results) for results in runs}) == 1


def _find_order_dependent_counter_fields(runs: Sequence[Sequence[AppResult]], ignored: set[str]) -> set[str]:
    """Return the fields that number the results, if the runs give a result different numbers."""
    marks = [Counter(fingerprint(result, ignored) for result in results) for results in runs]
    return set() if all(counter == marks[0] for counter in marks) else set(_consecutive_number_fields(runs[0]))


def _accumulates_across_runs(field: str, final_results_per_run: Sequence[Sequence[AppResult]]) -> bool:
    """Return True if a total continues from the value that it reached in the first run.

    A run that shares a store with the first one adds the same input again, which doubles each total.
    """
    first, *later = (
        {result.key: fields_of(result).get(field, "") for result in results} for results in final_results_per_run
    )
    return len(first) > 1 and all(
        _is_number(value) and _is_number(other.get(key, "")) and 0 < 2 * float(value) <= float(other[key]) < EPOCH_MIN
        for other in later
        for key, value in first.items()
    )


def _with_common_log_lines(
    baseline: Baseline, runs: Sequence[ObservedRun], lines: Sequence[Sequence[AppResult]]
) -> Baseline:
    """Return the baseline with the lines of a log that all runs have, and that appeared after an input record."""
    for name in fields_differing_between_runs(lines):
        values = [{fields_of(line).get(name) for line in run_lines} - {None} for run_lines in lines]
        # A field with hardly any common values, such as a duration, would make all lines differ.
        if len(reduce(and_, values)) < (1 - AGREEMENT) * len(values[0]):
            baseline = baseline.ignoring("varying", [name])
    marks = [Counter(fingerprint(line, baseline.ignored) for line in run_lines) for run_lines in lines]
    common = reduce(and_, marks)
    results = []
    remarks = []
    for line in lines[0]:
        mark = fingerprint(line, baseline.ignored)
        if common[mark] > 0:
            common[mark] -= 1
            results.append(line)
    if varying := len(lines[0]) - len(results):
        observation = f"the check ignores {format_count(varying, 'line')} that not all runs without faults printed"
        remarks.append(Remark(observation, "if such lines are results, the application loses them", rule="no-result"))
    # Many lines of a log are not results, so a small common part is enough.
    if len(results) < (1 - AGREEMENT) * len(lines[0]) or not results:
        raise _build_runs_differ_error(baseline, runs)
    return replace(baseline, results=results, remarks=remarks)


def _with_owners(baseline: Baseline, runs: Sequence[ObservedRun]) -> Baseline:
    """Return the baseline with each result assigned to the record after which it appeared, if that is only one."""
    owners: dict[str, set[str]] = defaultdict(set)
    for run in runs:
        for name, result in run.owners:
            owners[fingerprint(result, baseline.ignored)].add(name)
    baseline = replace(baseline, owners={mark: min(names) for mark, names in owners.items() if len(names) == 1})
    counts = {
        name: {sink: (len(results), len(results)) for sink, results in by_sink.items()}
        for name, by_sink in baseline.group_by_record(baseline.results).items()
    }
    return replace(baseline, counts=counts)


# --- words -------------------------------------------------------------------------------------


def _build_runs_differ_error(
    baseline: Baseline, runs: Sequence[ObservedRun], *, has_gaps: bool = False
) -> CheckImpossible:
    first, *later = (len(baseline.select_results_to_compare(run.results)) for run in runs)
    silent = next((run for run, count in zip(runs[1:], later, strict=True) if not count), None)
    if silent is not None and silent.unreached is not None:
        return CheckImpossible(
            f"the first run without faults has {format_count(first, 'result')}, but the next one had none and had not "
            f"committed {silent.unreached} when the wait ended. If the program was slow, raise --timeout. "
            f"If it skips records that it has seen before, {SHARED_STATE}",
            silent.output,
        )
    if silent is not None:
        return SharedState(
            f"the runs share state: the first run without faults has {format_count(first, 'result')}, "
            f"and the next one has none; {SHARED_STATE}",
            runs[-1].output,
        )
    other = next((count for count in later if count != first), None)
    if other is not None and not runs[0].inputs and baseline.output_topics:
        return CheckImpossible(
            f"there is no verdict, because two runs without faults have different numbers of results, {first} and "
            f"{other}. {FIXED_COUNT}. If the runs share state, {SHARED_STATE}",
            runs[-1].output,
        )
    how = "values" if other is None else f"numbers of results, {first} and {other}"
    gaps = (
        "There is no verdict, because committed records have a result in one run and none in another: the program "
        "may lose records even without a fault. If it samples at random, make it choose by the record's content. "
    )
    return CheckImpossible(
        f"two runs without faults have different {how}. {gaps if has_gaps else ''}If the results depend on batches or on the "
        "order of partitions, use --compare last, --ignore FIELD, --key or one partition. "
        f"If the runs share state, {SHARED_STATE}",
        runs[-1].output,
    )


def _describe_sinks(sinks: Sequence[str]) -> str:
    topics = [sink for sink in sinks if " " not in sink]
    noun = "topics" if len(topics) > 1 else "topic"
    words = [f"the {noun} {format_list(topics)}"] if topics else []
    return format_list([*words, *(sink for sink in sinks if " " in sink)])


def _describe_baseline(baseline: Baseline, runs: Sequence[ObservedRun]) -> str:
    ignored = baseline.ignored.keys() - baseline.totals
    records = len(runs[0].inputs)
    where = _describe_sinks(baseline.sinks)
    results = format_count(len(baseline.results), "result")
    assigned = sum(map(_expects_result_in_any_sink, baseline.counts.values()))
    is_assigned = all(baseline.record_ids_of(result) for result in baseline.results)
    if baseline.compare == "ids" or (assigned == records > 0 and is_assigned):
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
        keys = format_count(len(last_result_per_key(baseline.results)), "key")
        text += f"; the last result of each of {keys} is compared"
    if ignored and baseline.compare != "ids":
        text += f", without {format_field_names(ignored)}"
    return f"Without faults, {text}"


def _describe_baseline_caveats(
    options: CheckOptions, baseline: Baseline, run: ObservedRun, candidates: Sequence[str]
) -> Iterator[Remark]:
    summed = {(total.sink, total.key) for total in baseline.sums if total.sink != COMMAND}
    compared = {*baseline.sinks, *(total.sink for total in baseline.sums)}
    for sink in (sink for sink in candidates if sink not in compared):
        is_counted = sink in baseline.counted_topics
        how, aim = ("only counted", "compare their values") if is_counted else ("not compared", "check them")
        cure = f"to {aim}, name only that topic with --output"
        yield Remark(f"the results in {sink} have no ids and are {how}", cure, rule="no-id", level="scope")
    dead = baseline.dead_letters(run.results)
    if dead:
        topics = format_list(dict.fromkeys(result.sink for result in dead))
        letters = format_count(len(dead), "dead letter")
        yield Remark(f"without faults, the application wrote {letters} to {topics}", level="fact")
    known = (*candidates, *options.dead_letters, *run.usage.fetched)
    if others := [result.sink for result in _results_in_user_topics(run) if result.sink not in known]:
        observation = f"the application also wrote to {format_list(dict.fromkeys(others))}, which is not judged"
        yield Remark(observation, "to judge it, add --output", rule="other-topic", level="scope")
    old = {result.value for result in (*run.before, *baseline.sums)}
    judged = (result for result in run.results if result.sink in baseline.sinks and result.value not in old)
    nameless = sum(not baseline.record_ids_of(result) and (result.sink, result.key) not in summed for result in judged)
    if nameless and baseline.compare == "ids" and not baseline.has_only_log_sinks:
        observation = f"the check ignores {format_count(nameless, 'result')} without an id"
        yield Remark(observation, "add --compare all", rule="no-id", level="scope")
    yield from _describe_unjudged_records(baseline, run, len(dead))
    if baseline.has_only_log_sinks and options.results is None:
        cure = "if they are only a log, name the real results with --results"
        yield Remark("the results are lines that the application prints", cure)
    printed_before = {result.value for result in run.before}
    results = [r for r in run.results if r.sink in compared and r.value not in printed_before]
    yield from describe_ignored_fields(baseline, baseline.results if baseline.has_only_log_sinks else results)
    if not baseline.keeps_order:
        observation = "the order of the results varies even without faults, and is not judged"
        yield Remark(observation, rule="varying-order", level="fact")


def _describe_unjudged_records(baseline: Baseline, run: ObservedRun, dead_letters: int) -> Iterator[Remark]:
    # The check goes on only if `StallProbe` explains them.
    stalled = find_stalled_records(baseline, run) if baseline.compare == "ids" else []
    if stalled:
        yield Remark(
            f"{len(stalled)} of {format_count(len(run.inputs), 'record')} stalled until further input arrived, and are "
            f"not judged: {stalled[0]} had neither a result nor a commit",
            sequel="If the application waits for a full batch, let it write the batch after some time; "
            "if it skips such records, let it commit them",
            rule="stalled",
        )
    without = sum(not _expects_result_in_any_sink(counts) for counts in baseline.counts.values())
    without -= dead_letters + len(stalled)
    if without > 0:
        records = format_count(len(run.inputs), "record")
        observation = f"{without} of {records} had no result even without faults, and are not judged"
        yield Remark(observation, "if that is no filter, the application loses them", rule="no-result")
