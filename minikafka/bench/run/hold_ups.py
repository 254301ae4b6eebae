"""Explains what held up one client on its way to one partition. Pure."""

import math
from collections.abc import Iterator
from itertools import pairwise
from typing import NamedTuple

from minikafka.bench.run.availability import Availability
from minikafka.bench.run.connectivity import Connectivity, InjectedFault
from minikafka.bench.run.hold_up_kinds import HoldUp, HoldUpKind, Role
from minikafka.bench.run.pause_states import State
from minikafka.core.base.ids import TopicPartition

_ROUND_TRIPS_MAX = 12
"""A slow link explains a pause of at most so many round trips. A new connection and a transaction need several."""
_LOSS_S = 1.0
"""What a link with packet loss may add to a round trip, because TCP sends again after 0.2 s, 0.4 s and so on."""
_BACKOFF_MAX_S = 10.0
"""The longest default pause of the libraries between two attempts: librdkafka's `reconnect.backoff.max.ms`."""
_RECONNECT_S = 2.0
_NOTICE_S = 1.0
"""A pause begins when the next record is due, which can be this long after the event that causes it."""


class Route(NamedTuple):
    """A partition without which a client cannot go on.

    Attributes:
        client: its id; None if the run cannot tell which client has paused.
        role: what the partition's leader is to the client.
        needs_isr: False if the client does not wait for replication.
        idle_s: the usual time between two requests of the client to that leader.
        load_bytes: all that the topic had got by the end of the pause.
    """

    client: str | None
    partition: TopicPartition
    role: Role = "leader"
    needs_isr: bool = True
    is_read: bool = False
    idle_s: float = 0.0
    load_bytes: float = 0.0

    def held_up(self, kind: HoldUpKind, broker: int = -1, *causes: str | State) -> HoldUp:
        """Return a state of this route."""
        return HoldUp(kind, self.client, self.partition, self.role, broker, causes)


