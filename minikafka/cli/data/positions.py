"""The positions of `groups reset --to` and `consume --from`: how they are read and explained."""

import re
import time
from collections.abc import Mapping, Sequence
from contextlib import suppress
from datetime import UTC, datetime, timedelta

from minikafka.cli.terminal.output import print_to_stderr
from minikafka.cluster.admin.offset_reset import LogPosition, ResetTarget
from minikafka.cluster.client.admin_client import LATEST, AdminClient
from minikafka.core.base.ids import TopicPartition

_EPOCH = datetime(1970, 1, 1, tzinfo=UTC)
_LIKELY_TIMESTAMPS_MS = range(10**11, 10**14)
"""The numbers with 12 to 14 digits, which are the times from 1973 to 5138."""
_LIKELY_SECONDS = range(10**9, 4 * 10**9)
"""The times from 2001 to 2096."""
_DATE_FORMATS = {8: "%Y%m%d", 10: "%Y%m%d%H"}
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


def refuse_time_given_as_offset(
    option: str, target: ResetTarget, positions: Mapping[TopicPartition, LogPosition]
) -> None:
    """Raise ValueError for a number that no partition has reached, and that is evidently a date or a time."""
    if target.kind != "offset" or any(position.end >= target.value for position in positions.values()):
        return
    if (moment := _read_as_time(target.value)) is not None:
        raise ValueError(
            f"{option} {target.value} is beyond the last offset of each partition, and looks like a time; "
            f"for that time, write {option} {moment.isoformat()}, and for the end of the topic, {option} latest"
        )


def _read_as_time(number: int) -> datetime | None:
    """Return the time that a number spells as a date, or as seconds, microseconds or nanoseconds since 1970.

    A round number or the largest integer is a common way to write "no limit".

    >>> [str(_read_as_time(number)) for number in (20260301, 1_772_323_200, 1_000_000_000, 2**31 - 1, 20269999)]
    ['2026-03-01 00:00:00+00:00', '2026-03-01 00:00:00+00:00', 'None', 'None', 'None']
    """
    digits = str(number)
    if len(digits.rstrip("0")) == 1 or number == 2**31 - 1:
        return None
    if digits.startswith("20") and len(digits) in _DATE_FORMATS:
        with suppress(ValueError):
            return datetime.strptime(digits, _DATE_FORMATS[len(digits)]).replace(tzinfo=UTC)
    for per_second in (1, 10**6, 10**9):
        if number // per_second in _LIKELY_SECONDS:
            return _EPOCH + timedelta(microseconds=number * 10**6 // per_second)
    return None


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
