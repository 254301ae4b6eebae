"""The user of a connection, and the stored form of a password.

Counterpart: org.apache.kafka.common.security.auth.KafkaPrincipal.
"""

from typing import override

from msgspec import Struct

USER_TYPE = "User"


class Principal(Struct, frozen=True):
    """A user as ACLs and quotas name it: `User:alice`.

    Two principals are equal if type and name are.
    """

    name: str
    type: str = USER_TYPE

    @override
    def __str__(self) -> str:
        return f"{self.type}:{self.name}"


ANONYMOUS = Principal("ANONYMOUS")
"""The user of connections without authentication."""


class ScramCredential(Struct, frozen=True):
    """The stored values that are derived from a user's password (RFC 5802)."""

    iterations: int
    salt: bytes
    stored_key: bytes
    server_key: bytes

    @override
    def __repr__(self) -> str:
        return f"ScramCredential({self.iterations} iterations)"
