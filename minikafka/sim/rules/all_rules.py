"""The modules of rules. Importing this module registers all their checks."""

from minikafka.sim.rules import (
    answer_rules,
    compaction_rules,
    consumer_group_rules,
    controller_answer_rules,
    controller_rules,
    damage_rules,
    fetch_rules,
    group_rules,
    log_rules,
    metadata_rules,
    offset_rules,
    producer_rules,
    quorum_rules,
    read_committed_rules,
    reassignment_rules,
    replication_rules,
    share_rules,
    transaction_rules,
    upkeep_rules,
)
from minikafka.sim.rules.invariants import REGISTERED

_MODULES = (
    answer_rules,
    compaction_rules,
    consumer_group_rules,
    controller_answer_rules,
    controller_rules,
    damage_rules,
    fetch_rules,
    group_rules,
    log_rules,
    metadata_rules,
    offset_rules,
    producer_rules,
    quorum_rules,
    read_committed_rules,
    reassignment_rules,
    replication_rules,
    share_rules,
    transaction_rules,
    upkeep_rules,
)
"""Their import registers the checks. With `PYTHON_LAZY_IMPORTS=all`, only a use imports them."""

ALL_RULES = tuple({rule: None for checks in REGISTERED.values() for rule, _ in checks})
"""The ids of the rules that have a check, as in docs/maintainers/invariants.md."""
