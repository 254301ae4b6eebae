"""The simulator's rules do not ask a broker for a decision that they check.

They may read a broker's state and decode its formats. Each function of a broker that they use is
listed here, so that a new one gets a review: if a bug in it could mislead the broker and the rule
in the same way, compute the value in `minikafka/sim/model/definitions.py` instead.
"""

import ast
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.house.tree import ROOT, modules, parsed, plant

CHECKED = ("minikafka/core", "minikafka/broker")
CHECKING = ("minikafka/sim/rules", "minikafka/sim/model", "tests/trials/rules")

READS_STATE = """
    all_batches all_offsets batches batches_from classic_group classic_groups committed_batches committed_offsets_of
    earliest has_fetched_from_leader has_leader holes input_topic_names last_timestamp_ms latest_offset
    lock_holder_and_deadline monotonic_ms read read_election_state result sessions shares size_bytes topic_by_id
    uncommitted_write_count voter_set wall_ms
"""
DECODES_FORMAT = """
    assign_offset_and_epoch decode_marker decode_record decode_records decode_share_record decode_transaction
    delete_horizon_ms field_or_default group_partitions_by_topic is_control is_internal_topic is_partition_log_file
    is_placeholder is_transactional java_hash missing_records_marker_name owning_topic_id read_legacy_count
    read_legacy_string read_uvarint skip_tagged_fields snapshot_payloads split_batches voter_sets wire_name
"""
REPLAYS_METADATA = """
    apply broker_config comparing_replica delta_from_empty empty first_rules get_int has_compact_policy
    has_delete_policy is_elr_enabled rules topic_config
"""
ONLY_FOR_CHECKS = "check_epochs_match_batches"
REVIEWED = {*READS_STATE.split(), *DECODES_FORMAT.split(), *REPLAYS_METADATA.split(), *ONLY_FOR_CHECKS.split()}


def _members(root: Path, folders: tuple[str, ...]) -> Iterator[ast.stmt]:
    """Yield the statements in the bodies of all classes."""
    for path in modules(root, *folders):
        for node in ast.walk(parsed(path)):
            if isinstance(node, ast.ClassDef):
                yield from node.body


def _method_names(root: Path, folders: tuple[str, ...]) -> set[str]:
    return {member.name for member in _members(root, folders) if isinstance(member, ast.FunctionDef)}


def _field_names(root: Path) -> set[str]:
    members = _members(root, CHECKED + CHECKING)
    return {ast.unparse(member.target) for member in members if isinstance(member, ast.AnnAssign)}


def broker_functions_in_rules(root: Path) -> dict[str, str]:
    """Return the functions, methods and properties of brokers that the rules use, each with a place.

    Without types, an attribute counts by its name. A name that is also a field counts only if it is called.
    """
    functions = {
        node.name for path in modules(root, *CHECKED) for node in parsed(path).body if isinstance(node, ast.FunctionDef)
    }
    methods = _method_names(root, CHECKED) - _method_names(root, CHECKING) - {*dir(dict), *dir(list), *dir(str)}
    properties = methods - _field_names(root)
    used: dict[str, str] = {}
    for path in modules(root, *CHECKING):
        for node in ast.walk(parsed(path)):
            match node:
                case ast.ImportFrom(module=str(module)) if module.replace(".", "/").startswith(CHECKED):
                    names = [alias.name for alias in node.names if alias.name in functions]
                case ast.Call(func=ast.Attribute(attr=name)) if name in methods:
                    names = [name]
                case ast.Attribute(attr=name) if name in properties:
                    names = [name]
                case _:
                    continue
            used.update(dict.fromkeys(names, f"{path.relative_to(root)}:{node.lineno}"))
    return used


def test_rules_use_exactly_the_reviewed_functions_of_brokers() -> None:
    used = broker_functions_in_rules(ROOT)
    assert {name: place for name, place in used.items() if name not in REVIEWED} == {}
    assert sorted(REVIEWED - used.keys()) == []


@pytest.mark.parametrize(
    ("rule", "name"),
    [
        ("from minikafka.core.quorum import majority", "majority"),
        ("late = now > leader.deadline()", "deadline"),
        ("late = leader.is_late", "is_late"),
    ],
)
def test_rule_that_asks_a_broker_is_found(tmp_path: Path, rule: str, name: str) -> None:
    broker = "def majority(): ...\nclass Leader:\n  def deadline(self): ...\n  @property\n  def is_late(self): ..."
    plant(tmp_path, "minikafka/core/quorum.py", broker)
    plant(tmp_path, "minikafka/sim/rules/quorum_rules.py", rule)
    assert list(broker_functions_in_rules(tmp_path)) == [name]
