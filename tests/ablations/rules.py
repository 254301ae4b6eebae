"""Which planted bug switches off which safety rule that a module states in its docstring.

Such a rule is one sentence under the heading "Rules of this file". It begins with its id, as in
`isr-join-at-watermark: A follower joins ...`. An id is words in lower case joined by hyphens. No other
rule and no planted bug has the same id, so `grep` finds the rule and its ablations. Reword or
move a rule freely, but keep its id.

A house test compares the ids with the table below: a rule without an ablation is untested, or not
needed.
"""

import ast
import re
from collections.abc import Mapping
from pathlib import Path
from typing import NamedTuple

from tests.house.tree import modules

__all__ = ["ABLATIONS", "EXPLORED", "FOLDERS", "Schedule", "rule_id", "stated_rules"]

FOLDERS = ("core/quorum", "core/replication", "core/metadata", "core/log", "core/transactions", "broker")
_EXEMPT = ("apis", "net", "requests")  # below broker/; unit tests hold their rules
"""Of the package: where the rules of the protocol are."""


class Schedule(NamedTuple):
    """A schedule that shows a planted bug: its seed, and the invariant that it breaks.

    Args:
        changing: as in `quorum_explorer.explore`.
    """

    seed: int
    rule: str
    changing: bool = False


ABLATIONS: Mapping[str, tuple[str, ...]] = {
    "durable-votes": ("M81", "epoch-not-stored"),
    "rising-epochs": ("older-epoch", "restarted-leader"),
    "harmless-pre-votes": ("stored-pre-vote",),
    "committed-metadata-stays": ("committed-cut", "M86"),
    "flush-before-commit": ("leader-unflushed", "M85"),
    # That the leader leads until the removal is committed is not a question of safety: without it
    # no leader could ever be removed.
    "removed-leader-resigns": ("removed-leader",),
    "voters-follow-log": ("voters-passed-over", "voters-outlive-truncation"),
    "snapshot-replaces-records": ("snapshot-start",),
    "snapshot-of-committed": ("snapshot-offset",),
    "snapshot-whole-or-absent": ("snapshot-unflushed",),
    "one-voter-at-a-time": ("two-votes",),
    "own-epoch-before-voter-change": ("M88",),
    "one-voter-change-pending": ("M88",),
    "voter-is-node-and-disk": ("M93",),
    "latest-voters-count": ("committed-voters", "voters-outlive-truncation"),
    # A vote against a known leader causes pointless elections, and never two leaders.
    "one-vote-per-epoch": ("second-vote",),
    "vote-for-complete-log": ("M82",),
    "no-pre-vote-beside-leader": ("M90",),
    "only-voters-commit": ("observers-count",),
    "only-durable-counts": ("M85", "leader-unflushed"),
    "own-epoch-commits-first": ("M83",),
    "acks-all-needs-min-isr": ("M18",),
    "watermark-waits-for-electable": ("M10", "M11"),
    "watermark-needs-min-isr": ("M12",),
    "controller-changes-isr": ("M19",),
    "isr-join-at-watermark": ("M06", "M07"),
    "isr-leave-after-lag": ("M34", "M35"),
    "truncate-at-divergence": ("M01",),
    "append-without-gap": ("follower-skips-batch",),
    "partition-epoch-rises": ("partition-epoch-stays",),
    "leader-epoch-rises": ("M21",),
    "leader-in-isr": ("leader-outside-isr",),
    "isr-and-elr-disjoint": ("elr-in-isr",),
    "elr-only-below-min-isr": ("elr-stays",),
    "leader-from-isr-or-elr": ("M22",),
    "isr-from-current-leader": ("M27",),
    "isr-of-live-brokers": ("M26",),
    "register-after-fencing": ("M94",),
    "unclean-shutdown-leaves-isr": ("M24",),
    "reassignment-ends-in-isr": ("M28",),
    "newest-record-per-key": ("compaction-takes-the-newest",),
    "compact-committed-only": ("compaction-past-watermark",),
    "producer-state-from-log": ("M43", "producers-outlive-truncation", "M45"),
    "duplicates-recognized": ("M46", "duplicates-written"),
    "sequences-without-gap": ("M47",),
    "old-producer-epoch-fenced": ("former-epoch-writes",),
    "follower-accepts-leader-batches": ("M53",),
    "epoch-starts-increase": ("epochs-outlive-truncation",),
    "epoch-ends-at-next": ("epoch-without-end", "M02"),
    "only-last-epoch-empty": ("M31",),
    "log-invariants-hold": ("epochs-outlive-truncation",),
    "restart-commits-nothing": ("M30",),
    "corrupt-tail-removed": ("M39", "M40"),
    "durable-loss-is-unclean": ("damage-unclean",),
    "damage-keeps-offsets": ("damage-cut",),
    "removed-records-are-kept": ("truncation-destroys",),
    "doubtful-log-does-not-lead": ("backup-leads",),
    "only-own-files": ("backup-deleted",),
    "damage-heals": ("damage-stays", "damage-unnoticed"),
    "no-write-after-failure": ("M41",),
    "delete-committed-only": ("M38",),
    "isr-request-stays-pending": ("wish-forgotten",),
    "isr-request-dropped-if-refused": ("wish-forgotten",),
    "isr-request-retried": ("M33",),
    "latest-fetch-counts": ("M15",),
    "truncate-before-watermark": ("M14",),
    "fetch-in-current-epoch": ("M04", "M05"),
    "consumers-read-committed": ("read-past-watermark", "M37"),
    "log-before-memory": ("offset-before-log",),
    "answer-after-commit": ("commit-unawaited",),
    "read-after-commit": ("heartbeat-unawaited",),
    "metadata-names-leader": ("M20",),
    "followers-unknown-at-start": ("M08",),
    "files-belong-to-topic-id": ("M29",),
    "outcome-decided-once": ("M60",),
    "decision-carried-out": ("transaction-owed-forgotten",),
    "markers-for-committed-only": ("M59",),
    "markers-before-next-transaction": ("transaction-begins-early",),
}
"""By id of the rule: ids of planted bugs (docs/maintainers/mutations.md)."""

