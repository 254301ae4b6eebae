"""The replicas of a partition during a reassignment.

During a reassignment `replicas` has the target replicas first, then those to remove. `adding`
and `removing` list the replicas that are added and removed, in ascending order. Counterpart:
PartitionReassignmentReplicas, PartitionReassignmentRevert; KIP-455.

Rules of this file
    reassignment-ends-in-isr: A reassignment ends when the added replicas are in the ISR, or all
        target replicas if it lowers the replication factor.
"""

from collections.abc import Sequence

from msgspec import Struct
from msgspec.structs import replace

from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import BrokerId
from minikafka.core.base.release_rules import NEWEST_RULES, ReleaseRules
from minikafka.core.metadata.image import MetadataImage
from minikafka.core.metadata.image_parts import PartitionImage


class Assignment(Struct, frozen=True):
    """The replicas of a partition, with those that a reassignment adds and removes.

    Invariant: `adding` and `removing` are parts of `replicas`, and empty without a
    reassignment.
    """

    replicas: tuple[BrokerId, ...]
    adding: tuple[BrokerId, ...] = ()
    removing: tuple[BrokerId, ...] = ()

    @classmethod
    def from_partition(cls, partition: PartitionImage) -> Assignment:
        """Return the current assignment of a partition."""
        return cls(partition.replicas, partition.adding, partition.removing)

    @property
    def is_reassigning(self) -> bool:
        """True during a reassignment."""
        return bool(self.adding or self.removing)


def begin_reassignment(partition: PartitionImage, target: tuple[BrokerId, ...]) -> Assignment:
    """Return the assignment with which a reassignment of `partition` to `target` begins.

    If another reassignment is ongoing, all its replicas count as current ones. As in Kafka, if
    the new target adds or removes no replicas, the previous `adding` or `removing` stays.
    """
    removing = tuple(sorted(replica for replica in partition.replicas if replica not in target))
    adding = tuple(sorted(replica for replica in target if replica not in partition.replicas))
    return Assignment((*target, *removing), adding or partition.adding, removing or partition.removing)


def maybe_complete_reassignment(
    partition: PartitionImage,
    assignment: Assignment | None,
    isr: tuple[BrokerId, ...],
    rules: ReleaseRules = NEWEST_RULES,
) -> tuple[PartitionImage, tuple[BrokerId, ...]]:
    """Return `partition` with its next replicas, and the ISR that belongs to them.

    Every partition change calls this, so that the record that adds the last awaited replica to
    the ISR also ends the reassignment. Until then, the old replicas stay, even if they are not
    alive. If fewer replicas are added than removed, all targets are awaited, because the ISR
    would otherwise shrink (KAFKA-15665). Older releases have other `rules`.

    Args:
        partition: its current state; only the replicas differ in the result.
        assignment: a new assignment; None keeps the current one.
        isr: the requested ISR.
    """
    wanted = Assignment.from_partition(partition) if assignment is None else assignment
    if wanted.is_reassigning:
        targets = tuple(replica for replica in wanted.replicas if replica not in wanted.removing)
        left = tuple(replica for replica in isr if replica not in wanted.removing)
        shrinks = len(wanted.adding) < len(wanted.removing)
        awaits_all = rules.reduction_awaits_all if shrinks else rules.move_awaits_all
        awaited = targets if awaits_all else wanted.adding
        if targets and left and all(replica in left for replica in awaited):
            wanted = Assignment(targets)
            isr = left
    target = replace(partition, replicas=wanted.replicas, adding=wanted.adding, removing=wanted.removing)
    return target, isr


def revert_reassignment(partition: PartitionImage) -> tuple[Assignment, tuple[BrokerId, ...], bool]:
    """Return the assignment and the ISR after a cancelled reassignment; True if that is unclean.

    Added replicas are removed, and replicas that were to be removed stay. It is unclean if only
    added replicas are in sync: the first remaining replica then becomes the ISR.
    """
    replicas = tuple(replica for replica in partition.replicas if replica not in partition.adding)
    isr = tuple(replica for replica in partition.isr if replica not in partition.adding)
    if isr:
        return Assignment(replicas), isr, False
    if not replicas:
        raise invalid_assignment_error("Invalid replica assignment: addingReplicas contains all replicas.")
    return Assignment(replicas), replicas[:1], True


def check_manual_replica_assignment(image: MetadataImage, replicas: Sequence[BrokerId]) -> None:
    """Raise KafkaError INVALID_REPLICA_ASSIGNMENT unless these are distinct registered brokers."""
    if not replicas:
        raise invalid_assignment_error("The manual partition assignment includes an empty replica list.")
    previous: BrokerId | None = None
    for broker_id in sorted(replicas):
        if broker_id not in image.brokers:
            raise invalid_assignment_error(
                f"The manual partition assignment includes broker {broker_id}, but no such broker is registered."
            )
        if broker_id == previous:
            raise invalid_assignment_error(
                f"The manual partition assignment includes the broker {broker_id} more than once."
            )
        previous = broker_id


def invalid_assignment_error(message: str) -> KafkaError:
    """Return an INVALID_REPLICA_ASSIGNMENT error."""
    return KafkaError(ErrorCode.INVALID_REPLICA_ASSIGNMENT, message)
