"""Starts a cluster again from the files in its `data` folder."""

from collections.abc import Collection, Iterator
from contextlib import suppress

from minikafka.cluster.brokers import Brokers
from minikafka.cluster.nodes.file_hosting import read_stored_cluster
from minikafka.cluster.nodes.hosting import DataDirectoryDamaged, DataDirectoryRefused
from minikafka.cluster.nodes.node import Node
from minikafka.cluster.stored.stored_notes import describe_overridden_configs
from minikafka.cluster.views.quorum_health import describe_lost_majority
from minikafka.cluster.waits.waits import Waits
from minikafka.core.base.logs import BrokerLogger
from minikafka.core.metadata.leadership import all_partitions
from minikafka.core.quorum.commit import majority_count
from minikafka.core.quorum.election import LogEnd
from minikafka.core.quorum.log_survey import VoterLogEnds
from minikafka.core.quorum.voters import VoterSet
from minikafka.faults import named

logger = BrokerLogger(__name__)

COPY_S = 300.0
"""How long a start waits for leaders that copy their logs from other replicas."""
CATCH_UP_S = 5.0
"""How long it then waits for the followers."""


def should_skip_import(folder: str) -> bool:
    """Return True, with a note, if a folder has a cluster. The source may be gone by then."""
    with suppress(DataDirectoryRefused):  # the start reports it
        if (stored := read_stored_cluster(folder)) and stored.runs:
            logger.warning("nothing is imported, because %s has a cluster: to import again, use a new folder", folder)
            return True
    return False


async def start_nodes_from_stored_data(brokers: Brokers) -> list[Node]:
    """Start all brokers, so that the voter with the best metadata log becomes the controller.

    Raises:
        DataDirectoryDamaged: no voter has the metadata, or too few have their votes.
    """
    survey = VoterLogEnds(may_be_new=False)
    for broker in reversed(brokers.node_ids):
        node = await brokers.start_node(broker)
        node.broker.metadata.starting_brokers.extend(brokers.ids)
        machine = node.broker.quorum.machine
        survey.ends[broker] = machine.log_end if machine.is_voter else LogEnd(-1, 0)
        if node.config.replica_comparison_enable and not machine.is_leader:
            machine.survey = survey
    nodes = [brokers.nodes[broker] for broker in brokers.node_ids]
    machines = [node.broker.quorum.machine for node in nodes]
    newest = max(machines, key=lambda machine: machine.log_end)
    # All logs are empty if the first start has failed.
    is_unused = not newest.log_end.offset and any(machine.is_voter for machine in machines)
    if not is_unused and not any(end.offset for end in survey.ends.values()):
        raise DataDirectoryDamaged(
            f"the voters in {brokers.data} ({named(newest.voters)}) have lost the metadata of the "
            "cluster: restore their directories from a backup, or use another folder"
        )
    # Each node goes by the voters in its own log, so only a lack of votes for all of them is final.
    lost = {machine: _lost_votes(brokers, machine.voter_set) for machine in machines if machine.log_end.offset}
    if lost and all(len(each.voters) - len(ids) < majority_count(each.voters) for each, ids in lost.items()):
        raise DataDirectoryDamaged(
            f"the cluster in {brokers.data} cannot start: {describe_lost_majority(lost[newest])}; "
            "import its directories broker-N into a new folder"
        )
    return nodes


def _lost_votes(brokers: Brokers, voters: VoterSet) -> list[int]:
    return [voter.voter_id for voter in voters if brokers.view.has_lost_disk(voter)]


async def wait_for_replicas(brokers: Brokers, waits: Waits) -> None:
    """Wait until the partitions and groups can be used. A slow replica catches up while they are in use.

    Raises:
        TimeoutError: a broker is still comparing or copying a log.
    """
    try:
        await waits.wait_until(lambda: not any(_logs_in_comparison(brokers)), timeout=COPY_S)
    except TimeoutError:
        names = list(_logs_in_comparison(brokers))
        more = f" and {len(names) - 1} more" if len(names) > 1 else ""
        raise TimeoutError(
            f"after {COPY_S:g} s, the brokers in {brokers.data} still lack the best copy of "
            f"{names[0]}{more}. Start the cluster again to continue copying. To go on without the "
            "missing records, add the config replica.comparison.enable=false"
        ) from None
    for node in brokers.nodes.values():
        node.broker.metadata.starting_brokers.clear()
    with suppress(TimeoutError):
        await waits.wait_until(lambda: _are_running_replicas_in_sync(brokers), CATCH_UP_S)
    runners = [*node.broker.groups.all_runners() for node in brokers.nodes.values()]
    with suppress(TimeoutError):  # until its log is committed again, a coordinator returns older offsets
        await waits.wait_until(lambda: not any(runner.has_uncommitted_past for runner in runners), CATCH_UP_S)


def _logs_in_comparison(brokers: Brokers) -> Iterator[str]:
    """Yield the names of the partitions that wait for a running broker to compare its log."""
    images = [node.broker.image for node in brokers.nodes.values()]
    if images:
        for topic, number, state in all_partitions(max(images, key=lambda image: image.offset)):
            if state.comparing_replica in brokers.nodes:
                yield f"{topic.name}-{number}"


def _are_running_replicas_in_sync(brokers: Brokers) -> bool:
    """Return True if all brokers see complete ISRs, apart from replicas on retired brokers."""
    return all(
        state.has_leader and replica in state.isr
        for node in brokers.nodes.values()
        for _, _, state in all_partitions(node.broker.image)
        for replica in state.replicas
        if replica in brokers.nodes
    )


def warn_of_overridden_configs(brokers: Brokers, config_names: Collection[str]) -> None:
    """Log which of the user's configs have no effect."""
    notes = (note for node in brokers.nodes.values() for note in describe_overridden_configs(node.broker, config_names))
    for note in dict.fromkeys(notes):
        logger.warning("%s", note)
