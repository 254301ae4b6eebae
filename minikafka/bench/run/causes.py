"""Derives causes from what a run has observed: elections, ISRs, faults and rebalances. Pure.

A cause is named only if exactly one kind of observed event can explain the outcome. A cure is named
only if it excludes every such event of the run.
"""

import math
from bisect import bisect_left, bisect_right
from collections.abc import Iterator, Mapping, Sequence
from itertools import pairwise
from typing import Any, Literal, NamedTuple

from minikafka.advice import cures
from minikafka.advice.cure import Cure
from minikafka.bench.clients.client_configs import (
    CommitPolicy,
    acks_of,
    client_setting_value,
    is_idempotent,
    is_transactional,
    resets_offset_to_latest,
)
from minikafka.bench.experiment import Experiment
from minikafka.bench.results import OutcomeCause, RoleChange
from minikafka.bench.run.cure_sentences import write_cures
from minikafka.bench.run.fault_history import FaultHistory
from minikafka.bench.run.fidelity import rules_of
from minikafka.bench.run.ledger import Ledger, SkippedRange, StreamKey
from minikafka.bench.run.partition_owners import Rewind
from minikafka.core.base.ids import TopicPartition
from minikafka.core.base.number_ranges import NumberRanges
from minikafka.core.base.words import format_list

UNCLEAN = "unclean.leader.election.enable"
MIN_ISR = "min.insync.replicas"
_DELIVERY_TIMEOUT = "delivery.timeout.ms"
_POLL_DELAY_S = 3.0
"""The run can learn of an election this late, if its request for metadata has to time out."""
LOSSES = {
    "unconfirmed": "the producer did not wait for any broker",
    "failover": "the leader changed before its successor had copied them",
    "stale_leader": "a replica that was not in sync became leader",
    "unflushed": "a replica led again after it had lost data that it had not flushed",
}
_RETRIES = frozendict(
    duplicated=("unacknowledged", "the client sent a batch again that a broker had already stored"),
    reordered=("overtaken", "a later batch overtook one that was retried or delayed"),
)
"""The kind and the reason of each outcome of a retry."""


class Event(NamedTuple):
    """An event that makes a group skip or repeat records.

    Attributes:
        reason: a clause that can follow "because".
    """

    reason: str
    cure: Cure | None = None


SKIPS = frozendict[str, Event](
    {
        "retention": Event("retention deleted them first", cures.LONGER_RETENTION),
        "latest": Event("the group had no valid offset, and auto.offset.reset is latest", cures.EARLIEST),
        "auto-commit": Event(
            "the client had committed them automatically before its member was killed", cures.COMMIT_EACH
        ),
        "truncation": Event("the log was truncated, and they got offsets that the group had passed"),
    }
)
_REPEATS = frozendict[str, Event](
    {
        # These five have the names of `advice/reasons.py`.
        "killed": Event("a member was killed before it had committed them", cures.IDEMPOTENT_NOT_FREQUENT),
        "uncommitted": Event("a member shut down without a successful commit", cures.IDEMPOTENT_NOT_FREQUENT),
        "silent": Event(
            "a paused member lost its partitions before it had committed them", cures.IDEMPOTENT_NOT_FREQUENT
        ),
        "unreachable": Event(
            "a member that could not reach its coordinator lost its partitions before it had committed them",
            cures.IDEMPOTENT_PROCESSING,
        ),
        "slow": Event(
            "a batch took longer than max.poll.interval.ms, so its member lost its partitions", cures.SMALLER_BATCHES
        ),
        "copy": Event("the log has them twice"),
        "rebalance": Event("their partition was revoked before they were committed", cures.IDEMPOTENT_NOT_FREQUENT),
        "former-owner": Event(
            "a member went on after it had lost their partition, so both it and its successor processed them",
            cures.IDEMPOTENT_PROCESSING,
        ),
        "rewind": Event("their results could not be written, so the member read them again"),
        "truncation": Event("the log was truncated, and the group read it again from an earlier offset"),
        "lost-commit": Event("the brokers lost the group's committed offsets"),
        "expired": Event("the group's committed offsets expired while it had no member", cures.LONGER_OFFSET_RETENTION),
    }
)


class LeaderChange(NamedTuple):
    """A change of a partition's leader that can lose records.

    Attributes:
        kind: "stale_leader" or "unflushed" can lose committed records, "failover" only others.
        noticed_s: the time by which the former leader can no longer have accepted records.
        dropped_s: when the new leader lost its unflushed data, for "unflushed".
    """

    at_s: float
    epoch: int
    kind: str
    text: str
    noticed_s: float = math.inf
    dropped_s: float = math.inf


