"""Rules of the controller's responses to brokers: C5, C7, C10 (docs/maintainers/invariants.md).

The checks use the committed records: the controller responds after its decision is committed.
"""

from typing import Any

from minikafka.core.base.ids import BrokerId
from minikafka.core.metadata.image import MetadataImage
from minikafka.core.metadata.image_parts import PartitionImage
from minikafka.core.wire.versions import ApiKey
from minikafka.sim.rules.controller_rules import isr_and_elr_memberships
from minikafka.sim.rules.invariants import ResponseEvent, register_check


@register_check("C5", "answered", ApiKey.ALTER_PARTITION)
def _check_accepted_isr_is_valid(answer: ResponseEvent) -> str | None:
    """An accepted AlterPartition is from the leader, in its epochs, and names live replicas."""
    if answer.response["error_code"]:
        return None
    asked = {
        (topic.topic_id, partition.partition_index): partition
        for topic in answer.request.topics
        for partition in topic.partitions
    }
    for topic in answer.response["topics"]:
        for result in topic["partitions"]:
            if result["error_code"]:
                continue
            name = (topic["topic_id"], result["partition_index"])
            wanted = asked[name]
            epoch = result["partition_epoch"]
            accepted = answer.history.accepted.get((*name, epoch))
            if accepted is None or epoch == wanted.partition_epoch:
                continue  # nothing was changed
            wrong = _reason_to_reject_isr(answer.request, wanted, *accepted)
            if wrong is not None:
                return (
                    f"partition {name[1]} of topic {name[0]}: the controller accepted the ISR "
                    f"{result['isr']} from broker {answer.request.broker_id}, but {wrong}"
                )
    return None


def _reason_to_reject_isr(request: Any, proposal: Any, partition: PartitionImage, image: MetadataImage) -> str | None:
    """Return why the controller should have rejected the change in this state, or None."""
    members = _proposed_isr_members(proposal)
    isr = [broker_id for broker_id, _ in members]
    # A replica that has compared its log asks for its election with this request.
    leader = partition.leader if partition.has_leader else partition.comparing_replica
    checks = (
        (request.broker_id != leader, f"the leader was {partition.leader}"),
        (
            proposal.leader_epoch != partition.leader_epoch,
            (f"the request had leader epoch {proposal.leader_epoch}, not {partition.leader_epoch}"),
        ),
        (
            proposal.partition_epoch != partition.partition_epoch,
            (f"the request had partition epoch {proposal.partition_epoch}, not {partition.partition_epoch}"),
        ),
        (any(member not in partition.replicas for member in isr), f"the replicas were {partition.replicas}"),
        (leader not in isr, "it does not contain the leader"),
        (proposal.leader_recovery_state and len(isr) > 1, "the leader was recovering"),
    )
    for broken, text in checks:
        if broken:
            return text
    for broker_id, broker_epoch in members:
        broker = image.brokers.get(broker_id)
        if broker is None or broker.fenced or broker.in_controlled_shutdown:
            return f"broker {broker_id} was not active"
        if broker_epoch not in (-1, broker.broker_epoch):
            return f"broker {broker_id} had broker epoch {broker.broker_epoch}"
    return None


def _proposed_isr_members(proposal: Any) -> list[tuple[BrokerId, int]]:
    if hasattr(proposal, "new_isr_with_epochs"):
        return [(member.broker_id, member.broker_epoch) for member in proposal.new_isr_with_epochs]
    return [(broker_id, -1) for broker_id in proposal.new_isr]


@register_check("C7", "answered", ApiKey.BROKER_REGISTRATION)
def _check_broker_is_in_no_isr_after_unclean_restart(answer: ResponseEvent) -> str | None:
    """A broker that reports no clean shutdown is in no ISR and no ELR once it is registered."""
    if answer.response["error_code"]:
        return None
    known = answer.history.registrations.get(answer.response["broker_epoch"])
    if known is None:
        return f"the response has broker epoch {answer.response['broker_epoch']}, which is not committed"
    former, state = known
    if former is not None and former == getattr(answer.request, "previous_broker_epoch", -1):
        return None
    kept = [name for name, _, _ in isr_and_elr_memberships(state, answer.request.broker_id)]
    if kept:
        return f"broker {answer.request.broker_id} is registered while it is in the ISR or ELR of {kept}"
    return None


@register_check("C10", "answered", ApiKey.ALLOCATE_PRODUCER_IDS)
def _check_producer_ids_are_given_once(answer: ResponseEvent) -> str | None:
    """No two blocks of producer ids have an id in common (KIP-730)."""
    if answer.response["error_code"]:
        return None
    first = answer.response["producer_id_start"]
    count = answer.response["producer_id_len"]
    for other, length in answer.model.producer_blocks:
        if first < other + length and other < first + count:
            return f"the producer ids {first} to {first + count - 1} overlap those from {other} on"
    answer.model.producer_blocks.append((first, count))
    return None
