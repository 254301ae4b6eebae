"""SCRAM credentials: what is stored of a password, and which changes are rejected."""

import base64
import hashlib
import hmac

import pytest

from minikafka.core.base.errors import ErrorCode
from minikafka.core.metadata.image import MetadataImage
from minikafka.core.metadata.scram_credentials import (
    AlterScramCredentials,
    ScramDeletion,
    ScramUpsertion,
    ScramUser,
    alter_scram_credentials,
    describe_scram_credentials,
)
from tests.unit.core.metadata.clusters import Cluster

SHA_256, SHA_512 = 1, 2


def upsert(user: str, mechanism: int = SHA_256, iterations: int = 4096) -> ScramUpsertion:
    """Return a credential to store."""
    return ScramUpsertion(user, mechanism, iterations, b"salt", b"salted password")


def alter(image: MetadataImage, *wanted: ScramDeletion | ScramUpsertion) -> tuple[MetadataImage, tuple[ScramUser, ...]]:
    """Return the image after the changes, and their results."""
    command = AlterScramCredentials(
        tuple(each for each in wanted if isinstance(each, ScramDeletion)),
        tuple(each for each in wanted if isinstance(each, ScramUpsertion)),
    )
    decision = alter_scram_credentials(image, command)
    return image.apply(decision.records, image.offset + len(decision.records))[0], decision.result


def test_stored_scram_keys_match_the_rfc_7677_example() -> None:
    salt = base64.b64decode("W22ZaJ0SNY7soEsUEjb6gQ==")
    salted = hashlib.pbkdf2_hmac("sha256", b"pencil", salt, 4096)
    wanted = ScramUpsertion("user", SHA_256, 4096, salt, salted)
    image, _ = alter(Cluster().image, wanted)
    stored = image.scram_credentials["user", SHA_256]
    message = (
        b"n=user,r=rOprNGfwEbeRWgbNEkqO,"
        b"r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,"
        b"s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096,"
        b"c=biws,r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0"
    )
    signature = hmac.digest(stored.server_key, message, "sha256")
    assert base64.b64encode(signature) == b"6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4="
    proof = base64.b64decode("dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=")
    mask = hmac.digest(stored.stored_key, message, "sha256")
    client_key = bytes(a ^ b for a, b in zip(proof, mask, strict=True))
    assert hashlib.sha256(client_key).digest() == stored.stored_key


def test_credentials_are_stored_and_deleted_per_mechanism() -> None:
    image, _ = alter(Cluster().image, upsert("a"), upsert("b"))
    image, _ = alter(image, upsert("a", SHA_512, 8192))
    assert describe_scram_credentials(image, ["a"]) == [ScramUser("a", iterations={SHA_256: 4096, SHA_512: 8192})]
    image, _ = alter(image, ScramDeletion("a", SHA_256))
    image, _ = alter(image, ScramDeletion("b", SHA_256))
    assert describe_scram_credentials(image, []) == [ScramUser("a", iterations={SHA_512: 8192})]


@pytest.mark.parametrize(
    ("wanted", "error"),
    [
        (upsert(""), ErrorCode.UNACCEPTABLE_CREDENTIAL),
        (upsert("a", 9), ErrorCode.UNSUPPORTED_SASL_MECHANISM),
        (upsert("a", iterations=4095), ErrorCode.UNACCEPTABLE_CREDENTIAL),
        (upsert("a", iterations=16_385), ErrorCode.UNACCEPTABLE_CREDENTIAL),
        (ScramDeletion("a", SHA_256), ErrorCode.RESOURCE_NOT_FOUND),
    ],
)
def test_invalid_credential_change_fails_only_its_own_user(
    wanted: ScramDeletion | ScramUpsertion, error: ErrorCode
) -> None:
    image, results = alter(Cluster().image, wanted, upsert("b"))
    assert [(each.user, each.error) for each in results] == [("b", ErrorCode.NONE), (wanted.user, error)]
    assert list(image.scram_credentials) == [("b", SHA_256)]


def test_several_changes_of_one_user_get_duplicate_resource() -> None:
    """Kafka rejects both, although the first one was valid."""
    image, results = alter(Cluster().image, upsert("a"), upsert("a", SHA_512), upsert("a"))
    assert [each.error for each in results] == [ErrorCode.DUPLICATE_RESOURCE]
    assert not image.scram_credentials


def test_describing_scram_credentials_fails_only_for_unknown_or_duplicate_users() -> None:
    """Other users of the same request are described."""
    image, _ = alter(Cluster().image, upsert("a"))
    found = describe_scram_credentials(image, ["a", "b", "c", "b"])
    assert [each.error for each in found] == [
        ErrorCode.NONE,
        ErrorCode.DUPLICATE_RESOURCE,
        ErrorCode.RESOURCE_NOT_FOUND,
    ]
