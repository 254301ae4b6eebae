"""Which fault a run has."""

from __future__ import annotations

from minikafka.check.application_run import Habits
from minikafka.check.baseline import Baseline
from minikafka.check.check_options import FAULTS, CheckOptions
from minikafka.check.input_records import input_of
from minikafka.check.process.run_plan import FaultChoice, ProgramFault
from minikafka.check.results import LOGS, RECEIVER


def choice(*places: str, commits: int = 9, fault: tuple[str, ...] = ()) -> FaultChoice:
    """Return the faults for a member of a group with results in these places."""
    options = CheckOptions(program=("worker",), fault=fault)
    baseline = Baseline(
        ["orders"], list(places), habits=Habits(groups=["shop"], commits=commits)
    )
    return FaultChoice(options, input_of(options, [], {"orders": 1}), baseline, is_single=False)


def test_default_seeds_have_all_faults() -> None:
    """A kill comes before and after each kind of step."""
    faults = choice("invoices", RECEIVER)
    plans = [faults.fault_of(seed) for seed in CheckOptions(program=("worker",)).seeds]
    assert {plan.name for plan in plans} == FAULTS.keys()
    assert {plan[1:] for plan in plans if plan.name == "kill"} == {
        (step, after) for step in ("fetch", "result", "commit") for after in (False, True)
    }


def test_fault_fits_the_program() -> None:
    """Without output topics no produce request can fail, and without commits none can come."""
    faults = choice(LOGS["stdout"], commits=0)
    assert FAULTS.keys() - {plan.name for plan in faults.plans} == {
        "lose-response",
        "refuse",
        "power-loss",
        "http-503",
    }
    assert {plan.step for plan in faults.plans} == {"", "fetch", "result"}
    assert "did not commit" in faults.left_out["a kill after a commit"]


def test_bad_input_must_be_survived_only_on_request() -> None:
    """Otherwise it gives a remark."""
    assert choice("invoices").must_survive(ProgramFault("kill"))
    for name in ("bad-record", "abort-input"):
        assert not choice("invoices").must_survive(ProgramFault(name))
        assert choice("invoices", fault=(name,)).must_survive(ProgramFault(name))
