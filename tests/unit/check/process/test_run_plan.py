"""Which fault a run has."""

from __future__ import annotations

from typing import Any

import pytest

from minikafka.check.application_run import KafkaUsage
from minikafka.check.baseline import Baseline
from minikafka.check.check_options import FAULTS, CheckOptions
from minikafka.check.input_records import input_of
from minikafka.check.process.program_faults import script_of
from minikafka.check.process.run_plan import FaultChoice, ProgramFault
from minikafka.check.process.sqlite_sink import SQLITE
from minikafka.check.results import COMMAND, LOGS, RECEIVER

SERVER = "the server at db:5432"
STORE_FAULTS = {"slow-result", "store-down", "store-cut"}


def choice(
    *places: str, fault: tuple[str, ...] = (), env: tuple[str, ...] = (), **usage: Any
) -> FaultChoice:
    """Return the faults for a member of a group with results in these places."""
    options = CheckOptions(program=("worker",), fault=fault, env=env)
    known = KafkaUsage(**{"groups": ["shop"], "commits": 9, **usage})
    baseline = Baseline(["orders"], list(places), usage=known)
    return FaultChoice(options, input_of(options, [], {"orders": 1}), baseline, is_single=False)


def names(faults: FaultChoice) -> set[str]:
    """Return the names of the planned faults."""
    return {plan.name for plan in faults.plans}


def test_default_seeds_have_all_faults() -> None:
    """A kill comes before and after each kind of step, and each fault has a script."""
    faults = choice("invoices", RECEIVER, keeps_files=True, changelogs=["totals"])
    plans = [faults.fault_of(seed) for seed in CheckOptions(program=("worker",)).seeds]
    assert {plan.name for plan in plans} == FAULTS.keys()
    assert {plan[1:3] for plan in plans if plan.name == "kill"} == {
        (step, after) for step in ("fetch", "result", "commit") for after in (False, True)
    }
    assert len({script_of(plan) for plan in plans}) == 18
    assert not faults.left_out


def test_fault_fits_the_program() -> None:
    """Without output topics no produce request can fail, and without commits none can come."""
    faults = choice(LOGS["stdout"], commits=0)
    assert FAULTS.keys() - names(faults) == STORE_FAULTS | {
        "lose-response",
        "refuse",
        "power",
        "http-503",
        "refuse-commit",
        "lost-disk",
    }
    assert {plan.step for plan in faults.plans} == {"", "fetch", "result"}
    assert "did not commit" in faults.left_out["a kill after a commit"]


def test_seeds_take_the_sinks_in_turn() -> None:
    """A topic that the program reads back is a sink, too."""
    faults = choice("paid", "failed", fault=("refuse",), written=["retry"], fetched=["retry"])
    plans = [faults.fault_of(seed) for seed in range(4)]
    assert [(plan.sink and plan.sink.name, plan.turn) for plan in plans] == [
        ("paid", 0),
        ("failed", 0),
        ("retry", 0),
        ("paid", 1),
    ]


def test_store_that_the_check_controls_gets_its_faults() -> None:
    """The lock of SQLite cannot lose a response."""
    relayed = choice(COMMAND, stores=[SERVER], env=("URL={via:db:5432}",))
    assert names(relayed) >= STORE_FAULTS
    assert list(relayed.left_out) == ["a kill after a result"]
    assert names(choice(COMMAND, stores=[SQLITE])) & STORE_FAULTS == {
        "store-down",
        "slow-result",
    }


@pytest.mark.parametrize(
    ("place", "given", "reason"),
    [
        (COMMAND, {}, "give the program {via:HOST:PORT}"),
        (COMMAND, {"env": ("URL=postgresql://app@db/shop",)}, "app@{via:db:5432}/shop"),
        (COMMAND, {"env": ("URL={via:db:5432}",)}, "sent nothing through {via:db:5432}"),
        ("invoices", {"servers": ["10.0.0.1:6379"]}, "also uses 10.0.0.1:6379"),
        (RECEIVER, {"servers": ["10.0.0.1:6379"]}, "also uses 10.0.0.1:6379"),
    ],
)
def test_store_that_the_check_cannot_control_is_named(
    place: str, given: dict[str, Any], reason: str
) -> None:
    """The verdict says so under "Not covered", with the option that helps."""
    assert any(reason in why for why in choice(place, **given).left_out.values())


def test_disk_is_lost_only_if_the_program_can_restore_it() -> None:
    """A lost disk needs a changelog or `--fault`, and files that may be results are kept."""
    restorable: dict[str, Any] = {"keeps_files": True, "changelogs": ["totals"]}
    assert "lost-disk" in names(choice("invoices", **restorable))
    assert "lost-disk" not in names(choice(COMMAND, **restorable))
    assert "--fault lost-disk" in choice("invoices", keeps_files=True).left_out["a lost disk"]
    assert names(choice("invoices", keeps_files=True, fault=("lost-disk",))) == {"lost-disk"}


def test_bad_input_must_be_survived_only_on_request() -> None:
    """Otherwise it gives a remark."""
    assert choice("invoices").must_survive(ProgramFault("kill"))
    for name in ("bad-record", "abort-input"):
        assert not choice("invoices").must_survive(ProgramFault(name))
        assert choice("invoices", fault=(name,)).must_survive(ProgramFault(name))


def test_slow_result_needs_a_topic_whose_partitions_the_check_chooses() -> None:
    """Only a write to another broker can pass the slow one."""
    assert "slow-result" in names(choice("invoices"))
    assert "slow-result" not in names(choice("invoices", created={"invoices": {}}))
    assert "slow-result" not in names(choice("invoices", fetched=["invoices"]))
