"""The configs of brokers and topics, as frozen typed values.

Attributes have Kafka's names, with dots turned to underscores, and Kafka's units. Defaults come
from the tables in `config_brokers` and `config_topics`. Counterpart: kafka.server.KafkaConfig,
LogConfig; KIP-226.

Parsing checks that a broker's configs are consistent with each other, as Kafka does at startup.
Error messages are Kafka's own. Counterparts: kafka.server.KafkaConfig.validateValues,
GroupCoordinatorConfig.
"""

from collections.abc import Callable, Mapping
from functools import lru_cache
from typing import Any, override

from msgspec import Struct
from msgspec.structs import replace

from minikafka.core.base.release_rules import ReleaseRules, config_defaults_of_release, rules_of_release
from minikafka.core.config.brokers import BROKER_KEYS
from minikafka.core.config.keys import (
    ConfigError,
    ConfigKey,
    ConfigType,
    ConfigValue,
    UpdateMode,
    format_java_double,
)
from minikafka.core.config.own import OWN_KEYS
from minikafka.core.config.topics import FORMER_TOPIC_KEYS, TOPIC_KEYS, TOPIC_SYNONYMS, Synonym, topic_config_keys
lazy from minikafka.core.config.authorizer import authorizer_config

_JITTER = "log.roll.jitter.ms"
_CLEANERS = "log.cleaner.threads"
_BUFFER = "log.cleaner.dedupe.buffer.size"
_CORDONED = "cordoned.log.dirs"
_PER_ADDRESS = "max.connections.per.ip"
_OF_ADDRESSES = "max.connections.per.ip.overrides"
_QUEUED = "queued.max.request.bytes"
_REQUEST = "socket.request.max.bytes"
_MIB = 1024 * 1024
_INTERVALS = tuple(
    tuple(f"group.{kind}.{bound}assignment.interval.ms" for bound in ("min.", "", "max."))
    for kind in ("consumer", "share", "streams")
)

TOGETHER = frozenset((_JITTER, _CLEANERS, _BUFFER, _CORDONED, _PER_ADDRESS, _OF_ADDRESSES, _QUEUED, _REQUEST)).union(
    *_INTERVALS
)
"""The configs that `_check_consistency` compares with each other."""

_TOPIC_DEFAULTS = frozenset(synonym.name for synonyms in TOPIC_SYNONYMS.values() for synonym in synonyms)
"""The broker configs that are defaults of topic configs."""

type _ConfigItems = tuple[tuple[str, str], ...]
_ConfigGetter = Callable[[str], ConfigValue]
__all__ = [
    "BROKER_KEYS",
    "NEWEST_RELEASE",
    "TOPIC_KEYS",
    "TOPIC_SYNONYMS",
    "BrokerConfig",
    "ConfigError",
    "ConfigKey",
    "ConfigType",
    "ConfigValue",
    "LogConfig",
    "Synonym",
    "UpdateMode",
    "format_config_value",
]

NEWEST_RELEASE = "4.4"
"""The release of Apache Kafka that brokers emulate by default."""

_CACHED_COUNT = 256
"""The number of cached configs. The brokers of later tests mostly have the same configs."""


def _check_consistency(get_config: _ConfigGetter) -> None:
    """Check the configs in `TOGETHER`; `get_config` returns any config of the broker.

    Raises:
        ConfigError: two configs contradict each other.
    """
    if _get_int_config(get_config, _JITTER) < 0:
        raise ConfigError(f"requirement failed: {_JITTER} must be greater than or equal to 0")
    cleaners = _get_int_config(get_config, _CLEANERS)
    if cleaners == 0:
        raise ConfigError("/ by zero")
    if _get_int_config(get_config, _BUFFER) // cleaners <= _MIB:
        raise ConfigError(f"requirement failed: {_BUFFER} must be at least 1MB per cleaner thread.")
    if 0 < _get_int_config(get_config, _QUEUED) < _get_int_config(get_config, _REQUEST):
        raise ConfigError(f"requirement failed: {_QUEUED} must be larger or equal to {_REQUEST}")
    _check_cordoned_log_dirs(get_config)
    _check_per_ip_limits(get_config)
    for low, name, high in _INTERVALS:
        if _get_int_config(get_config, name) > _get_int_config(get_config, high):
            raise ConfigError(f"{name} must be less than or equal to {high}")
        if _get_int_config(get_config, name) < _get_int_config(get_config, low):
            raise ConfigError(f"{name} must be greater than or equal to {low}")


