"""The states of a client or a partition that can explain a pause, and their words. Pure.

`hold_up_kinds.py` has the states that concern the way from one client to one partition.
"""

from typing import Literal, NamedTuple, override

type StateKind = Literal[
    "no-quorum-to-elect",
    "no-election",
    "only-replica-down",
    "no-eligible-replica",
    "small-isr",
    "no-quorum-to-shrink",
    "isr-shrinking",
    "paused",
    "stopped",
    "down",
    "exited",
    "starting",
    "failing",
    "busy",
    "full-queue",
    "held-fetch",
    "repeating",
    "throttled",
    "backlog",
    "backlog-behind-link",
    "filling-transaction",
    "lingering",
    "writes-paused",
    "open-transaction",
    "unassigned",
    "member-killed",
    "member-session",
    "member-stopped",
    "member-paused",
    "member-rejoining",
    "member-absent",
    "rebalancing",
]
type Timeout = Literal["lag", "session"]

_NO_QUORUM = "the controller quorum had no majority"
_NO_SUCCESSOR = "and no other member had the partition yet"
_CLAUSES = frozendict[StateKind, str](
    {
        "no-quorum-to-elect": _NO_QUORUM + ", so it could not elect a leader",
        "no-election": "no new leader had been elected since {fault}",
        "only-replica-down": "the partition had no leader, because its only replica was unavailable",
        "no-eligible-replica": "the partition had no leader, because no eligible replica was available",
        "small-isr": "the ISR was smaller than min.insync.replicas={least}",
        "no-quorum-to-shrink": _NO_QUORUM + ", so the ISR could not shrink",
        "isr-shrinking": "the leader waited for its ISR to shrink after {fault}",
        "paused": "{client} was paused",
        "stopped": "{client} was shutting down or stopped",
        "down": "{client} was down",
        "exited": '{client} had exited with "{error}"',
        "starting": "{client} was starting",
        "failing": 'the {work} of {client} failed with "{error}"',
        "busy": "{client} was {activity}",
        "full-queue": "{client} was {activity} ({limit})",
        "held-fetch": "the leader held the fetch of {client} back for fetch.min.bytes={least} (up to {name}={wait_ms})",
        "repeating": "{client} had to repeat requests after {fault}",
        "throttled": "{client} was throttled by its quota of {name}={quota:g}",
        "backlog": "records waited in a backlog of {client}",
        "backlog-behind-link": "records waited in a backlog of {client} behind a slow link",
        "filling-transaction": "{client} was filling its transaction of {records} records",
        "lingering": "{client} held its batch back for linger.ms={linger_ms}",
        "writes-paused": "writes paused, too",
        "open-transaction": "a transaction of {client} was unfinished, which read_committed waits for",
        "unassigned": "no member had got the partition yet",
        "member-killed": f"its member had been killed, {_NO_SUCCESSOR}",
        "member-session": f"its member had been killed, {_NO_SUCCESSOR} (the coordinator waits for session.timeout.ms)",
        "member-stopped": f"its member had shut down, {_NO_SUCCESSOR}",
        "member-paused": "its member was paused",
        "member-rejoining": "its member joined the group again after a failed write",
        "member-absent": "the group was rebalancing, and {client} could not take part",
        "rebalancing": "the group was rebalancing",
    }
)
_TIMEOUTS = frozendict[Timeout, str](
    lag="it waits for replica.lag.time.max.ms", session="the controller waits for broker.session.timeout.ms"
)


class State(NamedTuple):
    """A state in which a client or a partition makes no progress. As a string, it is a clause.

    Attributes:
        facts: the names and the numbers that the state is about.
        faults: the faults that explain it.
        timeouts: the timeouts that may have ended it.
    """

    kind: StateKind
    facts: frozendict[str, object] = frozendict()
    faults: tuple[str, ...] = ()
    timeouts: tuple[Timeout, ...] = ()

    @property
    def about(self) -> tuple[object, ...]:
        """What tells the state from others of its kind."""
        return *self.facts.values(), *self.faults, *self.timeouts

    def without_brokers(self) -> State:
        """Return the state as it would be if its faults had hit other brokers."""
        fault = {"fault": f'the fault "{self.facts["do"]}"'} if "do" in self.facts else {}
        return self._replace(facts=self.facts | fault, faults=())

    @override
    def __str__(self) -> str:
        details = "; ".join(self.faults) or ", or ".join(_TIMEOUTS[each] for each in self.timeouts)
        return _CLAUSES[self.kind].format_map(self.facts) + (f" ({details})" if details else "")


def state_of(kind: StateKind, **facts: object) -> State:
    """Return a state with the facts that its clause names."""
    return State(kind, frozendict(facts))
