"""Links by name: cut, delayed, healed; deliveries keep their order."""

from hypothesis import given
from hypothesis import strategies as st

from minikafka.broker.net.links import LinkTable
from minikafka.faults import SetLink
from tests.support.manual_loop import ManualLoop


class Wire:
    """Links on a loop turned by hand; `got` is what arrived, as (source, target, number)."""

    def __init__(self) -> None:
        self.loop = ManualLoop()
        self.links = LinkTable(self.loop.turns, self.loop)
        self.got: list[tuple[object, object, int]] = []
        self.sent = 0

    def send(self, source: int | str, target: int | str, size: int = 0) -> int:
        """Send the next number."""
        self.sent += 1
        self.links.call_on_arrival(source, target, self._arrive, source, target, self.sent, size=size)
        return self.sent

    def numbers(self, source: object = 1, target: object = 2) -> list[int]:
        """Return what has arrived from one at the other."""
        return [n for s, t, n in self.got if (s, t) == (source, target)]

    def _arrive(self, source: object, target: object, number: int) -> None:
        self.got.append((source, target, number))


def test_default_link_delivers_in_order_without_delay() -> None:
    """Messages arrive in order in the next step, never during the call that sends them."""
    wire = Wire()
    wire.send(1, 2)
    wire.send(1, 2)
    assert wire.got == []
    wire.loop.run()
    assert wire.numbers() == [1, 2]


def test_partition_holds_messages_and_healing_delivers_them_in_order() -> None:
    wire = Wire()
    wire.links.cut_links([1], [2])
    for _ in range(3):
        wire.send(1, 2)
    wire.loop.advance(60_000)
    assert wire.got == []
    wire.links.clear_link_faults()
    wire.send(1, 2)
    wire.loop.run()
    assert wire.numbers() == [1, 2, 3, 4]


def test_partition_blocks_only_the_named_links_in_both_directions() -> None:
    wire = Wire()
    wire.links.cut_links([1], [2, "client"])
    for pair in ((1, 2), (2, 1), (1, "client"), ("client", 1), (1, 3), (2, 3), (2, "client")):
        wire.send(*pair)
    wire.loop.run()
    assert [(s, t) for s, t, _ in wire.got] == [(1, 3), (2, 3), (2, "client")]
    assert wire.links.is_cut(1, 2)
    assert wire.links.is_cut("client", 1)
    assert not wire.links.is_cut(1, 3)


def test_one_way_partition_leaves_the_reverse_direction_open() -> None:
    wire = Wire()
    wire.links.cut_links([1], [2], oneway=True)
    wire.send(1, 2)
    wire.send(2, 1)
    wire.loop.run()
    assert (wire.numbers(1, 2), wire.numbers(2, 1)) == ([], [2])


def test_link_latency_delays_messages_in_both_directions() -> None:
    """A message arrives after exactly the link's latency, in both directions."""
    wire = Wire()
    wire.links.apply_link_fault(SetLink((1,), (2,), latency=0.05))
    wire.send(1, 2)
    wire.send(2, 1)
    wire.loop.advance(49)
    assert wire.got == []
    wire.loop.advance(1)
    assert (wire.numbers(1, 2), wire.numbers(2, 1)) == ([1], [2])


def test_lowering_latency_does_not_reorder_messages() -> None:
    wire = Wire()
    wire.links.apply_link_fault(SetLink((1,), (2,), latency=0.1))
    wire.send(1, 2)
    wire.links.apply_link_fault(SetLink((1,), (2,), latency=0))
    wire.send(1, 2)
    wire.loop.advance(200)
    assert wire.numbers() == [1, 2]


def test_network_partition_holds_back_in_flight_messages_until_it_is_healed() -> None:
    wire = Wire()
    wire.links.apply_link_fault(SetLink((1,), (2,), latency=0.1))
    wire.send(1, 2)
    wire.loop.advance(50)
    wire.links.cut_links([1], [2])
    wire.send(1, 2)
    wire.loop.advance(1_000)
    assert wire.got == []
    wire.links.clear_link_faults()
    wire.loop.run()
    assert wire.numbers() == [1, 2]


def test_healing_removes_link_latency() -> None:
    wire = Wire()
    wire.links.apply_link_fault(SetLink((1,), (2,), latency=5))
    wire.links.clear_link_faults()
    wire.send(1, 2)
    wire.loop.run()
    assert wire.numbers() == [1]


