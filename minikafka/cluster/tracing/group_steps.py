"""The steps of a record in each group: the members that it was sent to, and its commit."""

from collections.abc import Iterator, Sequence
from contextlib import suppress
from string.templatelib import Template
from typing import NamedTuple

from minikafka.broker.clients.delivery_periods import DeliveryPeriod
from minikafka.broker.clients.group_progress import GroupProgress
from minikafka.cluster.brokers import Brokers
from minikafka.cluster.findings.sentences import Client, Member
from minikafka.cluster.missed.miss_finder import REPORT_BYTES_MAX
from minikafka.cluster.missed.missed_range import MissedRange
from minikafka.cluster.reports.departure_words import state_departure, state_rewind
from minikafka.cluster.reports.repeated_delivery import reason_of_departure
from minikafka.cluster.waits.group_misses import GroupMisses, find_misses
from minikafka.cluster.waits.group_view import Group, read_group
from minikafka.cluster.waits.local_groups import LocalGroups
from minikafka.core.base.errors import KafkaError
from minikafka.core.base.steps import Steps
lazy from minikafka.cluster.tracing.search import Match
lazy from minikafka.cluster.tracing.write_steps import State

GROUPS_MAX = 10
"""A record's history has the groups that were used last."""


class _Facts(NamedTuple):
    """What a group has committed and missed. `group` is None while its coordinator is unavailable."""

    group: Group | None
    misses: GroupMisses


