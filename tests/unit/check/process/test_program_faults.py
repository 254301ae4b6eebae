"""Which fault a run has, and when it comes."""

from __future__ import annotations

from minikafka.check.input_records import record_names
from minikafka.check.process.program_faults import (
    FaultPlan,
    FaultTrigger,
    ProgramFault,
    planned_fault,
)
from minikafka.check.process.program_steps import ProgramSteps

STEPS = {"received": 9, "sent": 9, "committed": 9}


def test_seven_seeds_have_all_faults() -> None:
    """So a check of few runs meets each of them."""
    plans = [planned_fault(seed, STEPS, ["invoices"]) for seed in range(7)]
    assert {plan.fault for plan in plans} == set(ProgramFault)
    assert {plan.step for plan in plans} == STEPS.keys()


def test_fault_fits_the_program() -> None:
    """Without output topics no produce request can fail, and without commits none can come."""
    plans = [planned_fault(seed, {"received": 9, "sent": 9}, []) for seed in range(6)]
    of_results = {ProgramFault.LOSE_RESPONSE, ProgramFault.REFUSE}
    assert {plan.fault for plan in plans} == set(ProgramFault) - of_results
    assert {plan.step for plan in plans} == {"received", "sent"}


def test_fault_comes_once_after_its_step() -> None:
    """Before the program can react to that step."""
    steps = ProgramSteps(lambda: 0.0, record_names([]), (), lambda _: None, prints=False)
    seen: list[int] = []
    plan = FaultPlan(ProgramFault.KILL, "sent", 2, "")
    trigger = FaultTrigger(steps, plan, lambda: seen.append(len(steps.steps)))
    for kind in ("sent", "committed", "sent", "sent"):
        assert trigger.awaits("sent") == (not seen)
        steps.add(kind)
        steps.publish()
    assert seen == [3]


def test_fault_can_come_before_all_steps() -> None:
    """The first result can be the one that is refused."""
    steps = ProgramSteps(lambda: 0.0, record_names([]), (), lambda _: None, prints=False)
    seen: list[bool] = []
    plan = FaultPlan(ProgramFault.REFUSE, "sent", 0, "invoices")
    FaultTrigger(steps, plan, lambda: seen.append(True))
    assert seen == [True]
