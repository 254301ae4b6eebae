"""Bugs that show how much the judge finds. Each replaces a piece of the source of one function of the waits."""

import __future__

import inspect
from collections.abc import Callable
from functools import cached_property
from textwrap import dedent
from typing import Any

from minikafka.broker.clients.hypothesis import Hypothesis
from minikafka.cluster.missed.miss_finder import MissFinder
from minikafka.cluster.missed.partition_gaps import PartitionGaps
from minikafka.cluster.waits import group_work, observed_cluster
from minikafka.cluster.waits.consumption import Consumption
from minikafka.cluster.waits.group_work import GroupWorkReader
from minikafka.cluster.waits.known_clients import KnownClients
from minikafka.cluster.waits.log_progress import RecordFinder
from minikafka.cluster.waits.observed_cluster import ObservedCluster

BUGS: dict[str, tuple[Any, str, str, str]] = {
    "old-fetch-counts": (KnownClients, "_current_fetches", "fetch.at_ms >= called_ms", "fetch.at_ms >= 0"),
    "one-partition-is-enough": (KnownClients, "members_have_positions", "return all(", "return any("),
    "high-watermark-is-the-end": (group_work, "_has_record_outside_view", "log.log_end_offset if", "view.end if"),
    "assign-is-ignored": (GroupWorkReader, "_assigned", "if self._group.protocol_type:", "if True:"),
    "start-is-one-too-high": (
        GroupWorkReader,
        "work",
        "starts[partition] = reading.start",
        "starts[partition] = reading.start + 1",
    ),
    "last-record-is-ignored": (RecordFinder, "has_unconsumed_record", "last_record >= offset", "last_record > offset"),
    "member-count-is-ignored": (observed_cluster, "describe_unstable_group", "len(group.members) == members", "True"),
    "unassigned-partition-is-ignored": (
        ObservedCluster,
        "reason_group_unready",
        "describe_unassigned_partitions(group, counts)",
        "None",
    ),
    "nothing-need-be-consumed": (MissFinder, "_is_excused", "self._has_consumed", "True"),
    "committed-skip-counts": (PartitionGaps, "gaps", "(below - again) | skipped", "skipped"),
    "first-start-is-not-excused": (MissFinder, "_is_excused", "self._has_consumed", "False"),
    "own-fetch-does-not-count": (KnownClients, "_may_prove", "if not expected_fetches:", "if True:"),
    "skip-is-silent": (Consumption, "__call__", "if self._allow_missed else", "if True else"),
    "start-overrules-a-reset": (Hypothesis, "reset", "move.offset), now_ms", "move.offset), self.reset_ms"),
    "own-reader-adds-its-topic": (GroupWorkReader, "_has_committed", "consumer.first_commit_ms is not None", "True"),
    "working-member-is-not-reading": (KnownClients, "_ends_of_work_ms", "return ends", "return {}"),
    "share-group-has-no-topics": (KnownClients, "subscriptions", "read_subscriptions(self._groups, group)", "{}"),
    "former-members-are-forgotten": (
        KnownClients,
        "members_at_work",
        "known.unreplaced_members(alive)",
        "{key: member for key, member in self.history.members_of(group.name).items() if key in alive}",
    ),
}
"""The class or module, the name of its function, a piece of its source, and what replaces that piece."""


def plant(bug: str, set_attribute: Callable[[Any, str, Any], None] = setattr) -> None:
    """Replace a function of minikafka with one that has a bug."""
    owner, name, right, wrong = BUGS[bug]
    original = vars(owner)[name]
    function = original.func if isinstance(original, cached_property) else original
    source = dedent(inspect.getsource(function))
    assert source.count(right) == 1, f"{name} has changed, so update the bug {bug}"
    defined: dict[str, Any] = {}
    code = compile(source.replace(right, wrong), bug, "exec", __future__.annotations.compiler_flag)
    exec(code, function.__globals__, defined)
    if isinstance(defined[name], cached_property):
        defined[name].__set_name__(owner, name)
    set_attribute(owner, name, defined[name])
