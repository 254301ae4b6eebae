"""Renders the reference page of the likely causes from the list of rules."""

from minikafka.advice.cure import Cure
from minikafka.advice.wording import write_cure_sentence
from minikafka.cluster.findings.finding import Level, Rule
from minikafka.cluster.reports.causes.all_rules import SECTIONS
from minikafka.cluster.reports.facts import Facts

__all__ = ["causes_page"]

HEAD = """\
# Likely causes

Made from the rules in `minikafka/cluster/reports/causes/` by `tools/gen_docs.py`; do not edit.

[The cluster's summary](command-line.md#likely-causes) and the report of a failed test begin with these causes, in this order, if the brokers have seen them.
[The guide](../guides/records.md) has an example of each symptom.

The brokers see only requests. If different programs send the same requests, the line names each possibility, and gives only the cures that are safe for all of them.
The tables have Kafka's names for the settings. The summary uses those of your client library if it recognizes that library, and prints only the cures that apply.
"""

INTRODUCTIONS = {
    "Duplicates": """\
The first two kinds are also the `reason` of a [duplicate](cluster.md#duplicate_records), which says what happened to the previous write of the same record.
A duplicate can have two more reasons, for which the summary has no line:

- `sent-again`: the earlier write went well. Your application wrote an equal record on purpose, or [processed its input twice](#records-that-a-group-was-sent-again).
- `unknown`: the cluster has no history of that write, because it keeps only recent writes, and none from before its start.

Idempotence recognizes only the producer's own retries. If your application calls `produce` again, or your client has no idempotence, give each record an id, and let consumers drop the repeats.
""",
    "Records that a group was sent again": """\
If a member gives up a partition without committing what it has read, the brokers send those records to the next member too. The summary says that such records "may have been processed twice", because the brokers know what they have sent, but not what your code has processed.

Consumers routinely fetch records again after a pause, a seek or an orderly rebalance, so that is no likely cause. [`trace`](command-line.md#trace) shows a second delivery after a rebalance.
If a member commits a lower offset than the group had, the cluster also records a `commit` [event](../guides/events.md).
""",
    "Broken order": """\
Added partitions and overtaken batches also get an `order` event. In a large topic, the summary looks for keys in two partitions in only a part of the records, and says so.

The brokers cannot see records that change places inside a client. For example, kafkajs retries each send separately while its broker is down. To test for that, number your records, and assert their order in `kafka.records`.
""",
}
"""The text between the heading of a section and its table."""
PLACES = {
    Level.CAUSE: "",
    Level.HINT: " This is no likely cause, but its line comes directly after them.",
    Level.NOTE: " This is no likely cause, so its line comes after the clients.",
}


def _format_cures(cures: tuple[Cure, ...]) -> str:
    return " ".join(f"{sentence}." for sentence in dict.fromkeys(map(write_cure_sentence, cures))) or "–"


def _format_row(rule: Rule[Facts]) -> str:
    return f"| `{rule.kind}` | {rule.sign}{PLACES[rule.level]} | {_format_cures(rule.cures)} |\n"


def causes_page() -> str:
    """Return the whole text of docs/reference/causes.md."""
    parts = [HEAD]
    for title, rules in SECTIONS.items():
        parts.append(f"\n## {title}\n\n")
        if title in INTRODUCTIONS:
            parts.append(f"{INTRODUCTIONS[title]}\n")
        parts += ["| kind | what the brokers have seen | cures |\n|---|---|---|\n", *map(_format_row, rules)]
    return "".join(parts)
