"""Words for the descriptions of faults."""

from collections.abc import Collection, Iterable, Sequence

from minikafka.faults.effect import Endpoint

_NAMED_MAX = 3


def named(endpoints: Iterable[Endpoint], controllers: Collection[int] = ()) -> str:
    """Return brokers, dedicated `controllers` and clients in words.

    >>> named([3, "worker", 1])
    'brokers 1 and 3 and worker'
    >>> named([4], controllers=[4, 5]), named([1, 5], controllers=[4, 5])
    ('controller 4', 'nodes 1 and 5')
    """
    given = list(endpoints)
    brokers = sorted(endpoint for endpoint in given if not isinstance(endpoint, str))
    words = [endpoint for endpoint in given if isinstance(endpoint, str)]
    if brokers:
        roles = {node in controllers for node in brokers}
        noun = "node" if len(roles) > 1 else "controller" if True in roles else "broker"
        words.insert(0, f"{noun}{'s' if len(brokers) > 1 else ''} {listed(brokers)}")
    return listed(words)


def listed(names: Sequence[object]) -> str:
    """Return names as in "a, b and c", or "a, b, c and 4 more"."""
    words = [str(name) for name in names]
    if len(words) > _NAMED_MAX + 1:
        words[_NAMED_MAX:] = [f"{len(words) - _NAMED_MAX} more"]
    return " and ".join(filter(None, [", ".join(words[:-1]), words[-1]])) if words else "none"


def format_seconds(seconds: float) -> str:
    """Return a duration with three digits, or in whole seconds."""
    return f"{seconds:.0f} s" if seconds >= 100 else f"{float(seconds):.3g} s"
