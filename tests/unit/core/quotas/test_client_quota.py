"""Which limit a client has, and which clients share one."""

import pytest

from minikafka.core.metadata.image_parts import QuotaEntity
from minikafka.core.quotas.client_quota import QuotaLimits

EVERY = {
    QuotaEntity("ann", "web"): 1.0,
    QuotaEntity("ann", ""): 2.0,
    QuotaEntity("ann"): 3.0,
    QuotaEntity("", "web"): 4.0,
    QuotaEntity("", ""): 5.0,
    QuotaEntity(""): 6.0,
    QuotaEntity(None, "web"): 7.0,
    QuotaEntity(None, ""): 8.0,
}


@pytest.mark.parametrize("first", range(len(EVERY)))
def test_most_specific_client_quota_applies(first: int) -> None:
    """The order is that of Kafka's documentation."""
    limits = QuotaLimits(dict(list(EVERY.items())[first:]))
    found = limits.find_key_and_limit("ann", "web")
    assert found is not None
    assert found[1] == first + 1


def test_client_ids_of_a_user_share_the_limit_of_the_user() -> None:
    """Client ids share a user's limit, but each has its own if the limit names client ids."""
    of_user = QuotaLimits({QuotaEntity("ann"): 1.0})
    assert of_user.find_key_and_limit("ann", "a") == of_user.find_key_and_limit("ann", "b") == (("ann", ""), 1.0)
    of_default = QuotaLimits({QuotaEntity(None, ""): 1.0})
    assert of_default.find_key_and_limit("ann", "a") == (("", "a"), 1.0)
    assert of_default.find_key_and_limit("bob", "a") == (("", "a"), 1.0)


def test_default_client_id_quota_does_not_apply_to_an_empty_client_id() -> None:
    assert QuotaLimits({QuotaEntity(None, ""): 1.0}).find_key_and_limit("ann", "") is None


def test_user_quota_does_not_apply_to_other_users() -> None:
    assert QuotaLimits({QuotaEntity("ann"): 1.0}).find_key_and_limit("bob", "a") is None
