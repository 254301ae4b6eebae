"""Three seeds of the walk through the console. `make walk` runs new ones."""

from typing import Any

import pytest

from tests.browser.walk.plans import draw_plan
from tests.browser.walk.runs import walk

pytestmark = pytest.mark.browser

SEEDS = (0, 3, 78)


@pytest.mark.parametrize("seed", SEEDS)
def test_console_agrees_with_the_api_and_the_account_after_each_step(chromium: Any, seed: int) -> None:
    walk(chromium, seed)


def features_of(seed: int) -> set[str]:
    """Return the kinds of step that take effect, the outcomes of dialogs, a fault of a controller, and the two worst double clicks."""
    plan = draw_plan(seed)
    done = [each for step in plan for each in (step, step.meanwhile) if each and each.outcome == "done"]
    double_clicks = {f"{step.kind} twice" for step in done if step.clicks == 2 and step.kind in ("send", "resume")}
    controllers = {"controller" for step in done if step.arguments.get("broker") in step.account.controllers}
    return {step.kind for step in done} | controllers | {step.outcome for step in plan} | double_clicks


def test_seeds_of_the_gate_contain_every_kind_of_step() -> None:
    """A change of the plans gives each seed other steps. If this test then fails, choose other seeds."""
    assert set().union(*map(features_of, SEEDS)) == set().union(*map(features_of, range(100)))
