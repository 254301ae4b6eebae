"""The group members with an open connection to a broker."""

from minikafka.broker.coordinators.group_registry import MEMBERS_MAX, ConnectedMembers


def test_closing_a_connection_marks_only_group_members_that_last_used_it_as_disconnected() -> None:
    members = ConnectedMembers()
    members.record_connection("g", "first", 1)
    members.record_connection("g", "second", 1)
    members.record_connection("h", "first", 1)
    members.record_connection("g", "second", 2)
    members.on_disconnect(1)
    assert [("g", "first") in members, ("h", "first") in members] == [False, False]
    assert ("g", "second") in members


def test_group_member_without_a_network_connection_does_not_count_as_connected() -> None:
    """A member without a connection is not tracked, so a clock advance expires its session."""
    members = ConnectedMembers()
    members.record_connection("g", "m", 0)
    assert ("g", "m") not in members


def test_tracked_members_per_connection_are_bounded() -> None:
    """The oldest entry is dropped first."""
    members = ConnectedMembers()
    for number in range(MEMBERS_MAX + 1):
        members.record_connection("g", str(number), 1)
    assert ("g", "0") not in members
    assert ("g", "1") in members
