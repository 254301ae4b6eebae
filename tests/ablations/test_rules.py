"""Each safety rule switched off by a planted bug: then an invariant does not hold.

The seed that shows it soonest is recorded in docs/maintainers/mutations.json; the same seed without the bug
violates nothing up to then. One ablation of each rule is in `make long`; the others, and
those that only time shows, are run at night: `make nightly T=tests/ablations`.
"""

import math
from collections.abc import Iterator

import pytest

from tests.ablations.rules import ABLATIONS, EXPLORED
from tests.support.ablation_runs import Case, Runs, recorded, search
from tests.support.quorum_explorer import explore
from tests.trials.mutations.all_mutations import MUTATIONS

OFTEN_S_MAX = 65.0
"""Virtual seconds that a trial of the gate may take."""

RARE_SEED = 60

RECORDED = recorded()


def _virtual_s(mutation: str) -> float:
    replay = RECORDED[mutation]
    # What is found on few seeds only is not a test for every run: its seed may go stale any time.
    return math.inf if replay is None or replay.seed >= RARE_SEED else replay.virtual_s


def _often() -> set[str]:
    """Return the quickest ablation of each rule that no quorum schedule covers."""
    chosen = set()
    for found in ABLATIONS.values():
        quickest = min(found, key=_virtual_s)
        if not set(found) & set(EXPLORED) and _virtual_s(quickest) <= OFTEN_S_MAX:
            chosen.add(quickest)
    return chosen


OFTEN = _often()
TRIALS = [
    pytest.param(name, marks=pytest.mark.slow if name in OFTEN else pytest.mark.nightly)
    for name, mutation in MUTATIONS.items()
    if not mutation.survives
]


@pytest.fixture(scope="module")
def runs() -> Iterator[Runs]:
    """A worker for all recorded seeds, with their bugs and without."""
    cases = [
        Case(name, replay.seed, replay.virtual_s, planted)
        for name, replay in RECORDED.items()
        if replay is not None
        for planted in (True, False)
    ]
    worker = Runs(cases)
    yield worker
    worker.close()


@pytest.mark.parametrize("mutation", TRIALS)
def test_simulation_violates_an_invariant_only_when_a_protocol_rule_is_disabled(mutation: str, runs: Runs) -> None:
    """If the recorded seed is stale, the test searches for another one."""
    replay, meant = RECORDED[mutation], MUTATIONS[mutation].caught_by
    if replay is not None:
        case = Case(mutation, replay.seed, replay.virtual_s, planted=True)
        if set(runs(case)) & set(meant):
            assert runs(case._replace(planted=False)) == []
            return
    found = search(mutation)
    if found is None and replay is not None and runs.is_without_effect(case):
        pytest.fail(f"{mutation} changes nothing in seed {replay.seed}: is its code still called?")
    assert found is not None, f"no seed violates {meant}: tools/score_mutations.py {mutation}"
    case = Case(mutation, found.seed, found.virtual_s, planted=False)
    alone = Runs([case])
    try:
        assert alone(case) == []
    finally:
        alone.close()


@pytest.mark.parametrize("mutation", EXPLORED)
def test_message_schedule_violates_an_invariant_only_when_a_protocol_rule_is_disabled(mutation: str) -> None:
    """Quorum rules need no cluster: reordered messages, crashes and power losses are enough."""
    seed, rule, changing = EXPLORED[mutation]
    assert explore(seed, mutation, changing=changing) == rule
    assert explore(seed, changing=changing) is None
