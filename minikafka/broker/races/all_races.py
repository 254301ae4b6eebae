"""The four races of one cluster."""

from collections.abc import Callable, Mapping
from typing import Any

from minikafka.broker.races.coordinator_race import CoordinatorRace
from minikafka.broker.races.metadata_race import MetadataRace
from minikafka.broker.races.replication_race import ReplicationRace
from minikafka.broker.races.transaction_race import TransactionRace
from minikafka.core.metadata.image import MetadataImage
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.broker.context import RequestContext


class AllRaces:
    """Passes the requests and responses of clients on sockets to each race; see `Race`.

    Args:
        now_ms: returns the monotonic time of the cluster.
        images: returns the applied metadata of each running broker.
    """

    def __init__(self, now_ms: Callable[[], int], images: Callable[[], Mapping[int, MetadataImage]]) -> None:
        transactions = TransactionRace(now_ms)
        self.hold_markers = transactions.hold
        # The coordinator comes first, because a request that it refuses sees nothing else.
        self._races = (
            CoordinatorRace(now_ms),
            MetadataRace(now_ms, images),
            ReplicationRace(now_ms),
            transactions,
        )

    def on_request(self, key: ApiKey, request: Any, context: RequestContext) -> None:
        """Prepare the context of a request; raise KafkaError if the request fails as a whole."""
        for race in self._races:
            race.on_request(key, request, context)

    def on_response(self, key: ApiKey, request: Any, response: Any, image: MetadataImage) -> None:
        """Note a response."""
        for race in self._races:
            race.on_response(key, request, response, image)

    def end(self) -> None:
        """Show clients all changes so far."""
        for race in self._races:
            race.end()