def test_bandwidth_limit_queues_messages_per_direction() -> None:
    wire = Wire()
    wire.links.apply_link_fault(SetLink((1,), (2,), latency=0.05, bandwidth=1000))
    for ends in ((1, 2), (1, 2), (2, 1)):
        wire.send(*ends, size=100)
    wire.loop.advance(149)
    assert wire.got == []
    wire.loop.advance(2)
    assert (wire.numbers(), wire.numbers(2, 1)) == ([1], [3])
    wire.loop.advance(100)
    assert wire.numbers() == [1, 2]


def test_healing_delivers_messages_queued_by_the_bandwidth_limit() -> None:
    """The timers of the slow link then deliver nothing ahead of its time."""
    wire = Wire()
    wire.links.apply_link_fault(SetLink((1,), (2,), bandwidth=1))
    wire.send(1, 2, size=1)
    wire.send(1, 2, size=1000)
    wire.links.clear_link_faults()
    wire.loop.run()
    assert wire.numbers() == [1, 2]
    wire.links.apply_link_fault(SetLink((1,), (2,), latency=5))
    wire.send(1, 2)
    wire.loop.advance(4_000)
    assert wire.numbers() == [1, 2]


def test_jitter_varies_the_delay_and_keeps_the_order() -> None:
    """The draws 1 and 0 give the longest and the shortest delay."""
    wire = Wire()
    wire.links.chance = iter((1.0, 0.0)).__next__
    wire.links.apply_link_fault(SetLink((1,), (2,), latency=0.1, jitter=0.04))
    wire.send(1, 2)
    wire.send(1, 2)
    for ms, arrived in ((59, []), (2, [1]), (78, [1]), (2, [1, 2])):
        wire.loop.advance(ms)
        assert wire.numbers() == arrived


STEP = st.one_of(
    st.just(("send",)),
    st.tuples(st.just("latency"), st.integers(0, 50)),
    st.tuples(st.just("cut"), st.booleans()),
    st.just(("heal",)),
    st.tuples(st.just("wait"), st.integers(0, 60)),
)


@given(st.lists(STEP, max_size=40))
def test_message_order_is_preserved_under_any_sequence_of_link_faults(steps: list[tuple[object, ...]]) -> None:
    """Arrivals are always a prefix of what was sent, and all of it after a heal."""
    wire = Wire()
    for name, *arguments in steps:
        if name == "send":
            wire.send(1, 2)
        elif name == "latency":
            wire.links.apply_link_fault(SetLink((1,), (2,), latency=int(str(arguments[0])) / 1000))
        elif name == "cut":
            wire.links.cut_links([1], [2], oneway=bool(arguments[0]))
        elif name == "heal":
            wire.links.clear_link_faults()
        else:
            wire.loop.advance(int(str(arguments[0])))
        assert wire.numbers() == list(range(1, len(wire.got) + 1))
    wire.links.clear_link_faults()
    wire.loop.advance(100)
    assert wire.numbers() == list(range(1, wire.sent + 1))


def test_frozen_host_neither_sends_nor_receives_until_thawed() -> None:
    """A freeze also holds messages in flight, and all arrive in order after the thaw."""
    wire = Wire()
    wire.send(1, 2)
    wire.links.pause_traffic(2)
    for pair in ((1, 2), (2, 1), (2, 2), (1, 3)):
        wire.send(*pair)
    wire.loop.run()
    assert wire.numbers(1, 3) == [5]
    assert wire.numbers(2, 1) == wire.numbers(2, 2) == []
    wire.links.clear_link_faults()
    wire.loop.run()
    assert wire.numbers(2, 1) == []
    wire.links.resume_traffic(2)
    wire.send(1, 2)
    wire.loop.run()
    assert (wire.numbers(1, 2), wire.numbers(2, 1), wire.numbers(2, 2)) == ([1, 2, 6], [3], [4])


def test_network_partition_persists_after_a_host_is_thawed() -> None:
    wire = Wire()
    wire.links.cut_links([1], [2])
    wire.links.pause_traffic(2)
    wire.send(1, 2)
    wire.links.resume_traffic(2)
    wire.loop.run()
    assert wire.numbers() == []
    wire.links.clear_link_faults()
    wire.loop.run()
    assert wire.numbers() == [1]
