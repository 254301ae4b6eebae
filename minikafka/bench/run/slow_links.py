"""Names the slow links that added to the latency of a client, even if it never paused. Pure."""

from collections.abc import Iterator

from minikafka.bench.clients.client_configs import acks_of
from minikafka.bench.experiment import Experiment
from minikafka.bench.results import ExperimentRow, Explanation
from minikafka.bench.run.availability import Availability
from minikafka.bench.run.hold_ups import Route, RouteStates
from minikafka.bench.run.ledger import Ledger
from minikafka.core.base.words import format_list

_REQUESTS = {"slow-writes": "The writes of", "slow-reads": "The reads of group"}


def describe_slow_links(
    experiment: Experiment, row: ExperimentRow, ledger: Ledger, availability: Availability
) -> Iterator[str | Explanation]:
    """Yield a sentence for each producer and each group whose requests waited for a slow link."""
    states = RouteStates(availability, 0.0, row.seconds)

    def slow_links_on(route: Route, from_s: float, to_s: float) -> Iterator[str]:
        times = {from_s, *availability.change_times([route.partition])}
        for at_s in sorted(time for time in times if from_s <= time < min(to_s, row.seconds)):
            yield from (fault.text for *_, fault in states.slow_links(route, at_s))

    if not any(each.effect.slows.endpoints for each in availability.history.faults):
        return
    for index, plan in enumerate(experiment.producers):
        if not plan.command and acks_of(plan):
            routes = (
                Route(plan.name, key[1], needs_isr=acks_of(plan) == -1) for key in ledger.streams if key[0] == index
            )
            texts = [*slow_links_on(route, plan.start, plan.stop or row.seconds) for route in routes]
            if texts:
                has_paused = any(stall.producer == plan.name for stall in row.stalls)
                yield _describe("slow-writes", plan.name, texts, has_paused=has_paused)
    for name, account in ledger.groups.items():
        texts = [
            *slow_links_on(Route(tenure.member, partition), tenure.from_s, tenure.to_s)
            for partition in ledger.ends
            for tenure in account.owners.tenures_of(partition)
        ]
        if texts:
            has_paused = any(stall.group == name for stall in row.stalls)
            yield _describe("slow-reads", name, texts, has_paused=has_paused)


def _describe(kind: str, name: str, faults: list[str], *, has_paused: bool) -> str | Explanation:
    """If the client has paused, the short form gives only the cause of the pause, which may be this link."""
    waited = f"{_REQUESTS[kind]} {name} waited for a slow link"
    text = f"{waited}: {format_list(dict.fromkeys(faults))}."
    return text if has_paused else Explanation("delay", kind, (name,), text, f"{waited}.")
