"""A wrong call in a scenario is an error: a fault that does not happen would let every test pass."""

from typing import Any

import pytest

from minikafka import sim
from minikafka.sim import Simulation


async def scenario(_: Simulation) -> None:
    """Do nothing."""


WRONG: dict[str, str] = {
    "s.broker(9)": "there is no broker 9: the brokers are 1",
    "s.broker('b1')": "broker must be a whole number, not 'b1'",
    "s.broker(1).crash('hard')": "mode must be 'kill' or 'power', not 'hard'",
    "s.broker(1).replace_disk()": "b1 is up: crash it first",
    "s.broker(1).pause('3')": "seconds must be a number, not '3'",
    "s.host('app').pause('3')": "seconds must be a number, not '3'",
    "s.host('app').busy('3')": "seconds must be a number, not '3'",
    "s.host('app').start(scenario(s))": "boot must be an `async def` function",
    "s.broker(1).disk.fail_next('write')": "operation must be one of 'append', 'read', 'fsync'",
    "s.broker(1).disk.fail_next('read', 'EIO')": "code must be a number such as errno.EIO",
    "s.broker(1).disk.rot('x', 0, 0)": "the file 'x' has 0 bytes, and none at 0",
    "s.network.partition([1.0], [2])": "a host must be a broker id or a name such as 'shop', not 1.0",
    "s.network.refuse(7)": "there is no broker 7",
    "s.network.set_link('b1', 'b1', latency='3')": "latency must be a number, not '3'",
    "s.network.set_link('b1', 'b1', loss=1)": "loss must be less than 1, not 1: use partition",
    "s.check(scenario)": "scenario must be a plain function, not `async def`",
    "s.at(4, s.calm())": "function must be a function, not None: write s.at(4, s.calm)",
    "s.chaos('kill')": "chaos takes functions, as in s.chaos(sim.kill) or ",
    "s.chaos(sim.ALL_KINDS)": "not a tuple",
    "s.chaos(sim.kill, every=3)": "every must be two numbers such as (1, 6), not 3",
}


@pytest.mark.long
@pytest.mark.filterwarnings("ignore:coroutine")
def test_invalid_scenario_calls_raise_helpful_errors() -> None:
    found: dict[str, str] = {}

    async def try_all(s: Simulation) -> None:
        for call in WRONG:
            try:
                eval(call, {"s": s, "sim": sim, "scenario": scenario})
            except (TypeError, ValueError, RuntimeError) as error:
                found[call] = str(error)

    assert sim.run(try_all, seed=1, brokers=1).error is None
    for call, message in WRONG.items():
        assert message in found.get(call, "no error"), call


@pytest.mark.parametrize(
    ("seeds", "message"),
    [
        (0, "seeds must be at least one, not 0"),
        ([], r"seeds must be at least one, not \[\]"),
        ("5", "seeds must be a number or a list of numbers, not '5'"),
        (scenario, r"needs parentheses: write @sim.test\(\)"),
    ],
)
def test_sim_test_rejects_empty_or_invalid_seeds(seeds: Any, message: str) -> None:
    """It would pass without a run."""
    with pytest.raises((TypeError, ValueError), match=message):
        sim.test(seeds)


@pytest.mark.long
def test_invalid_scenario_topics_and_run_count_are_rejected() -> None:
    for wrong in (lambda _: None, None):
        error = sim.run(wrong, seed=1, brokers=1).error  # type: ignore[arg-type]
        assert "the scenario must be an `async def` function, not " in str(error)
    with pytest.raises(TypeError, match=r"topics must be a dict such as {'orders': 3}, not "):
        sim.run(scenario, seed=1, topics=["orders"])  # type: ignore[arg-type]
    with pytest.raises(ValueError, match="runs must be at least 1, not 0"):
        sim.check_application(scenario, runs=0)  # type: ignore[arg-type]
