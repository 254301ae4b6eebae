"""The fault rules of a cluster, and the choice of the rules that apply to a request.

Rules of this file
    A request, or a part of it, gets the error or the closed connection of one rule only: the
    oldest that matches. So two rules that fire once fail two requests, one after the other.
    Delays, holds and throttles add up, and do not keep other rules from firing.
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from typing import Any, Literal

from minikafka.broker.requests.fault_rule import OPEN_ENDED, FaultRule
from minikafka.broker.requests.request_parts import ResourceRef
from minikafka.core.base.errors import ErrorCode
from minikafka.core.wire.versions import ApiKey

type RuleChange = Literal["added", "spent", "removed"]
type RuleListener = Callable[[ActiveFault, RuleChange], None]

# Requests that ask for topics or partitions without naming them all.
_SPENT_MAX = 10
_ENDED_UNFIRED_MAX = 100


class ActiveFault:
    """A fault rule of a running cluster. As a context manager, it removes the rule on exit.

    Attributes:
        number: the number of the rule within its cluster, starting at 1.
    """

    def __init__(
        self, rule: FaultRule, number: int, draw: Callable[[], float], remove: Callable[[ActiveFault], None]
    ) -> None:
        self.rule = rule
        self.number = number
        self.firings = 0
        # True until a rule of `fail_next` or `lose_response` has fired, or its test has called `remove` or read `fired`.
        self.must_fire = False
        self.released = False
        # `check` sets this if it has killed the client, whose held requests must not arrive.
        self.drops_held = False
        self.on_release: list[Callable[[], None]] = []
        self._matched = 0
        self._draw = draw
        self._remove = remove

    def __enter__(self) -> ActiveFault:
        return self

    def __exit__(self, *_: object) -> None:
        self._remove(self)  # the block limits when the rule can fire, and does not waive it

    def remove(self) -> None:
        """Remove the rule and release the requests that it holds. Further calls do nothing."""
        self.must_fire = False
        self._remove(self)

    @property
    def fired(self) -> int:
        """How many requests the rule has affected so far. A test that reads this does not fail for an unused rule."""
        self.must_fire = False
        return self.firings

    def explain_unfired(self) -> str:
        """Return the message for a test that has ended while `must_fire` is true."""
        rule = self.rule
        call = rule.format_call("lose_response", ("drop", "after")) if rule.drop else rule.format_call("fail_next")
        return (
            f"{call} never fired, so the test has not met this fault. Check its arguments, and let the client send "
            "a matching request after the call. If the fault need not fire, call remove() on the result of the call."
        )

    @property
    def exhausted(self) -> bool:
        """True if the rule has reached its limit of `times`."""
        times = self.rule.times
        if times is None and self.rule.nth is not None:
            times = 1
        return times is not None and self.firings >= times

    @property
    def counts(self) -> tuple[int, int]:
        """The numbers of requests that the rule has affected, and that it has matched."""
        return self.firings, self._matched

    def resume_from(self, counts: tuple[int, int], draw: Callable[[], float]) -> None:
        """Go back to earlier `counts`, with new random numbers."""
        self.firings, self._matched = counts
        self._draw = draw
        self.released = False

    def count_match_and_try_fire(self, *, may_fire: bool) -> bool:
        """Count a matching request, and return True if the rule applies to it.

        Args:
            may_fire: False if another rule has decided the answer already.
        """
        rule = self.rule
        if self.exhausted or (rule.when is not None and not rule.when()):
            return False
        self._matched += 1
        if not may_fire or (rule.nth is not None and self._matched < rule.nth):
            return False
        if rule.chance is not None and self._draw() >= rule.chance:
            return False
        self.firings += 1
        self.must_fire = False
        return True

    def release_held_requests(self) -> None:
        """Release the requests that this rule holds, and hold no further requests."""
        self.released = True
        waiting = self.on_release
        self.on_release = []
        for wake in waiting:
            wake()


@dataclass(frozen=True, slots=True)
class InjectedError:
    """An error for some parts of a request.

    Attributes:
        parts: None if the whole request gets it.
        open_ended: True if the request does not name the parts, so that only the response does.
    """

    rule: FaultRule
    code: ErrorCode
    parts: tuple[ResourceRef, ...] | None
    open_ended: bool = False


@dataclass(slots=True)
class InjectedFaults:
    """The faults that are injected into one request."""

    faults: list[ActiveFault] = field(default_factory=list)
    errors: list[InjectedError] = field(default_factory=list)
    dropped: FaultRule | None = None
    throttle_s: float = 0.0

    def delay_s(self, *, after_handler: bool) -> float:
        """Return the seconds to wait before or after the effect."""
        rules = (fault.rule for fault in self.faults)
        return sum(rule.delay or 0.0 for rule in rules if rule.after is after_handler)

    def replaces_records(self, topic: str | None, partition: int) -> bool:
        """Return True if the client of a Fetch does not get the records of a partition."""
        return self.dropped is not None or any(
            error.parts is None or any((part.topic, part.partition) == (topic, partition) for part in error.parts)
            for error in self.errors
        )

    def faults_holding_request(self, *, after_handler: bool) -> list[ActiveFault]:
        """Return the rules that hold the request before or after its effect."""
        return [fault for fault in self.faults if fault.rule.hold and fault.rule.after is after_handler]


class FaultRules:
    """The rules of one cluster, oldest first.

    Args:
        generator: returns the random numbers of a rule, by the rule's name.
        on_first_firing: gets a rule, with the broker and the client id of the first request that it hits.
        listeners: each gets a rule when it becomes active, and when it stops being active.

    Attributes:
        active: the rules that can still fire.
        spent: the latest rules that have reached their limit, until they are removed.
        waiting: the requests that a rule holds or delays now, oldest first, in the form of the journal's entries.
    """

    def __init__(
        self,
        generator: Callable[[str], Callable[[], float]],
        on_first_firing: Callable[[FaultRule, int, str | None], None] | None = None,
        listeners: Sequence[RuleListener] = (),
    ) -> None:
        self.active: tuple[ActiveFault, ...] = ()
        self.spent: tuple[ActiveFault, ...] = ()
        self.waiting: dict[object, tuple[Any, ...]] = {}
        self._listeners = listeners
        self._ended_unfired: tuple[ActiveFault, ...] = ()
        self._on_first_firing = on_first_firing
        self._generator = generator
        self._count = 0

    def add(self, rule: FaultRule, remove: Callable[[ActiveFault], None] | None = None) -> ActiveFault:
        """Apply a rule to all later requests.

        Args:
            remove: called by the rule's own `remove`; the default is the method of this object.
        """
        self._count += 1
        draw = self._generator(f"fault:{self._count}")
        fault = ActiveFault(rule, self._count, draw, remove or self.remove)
        self.active = (*self.active, fault)
        self._report_change(fault, "added")
        return fault

    def put_back(self, fault: ActiveFault, progress: tuple[int, int]) -> None:
        """Apply a removed rule again, as it was at an earlier moment."""
        if fault in self.active:
            self._report_change(fault, "removed")
        fault.resume_from(progress, self._generator(f"fault:{fault.number}"))
        self.active = (*(other for other in self.active if other is not fault), fault)
        self.spent = tuple(other for other in self.spent if other is not fault)
        self._report_change(fault, "added")

    def remove(self, fault: ActiveFault) -> None:
        """Remove a rule, and release the requests that it holds."""
        if fault in self.active:
            self._report_change(fault, "removed")
        self.active = tuple(other for other in self.active if other is not fault)
        self.spent = tuple(other for other in self.spent if other is not fault)
        if fault.must_fire:
            earlier = (other for other in self._ended_unfired if other.must_fire and other is not fault)
            self._ended_unfired = (*earlier, fault)[-_ENDED_UNFIRED_MAX:]
        fault.release_held_requests()

    @property
    def unfired(self) -> list[ActiveFault]:
        """The rules whose `must_fire` is true, including the latest ones that were removed."""
        return [fault for fault in dict.fromkeys((*self._ended_unfired, *self.active)) if fault.must_fire]

    def clear(self) -> None:
        """Remove all rules."""
        for fault in (*self.active, *self.spent):
            self.remove(fault)

    def choose_faults(
        self, api: ApiKey, broker: int, client_id: str | None, find_parts: Callable[[], Sequence[ResourceRef]]
    ) -> InjectedFaults | None:
        """Return the faults to inject into a request, or None if no rule fires.

        Args:
            find_parts: returns the parts of the request; called only if a rule can match.
        """
        injection = None
        parts: Sequence[ResourceRef] | None = None
        free: list[ResourceRef] = []
        taken = False
        for fault in self.active:
            rule = fault.rule
            if (
                rule.key not in (None, api)
                or rule.broker not in (None, broker)
                or rule.client_id not in (None, client_id)
            ):
                continue
            if parts is None:
                parts = find_parts()
                free = list(parts)
            matching = _error_for_matching_resources(rule, api, parts, len(parts))
            if matching is None:
                continue
            if rule.code is not None or rule.drop:
                matching = None if taken else _error_for_matching_resources(rule, api, free, len(parts))
            if not fault.count_match_and_try_fire(may_fire=matching is not None) or matching is None:
                continue
            self._report_if_first_firing(fault, broker, client_id)
            if injection is None:
                injection = InjectedFaults()
            injection.faults.append(fault)
            injection.throttle_s += rule.throttle or 0.0
            if rule.drop:
                injection.dropped = rule
                taken = True
            elif rule.code is not None:
                injection.errors.append(matching)
                free = [part for part in free if part not in (matching.parts or free)]
                taken = not free and not matching.open_ended
        self._retire_spent_rules()
        return injection

    def _retire_spent_rules(self) -> None:
        if spent := [fault for fault in self.active if fault.exhausted and not fault.rule.hold]:
            self.active = tuple(fault for fault in self.active if fault not in spent)
            self.spent = (*self.spent, *spent)[-_SPENT_MAX:]
            for fault in spent:
                self._report_change(fault, "spent")

    def _report_change(self, fault: ActiveFault, change: RuleChange) -> None:
        for listener in self._listeners:
            listener(fault, change)

    def _report_if_first_firing(self, fault: ActiveFault, broker: int, client_id: str | None) -> None:
        if fault.firings == 1 and self._on_first_firing is not None:
            self._on_first_firing(fault.rule, broker, client_id)


def _error_for_matching_resources(
    rule: FaultRule, api: ApiKey, parts: Sequence[ResourceRef], total_count: int
) -> InjectedError | None:
    """Return the parts that a rule is for, or None if it is not for this request.

    Args:
        parts: the resources that no other rule has taken.
        total_count: number of all parts of the request.
    """
    code = rule.code or ErrorCode.NONE
    if not rule.names_part and len(parts) == total_count:
        return InjectedError(rule, code, None)
    matching = tuple(part for part in parts if rule.wants(part))
    if matching:
        whole = len(matching) == total_count and not rule.names_place
        return InjectedError(rule, code, None if whole else matching)
    if api not in OPEN_ENDED or not rule.names_place:
        return None
    # Partitions of a topic that the request names, or topics of a request for all topics.
    coarse = tuple(part for part in parts if _could_match(rule, part))
    if coarse or (api == ApiKey.METADATA and total_count == 0):
        return InjectedError(rule, code, coarse, open_ended=True)
    return None


def _could_match(rule: FaultRule, part: ResourceRef) -> bool:
    filled = part._replace(
        topic=part.topic or rule.topic, partition=rule.partition if part.partition is None else part.partition
    )
    return rule.wants(filled)
