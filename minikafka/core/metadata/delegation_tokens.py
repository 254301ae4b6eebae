"""Creates, renews and expires delegation tokens (KIP-48, KIP-373).

Only the ids of tokens are stored: the HMAC, with which clients log in, follows from the id and
`delegation.token.secret.key`. Times are those of the wall clock. Counterparts:
org.apache.kafka.controller.DelegationTokenControlManager, DelegationTokenManager.
"""

import hmac
from base64 import b64encode
from collections.abc import Callable, Collection, Iterable

from msgspec import Struct
from msgspec.structs import astuple, replace

from minikafka.core.base.decisions import Decision
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.principal import Principal
from minikafka.core.config.values import BrokerConfig
from minikafka.core.metadata.image import MetadataImage
from minikafka.core.metadata.image_parts import DelegationToken
from minikafka.core.metadata.metadata_records import DelegationTokenRemoved, DelegationTokenSet, MetadataRecord
from minikafka.core.metadata.scram_credentials import scram_credential
from minikafka.core.security.sasl.scram_exchange import ScramAccount

_TIME_MAX = 2**63 - 1


class NewToken(Struct, frozen=True):
    """A token to create for `owner`; a lifetime of 0 or less is `delegation.token.max.lifetime.ms`."""

    owner: Principal
    requester: Principal
    renewers: tuple[Principal, ...]
    lifetime_ms: int


def tokens_are_enabled(config: BrokerConfig) -> bool:
    """Return True if the broker has `delegation.token.secret.key`."""
    return config.get_text("delegation.token.secret.key") is not None


def token_hmac(config: BrokerConfig, token_id: str) -> bytes:
    """Return the HMAC of a token, which is its password in base64."""
    secret = config.get_text("delegation.token.secret.key") or ""
    return hmac.digest(secret.encode(), token_id.encode(), "sha512")


def scram_account_for_token(image: MetadataImage, token_id: str, mechanism: int, salt: bytes) -> ScramAccount | None:
    """Return the account with which the holder of a token logs in; None if there is no such token.

    Args:
        mechanism: Kafka's number.
    """
    token = image.delegation_tokens.get(token_id)
    if token is None or not tokens_are_enabled(image.static_config):
        return None
    password = b64encode(token_hmac(image.static_config, token_id))
    keys = scram_credential(mechanism, password, salt)
    return ScramAccount(parse_principal(token.owner).name, keys, token.expires_ms)


def parse_principal(text: str) -> Principal:
    """Return the principal that a record contains as `User:alice`."""
    kind, _, name = text.partition(":")
    return Principal(name, kind)


def create_token(image: MetadataImage, new_token: NewToken, token_id: str, now_ms: int) -> Decision[DelegationToken]:
    """Create a token.

    Raises:
        KafkaError: DELEGATION_TOKEN_AUTH_DISABLED.
    """
    config = image.static_config
    _check_enabled(config)
    lifetime_ms = config.get_int("delegation.token.max.lifetime.ms")
    if new_token.lifetime_ms > 0:
        lifetime_ms = min(lifetime_ms, new_token.lifetime_ms)
    until_ms = min(_TIME_MAX, now_ms + lifetime_ms)
    token = DelegationToken(
        str(new_token.owner),
        str(new_token.requester),
        tuple(map(str, new_token.renewers)),
        issued_ms=now_ms,
        expires_ms=min(until_ms, now_ms + config.get_int("delegation.token.expiry.time.ms")),
        expires_ms_max=until_ms,
    )
    return Decision((DelegationTokenSet(token_id, *astuple(token)),), token)


