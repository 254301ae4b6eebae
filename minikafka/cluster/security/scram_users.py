"""Keeps the SCRAM credentials of a cluster in line with the users that its start names.

A start creates them, as `kafka-storage --add-scram` does, and they stay in the metadata. Their salt
begins with a mark, by which a later start tells them from the credentials of the admin API. The mark
thus reaches every broker, and disappears when an administrator sets another password.
"""

import hashlib
from collections.abc import Mapping

from minikafka.cluster.local_requests import call_controller
from minikafka.cluster.security.listener_logins import DEFAULT_USERS
from minikafka.cluster.views.observe import ClusterView
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.principal import ScramCredential
from minikafka.core.base.seeds import Generator
from minikafka.core.metadata.image import MetadataImage
from minikafka.core.metadata.scram_credentials import scram_credential
from minikafka.core.security.sasl.scram_exchange import SCRAM_MECHANISMS
from minikafka.core.wire.shapes import build_request
from minikafka.core.wire.versions import ApiKey

_HASHES = {1: "sha256", 2: "sha512"}
_ITERATIONS = 4096
_SALT_BYTES = 16
_MARK = b"minikafka-start:"
_APPLY_MS = 30_000

type _Credentials = Mapping[tuple[str, int], ScramCredential]
"""Credentials by user and by Kafka's number of their mechanism."""


def has_different_password(image: MetadataImage, mechanism: str, user: str, password: str) -> bool:
    """Return True if the cluster has a credential of the user that is not for this password."""
    number = SCRAM_MECHANISMS.get(mechanism, 0)
    stored = image.scram_credentials.get((user, number))
    return stored is not None and not _is_for_password(stored, number, password)


def has_only_default_user(image: MetadataImage, *, ignores_admin_api: bool) -> bool:
    """Return True if the default user has a credential for its public password, and there is no other credential.

    Args:
        ignores_admin_api: only the credentials that starts have created count.
    """
    are_default = [
        user in DEFAULT_USERS and _is_for_password(stored, mechanism, DEFAULT_USERS[user])
        for (user, mechanism), stored in image.scram_credentials.items()
        if not ignores_admin_api or stored.salt.startswith(_MARK)
    ]
    return bool(are_default) and all(are_default)


def _is_for_password(stored: ScramCredential, mechanism: int, password: str) -> bool:
    return stored == scram_credential(mechanism, password.encode(), stored.salt, stored.iterations)


def _was_made_by_a_start(user: str, mechanism: int, stored: ScramCredential, named: Mapping[str, str]) -> bool:
    if stored.salt.startswith(_MARK):
        return True
    # Starts of releases before 0.12 left no mark, and an admin client can use the same sizes.
    if (len(stored.salt), stored.iterations) != (_SALT_BYTES, _ITERATIONS):
        return False
    return user in named or (user in DEFAULT_USERS and _is_for_password(stored, mechanism, DEFAULT_USERS[user]))


async def store_scram_users(
    view: ClusterView, users: Mapping[str, str], rng: Generator, *, keeps_changed_passwords: bool = False
) -> None:
    """Give each user a credential for each mechanism, and delete the other credentials of earlier starts.

    When this returns, no broker in `view` accepts a credential that was deleted or replaced.

    Args:
        users: passwords by name.
        rng: draws the salt.
        keeps_changed_passwords: leave a user alone who has a credential from the admin API, because
            the cluster outlives the start of one broker.

    Raises:
        KafkaError: the controller cannot be reached, or refuses a user.
        TimeoutError: a broker has not applied the change.
    """
    stored = view.image().scram_credentials
    own = {key: each for key, each in stored.items() if _was_made_by_a_start(*key, each, users)}
    changed = {user for user, _ in stored.keys() - own.keys()} if keeps_changed_passwords else ()
    outdated: dict[tuple[str, int], ScramCredential] = {}
    # Kafka accepts one change of a user per request.
    for mechanism in _HASHES:
        deleted = [user for user, number in own if number == mechanism and user not in users]
        written = {
            user: password
            for user, password in users.items()
            if (user not in changed or (user, mechanism) in own)
            and not _is_current(stored.get((user, mechanism)), mechanism, password)
        }
        if deleted or written:
            await _alter_credentials(view, mechanism, deleted, written, rng)
        keys = ((user, mechanism) for user in (*deleted, *written))
        outdated |= {key: stored[key] for key in keys if key in stored}
    if outdated:
        await _wait_until_gone(view, outdated)


def _is_current(stored: ScramCredential | None, mechanism: int, password: str) -> bool:
    return stored is not None and stored.salt.startswith(_MARK) and _is_for_password(stored, mechanism, password)


async def _alter_credentials(
    view: ClusterView, mechanism: int, deleted: list[str], written: Mapping[str, str], rng: Generator
) -> None:
    upsertions = []
    for user, password in written.items():
        salt = _MARK + rng.randbytes(_SALT_BYTES)
        salted = hashlib.pbkdf2_hmac(_HASHES[mechanism], password.encode(), salt, _ITERATIONS)
        upsertions.append(
            {"name": user, "mechanism": mechanism, "iterations": _ITERATIONS, "salt": salt, "salted_password": salted}
        )
    deletions = [{"name": user, "mechanism": mechanism} for user in deleted]
    key = ApiKey.ALTER_USER_SCRAM_CREDENTIALS
    request = build_request(key, 0, {"deletions": deletions, "upsertions": upsertions})
    for result in (await call_controller(view, key, 0, request)).results:
        # Another broker that starts at the same time may have deleted the credential.
        if result.error_code not in (ErrorCode.NONE, ErrorCode.RESOURCE_NOT_FOUND):
            message = f"cannot store the user {result.user!r}: {result.error_message}"
            raise KafkaError(ErrorCode(int(result.error_code)), message)


async def _wait_until_gone(view: ClusterView, outdated: _Credentials) -> None:
    def are_gone(image: MetadataImage) -> bool:
        return all(image.scram_credentials.get(key) != each for key, each in outdated.items())

    for node in list(view.nodes.values()):
        deadline_ms = node.broker.clock.monotonic_ms() + _APPLY_MS
        if not await node.run_in_broker_context(node.broker.metadata.wait_until(are_gone, deadline_ms)):
            raise TimeoutError(f"broker {node.node_id} still has the users of an earlier start")
