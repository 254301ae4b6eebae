"""Each likely cause is named for a program with its mistake, and is absent or true for the most similar correct one."""

import pytest

from minikafka import sim
from minikafka.cluster.findings.finding import Level
from minikafka.cluster.reports.causes.all_rules import RULES
from tests.support.cause_pairs import PAIRS, check_program


def test_each_kind_of_cause_has_its_pair_of_programs():
    assert sorted(PAIRS) == sorted(rule.kind for rule in RULES if rule.level is Level.CAUSE)


@pytest.mark.parametrize("is_wrong", [True, False], ids=["mistake", "correct"])
@pytest.mark.parametrize("kind", [kind for kind, pair in PAIRS.items() if not pair.needs_sockets])
def test_summary_is_true_of_the_program(kind, is_wrong):
    async def scenario(s):
        await check_program(kind, s, is_wrong=is_wrong)

    result = sim.run(scenario, seed=1, **PAIRS[kind].options)
    if result.error is not None:
        raise result.error
