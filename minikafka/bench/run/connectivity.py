"""Who can reach whom at one time: brokers, controllers and clients. Pure.

Every explanation of a run that depends on a fault asks this one model, which reads only the
`Effect` that each fault declares.
"""

from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass, field
from functools import cached_property
from itertools import product
from typing import Any

from minikafka.bench.results import FaultSpan
from minikafka.faults import Fault
from minikafka.faults.effect import Effect, Endpoint


@dataclass(eq=False)
class InjectedFault:
    """A fault that has happened.

    Attributes:
        fault: None for a step that only waits, or adds a member.
        rule: what the fault's method returned. For a fault of requests, that is its `ActiveFault`.
        repaired_s: the time of its repair, even if that came after the load.
        hits_s: the times at which a fault of requests was seen to have hit further requests.
        has_random_time: a range in the file has decided when it began.
    """

    span: FaultSpan
    fault: Fault | None = None
    rule: Any = None
    repaired_s: float | None = None
    hits_s: list[float] = field(default_factory=list)
    has_random_time: bool = False

    @cached_property
    def effect(self) -> Effect:
        """What the fault does to processes and links."""
        return Effect() if self.fault is None else self.fault.effect()

    @property
    def text(self) -> str:
        """What happened, for example "broker 2 was killed"."""
        return self.span.text

    @property
    def ended_s(self) -> float | None:
        """The time at which the fault ended, if it has."""
        return self.repaired_s if self.span.ended_s is None else self.span.ended_s


class Connectivity:
    """The state that some faults leave the processes and their links in.

    Args:
        faults: the faults that are in effect, oldest first.
        voters: the voters of the controller quorum; empty if the cluster does not name them.
        lost_votes: the fault that replaced the disk of a voter, by its id.
    """

    def __init__(
        self,
        faults: Iterable[InjectedFault] = (),
        voters: Collection[int] = (),
        lost_votes: Mapping[Endpoint, InjectedFault] | None = None,
    ) -> None:
        self.voters = voters
        self._lost_votes = lost_votes or {}
        self._outages: dict[Endpoint, InjectedFault] = {}
        self._isolated: dict[Endpoint, InjectedFault] = {}
        self._link_faults: list[InjectedFault] = []  # the latest first
        self._closed_doors: dict[Endpoint, InjectedFault] = {}
        self._frozen: dict[Endpoint, InjectedFault] = {}
        for injected in faults:
            self._add(injected)

    def _add(self, injected: InjectedFault) -> None:
        effect = injected.effect
        self._outages |= dict.fromkeys(effect.stops, injected)
        self._isolated |= dict.fromkeys(effect.isolates, injected)
        self._closed_doors |= dict.fromkeys(effect.refuses, injected)
        self._frozen |= dict.fromkeys(effect.freezes_metadata, injected)
        if effect.cuts.endpoints or effect.slows.endpoints:
            self._link_faults.insert(0, injected)
        for broker in effect.accepts:
            if broker in self._closed_doors and not self._closed_doors[broker].span.lasts:
                del self._closed_doors[broker]

    def fault_stopping(self, process: Endpoint) -> InjectedFault | None:
        """Return the fault that keeps a broker or a client from running."""
        return self._outages.get(process)

    def fault_cutting_link(self, one: Endpoint, other: Endpoint) -> InjectedFault | None:
        """Return the fault that has cut the link between two processes."""
        if one == other:
            return None
        cut = next((each for each in self._link_faults if each.effect.cuts.joins(one, other)), None)
        if isinstance(one, int) and isinstance(other, int):
            return cut or self._isolated.get(one) or self._isolated.get(other)
        return cut

    def fault_separating(self, one: Endpoint, other: Endpoint) -> InjectedFault | None:
        """Return a fault that keeps two processes from exchanging requests."""
        return self.fault_stopping(one) or self.fault_stopping(other) or self.fault_cutting_link(one, other)

    def fault_silencing(self, broker: int, client: str) -> InjectedFault | None:
        """Return a fault that leaves a client's requests without a response, and its connection open."""
        outage = self.fault_stopping(broker)
        if outage and outage.effect.is_silent:
            return outage
        return self.fault_cutting_link(client, broker)

    def fault_slowing_link(self, one: Endpoint, other: Endpoint) -> InjectedFault | None:
        """Return the latest fault that has slowed the link between two processes."""
        return next((each for each in self._link_faults if each.effect.slows.joins(one, other)), None)

    def fault_refusing_new_connections(self, broker: int) -> InjectedFault | None:
        """Return the fault that keeps clients from opening a connection to a running broker."""
        return self._closed_doors.get(broker)

    def faults_freezing_metadata(self) -> Mapping[Endpoint, InjectedFault]:
        """Return the brokers that serve stale metadata, each with its fault."""
        return self._frozen

    def possible_controllers(self) -> list[int]:
        """Return the voters that reach a majority of the votes."""
        voting = [voter for voter in self.voters if voter not in self._lost_votes]
        return [
            voter
            for voter in voting
            if 2 * sum(not self.fault_separating(voter, other) for other in voting) > len(self.voters)
        ]

    def faults_breaking_quorum(self) -> list[InjectedFault]:
        """Return the faults that leave no voter with a majority; none if there is a majority."""
        if self.possible_controllers():
            return []
        running = [voter for voter in self.voters if not self.fault_stopping(voter)]
        faults = [
            *(self._lost_votes.get(voter) or self.fault_stopping(voter) for voter in self.voters),
            *(self.fault_cutting_link(one, other) for one, other in product(running, running)),
        ]
        return list(dict.fromkeys(filter(None, faults)))

    def fault_blocking_heartbeats(self, broker: int, controller: int | None) -> InjectedFault | None:
        """Return the fault that keeps a broker from the controller, or from every possible successor."""
        possible = self.possible_controllers()
        candidates = [voter for voter in possible if voter == controller] or possible
        barriers = [self.fault_separating(broker, voter) for voter in candidates]
        return barriers[0] if barriers and all(barriers) else None
