"""Planted bugs of the controller: elections, epochs, ISRs, registrations.

They replace functions in the modules that call them.
"""

from typing import Any

from msgspec.structs import replace

from minikafka.broker.replicas.replica_manager import ReplicaManager
from minikafka.core.base.decisions import Decision
from minikafka.core.metadata import alter_partition, controller, image_builder, leadership
from minikafka.core.metadata.controller import Controller
from minikafka.core.metadata.controller_commands import BrokerRegistration
from minikafka.core.metadata.metadata_records import PartitionChanged
from tests.trials.mutations.mutation import Mutation, Patch, patch_by_wrapping, patch_to_return


def _bug_that_keeps_the_epoch_of_a_leader_elected_again() -> list[Patch]:
    original = leadership._partition_change_record
    apply = image_builder._APPLY[PartitionChanged]

    def build_change_record_with_old_leader_epoch(topic_id: Any, number: int, old: Any, target: Any, new: Any) -> Any:
        record = original(topic_id, number, old, target, new)
        if record is not None and old.last_known_elr == (record.leader,):
            return replace(record, leader_epoch=old.leader_epoch)
        return record

    def apply_without_epoch_check(self: Any, record: Any) -> None:
        """Apply the record with its wrong epoch. The real check would crash the brokers."""
        partitions = self._topic_for_update(record.topic_id).partitions
        old = partitions[record.partition]
        gone = record.replicas and any(replica not in record.replicas for replica in old.replicas)
        right = old.leader_epoch + (record.leader != old.leader or bool(gone))
        apply(self, replace(record, leader_epoch=right))
        taken = partitions[record.partition]
        partitions[record.partition] = replace(taken, leader_epoch=record.leader_epoch)

    table = {**image_builder._APPLY, PartitionChanged: apply_without_epoch_check}
    return [
        (leadership, "_partition_change_record", build_change_record_with_old_leader_epoch),
        (image_builder, "_APPLY", table),
    ]


@patch_by_wrapping(leadership, "elect_leader")
def _elect_uncleanly_without_need(
    original: Any, partition: Any, isr: Any, is_alive: Any, **more: Any
) -> tuple[int, bool]:
    leader, unclean = original(partition, isr, is_alive, **more)
    if leader != partition.leader:
        for replica in partition.replicas:
            if replica not in isr and is_alive(replica):
                return replica, True
    return leader, unclean


@patch_by_wrapping(alter_partition, "_isr_change_error")
def _isr_change_error_that_ignores_the_partition_epoch(
    original: Any, image: Any, sender: int, partition: Any, change: Any
) -> Any:
    known = replace(change, partition_epoch=partition.partition_epoch)
    return original(image, sender, partition, known)


def _bug_that_accepts_duplicate_registration() -> list[Patch]:
    original = Controller.register_broker

    def register_without_fencing_old_incarnation(self: Any, command: Any, now_ms: int) -> Any:
        decision = original(self, command, now_ms)
        if len(decision.records) < 2:
            return decision
        broker_epoch = self.image.offset
        record = replace(decision.records[-1], broker_epoch=broker_epoch)
        return Decision((record,), BrokerRegistration(broker_epoch))

    return [
        (Controller, "_is_live", lambda self, broker, now_ms: False),
        (Controller, "register_broker", register_without_fencing_old_incarnation),
    ]


CONTROLLER_MUTATIONS: dict[str, Mutation] = {
    "M21": Mutation(
        "a leader that is elected again keeps its leader epoch",
        ("C1", "R1"),
        _bug_that_keeps_the_epoch_of_a_leader_elected_again,
        ("kill", "power_loss"),
        ancestor="KAFKA-10527 (quorum)",
    ),
    "M22": Mutation(
        "the controller elects a replica outside the ISR although a member of the ISR is alive",
        ("C6",),
        _elect_uncleanly_without_need,
        ("kill",),
        ancestor="definition of unclean.leader.election.enable",
        tier=1,
    ),
    "M24": Mutation(
        "the controller takes every shutdown for a clean one",
        ("R18", "C7", "R3"),
        patch_to_return(controller, "is_clean_shutdown", True),
        ("kill", "power_loss"),
        ancestor="KIP-966",
        tier=1,
    ),
    "M26": Mutation(
        "the controller accepts a fenced replica in the ISR",
        ("C5", "C3"),
        patch_to_return(alter_partition, "_are_all_eligible_for_isr", True),
        ("late_leader",),
        ancestor="KAFKA-13916, KAFKA-14140",
        config={
            "broker.session.timeout.ms": 5_000,
            "broker.heartbeat.interval.ms": 500,
            "controller.quorum.fetch.timeout.ms": 6_000,
            "replica.lag.time.max.ms": 1_000,
        },
    ),
    "fenced-wish": Mutation(
        "a leader requests an ISR with a fenced replica",
        ("R9",),
        patch_to_return(ReplicaManager, "_is_isr_eligible", True),
        ("fenced_follower",),
        ancestor="KAFKA-13916",
        config={"broker.session.timeout.ms": 3_000},
    ),
    "M27": Mutation(
        "the controller accepts an ISR that was requested for an older state",
        ("C5",),
        _isr_change_error_that_ignores_the_partition_epoch,
        ("late_leader",),
        ancestor="KIP-497",
        tier=1,
        config={
            "broker.session.timeout.ms": 5_000,
            "broker.heartbeat.interval.ms": 500,
            "controller.quorum.fetch.timeout.ms": 6_000,
            "replica.lag.time.max.ms": 4_500,
        },
    ),
    "M94": Mutation(
        "a broker can register again while its previous registration is not fenced",
        ("C7",),
        _bug_that_accepts_duplicate_registration,
        ("kill",),
        ancestor="KIP-631",
    ),
}
"""Planted bugs of this kind, by id."""