def _check_cordoned_log_dirs(get_config: _ConfigGetter) -> None:
    """Check that cordoned.log.dirs names directories of the broker, or all with `*`."""
    directories = get_config("log.dirs") or get_config("log.dir")
    cordoned = get_config(_CORDONED)
    assert isinstance(cordoned, tuple)
    assert isinstance(directories, tuple)
    missing = [directory for directory in cordoned if directory != "*" and directory not in directories]
    if missing:
        raise ConfigError(
            f"requirement failed: All entries in {_CORDONED} must be present in log.dirs or "
            f"log.dir. Missing entries : {', '.join(missing)}"
        )


def _check_per_ip_limits(get_config: _ConfigGetter) -> None:
    items = [item for item in str(get_config(_OF_ADDRESSES) or "").split(",") if item]
    for item in items:
        address, _, count = item.rpartition(":")
        if not address or not count.strip().isdecimal():
            raise ConfigError(f"Error parsing configuration property '{_OF_ADDRESSES}': {item}")
    if get_config(_PER_ADDRESS) == 0 and not items:
        raise ConfigError(
            f"requirement failed: {_PER_ADDRESS} can be set to zero only if {_OF_ADDRESSES} property is set."
        )


def _get_int_config(get_config: _ConfigGetter, name: str) -> int:
    """Return an integer config; 0 if it is null."""
    number = get_config(name)
    return number if isinstance(number, int) else 0


@lru_cache(maxsize=_CACHED_COUNT)
def _parse_broker_value(name: str, text: str | None) -> ConfigValue:
    """Return the typed value of a broker config; cached, because brokers repeat the values."""
    return (BROKER_KEYS.get(name) or OWN_KEYS[name]).parse(text)


def format_config_value(value: str | int | float | bool) -> str:
    """Return a config value as Kafka writes it: `true`, not `True`."""
    if isinstance(value, float):
        return format_java_double(value)
    return str(value).lower() if isinstance(value, bool) else str(value)


