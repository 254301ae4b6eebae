"""Where minikafka is known to answer unlike Apache Kafka, and why.

Each entry names a row of docs/divergence.md. A difference that no entry covers fails
the comparison; so does an entry that covers no difference any more.

Kafka counterpart: none.
"""

from dataclasses import dataclass
from typing import Final

__all__ = ["DIVERGENCES", "Divergence"]


@dataclass(frozen=True)
class Divergence:
    """One accepted kind of difference.

    Attributes:
        case: shell-style pattern of case ids, such as `produce/null_records/v*`.
        path: shell-style pattern of paths. `[` stands for itself here, `*` for anything.
        reason: why, in one sentence.
        entry: name of the entry in docs/divergence.md.
        values: if not empty, both values must be in it.
    """

    case: str
    path: str
    reason: str
    entry: str
    values: frozenset[str | None] = frozenset()

    def matches(self, path: str, *values: object) -> bool:
        """Return whether a path fits the pattern, and the values of both servers the entry."""
        return _fits(path, self.path.split("*")) and (not self.values or self.values.issuperset(values))

    @property
    def only_drawn(self) -> bool:
        """Whether only a drawn sequence can show it, by chance."""
        return "/drawn/" in self.case


def _fits(text: str, parts: list[str]) -> bool:
    """Return whether the text is these parts with anything between them."""
    first, *rest = parts
    if not text.startswith(first):
        return False
    if not rest:
        return text == first
    text = text[len(first) :]
    for part in rest[:-1]:
        at = text.find(part)
        if at < 0:
            return False
        text = text[at + len(part) :]
    return text.endswith(rest[-1])


_ADDRESSES = "the voters are fixed at the start and know each other"
_CLOSED = "batches stay closed"

_BATCHED = "Kafka verifies several transactions at once, with the errors of the first one's version"

DIVERGENCES: Final[tuple[Divergence, ...]] = (
    *(
        Divergence(f"{api}/drawn/v*", path, _BATCHED, "verified-together", values)
        for api in ("produce", "txn_offset_commit")
        for path, values in (
            ("*.error_code", frozenset({"48 INVALID_TXN_STATE", "120 TRANSACTION_ABORTABLE"})),
            ("*.error_message", frozenset({"<text>", None})),
        )
    ),
    # DescribeConfigs
    Divergence("describe_configs/*", "*.documentation", "the prose is Kafka's own", "config-documentation"),
    # DescribeTopicPartitions
    Divergence(
        "describe_topic_partitions/refused_topics/v*",
        "empty name:.topics[].*",
        "Kafka fails on the empty name instead of refusing it",
        "server-errors",
    ),
    # Fetch
    Divergence("fetch/partition_limits/v*", "limit *.records", "a cut batch is no use", "whole-batches"),
    Divergence(
        "fetch/unknown_topic_ids/v*",
        "zero*",
        "Kafka fails on the id that stands for none instead of not knowing it",
        "server-errors",
    ),
    # Produce
    Divergence("produce/null_records/v*", "null:*", "Kafka never answers", "null-records"),
    *(
        Divergence("produce/undecodable_records/v*", path, _CLOSED, "producer-headers-trusted")
        for path in ("*.base_offset", "*.error_code", "nothing stored:*")
    ),
    # The quorum
    Divergence("describe_quorum/*/v2", "*.nodes[*].listeners[*", _ADDRESSES, "quorum-addresses"),
    *(
        Divergence(f"{each}/v[12]", "*.node_endpoints[1]", _ADDRESSES, "quorum-addresses")
        for each in ("vote/votes_refused", "begin_quorum_epoch/beginnings_refused", "end_quorum_epoch/ends_refused")
    ),
    *(
        Divergence(
            "fetch_snapshot/snapshots_not_sent/v*", path, "Kafka fails as it writes the refusal", "snapshot-refusals"
        )
        for path in ("*.error_code", "*.topics*")
    ),
)
