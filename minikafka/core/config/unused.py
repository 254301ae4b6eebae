"""The broker configs of Kafka that have no effect here, because they belong to missing parts.

DIVERGENCE(configs-without-effect): tiered storage, plugins, metrics, and the
threads and buffers of Kafka's brokers.
"""

import re
from collections.abc import Iterable, Mapping

from minikafka.core.config.brokers import BROKER_KEYS

_PARTS: Mapping[str, str] = frozendict(
    {
        "tiered storage": """
            remote.* log.local.* log.remote.* follower.fetch.last.tiered.offset.enable
            """,
        "flushing and files": """
            alter.log.dirs.* cordoned.log.dirs internal.metadata.delete.delay.millis
            internal.metadata.log.segment.bytes internal.metadata.max.batch.size.in.bytes
            log.dir.failure.timeout.ms log.flush.offset.checkpoint.interval.ms
            log.flush.start.offset.checkpoint.interval.ms
            log.index.size.max.bytes log.preallocate
            log.roll.jitter.* log.segment.delete.delay.ms
            """,
        "threads, queues and buffers": """
            background.threads controller.quorum.append.linger.ms
            controller.quorum.fetch.max.bytes delete.records.purgatory.purge.interval.requests
            fetch.purgatory.purge.interval.requests group.consumer.assignor.offload.enable
            group.coordinator.append.linger.ms group.coordinator.background.threads
            group.coordinator.cached.buffer.max.bytes group.coordinator.threads
            group.share.assignor.offload.enable group.streams.assignor.offload.enable
            log.cleaner.dedupe.buffer.size log.cleaner.io.buffer.* log.cleaner.threads
            num.io.threads num.network.threads num.recovery.threads.per.data.dir
            num.replica.alter.log.dirs.threads num.replica.fetchers offsets.load.buffer.size
            producer.purgatory.purge.interval.requests queued.max.request.bytes
            queued.max.requests replica.socket.receive.buffer.bytes
            share.coordinator.append.linger.ms share.coordinator.cached.buffer.max.bytes
            share.coordinator.load.buffer.size share.coordinator.threads
            share.fetch.purgatory.purge.interval.requests socket.listen.backlog.size
            socket.receive.buffer.bytes socket.send.buffer.bytes
            transaction.state.log.load.buffer.size
            """,
        "plugins written in Java": """
            alter.config.policy.class.name client.quota.callback.class
            create.topic.policy.class.name group.share.dlq.manager.class.name
            group.share.persister.class.name group.streams.topology.description.plugin.class
            security.providers
            """,
        "metrics": "controller.performance.* kafka.metrics.* metric*",
        "compression of single formats": """
            compression.gzip.level compression.lz4.level compression.zstd.level
            offsets.topic.compression.codec share.coordinator.state.topic.compression.codec
            """,
        "TLS and SASL of Java, and between brokers": "sasl.* ssl.*",
        "others": """
            controller.quorum.auto.join.enable
            early.start.listeners group.streams.max.warmup.replicas
            group.streams.num.warmup.replicas metadata.max.idle.interval.ms
            server.max.startup.time.ms share.coordinator.cold.partition.snapshot.interval.ms
            share.coordinator.state.topic.prune.interval.ms socket.connection.setup.timeout.*
            transaction.two.phase.commit.enable unstable.*
            """,
    }
)
"""The configs of each part that is missing; `*` stands for the rest of a name."""

_SECURITY = frozenset(
    [
        "sasl.enabled.mechanisms",
        "sasl.jaas.config",
        "sasl.mechanism.controller.protocol",
        "sasl.oauthbearer.allow.unverified.audience",
        "sasl.oauthbearer.allow.unverified.issuer",
        "sasl.oauthbearer.clock.skew.seconds",
        "sasl.oauthbearer.expected.audience",
        "sasl.oauthbearer.expected.issuer",
        "sasl.oauthbearer.jwks.endpoint.refresh.ms",
        "sasl.oauthbearer.jwks.endpoint.url",
        "sasl.oauthbearer.jwt.validator.class",
        "sasl.oauthbearer.scope.claim.name",
        "sasl.oauthbearer.sub.claim.name",
        "sasl.server.callback.handler.class",
        "sasl.server.max.receive.size",
        "ssl.cipher.suites",
        "ssl.client.auth",
        "ssl.enabled.protocols",
        "ssl.endpoint.identification.algorithm",
        "ssl.engine.factory.class",
        "ssl.key.password",
        "ssl.keymanager.algorithm",
        "ssl.keystore.certificate.chain",
        "ssl.keystore.key",
        "ssl.keystore.location",
        "ssl.keystore.password",
        "ssl.keystore.type",
        "ssl.principal.mapping.rules",
        "ssl.trustmanager.algorithm",
        "ssl.truststore.certificates",
        "ssl.truststore.location",
        "ssl.truststore.password",
        "ssl.truststore.type",
    ]
)
"""Configs of the groups `sasl.` and `ssl.` that have an effect, or whose value is checked."""

_OF_LISTENER = r"listener\.name\.[^.]+\.(?:(?:plain|scram-sha-256|scram-sha-512|oauthbearer|gssapi)\.)?(.+)"
_PATTERNS = tuple(
    (pattern.removesuffix("*"), pattern.endswith("*"), part)
    for part, patterns in _PARTS.items()
    for pattern in patterns.split()
)


def has_security_config(names: Iterable[str]) -> bool:
    """Return True if one of the configs may be for TLS, SASL or an authorizer."""
    begins = ("ssl.", "sasl.", "listener.name.", "java.security.", "super.", "allow.everyone.")
    return any(name.startswith(begins) for name in names)


def configs_without_effect(names: Iterable[str]) -> list[str]:
    """Return the names of Kafka's configs that have no effect here.

    >>> configs_without_effect(["ssl.provider", "num.partitions", "num.io.threads"])
    ['ssl.provider', 'num.io.threads']
    """
    return [name for name in names if unimplemented_feature_of_config(name)]


def unimplemented_feature_of_config(name: str) -> str | None:
    """Return the part of Kafka that a config without effect belongs to; None for other names.

    >>> unimplemented_feature_of_config("listener.name.external.ssl.provider")
    'TLS and SASL of Java, and between brokers'
    """
    if "listener.name." in name:
        name = re.sub(_OF_LISTENER, r"\1", name)
    if name in _SECURITY or name not in BROKER_KEYS:
        return None
    return next(
        (part for begin, is_prefix, part in _PATTERNS if name == begin or (is_prefix and name.startswith(begin))), None
    )
