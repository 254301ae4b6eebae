"""Sets the quotas of clients."""

from minikafka.cluster.admin.controller import send_controller_request, wait_for_metadata_change
from minikafka.cluster.brokers import Brokers
from minikafka.cluster.waits.waits import Waits
from minikafka.core.base.arguments import with_argument_type_checks
from minikafka.core.metadata.image_parts import QuotaEntity
from minikafka.core.wire.versions import ApiKey


@with_argument_type_checks
class QuotaAdmin:
    """The part of `AsyncCluster` that sets the quotas of clients."""

    def __init__(self, brokers: Brokers, waits: Waits) -> None:
        self._view = brokers.view
        self._waits = waits

    async def set_quotas(
        self,
        *,
        user: str | None = None,
        client_id: str | None = None,
        ip: str | None = None,
        producer_byte_rate: float | None = None,
        consumer_byte_rate: float | None = None,
        request_percentage: float | None = None,
        controller_mutation_rate: float | None = None,
        connection_creation_rate: float | None = None,
    ) -> None:
        """Replace the quotas of a user, a client id or an IP address.

        For example, `set_quotas(client_id="shop", producer_byte_rate=10_000)` throttles the writes of one client.
        Name at least one of `user`, `client_id` and `ip`. The method removes any quota of theirs that you leave out.

        The quotas are in effect when the method returns. Each broker applies them on its own, as in Kafka.

        Args:
            user: name of the user. "" sets the default for all users without quotas of their own.
            client_id: id of the clients, alone or together with `user`. "" sets the default.
            ip: address of the clients, which you cannot combine with `user` or `client_id`. "" sets the default.
            producer_byte_rate: bytes of Produce requests per second.
            consumer_byte_rate: bytes of Fetch responses per second.
            request_percentage: percent of a thread's time that requests take.
            controller_mutation_rate: partitions per second that are created and deleted.
            connection_creation_rate: connections per second from one address; only with `ip`.

        Raises:
            KafkaError: INVALID_REQUEST if you name no entity, or if a quota is not positive or does
                not apply to that entity.
        """
        values = {
            "producer_byte_rate": producer_byte_rate,
            "consumer_byte_rate": consumer_byte_rate,
            "request_percentage": request_percentage,
            "controller_mutation_rate": controller_mutation_rate,
            "connection_creation_rate": connection_creation_rate,
        }
        kinds = {"user": user, "client-id": client_id, "ip": ip}
        named = [(kind, name) for kind, name in kinds.items() if name is not None]
        entry = {
            "entity": [{"entity_type": kind, "entity_name": name or None} for kind, name in named],
            "ops": [{"key": name, "value": value or 0.0, "remove": value is None} for name, value in values.items()],
        }
        view = self._view
        shape = {"entries": [entry], "validate_only": False}
        await send_controller_request(view, ApiKey.ALTER_CLIENT_QUOTAS, 1, shape, lambda response: response.entries)
        entity = QuotaEntity(user, client_id, ip)
        wanted = {name: value for name, value in values.items() if value is not None}
        await wait_for_metadata_change(view, self._waits, lambda image: image.client_quotas.get(entity, {}) == wanted)
