"""Rules about the brokers and their partitions."""

from collections import defaultdict
from collections.abc import Iterator
from string.templatelib import Template

from minikafka.broker.event_text import describe_merged, merge_events
from minikafka.cluster.findings.finding import Finding, rule
from minikafka.cluster.reports.facts import Facts
from minikafka.cluster.timing.loop_watch import BLOCKING_ADVICE
from minikafka.core.base.ids import TopicPartition
from minikafka.core.metadata.elections import unclean_election_records
from minikafka.core.metadata.names import is_internal_topic
from minikafka.core.replication.isr import effective_min_isr


@rule(
    "blocked-loop", "A call of your test has blocked the event loop on which the brokers run. The line names that call."
)
def _blocked_loop(facts: Facts) -> Iterator[Finding]:
    watch = facts.brokers.watch
    if watch is not None and watch.longest is not None:
        seconds, line = watch.longest
        yield Finding(t"the event loop of the brokers was blocked for {seconds:.0f} s by {line}. {BLOCKING_ADVICE}")


@rule(
    "lost-records",
    "A partition lacks records that a leader had acknowledged. The line names the setting that prevents this, if one does.",
)
def _lost_records(facts: Facts) -> Iterator[Finding]:
    for events in merge_events(loss.event for loss in facts.brokers.losses.report().losses):
        yield Finding(t"{describe_merged(events)}")


@rule(
    "delayed-election",
    "A partition has no leader although unclean elections are enabled, because the controller waits for its timer.",
)
def _delayed_election(facts: Facts) -> Iterator[Finding]:
    if (image := facts.image) is None or not facts.brokers.nodes:
        return
    changes = unclean_election_records(image)
    if places := [TopicPartition(image.topic_names[change.topic_id], change.partition) for change in changes]:
        timer = t"unclean.leader.election.interval.ms={image.static_config.unclean_leader_election_interval_ms}"
        topic, number = places[0]
        others = ", and likewise for the other partitions" if len(places) > 1 else ""
        yield Finding(
            t"{places}: unclean elections are enabled, but the controller waits for its timer, as in Kafka ({timer}). "
            t"To elect a leader now, which can lose records, call elect_leader({topic!r}, {number}, unclean=True){others}"
        )


@rule("short-isr", "A partition has fewer in-sync replicas than `min.insync.replicas`, so writes with `acks=all` fail.")
def _short_isr(facts: Facts) -> Iterator[Finding]:
    if (image := facts.image) is None or not facts.brokers.nodes:
        return
    places: defaultdict[tuple[bool, int], list[Template]] = defaultdict(list)
    is_capped = image.static_config.rules.caps_min_isr
    for name, topic in sorted(image.topics.items()):
        configured = image.topic_config(name).min_insync_replicas
        short = [
            number
            for number, state in enumerate(topic.partitions)
            if state.has_leader
            and len(state.isr) < (effective_min_isr(configured, len(state.replicas)) if is_capped else configured)
        ]
        if short:
            place = t"{name}-{short[0]}" if len(short) == 1 else t"{len(short):partition} of {name}"
            places[is_internal_topic(name), configured].append(place)
    for is_internal, configured in sorted(places):
        effect = "their coordinators cannot write" if is_internal else "writes with acks=all fail"
        yield Finding(
            t"{places[is_internal, configured]}: fewer replicas are in sync than min.insync.replicas={configured} "
            t"requires, so {effect}"
        )
