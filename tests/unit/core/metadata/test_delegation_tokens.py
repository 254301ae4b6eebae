"""Delegation tokens: how long they are valid, and for whom."""

import pytest

from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.principal import Principal
from minikafka.core.config.values import BrokerConfig
from minikafka.core.metadata.delegation_tokens import (
    NewToken,
    create_token,
    describe_tokens,
    expire_token,
    remove_expired_tokens,
    renew_token,
    scram_account_for_token,
    token_hmac,
)
from minikafka.core.metadata.image import MetadataImage

OWNER, RENEWER, STRANGER, REQUESTER = map(Principal, ("owner", "renewer", "stranger", "asks"))
CONFIG = {
    "delegation.token.secret.key": "secret",
    "delegation.token.max.lifetime.ms": "1000",
    "delegation.token.expiry.time.ms": "300",
}


def image_with_token(lifetime_ms: int = -1) -> MetadataImage:
    """Return an image with the token `id`, created at 0."""
    config = BrokerConfig.parse(1, CONFIG)
    image = MetadataImage.empty(config)
    wanted = NewToken(OWNER, REQUESTER, (RENEWER,), lifetime_ms)
    return image.apply(create_token(image, wanted, "id", 0).records, 1)[0]


def proof(image: MetadataImage) -> bytes:
    """Return the HMAC of the token."""
    return token_hmac(image.static_config, "id")


@pytest.mark.parametrize(("lifetime_ms", "expires_ms", "most_ms"), [(-1, 300, 1000), (5, 5, 5)])
def test_new_token_has_an_expiry_time_and_a_maximum_lifetime(lifetime_ms: int, expires_ms: int, most_ms: int) -> None:
    token = image_with_token(lifetime_ms).delegation_tokens["id"]
    assert (token.expires_ms, token.expires_ms_max) == (expires_ms, most_ms)


@pytest.mark.parametrize(
    ("now_ms", "period_ms", "expires_ms"), [(100, -1, 400), (100, 50, 150), (100, 9999, 400), (300, 0, 600)]
)
def test_renewal_sets_the_expiry_time_from_the_renew_period(now_ms: int, period_ms: int, expires_ms: int) -> None:
    image = image_with_token()
    decision = renew_token(image, proof(image), RENEWER, period_ms, now_ms)
    after, _ = image.apply(decision.records, 2)
    assert decision.result == after.delegation_tokens["id"].expires_ms == expires_ms


def test_token_is_not_renewed_beyond_its_lifetime() -> None:
    image = image_with_token()
    for now_ms in (300, 600, 900):
        decision = renew_token(image, proof(image), OWNER, -1, now_ms)
        image, _ = image.apply(decision.records, image.offset + 1)
    assert decision.result == 1000


def test_negative_expiry_period_deletes_the_token() -> None:
    """A negative period deletes a token even if it has already expired."""
    image = image_with_token()
    decision = expire_token(image, proof(image), OWNER, -1, 5000)
    assert decision.result == 5000
    assert image.apply(decision.records, 2)[0].delegation_tokens == {}
    assert expire_token(image, proof(image), OWNER, 7, 100).result == 107


@pytest.mark.parametrize("change", [renew_token, expire_token])
def test_renew_and_expire_fail_for_disabled_unknown_expired_or_other_users_tokens(change: object) -> None:
    image = image_with_token()
    off = MetadataImage.empty(BrokerConfig.parse(1, {}))
    for given, key, user, now_ms, error in (
        (off, b"", OWNER, 0, ErrorCode.DELEGATION_TOKEN_AUTH_DISABLED),
        (image, b"x", STRANGER, 9999, ErrorCode.DELEGATION_TOKEN_NOT_FOUND),
        (image, proof(image), REQUESTER, 0, ErrorCode.DELEGATION_TOKEN_OWNER_MISMATCH),
        (image, proof(image), OWNER, 301, ErrorCode.DELEGATION_TOKEN_EXPIRED),
    ):
        with pytest.raises(KafkaError) as caught:
            change(given, key, user, 1, now_ms)  # type: ignore[operator]
        assert caught.value.code == error


def test_expired_tokens_are_removed() -> None:
    """A token is valid in the millisecond in which it expires."""
    image = image_with_token()
    assert remove_expired_tokens(image, 300).records == ()
    assert image.apply(remove_expired_tokens(image, 301).records, 2)[0].delegation_tokens == {}


def test_token_is_visible_to_owner_requester_renewer_and_authorized_users() -> None:
    image = image_with_token()

    def seen(user: Principal, *owners: Principal, may_see: bool = False) -> list[str]:
        found = describe_tokens(image, user, owners or None, lambda *_: may_see)
        return [token_id for token_id, _ in found]

    assert [seen(each) for each in (OWNER, REQUESTER, RENEWER)] == [["id"]] * 3
    assert seen(STRANGER) == []
    assert seen(STRANGER, may_see=True) == ["id"]
    assert seen(STRANGER, RENEWER, may_see=True) == ["id"]
    assert seen(OWNER, STRANGER, may_see=True) == []


def test_token_authenticates_as_its_owner() -> None:
    image = image_with_token()
    account = scram_account_for_token(image, "id", 1, b"salt")
    assert account is not None
    assert (account.user, account.expires_ms) == ("owner", 300)
    assert scram_account_for_token(image, "other", 1, b"salt") is None
