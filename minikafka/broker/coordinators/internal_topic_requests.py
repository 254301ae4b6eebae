"""The internal topics that a broker has requested for streams groups.

Counterpart: the error cache of DefaultAutoTopicCreationManager. KIP-1071.
"""

from __future__ import annotations

__all__ = ["InternalTopicRequests"]


class InternalTopicRequests:
    """The topics that the controller is creating, and the topics that it refused.

    Attributes:
        requested: the names of topics whose creation has not ended.
        refused: for each refused topic the reason, and the time after which to request it again.
    """

    def __init__(self) -> None:
        self.requested: dict[str, None] = {}
        self.refused: dict[str, tuple[str, int]] = {}

    def failures(self, now_ms: int) -> dict[str, str]:
        """Return the reasons that are not outdated, by topic."""
        self.refused = {
            name: refusal for name, refusal in self.refused.items() if refusal[1] > now_ms
        }
        return {name: reason for name, (reason, _) in self.refused.items()}
