"""Finds out whether the voters can elect a controller, and explains why not.

The explanation is shown in Python, on the command line and over HTTP, so its advice uses the names
that all three have in common.
"""

from collections.abc import Iterator, Sequence

from minikafka.cluster.views.observe import ClusterView
from minikafka.core.quorum.commit import majority_count
from minikafka.faults import named


class QuorumHealth:
    """The voters of the metadata quorum at one moment.

    Attributes:
        electable: the voters that reach a majority.
        lost_votes: the voters whose disk was replaced.
    """

    def __init__(self, view: ClusterView) -> None:
        voters = view.voter_set() or ()
        self._view = view
        self._ids = [voter.voter_id for voter in voters]
        self._needed = majority_count(self._ids)
        self._up: list[int] = []
        self._paused: list[int] = []
        self._down: list[int] = []
        self.lost_votes: list[int] = []
        for voter in voters:
            if view.has_lost_disk(voter):
                self.lost_votes.append(voter.voter_id)
            elif voter.voter_id not in view.nodes:
                self._down.append(voter.voter_id)
            elif view.is_paused(voter.voter_id):
                self._paused.append(voter.voter_id)
            else:
                self._up.append(voter.voter_id)
        self.electable = [
            voter for voter in self._up if len({*self._up} & {*view.brokers_reachable_from(voter)}) >= self._needed
        ]

    def is_reachable_from(self, broker: int) -> bool:
        """Return True if a broker reaches the controller, or a voter that can become it."""
        controller = self._view.controller()
        candidates = [controller] if controller in self.electable else self.electable
        return any(node in candidates for node in self._view.brokers_reachable_from(broker))

    def describe_problem(self) -> str | None:
        """Return the missing votes and the fix; None if a majority works and no vote is lost."""
        sentences = []
        if self._ids and not self.electable:
            states = "; ".join(self._voters_by_state())
            sentences.append(f"the metadata quorum has no majority (voter ids {states}); {self._fix()}")
        if self.lost_votes and self.can_recover:
            sentences.append(
                f"the vote of {named(self.lost_votes)} was lost with the disk: while a controller is "
                "active, restore it with remove_voter and then add_voter (the commands and routes "
                "are remove-voter and add-voter)"
            )
        return "; ".join(sentences) or None

    @property
    def can_recover(self) -> bool:
        """True if a majority of the voters still have their disks."""
        return len(self._ids) - len(self.lost_votes) >= self._needed

    def _voters_by_state(self) -> Iterator[str]:
        yield f"up: {_join(self._up) or 'none'}"
        others = {"paused": self._paused, "down": self._down, "disk replaced": self.lost_votes}
        yield from (f"{state}: {_join(ids)}" for state, ids in others.items() if ids)

    def _fix(self) -> str:
        missing = self._needed - len(self._up)
        if missing <= 0:
            return "the voters are cut off from each other, so heal the network"
        if self.can_recover:
            verbs = {"start": self._down, "resume": self._paused}
            action = " or ".join(verb for verb, ids in verbs.items() if ids)
            fix = f"{action} {missing} more voter{'s' if missing > 1 else ''}"
        else:
            fix = "too many votes are lost to recover, so create a new cluster"
        image = self._view.image_if_known()
        if image is None or image.brokers.keys().isdisjoint(self._ids):
            return fix
        return f"{fix} (next time, use controllers=1 or --controllers 1, so that the quorum needs no broker)"


def describe_lost_majority(lost_votes: Sequence[int]) -> str:
    """Explain why a cluster can never elect a controller again."""
    return (
        f"the metadata quorum has no majority any more, because the vote of {named(lost_votes)} was lost with the disk"
    )


def _join(ids: Sequence[int]) -> str:
    return ", ".join(map(str, ids))
