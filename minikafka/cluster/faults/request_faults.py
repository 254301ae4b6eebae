"""Breaks single requests of clients, and shows the requests: `cluster.faults`, `cluster.requests`.

`AsyncCluster` and `Cluster` share these methods. `Cluster` runs them on its own event loop.
"""

from __future__ import annotations

from annotationlib import Format
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextvars import ContextVar
from functools import partial
from inspect import Signature, signature
from typing import Any
lazy import uuid

from minikafka.broker.event_history import EventHistory
from minikafka.broker.requests.request_journal import ClientTraffic
from minikafka.cluster.views.observe import ClusterView
from minikafka.core.base.arguments import with_argument_type_checks
from minikafka.core.base.errors import KafkaError
from minikafka.core.base.seeds import Seeds
from minikafka.faults.requests import ACTIONS, RequestFault
lazy from minikafka.broker.requests.fault_rule import FaultRule
lazy from minikafka.broker.requests.fault_rules import ActiveFault, FaultRules
lazy from minikafka.broker.requests.protocol_names import did_you_mean
lazy from minikafka.broker.requests.request_log import RequestLog
lazy from minikafka.cluster.views.fault_events import record_first_firing

IS_RANDOM_FAULT = ContextVar("is_random_fault", default=False)
"""True in the tasks of `Simulation.chaos`, whose faults may come after the last request."""


def _with_options_of_rules[F: Callable[..., Any]](*implied: str) -> Callable[[F], F]:
    """Return a decorator that shows the arguments of `FaultRule` in place of `**options`, for `help` and the manual."""

    def decorate(method: F) -> F:
        *own, _ = signature(method, annotation_format=Format.STRING).parameters.values()
        taken = {*implied, *(each.name for each in own)}
        parameters = signature(RequestFault, annotation_format=Format.STRING).parameters.values()
        passed = [each for each in parameters if each.name not in taken]
        vars(method)["__signature__"] = Signature([*own, *passed], return_annotation="ActiveFault")
        return method

    return decorate


def _require_known_options(method: Callable[..., Any], options: Iterable[str]) -> None:
    """Raise `TypeError` in the name of the method that the user has called, instead of that of `FaultRule`."""
    known = signature(method).parameters
    for name in options:
        if name not in known:
            hint = did_you_mean(name, known)
            raise TypeError(f"{method.__name__}() got an unexpected keyword argument {name!r}{hint}")


