"""Explains why the controller did not carry out a request: most voters are not running."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager

from minikafka.cluster.observe import ClusterView
from minikafka.core.base.errors import ErrorCode, KafkaError

__all__ = ["explaining_lost_majority"]

# A broker returns these errors if it finds no controller, or the controller cannot commit.
_WITHOUT_CONTROLLER = (ErrorCode.NOT_CONTROLLER, ErrorCode.REQUEST_TIMED_OUT)


@contextmanager
def explaining_lost_majority(view: ClusterView) -> Iterator[None]:
    """Replace the message of a `KafkaError` if the metadata quorum has no majority.

    The broker that got the request can only report that it reached no controller. The error
    code stays.
    """
    try:
        yield
    except KafkaError as error:
        message = _lost_majority(view) if error.code in _WITHOUT_CONTROLLER else None
        if message is None:
            raise
        raise KafkaError(error.code, message) from error


def _lost_majority(view: ClusterView) -> str | None:
    """Return a message with the stopped voters and the fix; None if most voters are running."""
    voters = view.voter_set()
    if voters is None:
        return None
    down = [voter for voter in voters.ids if voter not in view.nodes]
    paused = [voter for voter in voters.ids if voter not in down and view.nodes[voter].paused]
    up = [voter for voter in voters.ids if voter not in (*down, *paused)]
    missing = len(voters) // 2 + 1 - len(up)
    if missing <= 0:
        return None
    found = {"up": up, "paused": paused, "down": down}
    states = [
        f"{state}: {', '.join(map(str, ids)) or 'none'}"
        for state, ids in found.items()
        if ids or state == "up"
    ]
    fix = " or ".join([*["start"] * bool(down), *["resume"] * bool(paused)])
    return (
        f"the metadata quorum has no majority (voters {'; '.join(states)}); "
        f"{fix} {missing} more voter{'s' * (missing > 1)}"
    )
