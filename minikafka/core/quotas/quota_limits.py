"""Finds the limit of a client: by user and client id, by one of them, or a default.

Counterpart: ClientQuotaManager.DefaultQuotaCallback. KIP-13, KIP-55, KIP-546.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import TypeAlias

from minikafka.core.metadata.image_parts import QuotaEntity

__all__ = ["QuotaLimits", "Sharing"]

Sharing: TypeAlias = tuple[str, str]
"""User and client id of the requests that share a limit; "" for any."""


class QuotaLimits:
    """The limits of one quota.

    Args:
        limits: by entity.
    """

    def __init__(self, limits: Mapping[QuotaEntity, float]) -> None:
        self._limits = limits
        self._kinds = {
            (entity.user is not None, entity.client_id is not None) for entity in limits
        }

    def __bool__(self) -> bool:
        return bool(self._limits)

    def find(self, user: str, client_id: str) -> tuple[Sharing, float] | None:
        """Return the `Sharing` and the limit of a client; None if it has no limit."""
        shared_user, shared_id = sharing = self._sharing(user, client_id)
        if shared_user and shared_id:
            found = self._first(
                (shared_user, shared_id), (shared_user, ""), ("", shared_id), ("", "")
            )
        elif shared_user:
            found = self._first((shared_user, None), ("", None))
        elif shared_id:
            found = self._first((None, shared_id), (None, ""))
        else:
            # As in Kafka, the default for client ids does not apply to a client without an id.
            found = None
        return None if found is None else (sharing, found)

    def _sharing(self, user: str, client_id: str) -> Sharing:
        """Return the user and the client id whose requests count against the same limit."""
        if self._kinds <= {(False, True)}:
            return "", client_id
        if self._kinds == {(True, False)}:
            return user, ""
        if self._kinds == {(True, True)}:
            return user, client_id
        for entity, sharing in (
            ((user, client_id), (user, client_id)),
            ((user, ""), (user, client_id)),
            ((user, None), (user, "")),
            (("", client_id), (user, client_id)),
            (("", ""), (user, client_id)),
            (("", None), (user, "")),
        ):
            if QuotaEntity(*entity) in self._limits:
                return sharing
        return "", client_id

    def _first(self, *entities: tuple[str | None, str | None]) -> float | None:
        for entity in entities:
            limit = self._limits.get(QuotaEntity(*entity))
            if limit is not None:
                return limit
        return None
