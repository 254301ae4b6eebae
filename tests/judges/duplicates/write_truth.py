"""Derives the duplicates and the broken order of a topic from its log and from the producers' accounts."""

from itertools import pairwise
from typing import Any, NamedTuple

UNACKNOWLEDGED, SLOW, SENT_AGAIN = "unacknowledged", "slow-response", "sent-again"
SLOW_S = 0.9
"""A broker calls a response slow after a second. The clocks of the judge and of the brokers differ a little."""

_WITHOUT_ACKNOWLEDGEMENT = {
    "unanswered": {UNACKNOWLEDGED},  # the response was lost or an error, or one of the two sides was killed
    "timed out": {UNACKNOWLEDGED, SLOW},  # the response may have left just before the client gave up
    "late": {SLOW},  # a fault still holds it
}
"""The true reasons for a stored copy whose producer saw no success, by the trouble that the schedule caused.

With other trouble, the success may have been lost on its way, which a broker cannot see.
"""
_ACKNOWLEDGED = {
    "late": {SLOW},  # a fault held or delayed this very request
    "behind": {SLOW, SENT_AGAIN},  # it may have waited for another request
    "timed out": {SLOW, SENT_AGAIN},
}


class Copy(NamedTuple):
    """A record in the log. `send` is None if the schedule has written it itself."""

    record: Any
    send: Any
    is_acknowledged: bool

    @property
    def place(self):
        return self.record.partition, self.record.offset


class TrueDuplicate(NamedTuple):
    """A record, the first equal one, and the last equal one before it."""

    copy: Copy
    first: Copy
    previous: Copy

    @property
    def reasons(self):
        """The reasons that are true, or may be."""
        send = self.previous.send
        if send.producer.settings["acks"] == 0:
            return {SENT_AGAIN}
        if not self.previous.is_acknowledged:
            return _WITHOUT_ACKNOWLEDGEMENT.get(send.trouble, {UNACKNOWLEDGED, SLOW, SENT_AGAIN})
        usual = {SENT_AGAIN, SLOW} if send.done_s - send.sent_s > SLOW_S else {SENT_AGAIN}
        return _ACKNOWLEDGED.get(send.trouble, usual)

    @property
    def is_on_purpose(self):
        return self.previous.is_acknowledged and SENT_AGAIN in self.reasons

    @property
    def is_visible(self):
        """True if a broker has certainly seen that the earlier write went wrong."""
        return SENT_AGAIN not in self.reasons


def read_copies(topic, records):
    """Return the records with their sends."""
    sends = [topic.sends[int(dict(each.headers)["number"])] if each.headers else None for each in records]
    last = {send.number: record for record, send in zip(records, sends, strict=True) if send is not None}
    return [
        Copy(record, send, _is_acknowledged(record, send, last)) for record, send in zip(records, sends, strict=True)
    ]


def _is_acknowledged(record, send, last_copies):
    if send is None or send.place is None:
        return send is None
    if send.place[1] < 0:  # the library knows no offset
        return record is last_copies[send.number]
    return send.place == (record.partition, record.offset)


def group_equal(copies, by=lambda record: (record.key, record.value)):
    groups = {}
    for copy in copies:
        groups.setdefault(by(copy.record), []).append(copy)
    return list(groups.values())


def find_duplicates(copies):
    """Return the duplicates. The schedule writes equal records to different partitions only one after the other."""
    duplicates = []
    for equal in group_equal(copies):
        if len({copy.record.partition for copy in equal}) > 1:
            equal = _in_order_of_writing(equal)
        duplicates += [TrueDuplicate(copy, equal[0], previous) for previous, copy in pairwise(equal)]
    return duplicates


def _in_order_of_writing(copies):
    """Sort by the numbers of the sends. A library may swap two of them, so the order within a partition is kept."""
    highest, ranks = {}, {}
    for copy in copies:
        partition = copy.record.partition
        ranks[copy.place] = highest[partition] = max(copy.send.number, highest.get(partition, -1))
    return sorted(copies, key=lambda copy: ranks[copy.place])


def find_split_keys(copies):
    """Return the keys that are in more than one partition."""
    groups = group_equal([copy for copy in copies if copy.record.key], lambda record: record.key)
    return [equal[0].record.key for equal in groups if len({copy.record.partition for copy in equal}) > 1]


def find_overtaken(topic, copies):
    """Return the sends whose first copy follows a later send of their producer, and those that never arrived."""
    late, stored, highest = [], set(), {}
    for copy in copies:
        if copy.send is not None and copy.send.number not in stored:
            writer = copy.send.producer.name, copy.record.partition
            if copy.send.number < highest.get(writer, -1):
                late.append(copy.send)
            highest[writer] = max(copy.send.number, highest.get(writer, -1))
            stored.add(copy.send.number)
    missing = [
        send
        for send in topic.sends.values()
        if send.number not in stored and send.number < highest.get((send.producer.name, 0), -1)
    ]
    return late, missing