EXPLORED: Mapping[str, Schedule] = {
    "M82": Schedule(8, "K4"),
    "M85": Schedule(0, "K6"),
    "second-vote": Schedule(7, "K7"),
    "epoch-not-stored": Schedule(0, "K9"),
    "older-epoch": Schedule(26, "K9"),
    "stored-pre-vote": Schedule(0, "K7"),
    "leader-unflushed": Schedule(0, "K6"),
    "removed-leader": Schedule(2, "K16", changing=True),
    "voters-passed-over": Schedule(0, "K17", changing=True),
    "snapshot-unflushed": Schedule(0, "K14", changing=True),
    "two-votes": Schedule(7, "K13", changing=True),
    "committed-voters": Schedule(0, "K17", changing=True),
    "voters-outlive-truncation": Schedule(10, "K17", changing=True),
}
"""Rules of the quorum that schedules of messages find."""

_HEADING = "Rules of this file"
_ID = re.compile(r"([a-z]+(?:-[a-z]+)+): ")


def stated_rules(root: Path) -> dict[str, list[str]]:
    """Return the rules of each module that has some: the sentences behind the heading."""
    found = {}
    for path in modules(root, *(f"minikafka/{folder}" for folder in FOLDERS)):
        docstring = ast.get_docstring(ast.parse(path.read_text("utf-8"))) or ""
        block = docstring.partition(_HEADING)[2].lstrip(":\n").partition("\n\n")[0]
        if block and not set(path.relative_to(root).parts) & set(_EXEMPT):
            sentences = re.split(r"(?<=\.)\s+", " ".join(block.split()))
            found[path.relative_to(root / "minikafka").as_posix()] = sentences
    return found


def rule_id(rule: str) -> str | None:
    """Return the id with which a rule begins, or None if it has none."""
    found = _ID.match(rule)
    return found and found[1]
