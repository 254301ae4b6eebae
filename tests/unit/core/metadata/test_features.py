"""The levels of features, and what comes with a change."""

import pytest

from minikafka.core.base.errors import KafkaError
from minikafka.core.metadata.controller_commands import AlterConfigs, ConfigOp, ConfigResource
from minikafka.core.metadata.features import ELR_VERSION, FeatureUpdate, UpgradeType, update_features
from minikafka.core.metadata.image_parts import BROKER_RESOURCE
from tests.unit.core.metadata.clusters import Cluster

MIN_ISR = "min.insync.replicas"


def _set_level(cluster: Cluster, name: str, level: int) -> None:
    kind = UpgradeType.UPGRADE if level else UpgradeType.SAFE_DOWNGRADE
    updates = [FeatureUpdate(name, level, kind)]
    cluster.carry_out(update_features(cluster.image, updates, validate_only=False))


def _set_min_isr(cluster: Cluster, broker: str, value: str) -> int:
    """Return the error code."""
    resource = ConfigResource(BROKER_RESOURCE, broker, (ConfigOp(MIN_ISR, 0, value),))
    [result] = cluster.carry_out(cluster.controller.alter_configs(AlterConfigs((resource,))))
    return int(result.error)


def test_per_broker_min_isr_is_allowed_only_while_elr_is_off() -> None:
    """Switched on, ELR needs one value: that of the controller, unless there is a default."""
    cluster = Cluster(2, {MIN_ISR: 2}, release="4.0")
    assert not cluster.image.broker_overrides(1)
    assert not _set_min_isr(cluster, "1", "1")
    assert cluster.image.broker_overrides(1) == {MIN_ISR: "1"}
    _set_level(cluster, ELR_VERSION, 1)
    assert cluster.image.broker_overrides(1) == {MIN_ISR: "2"}
    assert _set_min_isr(cluster, "1", "1")
    _set_level(cluster, ELR_VERSION, 0)
    assert not _set_min_isr(cluster, "1", "1")


def test_unsupported_feature_level_is_rejected() -> None:
    cluster = Cluster(1, release="4.0")
    with pytest.raises(KafkaError, match="only supports versions 0-1"):
        _set_level(cluster, ELR_VERSION, 2)