class RouteStates:
    """The states of routes during one pause. Each method returns None if its state did not hold."""

    def __init__(self, availability: Availability, from_s: float, to_s: float) -> None:
        self._availability = availability
        self._history = availability.history
        self._from_s = from_s
        self._to_s = to_s

    def blocked(self, route: Route, at_s: float) -> HoldUp | None:
        """The partition could not serve, or the client could not reach it."""
        availability = self._availability
        if state := availability.explain_missing_leader(route.partition, at_s):
            return route.held_up("unavailable", -1, state)
        leader = self._leader_at(route, at_s)
        if route.client and (cut := self._history.at(at_s).fault_cutting_link(route.client, leader)):
            return route.held_up("unreachable", leader, cut.text)
        if route.needs_isr:
            state = availability.explain_missing_replication(route.partition, at_s, is_read=route.is_read)
        return route.held_up("unavailable", -1, state) if state else None

    def replaced_leader(self, route: Route, at_s: float) -> HoldUp | None:
        """A former leader had not learned of its successor, so the client had no reason to leave it."""
        for broker, from_s, to_s in self._availability.replaced_leaders(route.partition):
            if from_s <= at_s < to_s:
                is_own = route.role == "leader"
                kind: HoldUpKind = (
                    ("stale-fetches" if route.is_read else "stale-writes") if is_own else "stale-requests"
                )
                return route.held_up(kind, broker)
        return None

    def slow(self, route: Route, at_s: float) -> HoldUp | None:
        """A link on the route was slow enough to cause a pause of this length."""
        # Data that entered a link before its repair keeps its delay.
        for when_s in (at_s, self._from_s):
            for one, other, fault in self.slow_links(route, when_s):
                link = fault.effect
                length_s = self._to_s - self._from_s
                round_trip_s = 2 * link.delay_s + (_LOSS_S if link.loss else 0.0)
                is_full = link.bandwidth is not None and link.bandwidth * length_s <= 2 * route.load_bytes
                is_in_transit = at_s < (fault.ended_s or math.inf) + round_trip_s
                if (is_full or length_s <= _ROUND_TRIPS_MAX * round_trip_s) and (is_in_transit or is_full):
                    return route.held_up("slow-link" if isinstance(one, str) else "slow-follower", other, fault.text)
        return None

    def slow_links(self, route: Route, at_s: float) -> Iterator[tuple[int | str, int, InjectedFault]]:
        """Yield the ends and the fault of each slow link that a request on the route had to wait for."""
        links = self._history.at(at_s)
        for one, other in self._links_of(route, at_s):
            fault = links.fault_slowing_link(one, other)
            if fault and (fault.effect.delay_s or fault.effect.bandwidth or fault.effect.loss):
                yield one, other, fault

    def silent_former_leader(self, route: Route, at_s: float) -> HoldUp | None:
        """The client had not left a replaced leader that neither answered nor closed its connections."""
        for former, elected_s in self._former_leaders(route, at_s):
            fault = None if route.client is None else self._history.at(elected_s).fault_silencing(former, route.client)
            if fault and (at_s < (fault.ended_s or math.inf) + _RECONNECT_S or self._is_recovering(fault, at_s)):
                return route.held_up("silent-leader", self._leader_at(route, at_s), fault.text)._replace(other=former)
        return None

    def dead_connection(self, route: Route, at_s: float) -> HoldUp | None:
        """The client's connection had been ended or dropped, or it could not open a new one."""
        if route.client is None:
            return None
        leader = self._leader_at(route, at_s)
        for each in reversed(self._history.faults):
            effect = each.effect
            # The client notices only when it uses the connection again.
            is_recent = self._from_s - route.idle_s - _NOTICE_S <= each.span.at_s <= at_s
            if effect.ends_connection(route.client, leader):
                if is_recent and effect.is_silent:
                    return route.held_up("dead-connection", leader, each.text)
                if is_recent and self._to_s - self._from_s < _RECONNECT_S:
                    return route.held_up("reconnecting", leader, each.text)
            was_idle = each.span.at_s <= at_s and self._from_s - route.idle_s <= (each.ended_s or math.inf)
            if effect.drops_idle_after_s is not None and effect.drops_idle_after_s <= route.idle_s and was_idle:
                return route.held_up("dead-connection", leader, each.text)
        if refusal := self._history.at(at_s).fault_refusing_new_connections(leader):
            return route.held_up("refused", leader, refusal.text)
        return None

    def recovering(self, route: Route, at_s: float) -> HoldUp | None:
        """A cut on the route had just been repaired."""
        links = Connectivity(self._history.recovering_cuts(at_s))
        leader = self._leader_at(route, at_s)
        own = route.client and (
            links.fault_cutting_link(route.client, leader) or links.fault_refusing_new_connections(leader)
        )
        if own and self._from_s - route.idle_s < (own.ended_s or 0.0):  # otherwise the link had worked since
            return route.held_up("recovering-link", leader)
        for follower in self._awaited_followers(route, at_s) if route.needs_isr else ():
            cut = links.fault_cutting_link(leader, follower)
            if cut and not self._has_recovered(route, follower, cut.ended_s or 0.0, at_s):
                return route.held_up("recovering-follower", leader)._replace(other=follower)
        return None

    def _has_recovered(self, route: Route, follower: int, repaired_s: float, at_s: float) -> bool:
        """A follower has fetched if it joined the ISR, or if it was in the ISR when a write was acknowledged."""
        isr = self._availability.observations.leader_and_isr_at(route.partition, self._from_s).isr
        has_acknowledged = repaired_s < self._from_s - route.idle_s and follower in isr
        return has_acknowledged or self._joins_isr(route, follower, repaired_s, at_s)

    def _awaited_followers(self, route: Route, at_s: float) -> list[int]:
        """A leader also waits for a follower outside the ISR that has just been unfenced, and was in sync recently."""
        observations = self._availability.observations
        later = observations.leader_and_isr_at(route.partition, self._to_s + _NOTICE_S).isr
        returning = [broker for broker in later if self._joins_isr(route, broker, self._to_s - _NOTICE_S, math.inf)]
        return [*observations.leader_and_isr_at(route.partition, at_s).isr, *returning]

    def _joins_isr(self, route: Route, broker: int, from_s: float, to_s: float) -> bool:
        changes = pairwise(self._availability.observations.roles_of(route.partition))
        return any(from_s < new.at_s <= to_s and broker in set(new.isr) - set(old.isr) for old, new in changes)

    def new_leader(self, route: Route, at_s: float) -> HoldUp | None:
        """The partition had a new leader, and the client was still looking for it."""
        if route.client is None:
            return None
        links = self._history.at(at_s)
        frozen = links.faults_freezing_metadata().values()
        # A client asks any broker for metadata, so one that is silent or has stale metadata can hold it up.
        silent = [links.fault_silencing(broker, route.client) for broker in self._availability.brokers]
        for _, elected_s in self._former_leaders(route, at_s):
            misleading = [*(each for each in frozen if each.span.at_s < elected_s), *filter(None, silent)]
            if misleading or self._to_s - elected_s < _BACKOFF_MAX_S:
                causes = dict.fromkeys(each.text for each in misleading)
                return route.held_up("not-switched", self._leader_at(route, at_s), *causes)
        return None

    def _is_recovering(self, cut: InjectedFault, at_s: float) -> bool:
        return cut in self._history.recovering_cuts(at_s)

    def _leader_at(self, route: Route, at_s: float) -> int:
        leader = self._availability.observations.leader_and_isr_at(route.partition, at_s).leader
        return -1 if leader is None else leader

    def _links_of(self, route: Route, at_s: float) -> Iterator[tuple[int | str, int]]:
        role = self._availability.observations.leader_and_isr_at(route.partition, at_s)
        if role.leader is not None:
            if route.client is not None:
                yield route.client, role.leader
            yield from ((role.leader, follower) for follower in role.isr if route.needs_isr and follower != role.leader)

    def _former_leaders(self, route: Route, at_s: float) -> Iterator[tuple[int, float]]:
        """Yield each leader that was replaced during the pause, with the time of its successor's election."""
        former = None
        for old, new in pairwise(self._availability.observations.roles_of(route.partition)):
            former = former if old.leader is None else old.leader
            is_election = former is not None and new.leader not in (None, old.leader)
            if is_election and former is not None and self._from_s - route.idle_s - _NOTICE_S <= new.at_s <= at_s:
                yield former, new.at_s
