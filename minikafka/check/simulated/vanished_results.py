"""Finds out how brokers lost results that they had acknowledged."""

from collections.abc import Iterator, Mapping, Sequence

from minikafka.check.anomaly_cause import AnomalyCause
from minikafka.check.observation.application_run import ApplicationRun, Position, RunStep
from minikafka.core.base.events import RecordsLost
from minikafka.core.base.ids import TopicPartition
from minikafka.sim.stories.cluster_recorder import ClusterStep


def merge_broker_steps(run: ApplicationRun, cluster_steps: Sequence[ClusterStep]) -> list[RunStep]:
    """Return the steps of a run, and those of the brokers that lost an acknowledged result."""
    losses = [
        RunStep(at_s, "fault", step.records, step.position, text)
        for step, position in _find_lost_acknowledged_results(run)
        for at_s, text in _describe_leader_failover(position, step.at_s, cluster_steps)
    ]
    return sorted([*run.steps, *losses], key=lambda step: step.at_s)


def find_loss_causes(
    run: ApplicationRun,
    cluster_steps: Sequence[ClusterStep],
    losses: Sequence[RecordsLost],
    in_sync_min: Mapping[str, int],
) -> dict[str, AnomalyCause]:
    """Return why brokers lost the acknowledged results of records, by the records' names.

    Args:
        losses: what the cluster has lost.
        in_sync_min: `min.insync.replicas` by topic, if it is not 2.
    """
    return {
        record: _classify_loss(position, step.at_s, cluster_steps, losses, in_sync_min.get(position.topic, 2))
        for step, position in _find_lost_acknowledged_results(run)
        for record in step.records
    }


def _find_lost_acknowledged_results(run: ApplicationRun) -> Iterator[tuple[RunStep, Position]]:
    """Yield the acknowledgements of results that the cluster lists as lost, and their positions."""
    for step in run.steps:
        if (
            step.kind == "acknowledged"
            and step.position is not None
            and not any(step.position in run.outputs.get(name, ()) for name in step.records)
            and any(name in run.vanished and step.number not in run.other_writes.get(name, ()) for name in step.records)
        ):
            yield step, step.position


def _classify_loss(
    position: Position,
    at_s: float,
    cluster_steps: Sequence[ClusterStep],
    losses: Sequence[RecordsLost],
    in_sync_min: int,
) -> AnomalyCause:
    """Return the check's name for the loss of a result that was acknowledged at a time."""
    partition = TopicPartition(position.topic, position.partition)
    steps = [step for step in cluster_steps if step.partition == partition]
    acknowledged = (
        step.text
        for step in steps
        if step.kind == "acknowledged" and step.at_s <= at_s and step.concerns_offset(position.offset)
    )
    reasons = {
        loss.reason
        for loss in losses
        if (loss.topic, loss.partition) == partition and loss.start_offset <= position.offset < loss.end_offset
    }
    if next(acknowledged, "") != "all" or reasons <= {"failover"}:
        return AnomalyCause.RESULT_VANISHED
    if max(len(step.isr) for step in steps) == 1:
        return AnomalyCause.ONE_REPLICA
    # With `min.insync.replicas=1`, no better leader is left than the broker that lost the result.
    is_only_choice = "stale_leader" not in reasons and in_sync_min == 1
    return AnomalyCause.ONE_IN_SYNC if is_only_choice else AnomalyCause.UNCLEAN_ELECTION


def _describe_leader_failover(
    position: Position, since_s: float, cluster_steps: Sequence[ClusterStep]
) -> Iterator[tuple[float, str]]:
    """Yield when the leader of a partition failed, and which broker followed it."""
    partition = TopicPartition(position.topic, position.partition)
    partition_name = f"{position.topic}-{position.partition}"
    leader = None
    in_sync = 0
    for step in cluster_steps:
        if step.partition == partition and step.kind in ("elected", "isr"):
            in_sync = len(step.isr)
        if step.partition == partition and step.kind == "stored" and step.concerns_offset(position.offset):
            leader = step.broker
        if step.at_s < since_s:
            continue
        if step.kind in ("killed", "power") and step.broker == leader:
            alone = f" while only it was in sync with {partition_name}" if in_sync == 1 else ""
            yield step.at_s, f"{step.fault}{alone}"
        elif step.partition == partition and step.kind == "elected" and step.broker >= 0:
            again = " again," if step.broker == leader else ""
            yield (step.at_s, f"broker {step.broker} became the leader of {partition_name}{again} without the result")
            return
