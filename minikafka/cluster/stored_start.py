"""Starts a cluster again from the files in its `data` folder."""

from __future__ import annotations

import logging
from collections.abc import Collection
from contextlib import suppress

from minikafka.cluster.brokers import Brokers
from minikafka.cluster.nodes.file_hosting import read_stored_cluster
from minikafka.cluster.nodes.hosting import DataDirectoryRefused
from minikafka.cluster.nodes.node import Node
from minikafka.cluster.stored_notes import describe_expired_data, describe_overridden_configs
from minikafka.cluster.waits.waits import Waits
from minikafka.core.quorum.election import LogEnd
from minikafka.core.quorum.log_survey import VoterLogEnds
from minikafka.faults import named

logger = logging.getLogger(__name__)

COPY_S = 300.0
"""How long a start waits for leaders that copy their logs from other replicas."""
CATCH_UP_S = 5.0
"""How long it then waits for the followers."""


def should_skip_import(folder: str) -> bool:
    """Return True, with a note, if a folder has a cluster. The source may be gone by then."""
    with suppress(DataDirectoryRefused):  # the start reports it
        if (stored := read_stored_cluster(folder)) and stored.runs:
            logger.warning(
                "nothing is imported, because %s has a cluster: to import again, use a new folder",
                folder,
            )
            return True
    return False


async def start_nodes_from_stored_data(brokers: Brokers) -> list[Node]:
    """Start all brokers, so that the voter with the best metadata log becomes the controller.

    Raises:
        DataDirectoryRefused: no voter has the metadata.
    """
    survey = VoterLogEnds(may_be_new=False)
    for broker in reversed(brokers.ids):
        node = await brokers.start_node(broker)
        machine = node.broker.quorum.machine
        survey.ends[broker] = machine.log_end if machine.is_voter else LogEnd(-1, 0)
        if node.config.replica_comparison_enable and not machine.is_leader:
            machine.survey = survey
    nodes = [brokers.nodes[broker] for broker in brokers.ids]
    machines = [node.broker.quorum.machine for node in nodes]
    newest = max(machines, key=lambda machine: machine.log_end)
    # All logs are empty if the first start has failed.
    is_unused = not newest.log_end.offset and any(machine.is_voter for machine in machines)
    if not is_unused and not any(end.offset for end in survey.ends.values()):
        raise DataDirectoryRefused(
            f"the voters in {brokers.data} ({named(newest.voters)}) have lost the metadata of the "
            "cluster: restore their directories from a backup, or use another folder"
        )
    return nodes


async def wait_for_replicas(brokers: Brokers, waits: Waits) -> None:
    """Wait until the partitions can be used. A slow replica catches up while they are in use."""

    def has_leaders() -> bool:
        return not any(
            partition.is_last_resort
            for node in brokers.nodes.values()
            for partition in node.broker.replicas
        )

    with suppress(TimeoutError):
        await waits.wait_until(has_leaders, timeout=COPY_S)
        await waits.wait_in_sync(timeout=CATCH_UP_S)


async def warn_of_overridden_configs_and_expired_data(
    brokers: Brokers, waits: Waits, config_names: Collection[str]
) -> None:
    """Log which of the user's configs have no effect, and what is about to expire."""
    running = [node.broker for node in brokers.nodes.values()]
    runners = [runner for broker in running for runner in broker.groups.all_runners()]
    with suppress(TimeoutError):
        await waits.wait_until(
            lambda: not any(runner.loading for runner in runners), CATCH_UP_S
        )
    notes = [
        note for broker in running for note in describe_overridden_configs(broker, config_names)
    ]
    for note in dict.fromkeys([*notes, *describe_expired_data(running)]):
        logger.warning("%s", note)
