"""Measures how many seeds it takes to find each planted bug, and which rule finds it.

The results are stored beside docs/maintainers/mutations.md, which is generated from them. So a test can
check the document without running any seed.
"""

import re
from collections.abc import Iterable, Mapping
from contextlib import closing
from dataclasses import asdict, dataclass, replace
from typing import Any, Literal, NamedTuple, TypeAlias, cast

from minikafka.sim.runner.job import Job, Report
from minikafka.sim.runner.seed_runner import run_seeds
from tests.trials.mutations.mutation import Mutation

Oracle: TypeAlias = Literal["rule", "liveness", "history", ""]
"""The kind of check that found a bug: a broker invariant, a time limit, or client history."""

SECONDS = 30.0
"""Virtual seconds of each trial."""

_LIVENESS = re.compile(r"L\d+|wall-clock|error:(TimeLimit|Livelock|Deadlock)")
_RULE = re.compile(r"[A-Z]\d+")


_NOT_FOUND = "not found"

SOONER_SEEDS = 12
"""The number of seeds that are tried for an earlier violation. Each runs only until the virtual
time at which the first seed found the bug.
"""


class RecordedSeed(NamedTuple):
    """The seed that finds a planted bug earliest in virtual time, for a replay.

    `virtual_s` is the virtual time of the violation since the start of the run.
    """

    seed: int
    rule: str
    virtual_s: float


@dataclass(frozen=True)
class SearchResult:
    """The result of the search for one planted bug.

    Args:
        seeds: number of seeds that ran; the last one found the bug, if any did.
        rule: the expected rule that the last seed violated; empty if the bug was not found.
        oracle: the kind of that rule.
        others: other rules that earlier seeds violated.
        replay: the seed that finds the bug earliest; None if none does.
        before: the result of the trials before they were changed to find this bug; empty if the
            bug was not planted first.
    """

    seeds: int
    rule: str = ""
    oracle: Oracle = ""
    others: tuple[str, ...] = ()
    replay: RecordedSeed | None = None
    before: str = ""

    @property
    def is_bug_caught(self) -> bool:
        """True if an expected rule found the bug."""
        return bool(self.rule)

    def as_dict(self) -> dict[str, object]:
        """Return the result as a dict for JSON."""
        replay = None if self.replay is None else self.replay._asdict()
        data = {**asdict(self), "replay": replay}
        if not self.before:
            del data["before"]
        return data

    @classmethod
    def from_dict(cls, data: Mapping[str, object]) -> SearchResult:
        """Return the result from the output of `as_dict`."""
        others = tuple(str(name) for name in cast("Iterable[object]", data.get("others", ())))
        rule = str(data["rule"])
        stored = cast("dict[str, Any] | None", data.get("replay"))
        replay = None if stored is None else RecordedSeed(**stored)
        before = str(data.get("before", ""))
        return cls(int(cast("int", data["seeds"])), rule, category_of_rule(rule), others, replay, before)


def category_of_rule(rule: str) -> Oracle:
    """Return the kind of a rule."""
    if not rule:
        return ""
    if _LIVENESS.fullmatch(rule):
        return "liveness"
    return "rule" if _RULE.fullmatch(rule) else "history"


def find_bug_in_reports(reports: Iterable[Report], expected: Iterable[str]) -> SearchResult:
    """Read reports until one violates an expected rule."""
    wanted = tuple(expected)
    count = 0
    others: dict[str, None] = {}
    for report in reports:
        count += 1
        for name in report.violations:
            if name in wanted:
                replay = RecordedSeed(report.seed, name, round(report.virtual_s, 2))
                return SearchResult(count, name, category_of_rule(name), tuple(others), replay)
            others[name] = None
    return SearchResult(count, "", "", tuple(others))


def seed_with_earliest_violation(
    reports: Iterable[Report], expected: Iterable[str], known: RecordedSeed
) -> RecordedSeed:
    """Return the seed with the earliest violation in virtual time: `known`, or a report's."""
    best = known
    for report in reports:
        rule = next((name for name in report.violations if name in expected), None)
        if rule is not None and report.virtual_s < best.virtual_s:
            best = RecordedSeed(report.seed, rule, round(report.virtual_s, 2))
    return best


