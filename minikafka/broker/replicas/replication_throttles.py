"""Limits the replication traffic of one broker according to its dynamic configs.

The rates are configs of brokers, and the throttled replicas are configs of topics. Both can
change at any time. Counterpart: TopicConfigHandler and BrokerConfigHandler, for the leader and
follower quotas of QuotaFactory. KIP-73.
"""

from minikafka.core.config.values import BrokerConfig
from minikafka.core.metadata.image import MetadataImage
from minikafka.core.metadata.image_parts import TOPIC_RESOURCE, MetadataDelta
from minikafka.core.replication.quota import ReplicationQuota, throttled_partitions

LEADER_RATE = "leader.replication.throttled.rate"
FOLLOWER_RATE = "follower.replication.throttled.rate"
"""Dynamic broker configs, in bytes per second. There are no static configs of these names."""


class ReplicationThrottles:
    """The quotas of this broker as a leader and as a follower of throttled partitions."""

    def __init__(self, config: BrokerConfig) -> None:
        self._node_id = config.node_id
        count = config.get_parsed("replication.quota.window.num")
        seconds = config.get_parsed("replication.quota.window.size.seconds")
        assert isinstance(count, int)
        assert isinstance(seconds, int)
        self.leader = ReplicationQuota(count, seconds * 1000)
        self.follower = ReplicationQuota(count, seconds * 1000)

    def apply_config_changes(self, image: MetadataImage, delta: MetadataDelta) -> None:
        """Apply changed configs, and forget deleted topics."""
        topics = [name for kind, name in delta.configs_changed if kind == TOPIC_RESOURCE]
        topics += [name for name, _ in delta.topics_removed]
        for name in dict.fromkeys(topics):
            config = image.topic_config(name)
            leading = config.leader_replication_throttled_replicas
            following = config.follower_replication_throttled_replicas
            self.leader.set_throttled_partitions(name, throttled_partitions(leading, self._node_id))
            self.follower.set_throttled_partitions(name, throttled_partitions(following, self._node_id))
        if len(topics) < len(delta.configs_changed):
            values = image.broker_overrides(self._node_id)
            self.leader.bound = _parse_rate(values.get(LEADER_RATE))
            self.follower.bound = _parse_rate(values.get(FOLLOWER_RATE))


def _parse_rate(text: str | None) -> int | None:
    """Return the rate in a config value; None, which sets no limit, if it is not a number."""
    try:
        return None if text is None else int(text)
    except ValueError:
        return None
