"""Keeps the voters that `minikafka up` was asked for, or says how the cluster differs."""

from collections.abc import Mapping

from minikafka.cli.settings.up_options import UpOptions
from minikafka.cli.terminal.output import print_to_stderr
from minikafka.cluster.cluster import AsyncCluster
from minikafka.cluster.internals import brokers_of
from minikafka.cluster.views.quorum_health import QuorumHealth
from minikafka.core.base.errors import KafkaError
from minikafka.system import chain_shell_commands
lazy from minikafka.cluster.nodes.file_hosting import read_stored_cluster

_ELECTION_S = 45.0
"""Long enough for an election with Kafka's own timeouts."""


def voter_count(options: UpOptions, config: Mapping[str, str], brokers: int) -> int | None:
    """Return the argument `voters` of the cluster; None is its default."""
    configured = _configured_voter_count(config)
    if options.voters is not None or options.controllers or not 1 < configured <= brokers:
        return options.voters
    if options.data and (stored := read_stored_cluster(options.data)) and stored.runs:
        return None  # a stored cluster keeps its voters
    return configured


def report_quorum_difference(options: UpOptions, config: Mapping[str, str], cluster: AsyncCluster) -> None:
    """Print a note if the started cluster has other voters or roles than its configs."""
    configured = _configured_voter_count(config)
    if options.voters is not None or options.controllers or not configured:
        return
    voters = cluster.voters
    role = config.get("process.roles", "").strip()
    if role in ("broker", "controller") and voters[0] in cluster.brokers:
        print_to_stderr(
            f"{options.command}: process.roles={role} implies dedicated controllers, but here the brokers vote; "
            f"to keep the roles apart, create the cluster with --controllers {configured}"
        )
    elif len(voters) != configured:
        print_to_stderr(
            f"{options.command}: the size of the metadata quorum is {len(voters)} here and {configured} in the "
            "configs; to choose it, create the cluster with --voters or --controllers"
        )


async def restore_lost_votes(cluster: AsyncCluster, command: str) -> str | None:
    """Give each voter whose disk was replaced its vote again (KIP-853); return why that has failed."""
    brokers = brokers_of(cluster)
    for voter in QuorumHealth(brokers.view).lost_votes:
        fix = chain_shell_commands(f"minikafka remove-voter {voter}", f"minikafka add-voter {voter}")
        try:
            await cluster.wait_until(lambda: brokers.view.controller() is not None, _ELECTION_S)
            await cluster.remove_voter(voter)
            fix = f"minikafka add-voter {voter}"
            await cluster.add_voter(voter)
        except (KafkaError, TimeoutError, RuntimeError) as error:
            reason = str(error).partition("\n")[0]
            return f"{describe_lost_vote(voter)}, and restoring it has failed ({reason}); to try again, run: {fix}"
        print_to_stderr(f"{command}: repaired: {describe_lost_vote(voter)}")
    return None


def describe_lost_vote(voter: int) -> str:
    """Return the problem of a voter whose disk was replaced."""
    return f"broker {voter} has lost its vote with its disk"


def _configured_voter_count(config: Mapping[str, str]) -> int:
    text = config.get("controller.quorum.voters") or config.get("controller.quorum.bootstrap.servers", "")
    return sum(bool(voter.strip()) for voter in text.split(","))
