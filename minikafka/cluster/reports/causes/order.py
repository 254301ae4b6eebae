"""Rules about records that are out of order, and keys whose records have no order."""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from string.templatelib import Template

from minikafka.advice import cures, profiles
from minikafka.advice.wording import Program
from minikafka.broker.clients.refused_batches import Overtaking
from minikafka.cluster.duplicates.split_keys import SplitKeys
from minikafka.cluster.findings.finding import Advice, Finding, Level, rule
from minikafka.cluster.findings.sentences import Client
from minikafka.cluster.reports.facts import Facts
from minikafka.cluster.reports.key_samples import KeySample
from minikafka.cluster.reports.repeated_writes import follow_overtakings
from minikafka.core.base.words import format_list

_KEY_BYTES_MAX = 40
_HASHES = frozendict(java="murmur2 (Java's default)", librdkafka="CRC32 (librdkafka's)", sarama="FNV-1a (Sarama's)")
_MURMUR2 = frozendict(
    librdkafka=(Advice(cures.MURMUR2, Program(profiles.LIBRDKAFKA), "In librdkafka"),),
    sarama=(  # the hash balancer of kafka-go is FNV-1a, too
        Advice(cures.MURMUR2, Program(profiles.SARAMA), "In Sarama"),
        Advice(cures.MURMUR2, Program(profiles.KAFKA_GO), "In kafka-go"),
    ),
)
_ARRIVALS = frozendict[bool | None, str](
    {
        True: "The refused records arrived afterwards, so the order is broken",
        False: "The refused records have not arrived since, so they are not stored",
        None: "The summary cannot tell whether the refused records have arrived since",
    }
)
_GAP = (
    ". As in Kafka, a leader accepts any sequence number in a producer's first batch for a partition, "
    "and the client may still report success"
)


@rule(
    "overtaken",
    "A broker refused a batch, and stored a later one first. If it was an idempotent producer's first batch for the "
    "partition, librdkafka can report it as delivered, although it is not stored.",
    cures.ORDERED_RETRIES,
    cures.AWAIT_EACH_SEND,
    cures.RETRY_AND_CHECK,
    cures.AWAIT_FIRST_WRITE,
)
def _overtaken(facts: Facts) -> Iterator[Finding]:
    alike: defaultdict[tuple[bool | None, str | None, bool], list[Overtaking]] = defaultdict(list)
    for each, has_arrived in follow_overtakings(facts.brokers):
        alike[has_arrived, each.event.client_id, each.has_left_gap].append(each)
    for key in sorted(alike, key=lambda key: key[0] is not False):
        (has_arrived, client_id, has_left_gap), write = key, alike[key][0].write
        if has_left_gap:
            cure = cures.AWAIT_FIRST_WRITE
        elif has_arrived is False:
            cure = cures.RETRY_AND_CHECK
        else:
            cure = cures.AWAIT_EACH_SEND if write.is_idempotent else cures.ORDERED_RETRIES
        yield Finding(
            t"{_state_overtakings(alike[key])}. {_ARRIVALS[has_arrived]}{_GAP * has_left_gap}",
            (Advice(cure, facts.program_of(client_id, write.connection)),),
        )


def _state_overtakings(overtakings: Sequence[Overtaking]) -> Template:
    events = [each.event for each in overtakings]
    offsets = {each.partition: each.event.offset for each in reversed(overtakings)}
    places = [t"{partition} (from offset {offset} on)" for partition, offset in sorted(offsets.items())]
    count, errors = sum(event.count for event in events), list(dict.fromkeys(event.error for event in events))
    verb, pronoun = ("was", "it") if count == 1 else ("were", "them")
    return (
        t"{count:record} of {Client(events[0].client_id)} {verb} refused with {errors}, "
        t"and later ones overtook {pronoun} in {places}"
    )


# --- keys in more than one partition ---


def _find_splits(facts: Facts, reason: str) -> Iterator[tuple[KeySample, SplitKeys, Template]]:
    """Yield the split keys with one reason, and the evidence that they are split."""
    for sample in facts.key_samples:
        for split in (each for each in sample.splits if each.reason == reason):
            key, places = next(iter(split.keys.items()))
            shown = repr(key[:_KEY_BYTES_MAX])[1:] + ("…" if len(key) > _KEY_BYTES_MAX else "")
            numbers = sorted({each.partition for each in places})
            keys = t"{'' if sample.is_complete else 'at least '}{len(split.keys):key}"
            yield sample, split, t"{sample.topic} has {keys} in more than one partition, such as {shown} in {numbers}"


@rule("added-partitions", "A key is in two partitions, because its topic got more partitions.", cures.PARTITIONS_FIRST)
def _added_partitions(facts: Facts) -> Iterator[Finding]:
    for sample, split, fact in _find_splits(facts, "partitions"):
        growth = t"the topic grew from {format_list(split.counts, 'and then')} to {sample.partition_count} partitions"
        yield Finding(t"{fact}, so their records have no order: {growth}", (Advice(cures.PARTITIONS_FIRST),))


@rule(
    "different-hashes",
    "A key is in two partitions, and enough keys show that its producers do not use the same hash.",
    cures.SAME_PARTITIONER,
    cures.MURMUR2,
)
def _different_hashes(facts: Facts) -> Iterator[Finding]:
    for _, split, fact in _find_splits(facts, "hashes"):
        hashes = [_state_hash(name, clients) for name, clients in split.hashes.items()]
        advice = (Advice(cures.SAME_PARTITIONER), *[*_MURMUR2[name] for name in split.hashes if name in _MURMUR2])
        yield Finding(t"{fact}, so their records have no order: {hashes}", advice)


def _state_hash(name: str | None, client_ids: Sequence[str | None]) -> Template:
    clients = ["an unknown client" if each is None else Client(each) for each in client_ids]
    ending = "s" if len(clients) == 1 else ""
    if name is None:
        return t"{clients} place{ending} them in another way"
    return t"{clients} follow{ending} the hash {_HASHES[name]}"


@rule(
    "unhashed-keys",
    "A key is in two partitions, and no hash explains it. kafka-go ignores keys by default, but a program can also "
    "choose partitions on purpose.",
    level=Level.HINT,
)
def _unhashed_keys(facts: Facts) -> Iterator[Finding]:
    for _, _, fact in _find_splits(facts, "none"):
        yield Finding(
            t"{fact}; they follow no known hash, as with round robin or chosen partitions, or are too few to show one"
        )
    if partial := [sample.topic for sample in facts.key_samples if not sample.is_complete]:
        evidence = t"only the first and the last records of {partial} were compared for keys in two partitions"
        yield Finding(evidence, level=Level.NOTE)