def renew_token(
    image: MetadataImage, presented_hmac: bytes, user: Principal, period_ms: int, now_ms: int
) -> Decision[int]:
    """Move the time at which a token expires; the result is the new time.

    Args:
        presented_hmac: the HMAC of the token.
        user: must be the owner or a renewer.
        period_ms: the token's new lifetime from now; 0 or less is `delegation.token.expiry.time.ms`.

    Raises:
        KafkaError: DELEGATION_TOKEN_AUTH_DISABLED, DELEGATION_TOKEN_NOT_FOUND,
            DELEGATION_TOKEN_EXPIRED or DELEGATION_TOKEN_OWNER_MISMATCH.
    """
    token_id, token = _find_token_by_hmac(image, presented_hmac)
    if _has_expired(token, now_ms):
        raise KafkaError(ErrorCode.DELEGATION_TOKEN_EXPIRED)
    _check_renewer(token, user)
    longest_ms = image.static_config.get_int("delegation.token.expiry.time.ms")
    period_ms = min(longest_ms, period_ms) if period_ms > 0 else longest_ms
    return _set_expiry(token_id, token, now_ms + period_ms)


def expire_token(
    image: MetadataImage, presented_hmac: bytes, user: Principal, period_ms: int, now_ms: int
) -> Decision[int]:
    """Let a token expire after a period, or delete it at once if the period is negative.

    The arguments, the result and the errors are those of `renew_token`.
    """
    token_id, token = _find_token_by_hmac(image, presented_hmac)
    _check_renewer(token, user)
    if period_ms < 0:
        return Decision((DelegationTokenRemoved(token_id),), now_ms)
    if _has_expired(token, now_ms):
        raise KafkaError(ErrorCode.DELEGATION_TOKEN_EXPIRED)
    return _set_expiry(token_id, token, now_ms + period_ms)


def remove_expired_tokens(image: MetadataImage, now_ms: int) -> Decision[None]:
    """Delete all tokens that have expired."""
    records: tuple[MetadataRecord, ...] = tuple(
        DelegationTokenRemoved(token_id)
        for token_id, token in image.delegation_tokens.items()
        if _has_expired(token, now_ms)
    )
    return Decision(records, None)


def describe_tokens(
    image: MetadataImage,
    user: Principal,
    owners: Collection[Principal] | None,
    may_see: Callable[[str, Principal], bool],
) -> Iterable[tuple[str, DelegationToken]]:
    """Return the tokens that a user may see, with their ids.

    Args:
        owners: return only the tokens that one of these owns, has requested or may renew; None for all.
        may_see: returns True if an ACL allows it, for the id and the owner of a token.
    """
    names = None if owners is None else {str(owner) for owner in owners}
    for token_id, token in image.delegation_tokens.items():
        principals = {token.owner, token.requester, *token.renewers}
        if names is not None and names.isdisjoint(principals):
            continue
        if str(user) in principals or may_see(token_id, parse_principal(token.owner)):
            yield token_id, token


def _check_enabled(config: BrokerConfig) -> None:
    if not tokens_are_enabled(config):
        raise KafkaError(ErrorCode.DELEGATION_TOKEN_AUTH_DISABLED)


def _find_token_by_hmac(image: MetadataImage, presented_hmac: bytes) -> tuple[str, DelegationToken]:
    """Return the token with this HMAC, and its id."""
    config = image.static_config
    _check_enabled(config)
    for token_id, token in image.delegation_tokens.items():
        if hmac.compare_digest(token_hmac(config, token_id), presented_hmac):
            return token_id, token
    raise KafkaError(ErrorCode.DELEGATION_TOKEN_NOT_FOUND)


def _has_expired(token: DelegationToken, now_ms: int) -> bool:
    return token.expires_ms < now_ms


def _check_renewer(token: DelegationToken, user: Principal) -> None:
    if str(user) not in (token.owner, *token.renewers):
        raise KafkaError(ErrorCode.DELEGATION_TOKEN_OWNER_MISMATCH)


def _set_expiry(token_id: str, token: DelegationToken, expires_ms: int) -> Decision[int]:
    expires_ms = min(token.expires_ms_max, expires_ms)
    changed = replace(token, expires_ms=expires_ms)
    return Decision((DelegationTokenSet(token_id, *astuple(changed)),), expires_ms)
