"""Changes the levels of features, which `kafka-features.sh` upgrades and downgrades.

Counterpart: org.apache.kafka.controller.FeatureControlManager, Feature, MetadataVersion; KIP-584,
KIP-778, KIP-1022.
"""

from collections.abc import Sequence
from enum import IntEnum

from msgspec import Struct

from minikafka.core.base.decisions import Decision
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.metadata.configs import min_isr_changes_for_elr
from minikafka.core.metadata.image import MetadataImage
from minikafka.core.metadata.metadata_records import FeatureChanged, MetadataRecord
from minikafka.core.wire.releases import FeatureRange, get_release

METADATA_VERSION = "metadata.version"
KRAFT_VERSION = "kraft.version"
ELR_VERSION = "eligible.leader.replicas.version"

# metadata.version can go below these levels only with a loss of metadata, which Kafka refuses.
_LEVELS_WITH_NEW_METADATA = frozenset((3, 5, 6, 7, 8, 11, 13, 14, 15, 17, 23, 30, 32, 33))
_UNSUPPORTED = FeatureRange(0, 0, 0)


class UpgradeType(IntEnum):
    """The kind of change that an update may make to the level of a feature."""

    UNKNOWN = 0
    UPGRADE = 1
    SAFE_DOWNGRADE = 2
    UNSAFE_DOWNGRADE = 3


class FeatureUpdate(Struct, frozen=True):
    """One feature and its new level; level 0 switches the feature off."""

    name: str
    level: int
    upgrade_type: UpgradeType


def update_features(image: MetadataImage, updates: Sequence[FeatureUpdate], *, validate_only: bool) -> Decision[None]:
    """Return the records of all updates.

    Raises:
        KafkaError: INVALID_UPDATE_VERSION for the first invalid update; no feature changes.
    """
    for update in updates:
        reason = _update_error(image, update)
        if reason is not None:
            raise KafkaError(
                ErrorCode.INVALID_UPDATE_VERSION,
                "The update failed for all features since the following feature had an error: " + reason,
            )
    records: list[MetadataRecord] = [
        FeatureChanged(update.name, update.level) for update in updates if update.name != KRAFT_VERSION
    ]
    if any(update.name == ELR_VERSION and update.level for update in updates):
        records += min_isr_changes_for_elr(image)
    return Decision(() if validate_only else tuple(records), None)


def _update_error(image: MetadataImage, update: FeatureUpdate) -> str | None:
    """Return Kafka's message for an invalid update, or None."""
    current = image.feature_level(update.name)
    reason = _level_error(image, update, current)
    if reason is not None:
        return f"Invalid update version {update.level} for feature {update.name}. {reason}"
    return _lossy_downgrade_error(update, current) if update.name == METADATA_VERSION else None


def _level_error(image: MetadataImage, update: FeatureUpdate, current: int) -> str | None:
    """Return the reason why a feature cannot have this level, or None."""
    if update.upgrade_type is UpgradeType.UNKNOWN:
        return "The controller does not support the given upgrade type."
    if update.level < 0:
        return "A feature version cannot be less than 0."
    config = image.static_config
    supported = get_release(config.release).features.get(update.name, _UNSUPPORTED)
    if not supported.lowest <= update.level <= supported.highest:
        controller = f"Local controller {config.node_id}"
        if not supported.highest:
            return f"{controller} does not support this feature."
        return f"{controller} only supports versions {supported.lowest}-{supported.highest}"
    if not supported.highest:
        return f"Feature {update.name} not found."
    return _upgrade_type_error(update, current)


def _upgrade_type_error(update: FeatureUpdate, current: int) -> str | None:
    """Return the reason why the level cannot go up or down in this way, or None."""
    is_upgrade = update.upgrade_type is UpgradeType.UPGRADE
    if update.level < current and is_upgrade:
        return (
            "Can't downgrade the version of this feature without setting the upgrade type to "
            "either safe or unsafe downgrade."
        )
    if update.level > current and not is_upgrade:
        return "Can't downgrade to a newer version."
    if update.level < current and update.name == KRAFT_VERSION:
        return "Can't downgrade the version of this feature."
    return None


def _lossy_downgrade_error(update: FeatureUpdate, current: int) -> str | None:
    """Return Kafka's message if metadata.version cannot go down to this level, or None."""
    if _LEVELS_WITH_NEW_METADATA.isdisjoint(range(update.level + 1, current + 1)):
        return None
    reason = (
        "Unsafe metadata downgrade is not supported in this version."
        if update.upgrade_type is UpgradeType.UNSAFE_DOWNGRADE
        else "Refusing to perform the requested downgrade because it might delete metadata information."
    )
    return f"Unsupported {METADATA_VERSION} downgrade from {current} to {update.level}. {reason}"
