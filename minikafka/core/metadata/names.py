"""Validates topic names, and lists Kafka's internal topics.

Counterpart: org.apache.kafka.common.internals.Topic.
"""

import re

from minikafka.core.base.errors import ErrorCode, KafkaError

INTERNAL_TOPICS = ("__consumer_offsets", "__transaction_state", "__share_group_state")

_NAME_LENGTH_MAX = 249
_LEGAL = re.compile(r"[a-zA-Z0-9._-]+")


def topic_name_problem(name: str) -> str | None:
    """Return Kafka's message if `name` is invalid, or None."""
    if not name:
        reason = "the empty string is not allowed"
    elif name in (".", ".."):
        reason = f"'{name}' is not allowed"
    elif len(name) > _NAME_LENGTH_MAX:
        reason = f"the length of '{name}' is longer than the max allowed length {_NAME_LENGTH_MAX}"
    elif not _LEGAL.fullmatch(name):
        reason = f"'{name}' contains one or more characters other than ASCII alphanumerics, '.', '_' and '-'"
    else:
        return None
    return f"Topic name is invalid: {reason}"


def check_topic_name(name: str) -> None:
    """Raise KafkaError INVALID_TOPIC_EXCEPTION if `name` is invalid."""
    problem = topic_name_problem(name)
    if problem is not None:
        raise KafkaError(ErrorCode.INVALID_TOPIC_EXCEPTION, problem)


def collision_key(name: str) -> str | None:
    """Return a key that is equal for names that collide; None if `name` cannot collide.

    In metric names '.' becomes '_', so Kafka does not allow topics that differ only in this.
    """
    return name.replace(".", "_") if "." in name or "_" in name else None


def is_internal_topic(name: str) -> bool:
    """Return True for Kafka's internal topics."""
    return name in INTERNAL_TOPICS
