"""A test gets the same cluster in every run, and `--kafka-seed` gives it another."""

import re

import pytest

pytestmark = [pytest.mark.realtime, pytest.mark.long]

TESTS = """
import pytest

def show(name, kafka):
    placement = [state.replicas for state in kafka.overview().topics["orders"].partitions]
    assert False, f"placement of {name}: {placement}."

pytestmark = pytest.mark.kafka(topics={"orders": 12})

@pytest.mark.xdist_group("one")
@pytest.mark.parametrize("number", [1, 2])
def test_own(kafka, number):
    show(f"own{number}", kafka)

@pytest.mark.parametrize("number", [1, 2])
def test_shared(kafka_session, number):
    show(f"shared{number}", kafka_session)

@pytest.mark.asyncio
async def test_async(async_kafka):
    show("async", async_kafka)

@pytest.mark.kafka(seed=5)
def test_explicit(kafka):
    show("explicit", kafka)
"""


@pytest.fixture
def run(pytester):
    """Return a function that runs pytest, and returns the placement and the seed of each test."""
    pytester.makepyfile(**{"suite/test_shop": TESTS})

    def run(*arguments):
        output = pytester.runpytest_subprocess("--tb=short", "-rN", *arguments).stdout.str()
        reports = re.findall(
            r"AssertionError: placement of (\w+): (.*?)\..*?^seed: (\d+)$", output, re.DOTALL | re.MULTILINE
        )
        return {name: (placement, seed) for name, placement, seed in reports}

    return run


@pytest.mark.costly
def test_placement_depends_on_neither_order_nor_directory_nor_worker(run, monkeypatch):
    usual = run("suite/test_shop.py")
    assert len({placement for placement, _ in usual.values()}) == 6
    assert run("-n", "2", "--dist", "loadgroup") == usual
    monkeypatch.chdir("suite")
    assert run("-k", "2") == {name: usual[name] for name in ("own2", "shared2")}


@pytest.mark.costly
def test_seed_of_a_report_repeats_the_placement_and_an_explicit_seed_wins(run):
    drawn, drawn_again = run("--kafka-seed", "random"), run("--kafka-seed", "random")
    assert drawn["own1"][1] != drawn_again["own1"][1]
    assert drawn["explicit"] == drawn_again["explicit"]
    assert drawn["explicit"][1] == "5"
    for name in ("own1", "shared2"):
        assert run("--kafka-seed", drawn[name][1])[name] == drawn[name]


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        (["--kafka-seed=any"], "*must be a whole number or 'random', not 'any'"),
        (["--kafka-seed=1", "--kafka-bootstrap=127.0.0.1:9092"], "*--kafka-seed has no effect*"),
    ],
)
def test_seed_without_effect_is_a_usage_error(pytester, arguments, message):
    pytester.runpytest_subprocess(*arguments).stderr.fnmatch_lines([message])
