"""The releases that a cluster can emulate: their names, and the versions of clients."""

import pytest

from minikafka.core.config.values import NEWEST_RELEASE
from minikafka.core.wire.releases import RELEASES, get_release, normalize_kafka_version
from minikafka.core.wire.versions import SERVED, ApiKey

EVERY_RELEASE = pytest.mark.parametrize("name", RELEASES)


@pytest.mark.parametrize(
    ("given", "name"), [("3.9", "3.9"), (3.9, "3.9"), ("v3.9", "3.9"), ("3.9.1", "3.9"), (4.0, "4.0"), (" 4.4 ", "4.4")]
)
def test_kafka_version_is_normalized_to_major_dot_minor(given: str | float, name: str) -> None:
    """Patch releases have the same APIs."""
    assert normalize_kafka_version(given) == name


@pytest.mark.parametrize("given", ["5.0", "3.10", "4", "", "latest", 4, 2.7, True, "3.9-rc1", "3.9\n4.0"])
def test_unsupported_release_error_lists_the_supported_ones(given: str | float) -> None:
    with pytest.raises(ValueError, match=r"^version must be 2\.8, 3\.0, .* or 4\.4, not ") as raised:
        normalize_kafka_version(given)
    assert str(raised.value).endswith(repr(given))


def test_newest_release_is_the_default() -> None:
    """The constant of the configs and the table agree."""
    assert RELEASES[-1] == NEWEST_RELEASE == get_release().name


@EVERY_RELEASE
def test_advertised_api_versions_match_each_kafka_release(name: str) -> None:
    release = get_release(name)
    listed = {key: (lowest, highest) for key, lowest, highest in release.listed}
    assert listed == release.in_kafka
    assert list(listed) == sorted(listed)


@EVERY_RELEASE
def test_clients_cannot_use_inter_broker_apis(name: str) -> None:
    """Kafka 2.8 lists some of them."""
    internal = {int(key) for key in SERVED.values() if key.internal}
    assert internal.isdisjoint(get_release(name).served)


@EVERY_RELEASE
def test_produce_is_advertised_from_version_0(name: str) -> None:
    """librdkafka before 2.11 does not compress if the lowest version is not 0 (KAFKA-18659)."""
    assert {key: lowest for key, lowest, _ in get_release(name).listed}[ApiKey.PRODUCE] == 0


def test_later_releases_reject_the_oldest_produce_versions() -> None:
    """They list versions 0 to 2 only for librdkafka."""
    assert 2 not in get_release("4.0").served[ApiKey.PRODUCE]
    assert 3 in get_release("4.0").served[ApiKey.PRODUCE]


def test_emulated_release_supports_no_api_versions_added_in_later_kafka_releases() -> None:
    """A client that ignores ApiVersions loses its connection, as with the real broker."""
    old, new = get_release("3.9").served, get_release("4.4").served
    assert (11 in old[ApiKey.PRODUCE], 12 in old[ApiKey.PRODUCE], 13 in new[ApiKey.PRODUCE]) == (True, False, True)
    assert (ApiKey.SHARE_FETCH in old, ApiKey.SHARE_FETCH in new) == (False, True)


def test_initial_feature_levels_depend_on_the_release() -> None:
    levels = {name: {key: each.initial for key, each in get_release(name).features.items()} for name in RELEASES}
    assert levels["2.8"] == levels["3.2"] == {}
    assert levels["3.6"] == {"metadata.version": 14}
    assert levels["3.9"] == {"metadata.version": 21, "kraft.version": 1}
    assert levels["4.0"]["transaction.version"] == 2
    assert [levels[name].get("share.version") for name in RELEASES[-4:]] == [0, 1, 1, 2]
