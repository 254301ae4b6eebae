"""The authenticated state of one connection."""

from minikafka.core.base.principal import ANONYMOUS, Principal


class Session:
    """The user of a connection that is authenticated once: by its certificate, or not at all.

    Attributes:
        principal: the user.
        token_authenticated: True if the user has authenticated with a delegation token.
    """

    __slots__ = ("principal", "token_authenticated")

    def __init__(self, principal: Principal = ANONYMOUS, *, token_authenticated: bool = False) -> None:
        self.principal = principal
        self.token_authenticated = token_authenticated


OPEN_SESSION = Session()
"""The session of all connections to listeners without authentication."""
