"""Rules about records that a topic has twice."""

from collections.abc import Iterator

from minikafka.advice import cures
from minikafka.broker.clients.writes import Trouble
from minikafka.cluster.findings.finding import Finding, Level, rule
from minikafka.cluster.findings.sentences import Client, Records
from minikafka.cluster.reports.facts import Facts
from minikafka.core.base.ids import TopicPartition

_CURES = (cures.IDEMPOTENT_PRODUCER, cures.AWAIT_OUTCOME, cures.KEYED_RECORDS)


@rule("unacknowledged", "A record equals one that was stored, but whose response was lost or was an error.", *_CURES)
def _unacknowledged(facts: Facts) -> Iterator[Finding]:
    yield from _find_duplicates(facts, "unacknowledged")
    if partial := facts.repeated_writes.partial:
        yield Finding(
            t"only a part of {partial} was compared with the writes that were not acknowledged in time; "
            t"duplicate_records compares all records",
            level=Level.DOUBT,
        )


@rule(
    "slow-response",
    "A record equals one whose response took more than a second, or had not come yet. After a shorter delay by a fault, "
    "the line is no likely cause, and has no cure.",
    *_CURES,
)
def _slow_response(facts: Facts) -> Iterator[Finding]:
    return _find_duplicates(facts, "slow-response")


def _find_duplicates(facts: Facts, trouble: Trouble) -> Iterator[Finding]:
    for (topic, repetition), pairs in facts.repeated_writes.alike.items():
        if repetition.reason != trouble:
            continue
        records = [pair.duplicate.record for pair in pairs]
        places = Records(
            (TopicPartition(topic, each.partition), range(each.offset, each.offset + 1)) for each in records
        )
        clients = list(dict.fromkeys(Client(pair.duplicate.client_id) for pair in pairs))
        bound = "at least " if topic in facts.repeated_writes.partial else ""
        write = pairs[0].earlier.last_attempt
        yield Finding(
            t"{clients} wrote {bound}{len(pairs):duplicate} to {places}: {repetition.state()}",
            repetition.advise(facts.program_of(write.client_id, write.connection, *repetition.settings)),
            level=Level.HINT if repetition.is_brief else Level.CAUSE,
        )
