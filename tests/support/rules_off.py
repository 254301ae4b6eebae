"""Disables single invariants, to show that a test of an invariant fails without it."""

import re
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any
from unittest.mock import patch

from minikafka.sim.rules import convergence
from minikafka.sim.rules.invariants import REGISTERED
from minikafka.sim.rules.wire_order import ResponseOrderChecker
from minikafka.sim.simulation import Simulation
from tests.trials.rules import final_checks

__all__ = ["BY_BUG", "BY_TEST", "rule_off", "rules_shown"]

BY_BUG = {
    "A1": "deleted-records-return",
    "A2": "transaction-times-out-early",
    "A3": "offset-after-the-time",
    "K13": "M88",
    "L5": "lost-fsync",
    "L10": "share-lock-for-ever",
    "L11": "upkeep-once",
    "L12": "damage-stays",
    "S6": "damage-cut",
    "S7": "backup-deleted",
    "S8": "truncation-destroys",
    "S9": "backup-leads",
    "R22": "log-start-returns",
    "G15": "share-release-uncounted",
    "G16": "subscription-overlooked",
    "L6": "transaction-owed-forgotten",
}
"""Rules that are shown by a planted bug alone: they are part of a whole trial."""

BY_TEST = {"D1": "tests/simulation/sim/test_determinism.py", "D2": "tests/unit/sim/engine/test_plugs.py"}
"""Rules that are shown by tests of the simulator; nothing registers them."""

_CLAIM = re.compile(r"_reported_as_violations?_(.+)$")
_NAME = re.compile(r"(?<![a-z0-9])[cdgklprstw]\d+(?![a-z0-9])")


def rules_shown(test: str) -> list[str]:
    """Return the rules in the name of a test, which claims to violate them.

    >>> rules_shown("test_watermark_that_falls_is_reported_as_violations_r7_and_c4_in_time")
    ['R7', 'C4']
    """
    claim = _CLAIM.search(test)
    if claim is None:
        return []
    return [name.upper() for name in _NAME.findall(claim.group(1).replace("_", " "))]


@contextmanager
def rule_off(rule: str) -> Iterator[None]:
    """Run a block without the check of one rule."""
    before = {hook: list(checks) for hook, checks in REGISTERED.items()}
    for checks in REGISTERED.values():
        checks[:] = [each for each in checks if each[0] != rule]
    undo = [patch.object(owner, name, other) for owner, name, other in _patches(rule)]
    for each in undo:
        each.start()
    try:
        yield
    finally:
        for each in undo:
            each.stop()
        for hook, checks in before.items():
            REGISTERED[hook][:] = checks


def _patches(rule: str) -> list[tuple[Any, str, Any]]:
    if rule == "L9":
        return [(final_checks, "STEPS_PER_S_MAX", 1_000_000)]
    if rule == "R20":
        return [(final_checks, "_check_committed_records_exist", lambda expected: None)]
    if rule == "R21":
        return [
            (final_checks, "_log_bytes_from", lambda log, start: b""),
            (final_checks, "_leader_epochs_from", lambda log, start: []),
            (final_checks, "_producer_states_from", lambda log, start: {}),
        ]
    if rule == "D3":
        return [(Simulation, "violated", _passing_over(Simulation.violated, rule))]
    if rule == "W1":
        return [(ResponseOrderChecker, "__init__", _deaf(ResponseOrderChecker.__init__))]
    looks = (
        ("_check_controller_stable", "_check_brokers_active", "_check_partition_recovered")
        if rule.startswith("L")
        else ()
    )
    return [(convergence, name, _but(getattr(convergence, name), rule)) for name in looks]


def _but(look: Callable[..., Any], rule: str) -> Callable[..., Any]:
    """Return the check of a cluster without the violations of one rule."""

    def looked(*arguments: Any) -> Any:
        found = look(*arguments)
        return None if found is not None and found[0] == rule else found

    return looked


def _passing_over(real: Callable[..., None], rule: str) -> Callable[..., None]:
    def violated(self: Simulation, name: str, text: str) -> None:
        if name != rule:
            real(self, name, text)

    return violated


def _deaf(real: Callable[..., None]) -> Callable[..., None]:
    def init(self: ResponseOrderChecker, on_violation: object, *more: Any, **named: Any) -> None:
        real(self, lambda name, text: None, *more, **named)

    return init
