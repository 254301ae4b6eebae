"""The cluster methods besides faults that are exposed as an HTTP route and a command.

They have the form of the values in `minikafka.faults`, from which routes and commands are derived.
"""

from typing import Any, override

from msgspec import structs

from minikafka.faults import Fault


class MethodCall(Fault, frozen=True):
    """A call of the method `name`. Its fields are the method's arguments, in their order."""

    path = "/v1/cluster"


class AddBroker(MethodCall, frozen=True):
    """Start one more broker, with the next id.

    Args:
        rack: the new broker's rack.
    """

    name = "add_broker"
    rack: str | None = None


class RetireBroker(MethodCall, frozen=True):
    """Shut a broker down permanently, and unregister it."""

    name = "retire_broker"
    broker: int


class AddVoter(MethodCall, frozen=True):
    """Give a running broker a vote in the metadata quorum."""

    name = "add_voter"
    broker: int


class RemoveVoter(MethodCall, frozen=True):
    """Remove a broker's vote from the metadata quorum."""

    name = "remove_voter"
    broker: int


class WaitCall(MethodCall, frozen=True, kw_only=True):
    """A wait. Its `timeout` is in seconds."""

    path = "/v1/waits"
    timeout: float | None = None

    @override
    def apply(self, target: Any) -> Any:
        """Call the method with all fields. Its first parameter may have another name than the field."""
        first, *others = structs.asdict(self).items()
        return getattr(target, self.name)(first[1], **dict(others))


class WaitForGroup(WaitCall, frozen=True):
    """Wait until a group has the given number of members, all ready to read.

    Args:
        group: id of the group.
        members: wait until the group has exactly this many members.
    """

    name = "wait_for_group"
    group: str
    members: int = 1


class WaitConsumed(WaitCall, frozen=True):
    """Wait until a group has committed every record that it is going to read.

    Args:
        group: id of the group.
        topics: only these topics count; the default is all topics of the group.
        allow_missed: return even if the group has missed records.
    """

    name = "wait_consumed"
    group: str
    topics: list[str] | None = None
    allow_missed: bool = False


class WaitForRecords(WaitCall, frozen=True):
    """Wait until a topic has at least the given number of committed records.

    Args:
        topic: name of the topic.
        count: the minimum number of records in the whole topic, including existing ones.
    """

    name = "wait_for_records"
    topic: str
    count: int


class WaitForReader(WaitCall, frozen=True):
    """Wait until a connected client has its position in each partition of a topic.

    Args:
        topic: name of the topic.
    """

    name = "wait_for_reader"
    topic: str


class WaitForLeader(WaitCall, frozen=True):
    """Wait until a partition has a leader that is neither down, paused nor isolated.

    Args:
        topic: name of the topic.
        partition: the default is each partition of the topic.
    """

    name = "wait_for_leader"
    topic: str
    partition: int | None = None


class WaitInSync(WaitCall, frozen=True):
    """Wait until every partition has a leader and all its replicas in the ISR.

    Args:
        topic: name of a topic; the default is all topics.
    """

    name = "wait_in_sync"
    topic: str | None = None


CLUSTER_CALLS: tuple[type[Fault], ...] = (AddBroker, RetireBroker, AddVoter, RemoveVoter)
WAIT_CALLS: tuple[type[Fault], ...] = (
    WaitForGroup,
    WaitConsumed,
    WaitForRecords,
    WaitForReader,
    WaitForLeader,
    WaitInSync,
)


def cli_command_for_method(method: str) -> str:
    """Return the last word of a method's route, which is also its command.

    >>> cli_command_for_method("set_link"), cli_command_for_method("wait_for_group")
    ('set-link', 'for-group')
    """
    return method.replace("_", "-").removeprefix("wait-")