class BrokerConfig(Struct, frozen=True):
    """The configs that affect one broker; `value` returns any other config of Kafka.

    Created by `parse`. `explicit` has the text of each config that was set, by Kafka's name;
    DescribeConfigs shows which those are. `with_overrides` returns a changed copy, for example
    for dynamic configs (KIP-226). `release` is the emulated release of Kafka, a name in
    `core/wire/releases.py`. After an upgrade, `first_release` is the release with which the
    cluster began, and whose feature levels it has.
    """

    # DIVERGENCE(configs-without-effect): many of these configure features that minikafka lacks.
    node_id: int
    # listeners, placement and liveness
    broker_rack: str | None
    listeners: tuple[str, ...]
    advertised_listeners: tuple[str, ...] | None
    controller_quorum_voters: tuple[str, ...]
    broker_heartbeat_interval_ms: int
    broker_session_timeout_ms: int
    initial_broker_registration_timeout_ms: int
    controlled_shutdown_enable: bool
    broker_registration_enable: bool
    broker_session_grace_ms: int
    replica_comparison_enable: bool
    shortcuts_enable: bool
    group_consumer_heartbeat_safeguards_enable: bool
    # changes that take a moment
    transaction_marker_delay_ms: int
    metadata_apply_delay_ms: int
    # topics
    num_partitions: int
    default_replication_factor: int
    min_insync_replicas: int
    auto_create_topics_enable: bool
    zookeeper_errors_enable: bool
    delete_topic_enable: bool
    unclean_leader_election_enable: bool
    auto_leader_rebalance_enable: bool
    leader_imbalance_check_interval_seconds: int
    unclean_leader_election_interval_ms: int
    # requests
    request_timeout_ms: int
    controller_socket_timeout_ms: int
    message_max_bytes: int
    fetch_max_bytes: int
    max_incremental_fetch_session_cache_slots: int
    max_request_partition_size_limit: int
    socket_request_max_bytes: int
    connections_max_idle_ms: int
    # replication
    replica_lag_time_max_ms: int
    replica_fetch_max_bytes: int
    replica_fetch_min_bytes: int
    replica_fetch_wait_max_ms: int
    replica_fetch_backoff_ms: int
    replica_fetch_response_max_bytes: int
    replica_socket_timeout_ms: int
    # logs
    compression_type: str
    log_cleaner_backoff_ms: int
    log_cleaner_enable: bool
    log_cleanup_policy: tuple[str, ...]
    log_index_interval_bytes: int
    log_memory_max_bytes: int | None
    log_retention_check_interval_ms: int
    log_roll_ms: int | None
    # quorum
    controller_quorum_election_backoff_max_ms: int
    controller_quorum_election_timeout_ms: int
    controller_quorum_fetch_timeout_ms: int
    controller_quorum_request_timeout_ms: int
    controller_quorum_retry_backoff_ms: int
    controller_quorum_fetch_snapshot_max_bytes: int
    internal_metadata_max_fetch_size_in_bytes: int | None
    metadata_log_max_record_bytes_between_snapshots: int
    metadata_log_max_snapshot_interval_ms: int
    metadata_log_segment_bytes: int
    metadata_log_segment_ms: int
    metadata_max_retention_bytes: int
    metadata_max_retention_ms: int
    # producers, groups, transactions
    producer_id_expiration_ms: int
    producer_id_expiration_check_interval_ms: int
    transactional_id_expiration_ms: int
    transaction_max_timeout_ms: int
    offsets_topic_num_partitions: int
    offsets_commit_timeout_ms: int
    offsets_retention_minutes: int
    offsets_retention_check_interval_ms: int
    offset_metadata_max_bytes: int
    transaction_state_log_num_partitions: int
    group_initial_rebalance_delay_ms: int
    group_min_session_timeout_ms: int
    group_max_session_timeout_ms: int
    group_max_size: int

    explicit: Mapping[str, str]
    release: str = NEWEST_RELEASE
    first_release: str | None = None

    @override
    def __repr__(self) -> str:
        # The texts of `explicit` may be passwords.
        return f"BrokerConfig(node_id={self.node_id})"

    @override
    def __hash__(self) -> int:
        return hash(frozenset(self.explicit.items()))

    @classmethod
    def parse(
        cls,
        node_id: int,
        overrides: Mapping[str, str | int | float | bool] | None = None,
        release: str = NEWEST_RELEASE,
    ) -> BrokerConfig:
        """Return the config of broker `node_id`, with the release's defaults for what `overrides` lacks.

        Names that are not Kafka configs have no effect; `config_names.unknown_configs_with_suggestions` finds
        them.

        Raises:
            ConfigError: a value is invalid.
        """
        explicit = {name: format_config_value(value) for name, value in (overrides or {}).items()}
        if explicit.get("broker.id") == BROKER_KEYS["broker.id"].default:
            del explicit["broker.id"]
        for name in ("node.id", "broker.id"):
            if explicit.setdefault(name, str(node_id)) != str(node_id):
                raise ConfigError(f"{name} must be {node_id} for this broker, not {explicit[name]}")
        return cls._parse_cached(tuple(explicit.items()), release)

    @classmethod
    @lru_cache(maxsize=_CACHED_COUNT)
    def _parse_cached(cls, explicit_configs: _ConfigItems, release: str) -> BrokerConfig:
        values: dict[str, Any] = dict(_BROKER_DEFAULTS)
        for name, text in (*config_defaults_of_release(release).items(), *explicit_configs):
            key = BROKER_KEYS.get(name) or OWN_KEYS.get(name)
            if key is None:
                continue
            value = _parse_broker_value(name, text)
            if key.attribute_name in values:
                values[key.attribute_name] = value
        config = cls(explicit=frozendict(explicit_configs), release=release, **values)
        config._check_consistency()
        return config

    def with_overrides(self, overrides: Mapping[str, str | int | float | bool]) -> BrokerConfig:
        """Return a copy with these configs set; raises ConfigError as `parse` does."""
        changed = {name: format_config_value(value) for name, value in overrides.items()}
        if not changed:
            return self
        copy = self._parse_cached(tuple({**self.explicit, **changed}.items()), self.release)
        return replace(copy, first_release=self.first_release) if self.first_release else copy

    def get_text(self, name: str) -> str | None:
        """Return the text of any config of Kafka 4.4, set or default; None if it is null."""
        given = self.explicit.get(name)
        return self.get_default_text(name) if given is None else given

    def get_default_text(self, name: str) -> str | None:
        """Return the default of a config in the emulated release; None if it is null."""
        return config_defaults_of_release(self.release).get(name, BROKER_KEYS[name].default)

    def get_parsed(self, name: str) -> ConfigValue:
        """Return the typed value of any config of Kafka 4.4, by Kafka's name."""
        return _parse_broker_value(name, self.get_text(name))

    def get_int(self, name: str) -> int:
        """Return the value of an integer config that has a default."""
        value = self.get_parsed(name)
        assert isinstance(value, int)
        return value

    @property
    def log_directory(self) -> str:
        """The first of log.dirs, or else log.dir; only a name, because logs are in memory."""
        return (self.get_text("log.dirs") or self.get_text("log.dir") or "").split(",")[0].strip()

    @property
    def uses_zookeeper_era_errors(self) -> bool:
        """True if clients get the errors of a broker with ZooKeeper, as in the releases up to 3.2."""
        return self.zookeeper_errors_enable or self.release < "3.3"

    @property
    def rules(self) -> ReleaseRules:
        """The rules of the emulated release."""
        return rules_of_release(self.release, has_zookeeper=self.uses_zookeeper_era_errors)

    @property
    def first_rules(self) -> ReleaseRules:
        """The rules with which the cluster began; during an upgrade, some brokers still have them."""
        return replace(self, release=self.first_release or self.release).rules

    def topic_config_default(self, name: str) -> str | None:
        """Return the text of topic config `name` for topics that do not set it.

        The first broker config that is not null applies: for example log.retention.ms, then
        log.retention.minutes, then log.retention.hours, all in milliseconds.
        """
        for synonym in TOPIC_SYNONYMS.get(name, ()):
            text = self.get_text(synonym.name)
            if text is not None:
                unlimited = name == "retention.ms" and int(text) < 0
                return "-1" if unlimited else _multiply_number_text(text, synonym.factor)
        key = TOPIC_KEYS.get(name) or FORMER_TOPIC_KEYS[name]
        return key.default

    def _check_consistency(self) -> None:
        """Check what the type and range of a single config cannot express."""
        if self.replica_fetch_wait_max_ms > self.replica_lag_time_max_ms:
            raise ConfigError(
                "replica.fetch.wait.max.ms must not exceed replica.lag.time.max.ms: "
                "an idle follower would fall out of the ISR"
            )
        if self.replica_fetch_wait_max_ms > self.replica_socket_timeout_ms:
            raise ConfigError(
                "replica.fetch.wait.max.ms must not exceed replica.socket.timeout.ms: an idle fetch would time out"
            )
        if self.log_roll_ms is not None and self.log_roll_ms < 1:
            raise ConfigError("log.roll.ms must be at least 1")
        for name in ("log.retention.ms", "log.retention.minutes", "log.retention.hours"):
            if self.get_parsed(name) == 0:
                raise ConfigError(f"{name} must be -1 (unlimited) or at least 1")
        if "authorizer.class.name" in self.explicit:
            authorizer_config(self.explicit)
        if not TOGETHER.isdisjoint(self.explicit):
            _check_consistency(self.get_parsed)


