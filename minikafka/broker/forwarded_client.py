"""The client of a forwarded request."""

from msgspec import Struct

from minikafka.core.base.principal import Principal


class ForwardedClient(Struct, frozen=True):
    """The client for which a broker sends a request to the controller."""

    client_id: str | None
    principal: Principal
    host: str
    token_authenticated: bool = False
