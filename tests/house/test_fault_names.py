"""Experiments explain a fault by the `Effect` that it declares, never by its name or its class.

Otherwise a new fault works in a file, but its pauses have no cause.
"""

import ast
from collections.abc import Iterator
from pathlib import Path

import pytest

from minikafka.bench.fault_kinds import FAULT_KINDS
from tests.house.tree import ROOT, modules, parsed, plant

CLASSES = {kind.__name__ for kind in FAULT_KINDS.values()}
NAME_HOLDERS = {"do", "name", "fault_name", "repair", "repair_action_for_fault"}
CARRY_FAULTS_OUT = {"admin_requests.py", "clusters.py"}
"""These turn some faults into admin requests or calls, so they need their classes."""


def _words(node: ast.AST) -> Iterator[str]:
    for part in ast.walk(node):
        yield getattr(part, "id", "") or getattr(part, "attr", "")


def _reads_name_of_fault(node: ast.AST) -> bool:
    """Return True for a comparison with a name or a list of names, and for a lookup by `do`."""
    if isinstance(node, ast.Compare):
        sides = [node.left, *node.comparators]
        texts = {part.value for side in sides for part in ast.walk(side) if isinstance(part, ast.Constant)}
        has_names = bool(texts & FAULT_KINDS.keys()) and bool(NAME_HOLDERS & set(_words(node)))
        in_list = getattr(node.left, "attr", "") == "do" and ast.unparse(node.comparators[0]) != "FAULT_KINDS"
        return has_names or (in_list and isinstance(node.ops[0], ast.In | ast.NotIn))
    if isinstance(node, ast.Subscript):
        return getattr(node.slice, "attr", "") == "do"
    return isinstance(node, ast.Match) and getattr(node.subject, "attr", "") == "do"


def faults_known_by_name(root: Path) -> list[str]:
    """Return the lines in which a run or a report treats one kind of fault specially."""
    return [
        f"{path.relative_to(root)}:{node.lineno}: read the fault's effect instead"
        for path in modules(root, "minikafka/bench/run", "minikafka/bench/report", "minikafka/bench/clients")
        for node in ast.walk(parsed(path))
        if _reads_name_of_fault(node)
        or (isinstance(node, ast.alias) and node.name in CLASSES and path.name not in CARRY_FAULTS_OUT)
    ]


def test_runs_and_reports_know_no_fault_by_its_name_or_class() -> None:
    assert faults_known_by_name(ROOT) == []


@pytest.mark.parametrize(
    ("text", "count"),
    [
        ('span.do == "crash"', 1),
        ('fault.name in ("pause", "resume")', 1),
        ("span.do in OUTAGES", 1),
        ("TEXTS[span.do]", 1),
        ("from minikafka.faults import Fault, SetLink", 1),
        ('step.do == "wait" or step.do in FAULT_KINDS or reason == "pause"', 0),
    ],
)
def test_use_of_a_name_or_class_of_a_fault_is_reported(text: str, count: int, tmp_path: Path) -> None:
    assert len(faults_known_by_name(plant(tmp_path, "minikafka/bench/run/a.py", text))) == count
