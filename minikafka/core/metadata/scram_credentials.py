"""Validates, changes and describes the SCRAM credentials of users (KIP-554).

Only keys that are derived from the salted password are stored (RFC 5802). Counterpart:
org.apache.kafka.controller.ScramControlManager, ScramImage.
"""

import hashlib
import hmac
from collections.abc import Mapping, Sequence

from msgspec import Struct
from msgspec.structs import astuple

from minikafka.core.base.decisions import Decision
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.principal import ScramCredential
from minikafka.core.metadata.image import MetadataImage
from minikafka.core.metadata.metadata_records import MetadataRecord, ScramCredentialRemoved, ScramCredentialSet

ITERATIONS_MIN = 4096
ITERATIONS_MAX = 16_384
_HASHES: Mapping[int, str] = frozendict({1: "sha256", 2: "sha512"})
"""The hash functions by Kafka's numbers of mechanisms."""


class ScramDeletion(Struct, frozen=True):
    """A credential to delete; `mechanism` is Kafka's number."""

    user: str
    mechanism: int


class ScramUpsertion(Struct, frozen=True):
    """A credential to create or to replace."""

    user: str
    mechanism: int
    iterations: int
    salt: bytes
    salted_password: bytes


class AlterScramCredentials(Struct, frozen=True):
    """Change credentials; each user can have one change."""

    deletions: tuple[ScramDeletion, ...]
    upsertions: tuple[ScramUpsertion, ...]


class ScramUser(Struct, frozen=True):
    """The result for one user; `iterations` by mechanism if it is a description."""

    user: str
    error: ErrorCode = ErrorCode.NONE
    message: str | None = None
    iterations: Mapping[int, int] = {}


def alter_scram_credentials(image: MetadataImage, command: AlterScramCredentials) -> Decision[tuple[ScramUser, ...]]:
    """Change the credential of each user, or reject the change."""
    changes: dict[str, MetadataRecord] = {}
    refused: dict[str, KafkaError] = {}
    requested: tuple[ScramDeletion | ScramUpsertion, ...] = (*command.deletions, *command.upsertions)
    for change in requested:
        if change.user in refused:
            continue
        try:
            if changes.pop(change.user, None) is not None:
                raise KafkaError(
                    ErrorCode.DUPLICATE_RESOURCE, "A user credential cannot be altered twice in the same request"
                )
            changes[change.user] = _credential_change_record(image, change)
        except KafkaError as error:
            refused[change.user] = error
    results = [ScramUser(user) for user in changes]
    results += [ScramUser(user, error.code, error.message) for user, error in refused.items()]
    return Decision(tuple(changes.values()), tuple(results))


def _credential_change_record(image: MetadataImage, change: ScramDeletion | ScramUpsertion) -> MetadataRecord:
    """Return the record of one change; raise KafkaError if it is invalid."""
    user = change.user
    mechanism = change.mechanism
    if not user:
        raise KafkaError(ErrorCode.UNACCEPTABLE_CREDENTIAL, "Username must not be empty")
    if mechanism not in _HASHES:
        raise KafkaError(ErrorCode.UNSUPPORTED_SASL_MECHANISM, "Unknown SCRAM mechanism")
    if isinstance(change, ScramDeletion):
        if (user, mechanism) not in image.scram_credentials:
            raise KafkaError(ErrorCode.RESOURCE_NOT_FOUND, "Attempt to delete a user credential that does not exist")
        return ScramCredentialRemoved(user, mechanism)
    if change.iterations < ITERATIONS_MIN:
        raise KafkaError(ErrorCode.UNACCEPTABLE_CREDENTIAL, "Too few iterations")
    if change.iterations > ITERATIONS_MAX:
        raise KafkaError(ErrorCode.UNACCEPTABLE_CREDENTIAL, "Too many iterations")
    credential = _derive_credential(mechanism, change.salted_password, change.salt, change.iterations)
    return ScramCredentialSet(user, mechanism, *astuple(credential))


def _derive_credential(mechanism: int, salted_password: bytes, salt: bytes, iterations: int) -> ScramCredential:
    name = _HASHES[mechanism]
    client_key = hmac.digest(salted_password, b"Client Key", name)
    return ScramCredential(
        iterations,
        salt,
        stored_key=hashlib.new(name, client_key).digest(),
        server_key=hmac.digest(salted_password, b"Server Key", name),
    )


def scram_credential(mechanism: int, password: bytes, salt: bytes, iterations: int = ITERATIONS_MIN) -> ScramCredential:
    """Return the credential for a password; `mechanism` is Kafka's number."""
    salted = hashlib.pbkdf2_hmac(_HASHES[mechanism], password, salt, iterations)
    return _derive_credential(mechanism, salted, salt, iterations)


def describe_scram_credentials(image: MetadataImage, users: Sequence[str]) -> list[ScramUser]:
    """Return the mechanisms and iterations of these users; of all if there are no names."""
    by_user: dict[str, dict[int, int]] = {}
    for (user, mechanism), credential in image.scram_credentials.items():
        by_user.setdefault(user, {})[mechanism] = credential.iterations
    if not users:
        return [ScramUser(user, iterations=iterations) for user, iterations in by_user.items()]
    return [_describe_user(user, by_user.get(user), is_repeated=users.count(user) > 1) for user in dict.fromkeys(users)]


def _describe_user(user: str, iterations: Mapping[int, int] | None, *, is_repeated: bool) -> ScramUser:
    if is_repeated:
        return ScramUser(
            user,
            ErrorCode.DUPLICATE_RESOURCE,
            f"Cannot describe SCRAM credentials for the same user twice in a single request: {user}",
        )
    if iterations is None:
        return ScramUser(
            user, ErrorCode.RESOURCE_NOT_FOUND, f"Attempt to describe a user credential that does not exist: {user}"
        )
    return ScramUser(user, iterations=iterations)