class LogConfig(Struct, frozen=True):
    """All configs of one topic; created by `resolve`.

    A negative `retention_ms` or `retention_bytes` means no limit. internal.segment.bytes, with
    which tests get small segments, overrides `segment_bytes`.
    """

    segment_bytes: int
    segment_ms: int
    segment_jitter_ms: int
    segment_index_bytes: int
    flush_messages: int
    flush_ms: int
    retention_bytes: int
    retention_ms: int
    max_message_bytes: int
    max_decompressed_message_bytes: int
    index_interval_bytes: int
    delete_retention_ms: int
    min_compaction_lag_ms: int
    max_compaction_lag_ms: int
    file_delete_delay_ms: int
    min_cleanable_dirty_ratio: float
    cleanup_policy: tuple[str, ...]
    unclean_leader_election_enable: bool
    min_insync_replicas: int
    compression_type: str
    compression_gzip_level: int
    compression_lz4_level: int
    compression_zstd_level: int
    preallocate: bool
    message_timestamp_type: str
    message_timestamp_before_max_ms: int
    message_timestamp_after_max_ms: int
    leader_replication_throttled_replicas: tuple[str, ...]
    follower_replication_throttled_replicas: tuple[str, ...]
    remote_storage_enable: bool
    remote_copy_lag_ms: int
    remote_copy_lag_bytes: int
    local_retention_ms: int
    local_retention_bytes: int
    remote_log_copy_disable: bool
    remote_log_delete_on_disable: bool
    errors_deadletterqueue_group_enable: bool

    @classmethod
    def resolve(cls, broker: BrokerConfig, topic_overrides: Mapping[str, str] | None = None) -> LogConfig:
        """Return the topic's own values, and the broker's defaults for the others.

        Raises:
            ConfigError: a name is not a topic config, or a value is invalid.
        """
        # Each cluster has other ports, so only the configs that are defaults of topics are in the key.
        defaults = tuple((name, text) for name, text in broker.explicit.items() if name in _TOPIC_DEFAULTS)
        return cls._parse_cached(defaults, broker.release, tuple((topic_overrides or {}).items()))

    @classmethod
    @lru_cache(maxsize=_CACHED_COUNT)
    def _parse_cached(cls, defaults: _ConfigItems, release: str, topic_overrides: _ConfigItems) -> LogConfig:
        broker = BrokerConfig(explicit=frozendict(defaults), release=release, **_BROKER_DEFAULTS)
        overrides = dict(topic_overrides)
        for name in overrides:
            if name not in TOPIC_KEYS and name not in FORMER_TOPIC_KEYS:
                raise ConfigError(f"Unknown topic config name: {name}")
        keys = topic_config_keys(broker.release)
        values: dict[str, Any] = {}
        for name, newest in TOPIC_KEYS.items():
            given = overrides.get(name)
            key = keys.get(name, newest)
            values[key.attribute_name] = key.parse(broker.topic_config_default(name) if given is None else given)
        small_segment = values.pop("internal_segment_bytes")
        if small_segment is not None:
            values["segment_bytes"] = small_segment
        return cls(**values)

    @property
    def has_compact_policy(self) -> bool:
        """True if compaction keeps the newest record of each key (cleanup.policy has `compact`)."""
        return "compact" in self.cleanup_policy

    @property
    def max_segment_ms(self) -> int:
        """How long a segment may be active; shorter if compaction has to reach its records in time."""
        if self.has_compact_policy:
            return min(self.segment_ms, self.max_compaction_lag_ms)
        return self.segment_ms

    @property
    def has_delete_policy(self) -> bool:
        """True if old segments are deleted (cleanup.policy has `delete`)."""
        return "delete" in self.cleanup_policy

    @property
    def uses_log_append_time(self) -> bool:
        """True if records get the broker's time instead of the client's (KIP-32)."""
        return self.message_timestamp_type == "LogAppendTime"


def _multiply_number_text(text: str, factor: int) -> str:
    """Multiply a number in text form."""
    return text if factor == 1 else str(int(text) * factor)


_BROKER_DEFAULTS: dict[str, Any] = {
    key.attribute_name: key.default_value()
    for key in (*BROKER_KEYS.values(), *OWN_KEYS.values())
    if key.attribute_name in BrokerConfig.__struct_fields__
}
