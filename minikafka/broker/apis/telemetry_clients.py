"""Identifies the client that sent a telemetry request."""

from minikafka.broker.client_telemetry import ClientIdentity
from minikafka.broker.context import RequestContext


def client_identity(context: RequestContext) -> ClientIdentity:
    """Return the client of a request, with the name and version from its ApiVersions request."""
    software = context.broker.client_software.get(context.connection_id)
    name, version = software or (None, None)
    return ClientIdentity(
        context.connection_id, context.client_id, name, version, context.client_host, context.client_port
    )
