"""The modules of rules. Importing this module registers all their checks."""

from __future__ import annotations

from minikafka.sim.rules import (
    compaction_rules,
    consumer_group_rules,
    controller_answer_rules,
    controller_rules,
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

__all__ = ["ALL_RULES"]

ALL_RULES = tuple(
    rule
    for module in (
        compaction_rules,
        consumer_group_rules,
        controller_rules,
        group_rules,
        log_rules,
        metadata_rules,
        reassignment_rules,
        offset_rules,
        producer_rules,
        quorum_rules,
        read_committed_rules,
        fetch_rules,
        replication_rules,
        controller_answer_rules,
        share_rules,
        transaction_rules,
        upkeep_rules,
    )
    for rule in module.REGISTERED_HERE
)
"""The rule ids that these modules list, as in docs/invariants.md."""
