"""The owners of connections follow from the candidates of the slots, in whichever order those have come."""

from itertools import permutations

import pytest

from minikafka.broker.clients.connections import ClientConnection, ConnectionSlot, Consumer
from minikafka.broker.clients.solver import solve


def owners_after(arrivals):
    """Each arrival is a connection's id and its possible groups. Upper case means that its offset does not fit."""
    slots, connections = {}, []
    for number, groups in arrivals:
        connections.append(connection := ClientConnection(number, 1, None, 0))
        for name in groups:
            if name.lower() not in slots:
                slots[name.lower()] = ConnectionSlot(Consumer(name.lower(), ClientConnection(0, 1, None, 0), 0), 1, 0)
            slots[name.lower()].add(connection, fits=name.islower())
        solve(list(connection.slots), [connection])
    return {each.id: "".join(sorted(each.owners)) + "?" * each.may_have_no_group for each in connections}


@pytest.mark.parametrize(
    ("candidates", "owners"),
    [
        pytest.param(["a", "ab"], ["a", "b"], id="groups that start in turn"),
        pytest.param(["ab", "ab"], ["ab", "ab"], id="groups that start together"),
        pytest.param(["a", "ab", "b"], ["a?", "ab?", "b?"], id="a reader without a group may be any of them"),
        pytest.param(["aB", "Ab"], ["a", "b"], id="the offsets tell them apart"),
        pytest.param(["ab", "B"], ["a", "b"], id="a consumer has sought"),
    ],
)
def test_connections_are_attributed_to_the_same_groups_in_any_order_of_arrival(candidates, owners):
    for arrivals in permutations(enumerate(candidates)):
        assert owners_after(arrivals) == dict(enumerate(owners))


def test_300_groups_that_start_in_turn_each_get_their_own_connection():
    arrivals = [(number, [f"g{each}" for each in range(max(0, number - 20), number + 1)]) for number in range(300)]
    assert owners_after(arrivals) == {number: f"g{number}" for number in range(300)}


def test_connections_of_100_groups_that_start_at_once_stay_ambiguous():
    groups = [f"g{number}" for number in range(100)]
    assert set(owners_after([(number, groups) for number in range(100)]).values()) == {"".join(sorted(groups))}
