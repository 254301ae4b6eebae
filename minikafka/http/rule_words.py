"""The words for a request fault, which the list of faults and the events share."""

from minikafka.broker.requests.fault_rule import FaultRule
from minikafka.core.base.words import escape_control_characters

_FILTERS = {
    "topic": "for topic",
    "partition": "partition",
    "group": "of group",
    "transactional_id": "of transaction",
    "client_id": "from client",
    "broker": "to broker",
}


def describe_rule(rule: FaultRule) -> str:
    """Return the requests of a rule, and what happens to them.

    >>> describe_rule(FaultRule("Produce", topic="orders", drop=True, after=True))
    'Produce for topic orders: the response is lost'
    """
    return escape_control_characters(f"{describe_selection(rule)}: {describe_effect(rule)}")


def describe_selection(rule: FaultRule) -> str:
    """Return the requests that a rule applies to."""
    api = "any request" if rule.key is None else rule.key.pascal_case_name
    filters = (f"{words} {value}" for name, words in _FILTERS.items() if (value := getattr(rule, name)) is not None)
    parts = [" ".join([api, *filters])]
    if rule.nth is not None:
        parts.append(f"only number {rule.nth:,}" if rule.times is None else f"from number {rule.nth:,} on")
    if rule.chance is not None:
        parts.append(f"with a chance of {100 * rule.chance:g} %")
    if rule.when is not None:
        parts.append("if its condition holds")
    return ", ".join(parts)


def describe_effect(rule: FaultRule) -> str:
    """Return what a rule does to a request."""
    message = "the response" if rule.after else "the request"
    if rule.code is not None:
        return f"takes effect, but gets {rule.code.name}" if rule.after else f"gets {rule.code.name}"
    if rule.drop:
        return f"{message} is lost"
    if rule.delay is not None:
        return f"{message} is delayed by {_format_seconds(rule.delay)}"
    if rule.throttle is not None:
        return f"the client is throttled for {_format_seconds(rule.throttle)}"
    return f"{message} waits until you remove the fault"


def _format_seconds(seconds: float) -> str:
    return f"{1000 * seconds:g} ms" if seconds < 1 else f"{seconds:g} s"
