"""The states of a transaction, and their order. Counterpart: TransactionState. KIP-98."""

from __future__ import annotations

from collections.abc import Mapping
from enum import IntEnum
from types import MappingProxyType

from minikafka.core.base.errors import BrokerBug

__all__ = ["ENDED", "PREPARED", "PREVIOUS", "TransactionState", "check_transition"]


class TransactionState(IntEnum):
    """The state of a transaction, with the numbers in the log."""

    EMPTY = 0
    """No transaction yet with this producer epoch."""
    ONGOING = 1
    """Partitions were added; the producer may write to them."""
    PREPARE_COMMIT = 2
    """The commit is decided and final; the markers are being written."""
    PREPARE_ABORT = 3
    """The abort is decided and final; the markers are being written."""
    COMPLETE_COMMIT = 4
    """Committed, and all markers are written."""
    COMPLETE_ABORT = 5
    """Aborted, and all markers are written."""
    DEAD = 6
    """The transactional id was unused for too long and is being deleted. Never in the log."""
    PREPARE_EPOCH_FENCE = 7
    """Kafka's state before an abort by the coordinator; minikafka needs no such state."""

    @property
    def text(self) -> str:
        """The name in requests and responses, for example `PrepareCommit`."""
        return "".join(word.capitalize() for word in self.name.split("_"))


_S = TransactionState
PREVIOUS: Mapping[TransactionState, tuple[TransactionState, ...]] = MappingProxyType(
    {
        _S.EMPTY: (_S.EMPTY, _S.COMPLETE_COMMIT, _S.COMPLETE_ABORT),
        _S.ONGOING: (_S.ONGOING, _S.EMPTY, _S.COMPLETE_COMMIT, _S.COMPLETE_ABORT),
        _S.PREPARE_COMMIT: (_S.ONGOING,),
        # KIP-890: a producer may abort an empty transaction, to get a new epoch.
        _S.PREPARE_ABORT: (
            _S.ONGOING,
            _S.PREPARE_EPOCH_FENCE,
            _S.EMPTY,
            _S.COMPLETE_COMMIT,
            _S.COMPLETE_ABORT,
        ),
        _S.COMPLETE_COMMIT: (_S.PREPARE_COMMIT,),
        _S.COMPLETE_ABORT: (_S.PREPARE_ABORT,),
        _S.DEAD: (_S.EMPTY, _S.COMPLETE_ABORT, _S.COMPLETE_COMMIT),
        _S.PREPARE_EPOCH_FENCE: (_S.ONGOING,),
    }
)
"""The valid previous states of each state."""

PREPARED = (_S.PREPARE_COMMIT, _S.PREPARE_ABORT)
"""Decided, but not all markers are written."""
ENDED = (_S.EMPTY, _S.COMPLETE_COMMIT, _S.COMPLETE_ABORT)
"""No transaction is ongoing: a new one may begin, and the id may expire."""


def check_transition(former: TransactionState, state: TransactionState) -> None:
    """Raise BrokerBug if `state` must not follow `former`."""
    if former not in PREVIOUS[state]:
        raise BrokerBug(f"a transaction must not change from {former.text} to {state.text}")
