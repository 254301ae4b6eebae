"""Reads the likely causes in a summary. Only this module knows their wording."""

import re
from itertools import takewhile
from typing import NamedTuple

_AGAIN = r"^group \S+ was sent the same records again.*"
KINDS = {
    "unacknowledged": ("copies", r"wrote .*duplicates? to .* not acknowledged"),
    "slow-response": ("copies", r"wrote .*duplicates? to .* its response was slow"),
    "killed": ("groups", _AGAIN + "disconnected without leaving the group"),
    "slow": ("groups", _AGAIN + "took longer than max.poll.interval.ms"),
    "silent": ("groups", _AGAIN + "stayed connected, but sent no heartbeat"),
    "no commit": ("groups", _AGAIN + "left the group without a commit"),
    "one too low": ("groups", _AGAIN + "had committed all but its last record"),
    "went back": ("groups", _AGAIN + r"went back from \d+ to \d+, by a commit"),
    "reset": ("groups", _AGAIN + r"went back from \d+ to \d+, because .* reset it"),
    "backwards": ("groups", r"^group \S+: in .* went back from \d+ to \d+, by a commit"),
    "aborted": ("groups", r"^group \S+ reads with read_uncommitted, and was sent .*aborted"),
    "overtaken": ("overtaking", r"later ones overtook .* arrived afterwards"),
    "never stored": ("overtaking", r"later ones overtook .* are not stored"),
    "added partitions": ("keys", r"in more than one partition.* the topic grew"),
    "different hashes": ("keys", r"in more than one partition.* follows? the hash"),
    "unhashed keys": ("hints", r"in more than one partition.* they follow no known hash"),
    "failed write": ("clients", r"its last Produce for .* failed"),
    # No situation has any other cause of these symptoms, so such a line is false, or its wording has changed.
    "other": (
        "other",
        r"duplicate|twice|again|overtook|more than one partition|went back|aborted|has fetched|max\.poll",
    ),
}
"""The family and the pattern of each kind of line. The first pattern that matches decides."""

_DETAILS = {
    "range": r"-(\d+) \(offsets? (\d+)(?: to (\d+))?\)",
    "shortened": r"\) and \d+ more",
    "count": r"(\d+) (?:duplicate|key|aborted record)",
    "client": r"client (?!without)([^\s,]+)(?=.* wrote )",
    "member": r"\(([\w+/-]{8})\)",
    "successors": r", and members? ((?:(?!, and ).)*) got them again",
    "change": r"(?:went back|grew) from (\d+) to (\d+)",
    "foreign partition": r"no longer had the partition",
    "lacks idempotence": r"(?i)idempoten|drop repeats",
    "short delay": r"was slow because of a fault",
    "key": r"such as '(\w+)'",
    "hash": r"follows? the hash (murmur2|CRC32|FNV-1a)",
}
_HASHES = {"murmur2": "murmur2", "CRC32": "crc32", "FNV-1a": "fnv1a"}


class Claim(NamedTuple):
    """One likely cause."""

    kind: str
    line: str

    @property
    def family(self):
        return KINDS[self.kind][0]

    def is_about(self, name):
        return re.search(rf"(?<![\w-]){name}(?!\w|-[a-z])", self.line) is not None

    def find(self, detail):
        return re.findall(_DETAILS[detail], self.line)

    @property
    def places(self):
        """The partitions and offsets that the line names."""
        ranges = [(int(partition), int(first), int(last or first)) for partition, first, last in self.find("range")]
        return {(partition, offset) for partition, first, last in ranges for offset in range(first, last + 1)}

    @property
    def members(self):
        """The short ids of the former members, and those of their successors."""
        successors = re.findall(_DETAILS["member"], "".join(self.find("successors")))
        named = self.find("member")
        return named[: len(named) - len(successors)], successors

    @property
    def change(self):
        return tuple(map(int, self.find("change")[0]))

    @property
    def hashes(self):
        return {_HASHES[name] for name in self.find("hash")}


def read_claims(summary):
    """Return the likely causes that concern duplicates or order."""
    claims = []
    for line in takewhile(lambda line: not line.startswith("brokers up:"), summary.splitlines()):
        claims += [Claim(kind, line) for kind, (_, pattern) in KINDS.items() if re.search(pattern, line)][:1]
    return claims
