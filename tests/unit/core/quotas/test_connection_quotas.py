"""Limits on the number and creation rate of connections."""

from minikafka.core.quotas.connection_quotas import ConnectionLimits, ConnectionQuotas, ConnectionVerdict
from minikafka.core.quotas.quota_rate import QuotaWindow

MANY = 2**31 - 1


class Quotas(ConnectionQuotas):
    """The connections of a broker with these limits."""

    def __init__(self, **limits: object) -> None:
        values: dict[str, object] = {
            "count_max": MANY,
            "rate_max": MANY,
            "listener_count_max": MANY,
            "listener_rate_max": MANY,
            "address_count_max": MANY,
            "address_counts": {},
            "address_rates": {},
        }
        made = ConnectionLimits(**{**values, **limits})  # type: ignore[arg-type]
        super().__init__(QuotaWindow(), lambda _: made)

    def connect(
        self, count: int, now_ms: int = 0, *, address: str = "10.0.0.1", first: int = 0
    ) -> list[ConnectionVerdict]:
        """Return what happens to new connections at once."""
        for number in range(first, first + count):
            self.queue_connection(number, "PLAINTEXT", address)
        return self.admit_waiting(now_ms)[0]


def test_connection_over_max_connections_waits_for_a_free_slot() -> None:
    quotas = Quotas(count_max=2)
    assert [each.number for each in quotas.connect(3)] == [0, 1]
    assert quotas.admit_waiting(5) == ([], 1_005)
    quotas.remove_connection(0)
    assert quotas.admit_waiting(6) == ([ConnectionVerdict(2, admitted=True)], None)


def test_connection_over_the_per_ip_limit_is_rejected() -> None:
    quotas = Quotas(address_count_max=1, address_counts={"10.0.0.2": 2})
    assert [each.admitted for each in quotas.connect(2)] == [True, False]
    others = quotas.connect(3, address="10.0.0.2", first=2)
    assert [each.admitted for each in others] == [True, True, False]


def test_connections_over_the_creation_rate_are_delayed() -> None:
    """max.connection.creation.rate allows ten seconds at once, and then delays each connection."""
    quotas = Quotas(rate_max=2)
    assert len(quotas.connect(22)) == 20
    decided, next_ms = quotas.admit_waiting(0)
    assert (decided, next_ms) == ([], 500)
    assert [each.number for each in quotas.admit_waiting(500)[0]] == [20]


def test_connection_over_the_ip_rate_is_closed_after_the_throttle_time() -> None:
    quotas = Quotas(address_rates={"": 1.0, "10.0.0.9": 5.0})
    decided = quotas.connect(12)
    assert [each.admitted for each in decided] == [True] * 10 + [False] * 2
    assert {each.delay_ms for each in decided[10:]} == {1_000}
    assert all(each.admitted for each in quotas.connect(12, address="10.0.0.9", first=12))


def test_closed_waiting_connection_leaves_the_queue() -> None:
    quotas = Quotas(count_max=1)
    quotas.connect(3)
    quotas.remove_connection(1)
    quotas.remove_connection(0)
    assert quotas.admit_waiting(1)[0] == [ConnectionVerdict(2, admitted=True)]
