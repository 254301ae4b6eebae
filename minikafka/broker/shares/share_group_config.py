"""The current configs of share groups on a broker. KIP-932."""

from collections.abc import Mapping

from minikafka.core.config.groups import resolve_group_config
from minikafka.core.config.keys import ConfigValue
from minikafka.core.metadata.image import GROUP_RESOURCE, MetadataImage
from minikafka.core.shares.share_partition import ShareLimits


def record_lock_duration_ms(image: MetadataImage, group_id: str) -> int:
    """Return how long a member of a share group may hold a record."""
    return get_int(share_group_config(image, group_id), "share.record.lock.duration.ms")


def share_limits(image: MetadataImage, group_id: str) -> ShareLimits:
    """Return the limits of the share-partitions of a group."""
    config = share_group_config(image, group_id)
    # Level 2 of the feature has dead-letter topics.
    buries = image.feature_level("share.version") >= 2
    return ShareLimits(
        get_int(config, "share.delivery.count.limit"),
        get_int(config, "share.record.lock.duration.ms"),
        get_int(config, "share.partition.max.record.locks"),
        renews=bool(config["share.renew.acknowledge.enable"]),
        has_dead_letters=buries and bool(config["errors.deadletterqueue.topic.name"]),
    )


def get_int(config: Mapping[str, ConfigValue], name: str) -> int:
    """Return a config that is a whole number."""
    value = config[name]
    assert isinstance(value, int)
    return value


def share_group_config(image: MetadataImage, group_id: str) -> Mapping[str, ConfigValue]:
    """Return all configs of a share group; those that it does not set are the broker's."""
    overrides = image.configs.get((GROUP_RESOURCE, group_id), {})
    return resolve_group_config(image.broker_config(), overrides)
