"""Changes the voters of a cluster's metadata quorum with Kafka's own requests.

The requests go to any broker, which forwards them to the controller. Kafka counterpart:
org.apache.kafka.clients.admin.Admin, addRaftVoter and removeRaftVoter. KIP-853.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from minikafka.cluster.calls import call_controller
from minikafka.cluster.hosting import Hosting
from minikafka.cluster.observe import ClusterView
from minikafka.cluster.voters.quorum_majority import explaining_lost_majority
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.quorum.voters import Voter, VoterSet
from minikafka.core.wire.shapes import Shape, build_request
from minikafka.core.wire.versions import ApiKey

__all__ = ["VotingCluster", "first_voters"]

_VERSION = 0
_TIMEOUT_MS = 30_000


def first_voters(hosting: Hosting, brokers: Sequence[int]) -> VoterSet:
    """Return the first voters of a quorum: these brokers, each with its current disk."""
    # DIVERGENCE(quorum-voters): Kafka's nodes read them from the snapshot of a formatted disk.
    return VoterSet(Voter(broker, hosting.directory_id(broker)) for broker in brokers)


class VotingCluster:
    """The methods of `AsyncCluster` that concern the metadata quorum."""

    # Set by AsyncCluster.
    _view: ClusterView
    _hosting: Hosting | None
    _voters: VoterSet

    @property
    def voters(self) -> tuple[int, ...]:
        """Ids of the brokers that vote in the metadata quorum."""
        return self.voter_set.ids

    @property
    def first_voters(self) -> tuple[int, ...]:
        """Ids of the voters at the start of the cluster."""
        return self._voters.ids

    @property
    def voter_set(self) -> VoterSet:
        """The voters with their disks, from the broker with the newest metadata."""
        found = self._view.voter_set()
        return self._voters if found is None else found

    async def add_voter(self, broker: int) -> None:
        """Give a running broker a vote in the metadata quorum.

        Raises:
            KafkaError: DUPLICATE_VOTER if the broker has a vote already, or still has one for an
                earlier disk; REQUEST_TIMED_OUT if another change is under way.
            RuntimeError: the broker is not running.
        """
        if self._hosting is None or broker not in self._view.nodes:
            raise RuntimeError(f"broker {broker} is not up")
        node = self._view.nodes[broker]
        host, _, port = node.address.rpartition(":")
        shape = {
            "cluster_id": node.broker.cluster_id,
            "timeout": _TIMEOUT_MS,
            "voter_id": broker,
            "voter_directory_id": node.broker.directory_id,
            "listeners": [{"name": "CONTROLLER", "host": host.strip("[]"), "port": int(port)}],
        }
        await self._ask(ApiKey.ADD_RAFT_VOTER, shape)

    async def remove_voter(self, broker: int) -> None:
        """Remove a broker's vote from the metadata quorum; the broker may be down.

        If the broker is the controller, it resigns.

        Raises:
            KafkaError: VOTER_NOT_FOUND; INVALID_REQUEST for the last voter; REQUEST_TIMED_OUT if
                another change is under way.
        """
        voter = self.voter_set.get(broker)
        if voter is None:
            raise KafkaError(ErrorCode.VOTER_NOT_FOUND, f"broker {broker} is not a voter")
        shape = {"voter_id": broker, "voter_directory_id": voter.directory_id}
        await self._ask(ApiKey.REMOVE_RAFT_VOTER, shape)

    async def _ask(self, key: ApiKey, shape: Shape) -> None:
        request = build_request(key, _VERSION, shape)
        with explaining_lost_majority(self._view):
            answer: Any = await call_controller(self._view, key, _VERSION, request)
            if answer.error_code != ErrorCode.NONE:
                raise KafkaError(ErrorCode(int(answer.error_code)), answer.error_message)
