"""Effects that a quorum machine returns to its driver: messages to send, and changes of state.

They are in the order in which they happened. The driver reports each response, or its absence,
back to the machine.
"""

from typing import TypeAlias

from msgspec import Struct

from minikafka.core.base.ids import BrokerId, Offset
from minikafka.core.quorum.election import VoteRequest
from minikafka.core.quorum.snapshots import SnapshotId


class LeaderElected(Struct, frozen=True):
    """This node was elected; its LeaderChange record is at `epoch_start_offset`.

    Its decisions are valid once the high watermark has passed that record and the decisions.
    """

    epoch: int
    epoch_start_offset: Offset


class LeaderFound(Struct, frozen=True):
    """Another node leads; fetch from it."""

    epoch: int
    leader_id: BrokerId


class LeaderLost(Struct, frozen=True):
    """The leader of `epoch` is unknown: stop leading, or fetching from the old leader."""

    epoch: int


class HighWatermarkAdvanced(Struct, frozen=True):
    """Everything below `high_watermark` (exclusive) is committed and may be applied."""

    high_watermark: Offset


class SnapshotInstalled(Struct, frozen=True):
    """The log now starts at the end of this snapshot, which replaces all applied state."""

    snapshot: SnapshotId


class SendVote(Struct, frozen=True):
    """Ask `target` for its vote; pass the response to `on_vote_answer`."""

    target: BrokerId
    request: VoteRequest


class SendBeginEpoch(Struct, frozen=True):
    """Announce to `target` that this node leads; pass the response to `on_leader_announced`."""

    target: BrokerId
    epoch: int


class SendEndEpoch(Struct, frozen=True):
    """Announce to `target` that this node has resigned, with its preferred successors."""

    target: BrokerId
    epoch: int
    preferred: tuple[BrokerId, ...]


Effect: TypeAlias = (
    LeaderElected
    | LeaderFound
    | LeaderLost
    | HighWatermarkAdvanced
    | SnapshotInstalled
    | SendVote
    | SendBeginEpoch
    | SendEndEpoch
)
