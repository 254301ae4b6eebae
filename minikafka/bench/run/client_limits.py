"""Names the limits of a client that have made a fault costly, by the client's own reports. Pure.

A client also waits for its commits or its queue if the cluster cannot serve it at all. Other
settings would not help then, so such waits do not count.
"""

from bisect import bisect_left, bisect_right
from collections.abc import Iterator, Sequence

from minikafka.bench.clients.client_configs import acks_of
from minikafka.bench.clients.events import COMMITTING, QUEUEING, BusyClient
from minikafka.bench.experiment import ConsumerPlan, Experiment, ProducerPlan
from minikafka.bench.results import ExperimentRow, Explanation
from minikafka.bench.run.availability import Availability
from minikafka.bench.run.backlogs import find_backlogs
from minikafka.bench.run.client_obstacles import quotas
from minikafka.bench.run.hold_ups import Route, RouteStates
from minikafka.bench.run.ledger import Ledger
from minikafka.bench.run.load import LoadClient

_WAITED_MIN_S = 1.0
_SHARE_MIN = 0.5
"""A limit is named if a client waited for it during this part of the time in which it was behind."""

type _Span = tuple[float, float]


class ClientLimits:
    """The waits of the clients of one run."""

    def __init__(self, experiment: Experiment, row: ExperimentRow, ledger: Ledger, availability: Availability) -> None:
        self._experiment = experiment
        self._row = row
        self._ledger = ledger
        self._history = availability.history
        self._states = RouteStates(availability, 0.0, row.seconds)

    def describe(self, clients: Sequence[LoadClient]) -> Iterator[Explanation]:
        """Yield a sentence for each producer and each group that its own queue or its commits held up."""
        waits: dict[str, list[tuple[float, str, str]]] = {}
        cure = "Commit less often, or without waiting."
        for client in clients:
            plan = client.plan
            if isinstance(plan, ProducerPlan):
                yield from self._describe_producer(client, plan)
            elif isinstance(plan, ConsumerPlan) and (waited_s := self._commit_waits_s(client, plan)):
                waits.setdefault(plan.group, []).append((waited_s, client.name, plan.commit))
        for group, of_members in waits.items():
            waited_s, member, commit = max(of_members)
            sentence = (
                f"While group {group} was behind, {member} waited {waited_s:.1f} s for its commits, "
                f'because of commit = "{commit}". {cure}'
            )
            brief = f"Group {group} waited for its commits while it was behind."
            yield Explanation("delay", "offset-commits", (group,), sentence, brief, cure)

    def _describe_producer(self, client: LoadClient, plan: ProducerPlan) -> Iterator[Explanation]:
        backlogs = list(self._avoidable_backlogs(client, plan))
        commits = _waits_of(client, COMMITTING)
        if waited_s := max((_decisive_wait_s(commits, [span]) for span in backlogs), default=0.0):
            cure = "Commit less often."
            sentence = (
                f"During its backlog, {client.name} waited {waited_s:.1f} s for its commits, because of "
                f"transaction_records = {plan.transaction_records}. {cure}"
            )
            brief = f"{client.name} waited for its commits during its backlog."
            yield Explanation("delay", "transaction-commits", (client.name,), sentence, brief, cure)
        waits = _waits_of(client, QUEUEING)
        stalls = (stall for stall in self._row.stalls if stall.producer == client.name and "full-queue" in stall.states)
        spans = [*backlogs, *((stall.from_s, stall.to_s) for stall in stalls)]
        if any(_decisive_wait_s(waits, [span]) for span in spans):
            waited_s = _waited_s(waits, [(0.0, self._row.seconds)])
            limits = "; ".join(dict.fromkeys(wait.limit for wait in waits))
            extent = " to any partition" if len(set(plan.partitions)) > 1 else ""
            blocked = f"{client.name} could not send{extent}"
            full = f"its queue was full ({limits})"
            text = f"{blocked} for {waited_s:.1f} s, because {full}."
            yield Explanation("delay", "full-queue", (client.name, extent, limits), text, f"{blocked} while {full}.")

    def _avoidable_backlogs(self, client: LoadClient, plan: ProducerPlan) -> Iterator[_Span]:
        """Yield the backlogs of a producer during the load, in partitions that could have taken more records."""
        for (producer, partition), stream in self._ledger.streams.items():
            for backlog in find_backlogs(stream) if producer == client.index else ():
                route = Route(client.name, partition, needs_isr=acks_of(plan) == -1)
                to_s = min(backlog.to_s, self._row.seconds)
                if backlog.from_s < to_s and self._has_capacity(client, route, (backlog.from_s + to_s) / 2):
                    yield backlog.from_s, to_s

    def _commit_waits_s(self, client: LoadClient, plan: ConsumerPlan) -> float:
        """Return how long a member waited for commits while its group was behind; 0 unless that explains the lag."""
        if not (waits := _waits_of(client, COMMITTING)):
            return 0.0
        owners = self._ledger.groups[plan.group].owners
        tenures = [
            (Route(client.name, partition, is_read=True), tenure)
            for partition in self._ledger.ends
            for tenure in owners.tenures_of(partition)
            if tenure.member == client.name
        ]

        def could_read(at_s: float) -> bool:
            routes = (route for route, tenure in tenures if tenure.from_s <= at_s < tenure.to_s)
            return any(self._has_capacity(client, route, at_s) for route in routes)

        return _decisive_wait_s(waits, [span for span in self._times_behind(plan.group) if could_read(span[0])])

    def _times_behind(self, group: str) -> Iterator[_Span]:
        """Yield the steps of the load in which a group lagged by more than a second of its input."""
        topics = {plan.topic for plan in self._experiment.consumers if plan.group == group}
        usual = sum(plan.rate for plan in self._experiment.producers if plan.topic in topics)
        step_s = self._row.series.step_s
        lag = 0
        for index, sample in enumerate(self._row.series.lag[group][: round(self._row.seconds / step_s)]):
            lag = lag if sample is None else sample
            if lag > usual:
                yield index * step_s, (index + 1) * step_s

    def _has_capacity(self, client: LoadClient, route: Route, at_s: float) -> bool:
        """Return True if a client ran and was served, without a quota or a narrow link."""
        return not (
            self._history.at(at_s).fault_stopping(client.name)
            or self._states.blocked(route, at_s)
            or any(fault.effect.bandwidth for *_, fault in self._states.slow_links(route, at_s))
            or any(quotas(client, self._experiment, self._history, at_s))
        )


def _waits_of(client: LoadClient, activity: str) -> list[BusyClient]:
    return [busy for busy in client.delays.busy if busy.activity == activity]


def _decisive_wait_s(waits: Sequence[BusyClient], spans: Sequence[_Span]) -> float:
    """Return how much of some waits lies within some spans; 0 if that is too little to explain them."""
    waited_s = _waited_s(waits, spans)
    least_s = max(_WAITED_MIN_S, _SHARE_MIN * sum(to_s - from_s for from_s, to_s in spans))
    return waited_s if waited_s >= least_s else 0.0


def _waited_s(waits: Sequence[BusyClient], spans: Sequence[_Span]) -> float:
    """Return how much of some waits lies within spans that are in order and do not overlap."""
    total_s = 0.0
    for wait in waits:
        first = bisect_right(spans, wait.from_s, key=lambda span: span[1])
        end = bisect_left(spans, wait.to_s, key=lambda span: span[0])
        overlaps = (min(wait.to_s, to_s) - max(wait.from_s, from_s) for from_s, to_s in spans[first:end])
        total_s += wait.share * sum(overlaps)
    return total_s