class GroupSteps:
    """Describes what the groups have done with some records."""

    def __init__(self, brokers: Brokers) -> None:
        self._brokers = brokers
        brokers.clients.guard.require_intact()
        self._ledger = brokers.clients.ledger
        self._facts: dict[str, _Facts] = {}

    def steps(self, match: Match, state: State) -> Steps[list[Template]]:
        """Return the steps in all groups that read the record's partition."""
        key, ledger = (match.topic_id, match.partition.partition), self._ledger
        readers = ledger.readers_of(match.topic_id, match.partition)
        names = [name for name in ledger.groups if name in readers] if len(readers) > GROUPS_MAX else list(readers)
        lines: list[Template] = []
        for name in sorted(names[-GROUPS_MAX:]):
            if name in ledger.groups:
                lines += self._of_group(name, ledger.groups[name].progress.get(key), match, state)
            yield
        if others := names[:-GROUPS_MAX]:
            lines.append(t"(left out: {len(others):group} that {_were(others)} used less recently)")
        if clients := self._clients_without_group(match, is_aborted=state == "aborted"):
            lines.append(t"sent to {clients}, without a known group")
        if forgotten := list(ledger.forgotten):
            lines.append(t"the cluster has dropped the history of {forgotten}, which may have been sent it")
        elif not (names or clients) and state == "readable":
            lines.append(t"the cluster knows no group that reads it")
        return lines

    def _clients_without_group(self, match: Match, *, is_aborted: bool) -> list[Client]:
        """A consumer with `assign()` shows its group only in its first commit."""
        piece = match.record.offset, match.record.offset + 1, match.epoch
        readers = (
            Client(each.connection.client_id)
            for each in self._ledger.unowned_fetchers(match.topic_id, match.partition.partition)
            if not (each.sent().gaps_within(*piece) or (is_aborted and each.connection.is_read_committed))
        )
        return list(dict.fromkeys(readers))

    def _of_group(self, name: str, progress: GroupProgress | None, match: Match, state: State) -> Iterator[Template]:
        group, _ = self._facts_of(name)
        offset = match.record.offset
        if group is not None and group.kind == "share":
            yield t"share group {name} reads its topic, but the cluster does not follow the records of share groups"
            return
        hypotheses = [] if progress is None else self._ledger.hypotheses_of(progress)
        answers = [
            [
                delivery_period
                for delivery_period in hypothesis.delivery_periods
                if _was_sent(delivery_period, match, is_aborted=state == "aborted")
            ]
            for hypothesis in hypotheses
        ]
        is_given_up = self._ledger.groups[name].is_given_up
        may_be_reset = progress is not None and any(offset in each for each in progress.offsets_of_possible_resets())
        deliveries = list(self._describe_deliveries(name, answers, is_doubtful=is_given_up or may_be_reset))
        yield from deliveries
        is_unseen = is_given_up or any(offset < each.known_from for each in hypotheses)
        if is_unseen and not deliveries:
            yield t"the cluster has no history of what it has sent to group {name} at this offset"
        if match.loss is not None and offset < match.loss[1].commits.get(name, 0):
            yield t"group {name} had committed it before it was lost"
        if state in ("readable", "hidden", "held", "open"):
            yield self._describe_commit(name, progress, match, may_be_sent=bool(deliveries) or is_unseen)

    def _describe_commit(
        self, name: str, progress: GroupProgress | None, match: Match, *, may_be_sent: bool
    ) -> Template:
        group, misses = self._facts_of(name)
        if missed := _range_with(match, misses.certain):
            return t"group {name} has missed the records at this offset: {missed.cause}"
        if _range_with(match, misses.uncertain):
            return t"group {name} may have missed it: {misses.describe_uncertainty()}"
        if group is None:
            return t"the coordinator of group {name} is unavailable, so its commit is unknown"
        offset, committed = match.record.offset, group.committed.get(match.partition)
        if committed is not None and offset < committed:
            return t"group {name} has committed it, and continues at offset {committed}"
        # The history also follows the commit of an open transaction.
        is_settled = progress is not None and not progress.before_transactions
        if committed is None and progress is not None and is_settled and offset < (progress.committed or 0):
            return t"group {name} had committed it, but its offset has since expired or was deleted"
        if may_be_sent:
            return t"group {name} has not committed it"
        return t"still waiting for group {name}, which {'was not sent it yet' if group.members else 'has no members'}"

    def _facts_of(self, name: str) -> _Facts:
        if name not in self._facts:
            group = None
            with suppress(KafkaError):
                group = read_group(LocalGroups(self._brokers.logs), name)
            self._facts[name] = _Facts(group, find_misses(self._brokers, name, REPORT_BYTES_MAX))
        return self._facts[name]

    def _describe_deliveries(
        self, name: str, answers: Sequence[Sequence[DeliveryPeriod]], *, is_doubtful: bool
    ) -> Iterator[Template]:
        """Describe the delivery periods of all possible hypotheses. One is certain if each hypothesis has it."""
        delivery_periods = max(answers, key=len, default=())
        others = {_receiver_of(delivery_period): delivery_period for answer in answers for delivery_period in answer}
        delivery_periods = [
            *delivery_periods,
            *(
                delivery_period
                for own, delivery_period in others.items()
                if own not in map(_receiver_of, delivery_periods)
            ),
        ]
        is_repeat = False
        for index, (delivery_period, following) in enumerate(
            zip(delivery_periods, [*delivery_periods[1:], None], strict=False)
        ):
            receiver = _receiver_of(delivery_period)
            times = sum(_receiver_of(each) == receiver for each in delivery_periods[: index + 1])
            is_sure = not is_doubtful and all(
                sum(_receiver_of(each) == receiver for each in own) >= times for own in answers
            )
            step = t"{'sent' if is_sure else 'may have been sent'}{' again' * is_repeat} to group {name}, {_name(delivery_period)}"
            if is_repeat and delivery_period.has_sought:
                step += t", which went back behind the committed offset"
            elif is_repeat and delivery_period.follows_rebalance:
                step += t", which had not committed it before a rebalance"
            elif is_repeat and delivery_period.rewind is not None:
                step += t", after {state_rewind(delivery_period.rewind)}"
            yield step if is_sure else t"{step}; several connections have its client id"
            if (
                is_sure
                and following is not None
                and (departure := self._describe_departure(delivery_period, following))
            ):
                yield departure
            is_repeat |= is_sure

    def _describe_departure(self, delivery_period: DeliveryPeriod, following: DeliveryPeriod) -> Template | None:
        lifetime = delivery_period.lifetime
        if lifetime is None or following.lifetime is lifetime or following.rewind is not None or following.has_sought:
            return None
        if lifetime.departure is None or lifetime.departed_ms > following.began_ms:
            return t"{_name(delivery_period)} lost the partition before it had committed the record"
        reason = reason_of_departure(lifetime, self._brokers.hosting.clock.unadvanced_monotonic_ms())
        if reason is None:
            return t"{_name(delivery_period)} left the group before it had committed the record"
        return t"{_name(delivery_period)} {state_departure(reason, lifetime)}; it had not committed the record"


def _was_sent(delivery_period: DeliveryPeriod, match: Match, *, is_aborted: bool) -> bool:
    if is_aborted and delivery_period.fetchers and delivery_period.fetchers[-1].connection.is_read_committed:
        return False  # the client drops it
    return not delivery_period.sent.gaps_within(match.record.offset, match.record.offset + 1, match.epoch)


def _receiver_of(delivery_period: DeliveryPeriod) -> Member | Client | None:
    if delivery_period.lifetime is not None:
        return Member(delivery_period.lifetime.client_id, delivery_period.lifetime.member_id)
    return None if delivery_period.consumer is None else Client(delivery_period.consumer.client_id)


def _name(delivery_period: DeliveryPeriod) -> Template:
    receiver = _receiver_of(delivery_period)
    return t"member {receiver}" if isinstance(receiver, Member) else t"{receiver or 'an unknown member'}"


def _range_with(match: Match, ranges: Sequence[MissedRange]) -> MissedRange | None:
    own = (each for each in ranges if (each.topic, each.partition) == match.partition)
    return next((each for each in own if each.start_offset <= match.record.offset < each.end_offset), None)


def _were(items: Sequence[object]) -> str:
    return "was" if len(items) == 1 else "were"
