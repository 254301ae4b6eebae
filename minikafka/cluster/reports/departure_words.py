"""What the brokers have seen of a member's departure and of an offset that went back, for the summary and `trace`."""

from string.templatelib import Template

from minikafka.advice.reasons import DEPARTURES, DepartureReason
from minikafka.broker.clients.handovers import MemberLifetime, Rewind
from minikafka.cluster.findings.sentences import Client, Member


def state_departure(reason: DepartureReason, lifetime: MemberLifetime) -> Template:
    """Return a predicate whose subject is the member."""
    if reason == "killed" and lifetime.is_static:
        return t"disconnected without leaving the group, as a static member does whether it is closed or killed"
    if reason == "late" or (reason == "slow" and not lifetime.leave_reason):
        # Most clients send max.poll.interval.ms as this timeout, but aiokafka has a setting for it.
        timeout = t"its rebalance timeout of {lifetime.rebalance_timeout_ms / 1000:g} s"
        if reason == "late":
            return t"was removed, because it did not take part in a rebalance within {timeout}"
        return t"left the group after it had held uncommitted records for {timeout}"
    return t"{DEPARTURES[reason].words}"


def state_rewind(rewind: Rewind) -> Template:
    """Return a clause that says how an offset went back."""
    change, committer = t"the committed offset went back from {rewind.previous} to {rewind.offset}", rewind.committer
    if rewind.kind == "lost":
        return t"{change}, because a new coordinator lacked the last commit"
    if rewind.kind == "reset":
        return t"{change}, because {Client(committer.client_id)} reset it"
    name = t"a transaction of {Client(committer.client_id)}"
    if committer.member_id:
        name = t"member {Member(committer.client_id, committer.member_id)}"
    return t"{change}, by a commit of {name}{'' if committer.has_partition else ', which no longer had the partition'}"
