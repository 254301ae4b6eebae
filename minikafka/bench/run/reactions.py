"""Tells whether the cluster has reacted to the faults that are in effect.

Most harm comes with an election or a rebalance, which follows its fault only after a timeout. A
load that ends earlier has not tested the fault.
"""

import math

from minikafka.bench.experiment import ConsumerPlan
from minikafka.bench.run.cluster_watch import ClusterMonitor
from minikafka.bench.run.connectivity import Connectivity, InjectedFault
from minikafka.bench.run.coordinator_watch import CoordinatorWatch
from minikafka.bench.run.fault_history import FaultHistory
from minikafka.bench.run.ledger import Ledger
from minikafka.bench.run.load import Load
from minikafka.bench.run.member_watch import MemberWatch


class Reactions:
    """The elections, changes of ISRs and rebalances that the faults of one run have yet to cause."""

    def __init__(
        self,
        history: FaultHistory,
        monitor: ClusterMonitor,
        coordinators: CoordinatorWatch,
        members: MemberWatch,
        load: Load,
        ledger: Ledger,
    ) -> None:
        self._members = members
        self._history = history
        self._monitor = monitor
        self._coordinators = coordinators
        self._load = load
        self._ledger = ledger

    def unanswered_faults(self) -> list[InjectedFault]:
        """Return the faults to which a reaction is still to come."""
        links = self._history.now()
        if not self._can_react(links):
            return []
        return [
            fault
            for fault in self._history.active_at(math.inf)
            if self._awaits_new_roles(fault) or self._awaits_rebalance(fault, links)
        ]

    def _can_react(self, links: Connectivity) -> bool:
        """Return False if no controller can decide anything, or no broker can learn of its decision."""
        monitor = self._monitor
        return not links.faults_breaking_quorum() and any(
            not (links.fault_stopping(broker) or links.fault_blocking_heartbeats(broker, monitor.controller))
            for broker in monitor.brokers
        )

    def _awaits_new_roles(self, fault: InjectedFault) -> bool:
        links = self._history.with_only(math.inf, [fault])
        controller = self._monitor.controller
        if controller in links.voters and controller not in links.possible_controllers():
            return True
        roles = [(state.leader, list(state.isr)) for state in self._monitor.partitions.values() if state.leader >= 0]
        latest = (changes[-1] for changes in self._coordinators.roles.values())
        roles += [(role.leader, role.isr) for role in latest if role.leader is not None]
        return any(
            links.fault_separating(leader, broker) or links.fault_blocking_heartbeats(broker, controller)
            for leader, isr in roles
            for broker in isr
        )

    def _awaits_rebalance(self, fault: InjectedFault, links: Connectivity) -> bool:
        """Return True if a fault has stopped a member whose partitions another one has yet to take over."""
        clients = self._load.clients
        plan = None if fault.span.client is None else clients[fault.span.client].plan
        if not isinstance(plan, ConsumerPlan):
            return False
        working = [
            other.plan.topic
            for other in clients.values()
            if isinstance(other.plan, ConsumerPlan)
            and other.plan.group == plan.group
            and other.is_running
            and not links.fault_stopping(other.name)
        ]
        if plan.topic not in working:
            return False
        if (membership := self._members.groups.get(plan.group)) is not None:
            return bool(fault.effect.stops) and membership.awaits_takeover(fault.span.at_s, len(working))
        return self._ledger.groups[plan.group].owners.has_idle_partition
