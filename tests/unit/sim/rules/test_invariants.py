"""Which checks are called for which event."""

from typing import Any

from minikafka.core.wire.versions import ApiKey
from minikafka.sim import simulation
from minikafka.sim.model.partition_model import ClusterModel
from minikafka.sim.rules.invariants import ABOUT, Check, Invariants, ResponseEvent

assert simulation.Simulation, "importing it registers the rules"


def answer(api_key: int) -> ResponseEvent:
    """Return an answer of which a check may look at nothing but its API."""
    nothing: Any = None
    return ResponseEvent(nothing, ClusterModel(), api_key, 0, nothing, nothing, from_broker=False)


def test_response_is_checked_by_the_invariants_for_its_api_in_registration_order() -> None:
    seen: list[tuple[str, int]] = []
    invariants = Invariants(lambda name, text: seen.append((name, 0)))
    invariants.hooks["answered"] = []

    def note(name: str) -> Check:
        def function(given: ResponseEvent) -> None:
            seen.append((name, given.api_key))

        return function

    only_votes = note("votes")
    ABOUT[only_votes] = (ApiKey.VOTE,)
    try:
        invariants.add_check("X1", "answered", only_votes)
        invariants.add_check("X2", "answered", note("all"))
        invariants.check_response(answer(ApiKey.FETCH))
        invariants.check_response(answer(ApiKey.VOTE))
        invariants.hooks["answered"].insert(0, ("X3", note("late")))
        invariants.check_response(answer(ApiKey.FETCH))
    finally:
        del ABOUT[only_votes]
    fetch, vote = ApiKey.FETCH, ApiKey.VOTE
    want = [("all", fetch), ("votes", vote), ("all", vote), ("late", fetch), ("all", fetch)]
    assert seen == want
