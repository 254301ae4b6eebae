"""The observer of group coordinators. It is apart from them, because a broker starts without their code."""

from typing import Any, Protocol

lazy from minikafka.broker.coordinators.coordinator_runner import CoordinatorRunner
lazy from minikafka.core.base.decisions import Decision, Moment
lazy from minikafka.core.base.deferred import Deferred
lazy from minikafka.core.groups.group_coordinator import GroupCoordinator
lazy from minikafka.core.groups.streams.streams_commands import MemberCommand


class GroupObserver(Protocol):
    """Follows the work of group coordinators, for checks; must not change anything."""

    def on_group_command_accepted(
        self, groups: CoordinatorRunner[GroupCoordinator], command: MemberCommand, now: Moment
    ) -> None:
        """A coordinator has accepted a command and is about to carry it out."""
        ...

    def on_group_state_changed(
        self, groups: CoordinatorRunner[GroupCoordinator], decision: Decision[Any] | None, answer: Deferred[Any] | None
    ) -> None:
        """A coordinator has decided, and may have answered.

        Both arguments are None if the change came from the log: records were committed or the
        log was loaded.
        """
        ...