class Observations:
    """The events of one run, and the causes that follow from them.

    Args:
        configs: for each topic, its effective configs and the times from which they applied.
        has_elr: the cluster has eligible leader replicas (KIP-966).
        internal_roles: the leaders and ISRs of the partitions of coordinators.
    """

    def __init__(
        self,
        experiment: Experiment,
        ledger: Ledger,
        roles: Sequence[RoleChange],
        history: FaultHistory,
        configs: Mapping[str, Sequence[tuple[float, Mapping[str, str]]]],
        *,
        has_elr: bool,
        internal_roles: Mapping[TopicPartition, list[RoleChange]],
    ) -> None:
        self._experiment = experiment
        self._ledger = ledger
        self.history = history
        self._faults = [each.span for each in history.faults]
        self._configs = configs
        self._has_elr = has_elr
        self.rules = rules_of(experiment.cluster)
        self._partitions = {str(partition): partition for partition in ledger.ends}
        self._roles: dict[TopicPartition, list[RoleChange]] = {partition: [] for partition in ledger.ends}
        for change in roles:
            if change.of in self._partitions:
                self._roles[self._partitions[change.of]].append(change)
        self._roles |= internal_roles
        self._largest_isr = {
            partition: max(len(role.isr) for role in roles) for partition, roles in self._roles.items()
        }
        self._elections = {partition: list(self._find_elections(partition)) for partition in ledger.ends}

    def roles_of(self, partition: TopicPartition) -> Sequence[RoleChange]:
        """Return the changes of a partition's leader and ISR."""
        return self._roles[partition]

    def leader_and_isr_at(self, partition: TopicPartition, at_s: float) -> RoleChange:
        """Return the leader and the ISR of a partition at a time."""
        roles = self._roles[partition]
        return roles[max(0, bisect_right(roles, at_s, key=lambda role: role.at_s) - 1)]

    def may_have_lost_committed_records(self, partition: TopicPartition) -> bool:
        """Return True if a partition may have lost committed records."""
        return self._first_lossy_election(partition) is not None

    def _first_lossy_election(self, partition: TopicPartition) -> LeaderChange | None:
        return next((each for each in self._elections[partition] if each.kind != "failover"), None)

    def _first_rewritten_offset(self, partition: TopicPartition) -> float:
        """Return the offset from which a record may have replaced a committed one."""
        if (election := self._first_lossy_election(partition)) is None:
            return math.inf
        # The polls can miss an epoch, so any epoch after the last one that they saw counts.
        safe = max((r.leader_epoch for r in self._roles[partition] if r.leader_epoch < election.epoch), default=-1)
        epochs = self._ledger.stored[partition].epochs
        return min((offset for offset, epoch in epochs if epoch > safe), default=math.inf)

    def _config_history(self, topic: str, name: str, default: str, until_s: float = math.inf) -> list[str]:
        """Return the values that a config of a topic had until a time, oldest first."""
        return [
            configs.get(name, default).lower()
            for from_s, configs in self._configs[topic]
            if from_s <= max(0.0, until_s)
        ]

    def _allows_unclean_election(self, partition: TopicPartition) -> bool:
        return self._has_unclean_config(partition) or self._has_unclean_request(partition)

    def _has_unclean_config(self, partition: TopicPartition) -> bool:
        return self.rules.obeys_unclean_config and "true" in self._config_history(partition.topic, UNCLEAN, "false")

    def _has_unclean_request(self, partition: TopicPartition) -> bool:
        return any(each.effect.elects_uncleanly == partition for each in self.history.faults)

    def _replica_count(self, partition: TopicPartition) -> int:
        return self._largest_isr[partition]

    def min_isr_at(self, partition: TopicPartition, at_s: float) -> int:
        """Return the effective `min.insync.replicas` of a partition at a time."""
        least = int(self._config_history(partition.topic, MIN_ISR, "1", at_s)[-1])
        return min(least, self._replica_count(partition)) if self.rules.caps_min_isr else least

    def _find_elections(self, partition: TopicPartition) -> Iterator[LeaderChange]:
        roles = self._roles[partition]
        drops = sorted((f.at_s, b) for f in self._faults if f.drops_data for b in f.brokers)
        leader = roles[0].leader
        dropped = dict[int, float]()
        # The high watermark stands still below the minimum, so a replica that leaves the ISR then
        # keeps all committed records.
        complete = set(roles[0].isr)
        for old, new in pairwise(roles):
            while drops and drops[0][0] <= new.at_s:
                at_s, broker = drops.pop(0)
                dropped[broker] = at_s
            is_new_epoch = new.leader_epoch > old.leader_epoch
            if new.leader is not None and (new.leader != leader or (is_new_epoch and leader in dropped)):
                text = f"At {new.at_s:.1f} s, broker {new.leader} became the leader of {partition}"
                noticed_s = self._latest_end_of_leadership(partition, leader, new.at_s)
                if self._allows_unclean_election(partition) and new.leader not in complete:
                    text += f", although only {_format_brokers(complete)} had all records."
                    yield LeaderChange(new.at_s, new.leader_epoch, "stale_leader", text, noticed_s)
                elif (at_s := dropped.get(new.leader, -1.0)) >= 0:
                    text += f", after it had lost its unflushed data at {at_s:.1f} s."
                    yield LeaderChange(new.at_s, new.leader_epoch, "unflushed", text, noticed_s, at_s)
                else:
                    text += f" in place of broker {leader}."
                    yield LeaderChange(new.at_s, new.leader_epoch, "failover", text, noticed_s)
                leader = new.leader
                if leader not in complete or dropped.pop(leader, None) is not None:
                    complete = set()  # the log of this leader is the new truth
            for broker in set(new.isr) - set(old.isr) if new.leader is not None else ():
                dropped.pop(broker, None)  # it has caught up
            min_isr = self.min_isr_at(partition, new.at_s)
            may_commit = len(new.isr) >= (min_isr if self.rules.watermark_needs_min_isr else 1)
            complete = set(new.isr) if may_commit else complete | set(new.isr)

    def _latest_end_of_leadership(self, partition: TopicPartition, leader: int | None, replaced_s: float) -> float:
        """Return when a replaced leader was first seen to be down, or to be in the ISR of its successor."""
        roles = self._roles[partition]
        first = bisect_left(roles, replaced_s, key=lambda role: role.at_s)
        rejoined_s = next((role.at_s for role in roles[first:] if leader in role.isr), math.inf)
        exits = [each.span for each in self.history.faults if leader in each.effect.exits]
        return min([rejoined_s, *(fault.at_s for fault in exits if (fault.ended_s or math.inf) >= replaced_s)])

    def explain_loss(self, key: StreamKey, record_number: int, offset: int) -> OutcomeCause:
        """Return why a record is missing that was acknowledged at an offset, or without one (-1).

        The kind "ruled out" means that no event permits the loss.
        """
        producer, partition = key
        log = self._ledger.stored[partition]
        acks = acks_of(self._experiment.producers[producer])
        sent_s = self._ledger.streams[key].planned_s(record_number)
        # The record was gone at the latest when another one took its offset.
        epoch = math.inf
        if 0 <= offset < log.position and (index := bisect_right(log.epochs, (offset, math.inf))):
            epoch = log.epochs[index - 1][1]
        elections = [election for election in self._elections[partition] if election.epoch <= epoch]
        # An earlier election counts if the record went to a leader that had not noticed it.
        suspects = [election for election in elections if election.at_s > sent_s] or elections[-1:]
        # A replica cannot have dropped a record that was sent later.
        kinds = {
            "failover" if election.dropped_s < sent_s and acks != -1 else election.kind: election
            for election in suspects
        }
        # A later election is not the only suspect as long as a replaced leader can accept records.
        for election in elections:
            if election.at_s <= sent_s < election.noticed_s and election not in suspects:
                kinds.setdefault("failover", election)
        if acks != 1:
            kinds.pop("failover", None)
        if acks == 0:
            kinds["unconfirmed"] = LeaderChange(0.0, 0, "", "")
        evidence = " ".join(election.text for election in kinds.values()).strip()
        if (
            acks == -1
            and not self.may_have_lost_committed_records(partition)
            and not self._allows_unclean_election(partition)
        ):
            return OutcomeCause("lost", "ruled out", cure="On minikafka, this is a bug: please report the file.")
        cure, settings = self._suggest_safe_settings(partition, acks) if kinds else ("", {})
        kind = next(iter(kinds)) if len(kinds) == 1 else "unknown"
        return OutcomeCause("lost", kind, LOSSES.get(kind, ""), evidence, cure, settings)

    def _suggest_safe_settings(self, partition: TopicPartition, acks: int) -> tuple[str, dict[str, Any]]:
        """Return the settings with which the partition keeps its records through these faults."""
        settings: dict[str, Any] = {} if acks == -1 else {"acks": "all"}
        if self.may_have_lost_committed_records(partition):
            if self._has_unclean_request(partition):
                return write_cures(cures.AWAIT_COMPLETE_REPLICA), {}
            settings |= {UNCLEAN: "false"} if self._has_unclean_config(partition) else {}
            replicas = {*role.isr for role in self._roles[partition]}
            crashes = [each for each in self.history.faults if replicas & {*each.effect.kills, *each.effect.wipes}]
            # Kafka's guarantee holds for fewer unclean shutdowns than the minimum (KIP-966).
            needed = 1 + len({*crash.span.brokers for crash in crashes})
            if any(crash.span.drops_data for crash in crashes):
                if needed > self._replica_count(partition):
                    is_wiped = any(crash.effect.wipes for crash in crashes)
                    advice = write_cures(cures.MORE_REPLICAS, None if is_wiped else cures.FLUSH_EACH_RECORD)
                    return f"Every replica crashed. {advice}", {}
                if not self._has_elr:
                    return "", {}
                lowest = min(map(int, self._config_history(partition.topic, MIN_ISR, "1")))
                settings |= {MIN_ISR: needed} if needed > lowest else {}
        return write_cures(cures.set_configs(settings)) if settings else "", settings

    def explain_duplicates_or_reordering(
        self, outcome: Literal["duplicated", "reordered"], producer: int
    ) -> OutcomeCause:
        """Return why the log differs from the records that the run gave to the client in order."""
        plan = self._experiment.producers[producer]
        if outcome == "reordered" and any(plan.name in each.effect.exits for each in self.history.faults):
            evidence = "Idempotence cannot order the batches of a producer that was restarted."
            return OutcomeCause(outcome, *_RETRIES[outcome], evidence)
        if is_idempotent(plan):
            is_explained = outcome == "duplicated" and all(
                log.resent_in_new_epoch[producer] == log.duplicated[producer]
                for partition, log in self._ledger.stored.items()
                if partition.topic == plan.topic
            )
            unknown = OutcomeCause(outcome, "unknown", evidence="The producer was idempotent.")
            return self._explain_new_epoch(producer) if is_explained else unknown
        lacks_acks = acks_of(plan) != -1
        settings: dict[str, Any] = {"enable.idempotence": "true"} | ({"acks": "all"} if lacks_acks else {})
        cure = write_cures(cures.enable_idempotence(lacks_acks=lacks_acks))
        if outcome == "duplicated" and producer in self._ledger.expired_s:  # idempotence alone would not help
            advice, timeout = self._suggest_delivery_timeout(producer)
            cure, settings = f"{cure} {advice}", settings | timeout
        return OutcomeCause(outcome, *_RETRIES[outcome], "", cure, settings)

    def _explain_new_epoch(self, producer: int) -> OutcomeCause:
        """Return why an idempotent producer has sent records again under a new epoch (KIP-360)."""
        reason = "the client sent stored records again with a new producer epoch, which idempotence does not cover"
        if (expired_s := self._ledger.expired_s.get(producer)) is None:
            return OutcomeCause("duplicated", "new-epoch", reason)
        name = self._experiment.producers[producer].name
        evidence = f"The first record of {name} that timed out was due at {expired_s:.1f} s."
        reason = f"{_DELIVERY_TIMEOUT} expired for some records, and {reason}"
        return OutcomeCause("duplicated", "new-epoch", reason, evidence, *self._suggest_delivery_timeout(producer))

    def _suggest_delivery_timeout(self, producer: int) -> tuple[str, dict[str, Any]]:
        plan = self._experiment.producers[producer]
        name = "message.timeout.ms" if client_setting_value(plan, "message.timeout.ms") else _DELIVERY_TIMEOUT
        pause_s = max(stream.longest_pause_s for stream in self._ledger.streams_of(producer))
        timeout_ms = 60_000 * max(2, math.ceil(2 * pause_s / 60))
        return write_cures(cures.raise_delivery_timeout(name, timeout_ms)), {name: timeout_ms}

    def explain_skipped_records(self, group: str, key: StreamKey, skipped: NumberRanges) -> Iterator[OutcomeCause]:
        """Yield why a group has passed some records of a stream without processing them."""
        partition = key[1]
        account = self._ledger.groups[group]
        log = self._ledger.stored[partition]
        jumps = account.jumps[partition]
        plans = [plan for plan in self._experiment.consumers if plan.group == group]
        is_automatic = any(not (CommitPolicy.parse(p.commit).every or is_transactional(p)) for p in plans)
        may_reset = any(map(resets_offset_to_latest, plans))
        rewritten = self._first_rewritten_offset(partition)

        def explain(offset: int, passed: SkippedRange | None, records: int) -> OutcomeCause:
            events = {
                "retention": passed and max(offset, 0) < log.start,
                "latest": passed and may_reset,
                "auto-commit": passed and is_automatic and account.kills > passed.kills,
                "truncation": offset >= rewritten or (offset < 0 and rewritten < math.inf),
            }
            kinds = {kind: SKIPS[kind] for kind in events if events[kind]}
            return _single_cause_or_unknown("skipped", group, kinds, records)

        # The events are the same for all offsets between two of these.
        edges = sorted({log.start, rewritten, *(j.first for j in jumps), *(j.end for j in jumps)})
        parts = list(log.offsets_of_records(key[0], skipped))
        for part in parts:
            inner = edges[bisect_right(edges, part.start) : bisect_left(edges, part.stop)]
            for first, end in pairwise((part.start, *map(int, inner), part.stop)):
                jump = jumps[bisect_right(jumps, first, key=lambda jump: jump.first) - 1]
                yield explain(first, jump if jump.first <= first < jump.end else None, end - first)
        if rest := len(skipped) - sum(map(len, parts)):
            yield explain(-1, SkippedRange(0), rest)  # without an offset, no event is ruled out

    def explain_reprocessed_records(
        self, group: str, offsets_partition: TopicPartition | None
    ) -> Iterator[OutcomeCause]:
        """Yield a cause for each kind of event after which the group processed records again.

        Args:
            offsets_partition: the one whose leader coordinates the group, if the run knows it.
        """
        for (partition, rewind, at_s), count in self._ledger.groups[group].repeat_reasons.items():
            election = self._first_lossy_election(partition)
            kind, evidence = self._explain_handover(rewind, offsets_partition)
            kinds = {kind: _REPEATS[kind]} if kind in _REPEATS else {}
            # The run does not see commits, so it cannot tell a missing commit from a lost one.
            if election is not None and election.at_s <= at_s + _POLL_DELAY_S:
                kinds["truncation"] = _REPEATS["truncation"]
            elif (
                kind not in ("copy", "former-owner")
                and kinds
                and any(fault.drops_data and fault.at_s <= at_s for fault in self._faults)
            ):
                kinds["lost-commit"] = _REPEATS["lost-commit"]
            cause = _single_cause_or_unknown("repeated", group, kinds, count)
            cause.evidence = cause.evidence or evidence
            yield cause

    def _explain_handover(self, rewind: Rewind, offsets_partition: TopicPartition | None) -> tuple[str, str]:
        """Return the kind of a repeat, and the fault for which its member lost its partitions."""
        if rewind.reason not in ("evicted", "rebalance", "former-owner"):
            return rewind.reason, ""
        links = self.history.at(rewind.at_s)
        fault = links.fault_stopping(rewind.member)
        cut = None
        if offsets_partition is not None:
            coordinator = self.leader_and_isr_at(offsets_partition, rewind.at_s).leader
            cut = None if coordinator is None else links.fault_cutting_link(rewind.member, coordinator)
        fault = fault or cut
        evidence = "" if fault is None else f"At {fault.span.at_s:.1f} s, {fault.text}."
        if rewind.reason == "former-owner":
            return rewind.reason, evidence
        return ("unreachable", evidence) if cut else ("rebalance", "")


def _single_cause_or_unknown(
    outcome: Literal["skipped", "repeated"], group: str, kinds: Mapping[str, Event], records: int
) -> OutcomeCause:
    """Return the only possible cause, given with its reason and cure, or else "unknown"."""
    if len(kinds) == 1:
        ((kind, (reason, cure)),) = kinds.items()
        return OutcomeCause(outcome, kind, reason, "", write_cures(cure), group=group, records=records)
    reasons = "; or ".join(reason for reason, _ in kinds.values())
    return OutcomeCause(outcome, "unknown", evidence=reasons and f"Either {reasons}.", group=group, records=records)


def without_contained_cures(causes: Sequence[OutcomeCause]) -> list[OutcomeCause]:
    """Return the causes whose cure is not a part of another one's."""
    own = [_REPEATS[each.kind].cure if each.of == "repeated" and each.kind in _REPEATS else None for each in causes]
    parts = [*cure.parts for cure in own if cure is not None]
    return [each for each, cure in zip(causes, own, strict=True) if cure not in parts]


def _format_brokers(ids: set[int]) -> str:
    return f"broker{'s' if len(ids) > 1 else ''} {format_list(sorted(ids))}"
