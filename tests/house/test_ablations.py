"""Every rule has a test that fails without the rule."""

import re
from pathlib import Path

import pytest

from minikafka.sim.rules.invariants import REGISTERED
from tests.ablations.rules import ABLATIONS, EXPLORED, FOLDERS, rule_id, stated_rules
from tests.house.tree import ROOT, functions, modules, parsed, plant
from tests.support.rules_off import BY_BUG, BY_TEST, rules_shown
from tests.trials.mutations.all_mutations import MUTATIONS

INVARIANT = re.compile(r"^\| ([A-Z]\d+) \|", re.MULTILINE)


def rules_without_ablation(root: Path) -> list[str]:
    """Return the rules without an id or an ablation, repeated ids, and ablations without a rule."""
    complaints, seen = [], set()
    for name, rules in stated_rules(root).items():
        for rule in rules:
            found = rule_id(rule)
            if found is None:
                complaints.append(f"{name}: no id before {rule!r}")
            elif found in seen or found in MUTATIONS:
                complaints.append(f"{name}: {found} is the id of something else, too")
            elif found not in ABLATIONS:
                complaints.append(f"{name}: no ablation of {found}")
            seen.add(found)
    return complaints + [f"no module states {each}" for each in ABLATIONS if each not in seen]


def violated_invariants(root: Path) -> set[str]:
    """Return the invariants that a test violates, according to its name, or that a planted bug violates."""
    named = {
        *rules_shown(function.name)
        for path in modules(root, "tests/unit/sim", "tests/unit/trials")
        for function in functions(parsed(path))
        if function.name.startswith("test_")
    }
    return named.union(BY_TEST, BY_BUG)


def documented_invariants(root: Path) -> set[str]:
    """Return the invariants that have a row in docs/maintainers/invariants.md."""
    return set(INVARIANT.findall((root / "docs" / "maintainers" / "invariants.md").read_text("utf-8")))


def invariants_not_shown(root: Path) -> list[str]:
    """Return the invariants that no test violates, and those that the document lacks."""
    shown = violated_invariants(root)
    listed = documented_invariants(root)
    complaints = [f"{rule}: shown by nothing" for rule in sorted(listed - shown)]
    return complaints + [f"{rule}: not listed" for rule in sorted(shown - listed)]


def test_every_invariant_has_a_test_that_violates_it() -> None:
    assert all((ROOT / path).exists() for path in BY_TEST.values())
    assert invariants_not_shown(ROOT) == []


def test_every_registered_invariant_is_documented() -> None:
    import minikafka.sim.simulation  # noqa: F401 - registers them all

    registered = {name for checks in REGISTERED.values() for name, _ in checks}
    assert sorted(registered - documented_invariants(ROOT)) == []
    assert all(rule in MUTATIONS[bug].caught_by for rule, bug in BY_BUG.items())


@pytest.mark.parametrize(
    ("row", "test", "complaint"),
    [
        ("| R1 | holds |", "test_x_is_reported_as_violation_r1", None),
        ("| R1 | holds |", "test_x", "R1: shown by nothing"),
        ("", "test_x_is_reported_as_violation_r1_in_time", "R1: not listed"),
    ],
)
def test_invariant_without_a_violating_test_is_reported(
    row: str, test: str, complaint: str | None, tmp_path: Path
) -> None:
    plant(tmp_path, "docs/maintainers/invariants.md", f"{row}\n")
    plant(tmp_path, "tests/unit/sim/test_a.py", f"def {test}(): pass\n")
    found = [each for each in invariants_not_shown(tmp_path) if each.startswith("R1")]
    assert found == ([complaint] if complaint else [])


def test_every_documented_safety_rule_has_a_code_mutation_that_disables_it() -> None:
    assert rules_without_ablation(ROOT) == []


def test_every_code_mutation_listed_for_a_safety_rule_exists() -> None:
    used = [*found for found in ABLATIONS.values()]
    assert all(ABLATIONS.values())
    assert [name for name in (*used, *EXPLORED) if name not in MUTATIONS] == []


def test_every_protocol_package_documents_its_safety_rules() -> None:
    """The checks above read the right folders."""
    stated = stated_rules(ROOT)
    assert all(any(name.startswith(f"{folder}/") for name in stated) for folder in FOLDERS)


@pytest.mark.parametrize(
    ("text", "rules"),
    [
        ("One.\n\nRules of this file\n    A is b.\n", ["A is b."]),
        ("One.\n\nRules of this file\n    A is\n    b (KIP-1). c: d.\n", ["A is b (KIP-1).", "c: d."]),
        ("One.\n\nRules of this file\n    A.\n\nMore\n    B.\n", ["A."]),
        ("One.\n", []),
    ],
)
def test_docstring_rules_are_parsed_one_per_sentence(text: str, rules: list[str], tmp_path: Path) -> None:
    plant(tmp_path, "minikafka/core/log/a.py", f'"""{text}"""\n')
    assert stated_rules(tmp_path) == ({"core/log/a.py": rules} if rules else {})


@pytest.mark.parametrize(
    ("rules", "complaint"),
    [
        ("leader-in-isr: B is c.", None),
        ("B is c.", "core/log/a.py: no id before 'B is c.'"),
        ("leader-in-isr: B is c. D is e.", "core/log/a.py: no id before 'D is e.'"),
        ("b-is-c: B is c.", "core/log/a.py: no ablation of b-is-c"),
        (
            "leader-in-isr: B is c.\n    leader-in-isr: D is e.",
            "core/log/a.py: leader-in-isr is the id of something else, too",
        ),
        ("second-vote: B is c.", "core/log/a.py: second-vote is the id of something else, too"),
    ],
)
def test_protocol_rule_without_an_id_or_a_planted_bug_is_reported(
    rules: str, complaint: str | None, tmp_path: Path
) -> None:
    plant(tmp_path, "minikafka/core/log/a.py", f'"""A.\n\nRules of this file\n    {rules}\n"""\n')
    found = [each for each in rules_without_ablation(tmp_path) if each.startswith("core/log/a.py")]
    assert found == ([complaint] if complaint else [])


def test_code_mutation_for_a_safety_rule_that_no_docstring_states_is_reported(tmp_path: Path) -> None:
    plant(tmp_path, "minikafka/core/log/a.py", '"""A.\n\nRules of this file\n    leader-in-isr: B.\n"""\n')
    assert rules_without_ablation(tmp_path) == [
        f"no module states {each}" for each in ABLATIONS if each != "leader-in-isr"
    ]
