"""Finds out why a leader lacks promised records, and which setting would have prevented that.

A replica that was in the ISR when a record was committed has had that record, so its disk has lost
it. Any other replica can lead only after an unclean election.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping
from typing import Literal, NamedTuple, TypeAlias

from minikafka.core.base.words import format_list
lazy from minikafka.core.base.event_reasons import LossReason
lazy from minikafka.core.base.ids import BrokerId, LeaderEpoch, Offset
lazy from minikafka.core.config.values import LogConfig

Harm: TypeAlias = Literal["wiped", "damaged", "unflushed", "killed"]
type Harms = Mapping["BrokerId", Mapping[Harm, int]]
"""For each broker, the number of the latest fault of each kind. The faults of a cluster are numbered from 1."""

IN_SYNC: Offset = 2**63
_DISK_HARMS: tuple[Literal["wiped", "damaged", "unflushed"], ...] = ("wiped", "damaged", "unflushed")
type Setting = tuple[str, str]
"""The name and the value of a config."""

_ACKS = ("acks", "all")
_FLUSH = ("flush.messages", "1")
_CLEAN_ELECTIONS = ("unclean.leader.election.enable", "false")
_MIN_ISR = "min.insync.replicas"
_THREE_REPLICAS = ("replication.factor", "3")


class Standing(NamedTuple):
    """What a replica is known to have had.

    Args:
        end: the end of the committed records when it left the ISR; `IN_SYNC` for a member.
        faults_before: the number of faults in the cluster when it joined the ISR.
    """

    end: Offset
    faults_before: int


def standings_with_isr(
    standings: Mapping[BrokerId, Standing], isr: Collection[BrokerId], committed_end: Offset, fault_count: int
) -> dict[BrokerId, Standing]:
    """Return the standings after a leader has got this ISR."""
    updated = {
        broker: standing if broker in isr else standing._replace(end=min(standing.end, committed_end))
        for broker, standing in standings.items()
    }
    for broker in isr:
        if broker not in updated or updated[broker].end != IN_SYNC:
            updated[broker] = Standing(IN_SYNC, fault_count)
    return updated


class Cause(NamedTuple):
    """Why records are lost. `RecordsLost` describes the fields, except `configs`, which has `setting` as values."""

    reason: LossReason
    broker: BrokerId
    leader_epoch: LeaderEpoch
    previous: BrokerId
    setting: str | None
    configs: tuple[Setting, ...] = ()


class Succession(NamedTuple):
    """The state of a partition when `successor` replaced the leader `previous`.

    Args:
        standings: those of the replicas before that.
        has_elr: the cluster has eligible leader replicas (KIP-966).
        weak_end: from this offset on, all records of `previous` were written with acks=all.
    """

    previous: BrokerId
    successor: BrokerId
    successor_epoch: LeaderEpoch
    replica_count: int
    config: LogConfig
    standings: Mapping[BrokerId, Standing]
    harms: Harms
    has_elr: bool
    weak_end: Offset

    @property
    def successor_end(self) -> Offset:
        """The end of the committed records that the successor has had."""
        standing = self.standings.get(self.successor)
        return 0 if standing is None else standing.end

    def cause_of_committed(self, offset: Offset) -> Cause:
        """Return why the successor lacks the committed records from an offset on."""
        if offset >= self.successor_end:
            return self._cause("stale_leader", self._settings_against_election(offset))
        # No fault tells of a user who edits a file.
        harm = self._disk_harm(self.successor) or "damaged"
        return self._cause(harm, self._settings_against_disk(harm, offset))

    def cause_of_uncommitted(self, offset: Offset) -> Cause:
        """Return why the successor lacks records that were accepted with acks=1, and never committed."""
        is_refused = len(self._holders(offset)) < min(self.config.min_insync_replicas, self.replica_count)
        harm = self._disk_harm(self.successor)
        if is_refused or (offset < self.successor_end and harm is None):
            return self._cause("failover", [_ACKS])
        # With acks=all, the records would have been committed, and then lost for this reason.
        if harm is not None and offset < self.successor_end:
            settings = self._settings_against_disk(harm, offset)
        else:
            settings = self._settings_against_election(offset)
        return self._cause("failover", [_ACKS, *settings] if settings else [])

    def cause_of_damage(self, offset: Offset) -> Cause:
        """Return why the successor has a hole at an offset, which no other replica could fill."""
        return self._cause("damaged", self._settings_for_more_copies(offset))

    def _cause(self, reason: LossReason, settings: list[Setting]) -> Cause:
        distinct = dict.fromkeys(settings)
        words = ("a replication factor of 3" if each == _THREE_REPLICAS else "=".join(each) for each in distinct)
        configs = tuple(each for each in distinct if each != _THREE_REPLICAS)
        return Cause(reason, self.successor, self.successor_epoch, self.previous, format_list(words) or None, configs)

    def _settings_against_election(self, offset: Offset) -> list[Setting]:
        harms = [self._disk_harm(broker) for broker in self._holders(offset)]
        if self.config.unclean_leader_election_enable:
            if None in harms:
                return [_CLEAN_ELECTIONS]
            if "unflushed" in harms and self.config.flush_messages > 1:
                return [_CLEAN_ELECTIONS, _FLUSH]
        return self._settings_for_more_copies(offset)

    def _settings_against_disk(self, harm: Harm, offset: Offset) -> list[Setting]:
        config = self.config
        if harm == "unflushed" and config.flush_messages > 1:
            return [_FLUSH]
        others = [broker for broker in self._holders(offset) if broker != self.successor]
        if not others:
            return self._settings_for_more_copies(offset)
        # A replica that is killed loses its place in the ELR when it returns.
        if not self.has_elr or any(self._harms_of(broker) for broker in others):
            return []
        return [
            *([(_MIN_ISR, "2")] if config.min_insync_replicas < 2 else []),
            *([_CLEAN_ELECTIONS] if config.unclean_leader_election_enable else []),
        ]

    def _settings_for_more_copies(self, offset: Offset) -> list[Setting]:
        """Return the settings that refuse a write to as few replicas as these records had."""
        if self.replica_count == 1:
            return [_THREE_REPLICAS]
        needed = max(len(self._holders(offset)), 1) + 1
        if needed > self.replica_count:
            return []
        return [*([_ACKS] if offset < self.weak_end else []), (_MIN_ISR, str(needed))]

    def _holders(self, offset: Offset) -> list[BrokerId]:
        return [broker for broker, standing in self.standings.items() if offset < standing.end]

    def _harms_of(self, broker: BrokerId) -> list[Harm]:
        """Return what has happened to a replica since it joined the ISR."""
        standing = self.standings.get(broker)
        faults_before = 0 if standing is None else standing.faults_before
        return [harm for harm, number in self.harms.get(broker, {}).items() if number > faults_before]

    def _disk_harm(self, broker: BrokerId) -> Literal["wiped", "damaged", "unflushed"] | None:
        """Return the worst that has happened to a replica's disk since it joined the ISR."""
        harms = self._harms_of(broker)
        return next((harm for harm in _DISK_HARMS if harm in harms), None)
