"""The generated services and their truth are sound."""

from collections import Counter
from typing import Any

import pytest

from minikafka.check.anomaly_cause import AnomalyCause
from tests.judges.verdicts.design import Design, is_buildable
from tests.judges.verdicts.generator import RIGHT_VALUES, design_of, twin_of
from tests.judges.verdicts.practices import objection_to
from tests.judges.verdicts.truth import MISTAKES, TWINS, mistakes_of, outcome_of, true_causes


@pytest.fixture(scope="module")
def designs() -> list[Design]:
    """Return the services of the default measurement."""
    return [design_of(0, number) for number in range(100)]


def test_generated_sample_services_include_every_correct_option_and_every_known_bug(designs: list[Design]) -> None:
    """Two thirds of them are wrong, with exactly one mistake."""
    assert all(map(is_buildable, designs))
    assert Counter(len(mistakes_of(each)) for each in designs) == {1: 67, 0: 33}
    assert {*mistakes_of(each) for each in designs} == MISTAKES.keys()
    for axis, values in RIGHT_VALUES.items():
        assert {getattr(each, axis) for each in designs} >= values.keys()


def test_first_service_with_a_mistake_is_followed_by_its_right_twin(designs: list[Design]) -> None:
    twins = {
        number: twin for number, design in enumerate(designs[: 3 * len(MISTAKES) // 2]) if (twin := twin_of(design))
    }
    assert {*mistakes_of(designs[number]) for number in twins} == TWINS.keys()
    for number, twin in twins.items():
        assert designs[number // 3 * 3 + 2] == twin
        assert not mistakes_of(twin)


def test_generated_service_is_reproducible_from_its_seed_and_number(designs: list[Design]) -> None:
    """A design is reproducible, so a measurement can resume or check one service again."""
    assert design_of(0, 7) == designs[7] != design_of(1, 7)


def test_generated_buggy_service_becomes_correct_when_its_one_faulty_option_is_reset(designs: list[Design]) -> None:
    for design in designs:
        assert bool(true_causes(design)) == bool(mistakes_of(design))
        assert set(true_causes(design)) <= AnomalyCause.__members__.keys()
        for name in mistakes_of(design):
            axis, _ = MISTAKES[name]
            assert not mistakes_of(design._replace(**{axis: getattr(Design(), axis)}))


@pytest.mark.parametrize(
    ("values", "is_right"),
    [
        ({"commit": "auto"}, False),
        ({"commit": "auto", "client": "aiokafka"}, False),
        ({"commit": "auto", "client": "kafkajs"}, True),
        ({"commit": "auto", "client": "kafka-python"}, True),
        ({"commit": "auto", "client": "kafka-python", "batching": "buffer"}, False),
        ({"commit": "auto", "client": "kafka-python", "concurrency": "ordered"}, False),
        ({"repeats": "forbidden"}, False),
        ({"repeats": "forbidden", "state": "remembers"}, False),
        ({"repeats": "forbidden", "commit": "transaction"}, True),
        ({"repeats": "forbidden", "sink": "redis", "write": "upsert"}, True),
        ({"repeats": "forbidden", "sink": "redis", "state": "counter"}, False),
        ({"repeats": "forbidden", "sink": "redis", "state": "guarded-counter"}, True),
    ],
)
def test_whether_an_option_like_auto_commit_is_a_bug_depends_on_the_services_other_options(
    values: dict[str, Any], is_right: bool
) -> None:
    """Auto-commit depends on the client, and repeats depend on the write."""
    assert (not mistakes_of(Design(**values))) == is_right


@pytest.mark.parametrize(
    ("start", "exit_code", "causes", "outcome"),
    [
        ("earliest", 0, [], "passed"),
        ("earliest", 1, ["SKIPPED"], "accused"),
        ("earliest", 2, [], "no verdict"),
        ("latest", 0, [], "missed"),
        ("latest", 1, [], "no verdict"),
        ("latest", 1, ["SKIPPED"], "found"),
        ("latest", 1, ["SKIPPED", "RETRY"], "partly"),
        ("latest", 1, ["RETRY"], "misnamed"),
        ("latest", 1, ["SKIPPED", "UNKNOWN"], "found"),
    ],
)
def test_check_result_is_scored_by_comparing_its_exit_code_and_causes_with_the_known_bug(
    start: str, exit_code: int, causes: list[str], outcome: str
) -> None:
    """A finding counts only with a true cause, and a check without a verdict never counts."""
    assert outcome_of(Design(start=start), exit_code, causes) == outcome


@pytest.mark.parametrize(
    ("values", "fix", "objection"),
    [
        ({}, "set enable.idempotence=true", "advises a value in use"),
        ({"client": "aiokafka"}, "set enable_idempotence=True", ""),
        ({"client": "aiokafka"}, 'set enable_idempotence=True and acks="all"', "advises a value in use"),
        ({}, "commit only after the result is stored", "is done already"),
        ({"commit": "before"}, "commit only after the result is stored", ""),
        ({}, "try harder", "is not known to the judge"),
    ],
)
def test_fix_is_useless_if_the_service_follows_it_already(values: dict[str, Any], fix: str, objection: str) -> None:
    assert objection_to(fix, Design(**values)) == objection
