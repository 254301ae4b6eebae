"""Writes the data directory of a broker with SCRAM users, ACLs and quotas, and reads one.

python -m tests.release.stored_security FILE.tar.xz     write one with the package in this folder
"""

import hashlib
import json
import signal
import sys
import tarfile
import tempfile
from pathlib import Path
from typing import Any

from minikafka.core.wire.versions import ApiKey
from tests.conformance.raw_client import RawClient
from tests.support.patience import PATIENCE_S
from tests.support.processes import HOST, BrokerProcess, free_ports

__all__ = ["USERS", "broker_on", "described"]

USERS = {"alice": ("SCRAM-SHA-256", "wonderland"), "bob": ("SCRAM-SHA-512", "büilder")}
"""Mechanism and password by name. The changes for alice are in a snapshot, those for bob in the log."""
ACLS = {
    # Resource type, name, pattern type, operation, permission.
    "alice": [(2, "jobs", 3, 4, 3), (3, "read", 4, 3, 3)],
    "bob": [(2, "j", 4, 2, 3), (2, "jobs", 3, 4, 2), (5, "*", 3, 2, 3)],
}
QUOTAS = {
    "alice": [({"user": "alice"}, "consumer_byte_rate", 5e7), ({"client-id": None}, "request_percentage", 900.5)],
    "bob": [
        ({"user": "bob", "client-id": "shop"}, "producer_byte_rate", 1e6),
        ({"ip": "127.0.0.2"}, "connection_creation_rate", 10.0),
    ],
}
CONFIG = {
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users": "User:ANONYMOUS",
}


def broker_on(directory: Path, *arguments: str) -> BrokerProcess:
    """Start a broker with an authorizer."""
    settings = [word for item in CONFIG.items() for word in ("--config", "{}={}".format(*item))]
    voters = f"1@{HOST}:{free_ports(1)[0]}"
    return BrokerProcess(1, voters, *settings, *arguments, data=directory)


def store(client: RawClient, user: str) -> None:
    """Store the credential, the ACLs and the quotas of one user."""
    mechanism, password = USERS[user]
    digest = mechanism.removeprefix("SCRAM-").replace("-", "")
    credential = {
        "name": user,
        "mechanism": 1 if digest == "SHA256" else 2,
        "iterations": 4097,
        "salt": b"salt",
        "salted_password": hashlib.pbkdf2_hmac(digest, password.encode(), b"salt", 4097),
    }
    names = "resource_type", "resource_name", "resource_pattern_type", "operation"
    acls = [
        dict(zip((*names, "permission_type"), acl, strict=True), principal=f"User:{user}", host="*")
        for acl in ACLS[user]
    ]
    quotas = [
        {
            "entity": [{"entity_type": kind, "entity_name": name} for kind, name in who.items()],
            "ops": [{"key": key, "value": value, "remove": False}],
        }
        for who, key, value in QUOTAS[user]
    ]
    results = [
        *client.send(ApiKey.ALTER_USER_SCRAM_CREDENTIALS, 0, upsertions=[credential]).results,
        *client.send(ApiKey.CREATE_ACLS, 3, creations=acls).results,
        *client.send(ApiKey.ALTER_CLIENT_QUOTAS, 1, entries=quotas, validate_only=False).entries,
    ]
    assert not any(each.error_code for each in results), results


def described(bootstrap: str) -> dict[str, list[Any]]:
    """Return the users, ACLs and quotas that a client finds, as JSON has them."""
    anything = {"resource_type_filter": 1, "pattern_type_filter": 1, "operation": 1}
    unnamed = dict.fromkeys(("resource_name_filter", "principal_filter", "host_filter"))
    with RawClient.to(bootstrap, timeout_s=PATIENCE_S) as client:
        users = client.send(ApiKey.DESCRIBE_USER_SCRAM_CREDENTIALS, 0, users=None).results
        acls = client.send(ApiKey.DESCRIBE_ACLS, 3, **anything, **unnamed, permission_type=1)
        quotas = client.send(ApiKey.DESCRIBE_CLIENT_QUOTAS, 1, components=[], strict=False)
    return {
        "users": sorted(
            [each.user, info.mechanism, info.iterations] for each in users for info in each.credential_infos
        ),
        "acls": sorted(
            [
                [each.resource_type, each.resource_name, each.pattern_type],
                [acl.principal, acl.host, acl.operation, acl.permission_type],
            ]
            for each in acls.resources
            for acl in each.acls
        ),
        "quotas": sorted(
            [sorted(f"{part.entity_type}={part.entity_name}" for part in each.entity), [value.key, value.value]]
            for each in quotas.entries
            for value in each.values
        ),
    }


def write(archive: Path) -> None:
    """Write an archive with the directory `1` and `contents.json`."""
    with tempfile.TemporaryDirectory() as name:
        root = Path(name)
        for user, snapshot_bytes in zip(USERS, (1, 1_000_000), strict=True):
            setting = f"metadata.log.max.record.bytes.between.snapshots={snapshot_bytes}"
            with broker_on(root / "1", "--config", setting) as broker:
                bootstrap = broker.bootstrap()
                with RawClient.to(bootstrap) as client:
                    store(client, user)
                found = described(bootstrap)
                broker.end(signal.SIGTERM)
        (root / "contents.json").write_text(json.dumps(found), "utf-8")
        with tarfile.open(archive, "w:xz") as tar:
            tar.add(root, ".")


if __name__ == "__main__":
    write(Path(sys.argv[1]))
