"""The positions of `groups reset --to` and `consume --from`: how they are read and explained."""

from __future__ import annotations

import re
import time
from collections.abc import Mapping, Sequence
from datetime import UTC, datetime, timedelta

from minikafka.cli.terminal.output import print_to_stderr
from minikafka.cluster.admin.offset_reset import LogPosition, ResetTarget
from minikafka.cluster.client.admin_client import LATEST, AdminClient
from minikafka.core.base.ids import TopicPartition

_EPOCH = datetime(1970, 1, 1, tzinfo=UTC)
_LIKELY_TIMESTAMPS_MS = range(10**11, 10**14)
"""The numbers with 12 to 14 digits, which are the times from 1973 to 5138."""
_UNIT_MS = {"ms": 1, "s": 1_000, "m": 60_000, "h": 3_600_000, "d": 86_400_000}
_DURATION_PART = r"([0-9]{1,12}(?:\.[0-9]{1,9})?)(ms|s|m|h|d)"


def parse_position(option: str, text: str) -> ResetTarget:
    """Return the position that an option names. A time without a zone is UTC, as in Kafka's tool.

    >>> parse_position("--to", "1970-01-01T01:00:02+01:00")
    ResetTarget(kind='timestamp', value=2000)
    """
    word = text.strip().lower()
    if word in ("earliest", "latest"):
        return ResetTarget("earliest" if word == "earliest" else "latest")
    if word.isascii() and word.isdecimal():
        return ResetTarget("offset", int(word))
    if re.fullmatch(r"[0-9]{1,18}ms", word):
        return ResetTarget("timestamp", int(word.removesuffix("ms")))
    if re.fullmatch(f"-(?:{_DURATION_PART})+", word):
        ago_ms = sum(float(number) * _UNIT_MS[unit] for number, unit in re.findall(_DURATION_PART, word))
        now_ms = time.time() * 1000  # noqa: TID251 - the user's time
        return ResetTarget("timestamp", max(0, round(now_ms - ago_ms)))
    try:
        moment = datetime.fromisoformat(word.upper())
    except ValueError:
        forms = "earliest, latest, an offset, a time such as 2026-03-01T09:30+01:00, or a time ago such as -1h"
        raise ValueError(f"{option} must be {forms}, not {text!r}") from None
    seconds = moment.replace(tzinfo=moment.tzinfo or UTC).timestamp()
    return ResetTarget("timestamp", max(0, round(seconds * 1000)))


async def recognize_timestamp(
    admin: AdminClient, target: ResetTarget, partitions: Mapping[str, Sequence[int]]
) -> ResetTarget:
    """Read a number as a time if it looks like the ones that `consume` prints.

    It remains an offset if one of the partitions really has such large offsets.
    """
    if target.kind != "offset" or target.value not in _LIKELY_TIMESTAMPS_MS:
        return target
    for topic, numbers in partitions.items():
        ends = await admin.list_offsets(topic, numbers, LATEST)
        if any(end >= target.value for end in ends.values()):
            return target
    return ResetTarget("timestamp", target.value)


def describe_position(target: ResetTarget) -> str:
    """Describe an offset or a time. The options accept a time in this form.

    >>> describe_position(ResetTarget("timestamp", 1_700_000_000_123))
    'the time 2023-11-14T22:13:20.123+00:00'
    """
    if target.kind == "offset":
        return f"the offset {target.value}"
    try:
        moment = _EPOCH + timedelta(milliseconds=target.value)
    except OverflowError:
        return f"the time {target.value}ms"
    return f"the time {moment.isoformat(timespec='milliseconds')}"


def warn_about_positions_outside_log(
    command: str, target: ResetTarget, positions: Mapping[TopicPartition, LogPosition]
) -> None:
    """Name each partition that gets its start or its end instead of the wanted position."""
    for partition, position in positions.items():
        if position.wanted == position.offset:
            continue
        if position.wanted is None:
            problem = f"{partition} has no record at or after {describe_position(target)}"
        elif position.wanted < position.start:
            problem = f"offset {position.wanted} is before the start of {partition}"
        else:
            problem = f"offset {position.wanted} is after the end of {partition}"
        print_to_stderr(f"{command}: warning: {problem}, so offset {position.offset} is used")
