"""Planted bugs: found, named and taken out again."""

import inspect
import sys
from collections.abc import Callable
from types import ModuleType
from typing import Any

import pytest

from minikafka.core.config.values import BrokerConfig
from minikafka.core.quorum import election
from minikafka.core.replication.follower import PartitionFollower
from tests.trials.faults.all_kinds import KINDS
from tests.trials.mutations.all_mutations import MUTATIONS, mutated


def test_mutation_is_undone_when_its_context_exits() -> None:
    before = PartitionFollower.append_fetched_batches
    with mutated("follower-skips-batch"):
        assert PartitionFollower.append_fetched_batches is not before
    assert PartitionFollower.append_fetched_batches is before


def test_unknown_planted_bug_is_refused() -> None:
    """The message says where the known ones are listed."""
    with pytest.raises(ValueError, match=r"docs/maintainers/mutations\.md"), mutated("nope"):
        pass


@pytest.mark.wide
@pytest.mark.parametrize("mutation", MUTATIONS)
def test_planted_bug_has_valid_patch_targets_faults_and_configs(mutation: str) -> None:
    planted = MUTATIONS[mutation]
    BrokerConfig.parse(1, dict(planted.config))
    assert all(kind in KINDS for kind in planted.kinds)
    before = [getattr(owner, name) for owner, name, _ in planted.patches()]
    with mutated(mutation):
        during = [getattr(owner, name) for owner, name, _ in planted.patches()]
    after = [getattr(owner, name) for owner, name, _ in planted.patches()]
    assert all(now is not then for now, then in zip(during, before, strict=True))
    assert all(now is then for now, then in zip(after, before, strict=True))


@pytest.mark.wide
@pytest.mark.parametrize("mutation", MUTATIONS)
def test_no_module_can_call_the_function_that_a_planted_bug_replaces(mutation: str) -> None:
    """Otherwise a rule could use the correct function to find a bug that an edit would hide from it."""
    patches = MUTATIONS[mutation].patches()
    originals = {id(getattr(owner, name)) for owner, name, _ in patches if inspect.isfunction(getattr(owner, name))}
    with mutated(mutation):
        holders = [
            f"{module_name}.{name}"
            for module_name, module in tuple(sys.modules.items())
            if module_name.startswith("minikafka.") and ".mutations." not in module_name
            for name, value in vars(module).items()
            if id(value) in originals
        ]
    assert holders == []


def test_module_imported_during_a_run_loses_the_planted_bug_afterwards(monkeypatch: pytest.MonkeyPatch) -> None:
    original = election.is_candidate_log_up_to_date
    late = ModuleType("minikafka.late")
    with mutated("M82"):
        vars(late).update(is_candidate_log_up_to_date=election.is_candidate_log_up_to_date)
        monkeypatch.setitem(sys.modules, late.__name__, late)
        assert late.is_candidate_log_up_to_date is not original
    assert late.is_candidate_log_up_to_date is original


def _arguments(function: Callable[..., Any]) -> tuple[list[object], dict[str, object]]:
    """Return all that a function takes: by position what may be, the rest by name."""
    by_position, by_name = [], {}
    for parameter in inspect.signature(function).parameters.values():
        if parameter.kind in (parameter.POSITIONAL_ONLY, parameter.POSITIONAL_OR_KEYWORD):
            by_position.append(object())
        elif parameter.kind is parameter.KEYWORD_ONLY:
            by_name[parameter.name] = object()
    return by_position, by_name


@pytest.mark.wide
@pytest.mark.parametrize("mutation", MUTATIONS)
def test_planted_bug_accepts_the_arguments_of_the_function_it_replaces(mutation: str) -> None:
    """A bug that is called wrongly is another bug: the brokers then do not work at all."""
    for owner, name, replacement in MUTATIONS[mutation].patches():
        original = getattr(owner, name)
        if inspect.isfunction(original) and inspect.isfunction(replacement):
            by_position, by_name = _arguments(original)
            inspect.signature(replacement).bind(*by_position, **by_name)