@with_argument_type_checks
class RequestFaults:
    """The fault rules of a cluster: `cluster.faults`. Iterate over it to see the active ones.

    Args:
        run: calls a function on the event loop of the brokers and returns its result.
    """

    def __init__(
        self,
        traffic: ClientTraffic,
        seeds: Seeds,
        view: ClusterView,
        brokers: Callable[[], Sequence[int]],
        require_known_node: Callable[[int], None],
        events: EventHistory,
        run: Callable[..., Any] = lambda function, *args: function(*args),
    ) -> None:
        self._traffic = traffic
        self._seeds = seeds
        self._view = view
        self._brokers = brokers
        self._require_known_node = require_known_node
        self._events = events
        self._run = run

    def on(self, run: Callable[..., Any]) -> RequestFaults:
        """Return these rules for other threads; `run` calls a function in the event loop."""
        return RequestFaults(
            self._traffic, self._seeds, self._view, self._brokers, self._require_known_node, self._events, run
        )

    def add(self, rule: FaultRule) -> ActiveFault:
        """Apply a rule to future requests.

        For example, `with cluster.faults.add(FaultRule("Produce", error="NOT_ENOUGH_REPLICAS")):` rejects all
        writes until the block ends. Without a `with` block, call `remove()` on the returned object. Its
        attribute `fired` counts the requests that the rule has affected.

        Unlike `fail_next`, such a rule does not fail your test if no request matches it.

        Raises:
            ValueError: the rule names a broker that does not exist.
        """
        return self._check_and_add(rule, must_fire=False)

    def _check_and_add(self, rule: FaultRule, *, must_fire: bool) -> ActiveFault:
        if not isinstance(rule, FaultRule):
            raise TypeError(f"rule must be a FaultRule, not {rule!r}")
        brokers = tuple(self._brokers())
        if rule.broker is not None and rule.broker not in brokers:
            ids = ", ".join(map(str, brokers))
            raise ValueError(f"there is no broker {rule.broker!r}: the brokers are {ids}")
        return self._run(self._add, rule, must_fire)  # type: ignore[no-any-return]  # what `_add` returns

    def _add(self, rule: FaultRule, must_fire: bool) -> ActiveFault:
        rules = self._traffic.rules
        if rules is None:
            rules = self._traffic.rules = FaultRules(
                lambda name: self._seeds.new_generator(name).random,
                partial(record_first_firing, self._events),
                self._traffic.rule_listeners,
            )
        self._traffic.rules_added += 1
        added = rules.add(rule, lambda fault: self._run(rules.remove, fault))
        added.must_fire = must_fire
        return added

    def request_log(self) -> RequestLog:
        """Return the log of client requests."""
        return RequestLog(self._traffic.journal, self._topic_name, self._require_known_node)

    def _topic_name(self, topic_id: uuid.UUID) -> str | None:
        """Return the name of a topic, or None if the topic no longer exists."""
        try:
            return self._view.image().topic_names.get(topic_id)
        except KafkaError:
            return None  # no broker is running

    def clear(self) -> None:
        """Remove all rules, and release the requests that they are holding."""
        for fault in () if self._traffic.rules is None else self._traffic.rules.unfired:
            fault.must_fire = False
        self.end_all()

    def end_all(self) -> None:
        """Remove all rules for a clean-up, which does not excuse those that have never fired."""
        if self._traffic.rules is not None:
            self._run(self._traffic.rules.clear)

    def __iter__(self) -> Iterator[ActiveFault]:
        """Return the rules that can still fire, oldest first."""
        return iter(() if self._traffic.rules is None else self._traffic.rules.active)

    def __len__(self) -> int:
        return 0 if self._traffic.rules is None else len(self._traffic.rules.active)

    @_with_options_of_rules()
    def fail_next(
        self, /, api: str | int | None, error: str | int | None = None, *, times: int = 1, **options: Any
    ) -> ActiveFault:
        """Respond to the next matching request with an error instead of executing it.

        For example, `fail_next("Produce", "NOT_ENOUGH_REPLICAS", topic="orders", times=2)` rejects the next two
        writes to `orders`. The other arguments are those of `FaultRule`, so another action can replace `error`. If
        you pass `topic` or `partition`, the other partitions of the same request succeed.

        Your test fails if no request ever triggers the fault. This check applies to the clusters of the pytest
        fixtures `kafka`, `async_kafka` and `kafka_session`, and also to simulations. If the fault need not fire,
        turn the check off by calling `remove()` on the returned object, or by reading its `fired`.

        You can also use the returned object in a `with` block, to limit the time in which the fault can fire.
        Unlike `remove()`, the end of the block does not turn the check off.

        Args:
            api: name of the API, for example "Produce"; None matches every API.
            error: name or number of the error code, for example "NOT_LEADER_OR_FOLLOWER".
            times: number of requests that fail.

        Raises:
            ValueError: the API, the error or the broker does not exist.
        """
        _require_known_options(self.fail_next, options)
        rule = FaultRule(api, error=error, times=times, **options)
        return self._check_and_add(rule, must_fire=not IS_RANDOM_FAULT.get())

    @_with_options_of_rules(*ACTIONS, "after")
    def lose_response(self, /, api: str | int | None, *, times: int = 1, **options: Any) -> ActiveFault:
        """Execute the next matching request, but close the connection instead of responding.

        For example, after `lose_response("Produce")` a broker stores the next batch, but its producer does not
        learn that, and may send it again. The other arguments select the requests, as in
        `FaultRule`. As with `fail_next`, your test fails if no request ever triggers the fault.

        Args:
            api: name of the API, for example "Produce"; None matches every API.
            times: number of responses that are lost.

        Raises:
            ValueError: the API or the broker does not exist.
        """
        _require_known_options(self.lose_response, options)
        return self.fail_next(api, times=times, drop=True, after=True, **options)