def search_seeds_for_bug(mutation_id: str, mutation: Mutation, *, seeds_max: int, jobs: int | None = 1) -> SearchResult:
    """Run seeds from 0 until a rule finds the bug, then search for an earlier violation."""
    options: dict[str, Any] = {"seconds": SECONDS, "mutate": mutation_id}
    with closing(run_seeds(_build_trial_job(options), range(seeds_max), jobs=jobs)) as reports:
        result = find_bug_in_reports(reports, mutation.caught_by)
    first = result.replay
    if first is None or result.oracle == "liveness":
        return result  # every seed detects a liveness bug only when the time limit expires
    options["until_s"] = first.virtual_s
    with closing(run_seeds(_build_trial_job(options), range(SOONER_SEEDS), jobs=jobs)) as reports:
        return replace(result, replay=seed_with_earliest_violation(reports, mutation.caught_by, first))


def _build_trial_job(options: dict[str, Any]) -> Job:
    return Job("tests.trials.trial:run_trial", options, imports=("aiokafka",))


_HEAD = """\
# Planted bugs

`tools/gen_docs.py` generates this page from `tests/trials/mutations/` and `docs/maintainers/mutations.json`. Do not edit it.

A planted bug replaces one decision of a broker during a run, to test that an [invariant](invariants.md) detects it. `python tools/score_mutations.py`
runs each bug in trials of {seconds:g} virtual seconds on the seeds 0, 1, 2 and so on, until an expected rule is violated, and writes the JSON file. The trials
have the configs and faults that expose the bug. `tests/ablations/` repeats the seed with the earliest violation, with and without the bug.

`python tools/score_mutations.py --list` prints each bug with its id, its effect and the rule that detects it. To run a bug yourself: `python -m tests.trials sweep --seeds 0:200 --seconds {seconds:g} --mutate ID --stop-at-first`.

**{caught} of {total} bugs are detected**{tier}. It takes {median} seed in the median and {most} at most. Invariants of the brokers detect {rule} bugs, time limits
{liveness}, and the history of the clients {history}. A bug of tier 1 must be detected.
"""


def render_scores_document(mutations: Mapping[str, Mutation], search_results: Mapping[str, SearchResult]) -> str:
    """Return the text of docs/maintainers/mutations.md."""
    results = {name: search_results.get(name, SearchResult(0)) for name in sorted(mutations)}
    caught = {name: result for name, result in results.items() if result.is_bug_caught}
    seeds = sorted(result.seeds for result in caught.values()) or [0]
    first = [name for name in results if mutations[name].tier == 1]
    first_caught = sum(name in caught for name in first)
    kinds = [result.oracle for result in caught.values()]
    text = _HEAD.format(
        seconds=SECONDS,
        caught=len(caught),
        total=len(results),
        tier=f", {first_caught} of {len(first)} of tier 1",
        median=seeds[len(seeds) // 2],
        most=seeds[-1],
        **{kind: kinds.count(kind) for kind in ("rule", "liveness", "history")},
    )
    text += _render_before_after_table(mutations, results)
    survivors = [name for name in results if name not in caught]
    if survivors:
        text += "\n## Not detected\n\n"
        for name in survivors:
            why = mutations[name].survives or "the reason is unknown"
            text += f"- `{name}`, in {results[name].seeds} seeds: {why}.\n"
    return text


_PLANTED_FIRST = """
## The effect of tuning

Before the trials were tuned on these {total} bugs, they found {before} of them in six seeds each. They now find {after}.
The bugs are {names}.
"""


def _render_before_after_table(mutations: Mapping[str, Mutation], results: Mapping[str, SearchResult]) -> str:
    """Return the section on the bugs that are older than the rules which find them."""
    chosen = {name: result for name, result in results.items() if result.before}
    if not chosen:
        return ""
    return _PLANTED_FIRST.format(
        total=len(chosen),
        before=sum(result.before != _NOT_FOUND for result in chosen.values()),
        after=sum(result.is_bug_caught for result in chosen.values()),
        names=", ".join(f"`{name}`" for name in chosen),
    )


def render_scores_table(mutations: Mapping[str, Mutation], results: Mapping[str, SearchResult]) -> str:
    """Return a Markdown table with a row for each planted bug."""
    head = "| id | tier | effect | origin | faults | detected by | seeds |\n|---|--:|---|---|---|---|--:|\n"
    rows = (_render_table_row(name, mutations[name], results.get(name, SearchResult(0))) for name in sorted(mutations))
    return head + "".join(rows)


def _render_table_row(name: str, mutation: Mutation, result: SearchResult) -> str:
    faults = ", ".join(f"`{kind}`" for kind in mutation.kinds) or "any"
    rule = f"{result.rule} ({result.oracle})" if result.is_bug_caught else "–"
    seeds = str(result.seeds) if result.is_bug_caught else f"> {result.seeds}"
    return (
        f"| `{name}` | {mutation.tier} | {mutation.name} | {mutation.ancestor or '–'} | {faults} | {rule} | {seeds} |\n"
    )
