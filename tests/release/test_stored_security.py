"""Brokers open the users, ACLs and quotas of earlier releases."""

import json
import tarfile
from pathlib import Path

import pytest
from aiokafka import AIOKafkaProducer
from aiokafka.errors import TopicAuthorizationFailedError

from tests.release.releases import archives
from tests.release.stored_security import USERS, broker_on, described

ARCHIVES = archives("security.tar.xz")


@pytest.fixture(params=ARCHIVES.values(), ids=list(ARCHIVES))
def root(request: pytest.FixtureRequest, tmp_path: Path) -> Path:
    """The files of an archive."""
    with tarfile.open(request.param) as tar:
        tar.extractall(tmp_path, filter="data")
    return tmp_path


def test_users_acls_and_quotas_of_an_earlier_release_are_preserved(root: Path) -> None:
    """Some come from a snapshot of the metadata, and the others from its log."""
    stored = json.loads((root / "contents.json").read_text("utf-8"))
    assert [len(stored[kind]) for kind in ("users", "acls", "quotas")] == [2, 5, 4]
    assert list(root.glob("1/__cluster_metadata-0/*.checkpoint"))
    with broker_on(root / "1") as broker:
        assert described(broker.bootstrap()) == stored


async def test_logins_and_acls_stored_by_an_earlier_release_still_work(root: Path) -> None:
    """No response shows the stored keys of a user, so only a login can check them."""

    async def send(bootstrap: str, user: str) -> int:
        mechanism, password = USERS[user]
        async with AIOKafkaProducer(
            bootstrap_servers=bootstrap,
            security_protocol="SASL_PLAINTEXT",
            sasl_mechanism=mechanism,
            sasl_plain_username=user,
            sasl_plain_password=password,
        ) as producer:
            offset: int = (await producer.send_and_wait("jobs", b"job")).offset
            return offset

    with broker_on(root / "1", "--security", "sasl_plaintext") as broker:
        bootstrap = broker.bootstrap()
        with pytest.raises(TopicAuthorizationFailedError):
            await send(bootstrap, "bob")  # may create the topic, and must not write to it
        assert await send(bootstrap, "alice") == 0
