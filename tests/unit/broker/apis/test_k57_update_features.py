"""UpdateFeatures: levels go up and down, all or none."""

from typing import Any

import pytest

from minikafka.core.base.errors import ErrorCode
from minikafka.core.wire.versions import ApiKey
from tests.support.broker_stub import BrokerStub, code

UPGRADE, DOWNGRADE, LOSSY = 1, 2, 3
GROUP, METADATA = "group.version", "metadata.version"


def _update(name: str, level: int, kind: int = UPGRADE) -> dict[str, Any]:
    return {"feature": name, "max_version_level": level, "upgrade_type": kind}


async def test_feature_can_be_downgraded_and_upgraded_again() -> None:
    stub = BrokerStub()
    down = await stub.ask(ApiKey.UPDATE_FEATURES, 2, feature_updates=[_update(GROUP, 0, DOWNGRADE)])
    lower = stub.image.feature_level(GROUP)
    up = await stub.ask(ApiKey.UPDATE_FEATURES, 2, feature_updates=[_update(GROUP, 1)])
    stub.close()
    assert (code(down), lower) == (ErrorCode.NONE, 0)
    assert (code(up), stub.image.feature_level(GROUP)) == (ErrorCode.NONE, 1)


async def test_validate_only_reports_errors_and_changes_no_feature() -> None:
    stub = BrokerStub()
    updates = [_update(GROUP, 0, DOWNGRADE)]
    fine = await stub.ask(ApiKey.UPDATE_FEATURES, 1, feature_updates=updates, validate_only=True)
    bad = await stub.ask(ApiKey.UPDATE_FEATURES, 1, feature_updates=[_update(GROUP, 7)], validate_only=True)
    stub.close()
    assert (code(fine), code(bad)) == (ErrorCode.NONE, ErrorCode.INVALID_UPDATE_VERSION)
    assert stub.image.feature_level(GROUP) == 1


@pytest.mark.parametrize(
    ("name", "level", "kind", "reason"),
    [
        ("no.feature", 1, UPGRADE, "Local controller 1 does not support this feature."),
        ("no.feature", 0, UPGRADE, "Feature no.feature not found."),
        (GROUP, 2, UPGRADE, "Local controller 1 only supports versions 0-1"),
        (GROUP, -1, UPGRADE, "A feature version cannot be less than 0."),
        (GROUP, 0, UPGRADE, "Can't downgrade the version of this feature without setting "),
        (GROUP, 1, 9, "The controller does not support the given upgrade type."),
        ("kraft.version", 0, DOWNGRADE, "Can't downgrade the version of this feature."),
        (METADATA, 30, DOWNGRADE, "Refusing to perform the requested downgrade because it might "),
        (METADATA, 30, LOSSY, "Unsafe metadata downgrade is not supported in this version."),
    ],
)
async def test_invalid_update_changes_no_feature(name: str, level: int, kind: int, reason: str) -> None:
    """One invalid update prevents the valid updates of the same request too."""
    stub = BrokerStub()
    updates = [_update("transaction.version", 1, DOWNGRADE), _update(name, level, kind)]
    answer = await stub.ask(ApiKey.UPDATE_FEATURES, 2, feature_updates=updates)
    stub.close()
    assert code(answer) is ErrorCode.INVALID_UPDATE_VERSION
    assert reason in answer.error_message
    assert stub.image.feature_level("transaction.version") == 2


async def test_downgrade_to_a_higher_level_is_rejected() -> None:
    stub = BrokerStub()
    await stub.ask(ApiKey.UPDATE_FEATURES, 2, feature_updates=[_update(GROUP, 0, DOWNGRADE)])
    answer = await stub.ask(ApiKey.UPDATE_FEATURES, 2, feature_updates=[_update(GROUP, 1, DOWNGRADE)])
    stub.close()
    assert answer.error_message.endswith("Can't downgrade to a newer version.")


async def test_older_release_rejects_features_it_does_not_support() -> None:
    """Kafka 3.9 does not know the feature that switches the consumer protocol on."""
    stub = BrokerStub(release="3.9")
    answer = await stub.ask(ApiKey.UPDATE_FEATURES, 1, feature_updates=[_update(GROUP, 1)])
    stub.close()
    assert "does not support this feature" in answer.error_message
