"""Changes the voters of a cluster's metadata quorum (KIP-853)."""

from minikafka.cluster.admin.controller import TIMEOUT_MS, send_controller_request
from minikafka.cluster.brokers import Brokers
from minikafka.cluster.views.quorum_health import QuorumHealth
from minikafka.cluster.waits.waits import Waits
from minikafka.core.base.addresses import parse_host_port
from minikafka.core.base.arguments import with_argument_type_checks
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.quorum.voters import VoterSet
from minikafka.core.wire.shapes import Shape
from minikafka.core.wire.versions import ApiKey


@with_argument_type_checks
class VoterAdmin:
    """The part of `AsyncCluster` that concerns the metadata quorum."""

    def __init__(self, brokers: Brokers, waits: Waits) -> None:
        self._waits = waits
        self._brokers = brokers
        self._view = brokers.view

    @property
    def voter_set(self) -> VoterSet:
        """The voters and their directory ids, from the broker with the newest metadata."""
        view = self._view
        current = view.commits.newest_voter_set() if view.image_if_known() is None else view.voter_set()
        return self._brokers.first_voters if current is None else current

    async def add_voter(self, broker: int) -> None:
        """Give a running broker a vote in the metadata quorum.

        Raises:
            KafkaError: DUPLICATE_VOTER if the broker has a vote already, or still has one for an
                earlier disk; REQUEST_TIMED_OUT if another change is under way.
            RuntimeError: the broker is not running.
        """
        if broker not in self._view.nodes:
            raise RuntimeError(f"broker {broker} is not up")
        node = self._view.nodes[broker]
        host, port = parse_host_port(node.address)
        shape = {
            "cluster_id": node.broker.cluster_id,
            "timeout": TIMEOUT_MS,
            "voter_id": broker,
            "voter_directory_id": node.broker.directory_id,
            "listeners": [{"name": "CONTROLLER", "host": host, "port": port}],
        }
        await self._send_after_election(ApiKey.ADD_RAFT_VOTER, shape)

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
        await self._send_after_election(ApiKey.REMOVE_RAFT_VOTER, shape)

    async def _send_after_election(self, key: ApiKey, shape: Shape) -> None:
        """A new controller refuses to change the voters until it has committed a record."""
        view = self._view

        def is_election_over() -> bool:
            electable = QuorumHealth(view).electable
            controller = view.controller()
            if controller not in electable:
                return not electable  # the request then reports the missing votes
            broker = view.nodes[controller].broker
            return broker.image.epoch == broker.quorum.machine.epoch

        await self._waits.wait_for_step(is_election_over, "the voters have elected no controller", TIMEOUT_MS / 1000)
        await send_controller_request(view, key, 0, shape)
