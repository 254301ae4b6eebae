"""The inputs of a handler besides the request."""

from __future__ import annotations

from collections.abc import Callable, Mapping

from msgspec import Struct

from minikafka.broker.forwarded_client import ForwardedClient
from minikafka.core.base.principal import ANONYMOUS, Principal
from minikafka.core.security.session import OPEN_SESSION, Session
lazy from minikafka.broker.broker import Broker
lazy from minikafka.broker.clients.write import Append, Write
lazy from minikafka.broker.shared_rounds import SharedRound
lazy from minikafka.core.base.ids import Offset, TopicPartition
lazy from minikafka.core.metadata.image import MetadataImage
lazy from minikafka.core.quotas.quota_manager import QuotaManager
lazy from minikafka.core.security.authorization import (
    ALL_OPERATIONS,
    SUPPORTED_OPERATIONS,
    Operation,
    ResourceType,
    authorization_failed_error,
    operations_to_bit_field,
)
lazy from minikafka.core.security.standard_authorizer import StandardAuthorizer


class RequestContext(Struct):
    """The connection, the user and the limits of one request.

    Attributes:
        connection_id: number of the connection; 0 for an in-process call.
        received_ms: monotonic milliseconds at which the last byte of the request arrived.
        from_broker: True if another broker sent the request, for itself or for a client.
        client_host: the client's address, without the port.
        client_port: the port of the client's end of the connection.
        session: the authentication of the client.
        listener: name of the listener that the client uses. Addresses in the response are those
            of this listener. Empty for an in-process call, which gets the addresses of the
            first listener.
        authorizer: decides what the user may do. None allows everything: the broker has no
            authorizer, or the request is a broker's own or comes from this process.
        quotas: limit what the client may use. None limits nothing, as for `authorizer`.
        connection_record_id: the id in `cluster.connections`, which no other broker or restart
            uses again; 0 for an in-process call.
        former_image: the metadata that a client gets because it has lost a race; see `races`.
        former_end_offsets: the same for the end offsets of partitions.
        shared_round: the round of replication that this Produce request may join.
        sent_ms: as `received_ms`, but before a fault has held the request; 0 if none has.
        writes: collects the batches of a Produce request, until the history of clients learns of its response.
        appends: collects their offsets for the request log, also with acks=0.
        is_replaced: returns True if a fault rule keeps the records of a topic's partition from the client of a Fetch.
    """

    broker: Broker
    api_version: int
    client_id: str | None
    connection_id: int
    received_ms: int
    from_broker: bool = False
    client_host: str = "127.0.0.1"
    listener: str = ""
    client_port: int = 0
    session: Session = OPEN_SESSION
    authorizer: StandardAuthorizer | None = None
    quotas: QuotaManager | None = None
    connection_record_id: int = 0
    former_image: MetadataImage | None = None
    former_end_offsets: Mapping[TopicPartition, Offset] | None = None
    shared_round: SharedRound | None = None
    sent_ms: int = 0
    writes: list[Write] | None = None
    appends: list[Append] | None = None
    is_replaced: Callable[[str | None, int], bool] | None = None

    @property
    def image(self) -> MetadataImage:
        """The metadata that this request may see."""
        return self.former_image or self.broker.image

    @property
    def image_for_lookups(self) -> MetadataImage:
        """The metadata in which this request looks up topics and leaders, which a fault can freeze."""
        return self.former_image or self.broker.metadata.image_for_clients

    @property
    def principal(self) -> Principal:
        """The user who sent the request; ANONYMOUS for an in-process call."""
        return self.session.principal

    @property
    def forwarded_client(self) -> ForwardedClient | None:
        """The client to name to the controller; None if anonymous, without ACLs and quotas."""
        session = self.session
        unlimited = self.authorizer is None and self.quotas is None
        if unlimited and session.principal == ANONYMOUS:
            return None
        return ForwardedClient(self.client_id, session.principal, self.client_host, session.token_authenticated)

    def is_authorized(self, operation: Operation, resource_type: ResourceType, name: str) -> bool:
        """Return True if the user may do this with the resource."""
        authorizer = self.authorizer
        return authorizer is None or authorizer.allows(self.principal, self.client_host, operation, resource_type, name)

    def require_permission(self, operation: Operation, resource_type: ResourceType, name: str) -> None:
        """Raise KafkaError, with the code for the resource type, if the user may not do this."""
        if not self.is_authorized(operation, resource_type, name):
            raise authorization_failed_error(resource_type)

    def is_authorized_for_any_resource(self, operation: Operation, resource_type: ResourceType) -> bool:
        """Return True if the user may do this with at least one resource of the type (KIP-679)."""
        authorizer = self.authorizer
        return authorizer is None or authorizer.allows_any_resource_of_type(
            self.principal, self.client_host, operation, resource_type
        )

    def authorized_operations(self, resource_type: ResourceType, name: str) -> int:
        """Return the bit field of all operations that the user may do (KIP-430)."""
        if self.authorizer is None:
            return ALL_OPERATIONS[resource_type]
        supported = SUPPORTED_OPERATIONS[resource_type]
        allowed = tuple(operation for operation in supported if self.is_authorized(operation, resource_type, name))
        return operations_to_bit_field(allowed)
