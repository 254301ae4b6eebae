"""Compares two values of a topic config by how well they protect records."""

from math import inf
from typing import Literal

from minikafka.core.config.values import LogConfig

type Change = Literal["safe", "optional", "conflicting"]
"""What it means to replace a stored value with the wanted one.

- safe: the wanted value keeps every record at least as safely and as long.
- optional: the stored value keeps every record that the wanted one would keep.
- conflicting: each of the two values deletes records that the other one keeps.
"""

MIN_ISR = "min.insync.replicas"
CLEANUP_POLICY = "cleanup.policy"
_HIGHER_IS_SAFER = (
    MIN_ISR,
    "retention.ms",
    "retention.bytes",
    "delete.retention.ms",
    "min.compaction.lag.ms",
    "max.compaction.lag.ms",
    "min.cleanable.dirty.ratio",
)
_LOWER_IS_SAFER = ("flush.messages", "flush.ms", "unclean.leader.election.enable")
PROTECTING_CONFIGS = (*_HIGHER_IS_SAFER, *_LOWER_IS_SAFER, CLEANUP_POLICY)
"""The topic configs that decide how safely and how long records are kept."""


def judge_change(name: str, stored: LogConfig, wanted: LogConfig) -> Change:
    """Compare the values of one of the `PROTECTING_CONFIGS`."""
    if name == CLEANUP_POLICY:
        return _judge_policy(stored, wanted)
    old, new = (getattr(config, name.replace(".", "_")) for config in (stored, wanted))
    old, new = (inf if value < 0 else value for value in (old, new))
    return "safe" if (new <= old if name in _LOWER_IS_SAFER else new >= old) else "optional"


def _judge_policy(stored: LogConfig, wanted: LogConfig) -> Change:
    if set(wanted.cleanup_policy) <= set(stored.cleanup_policy):
        return "safe"
    has_limit = stored.retention_ms >= 0 or stored.retention_bytes >= 0
    deletes_unasked = stored.has_delete_policy and has_limit and not wanted.has_delete_policy
    compacts_unasked = stored.has_compact_policy and not wanted.has_compact_policy
    return "conflicting" if deletes_unasked or compacts_unasked else "optional"
