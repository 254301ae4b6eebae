"""A folder that an earlier release has protected stays protected."""

import tarfile
from pathlib import Path

import pytest
from aiokafka import AIOKafkaProducer
from aiokafka.errors import TopicAuthorizationFailedError

from minikafka import AsyncCluster, Cluster
from tests.release.releases import archives
from tests.release.stored_protection import OPTIONS

ARCHIVES = archives("protection.tar.xz")


@pytest.fixture(params=ARCHIVES.values(), ids=list(ARCHIVES))
def root(request: pytest.FixtureRequest, tmp_path: Path) -> Path:
    """The files of an archive."""
    with tarfile.open(request.param) as tar:
        tar.extractall(tmp_path, filter="data")
    return tmp_path


def test_folder_of_an_earlier_release_opens_only_with_its_authorizer(root: Path) -> None:
    with pytest.raises(RuntimeError, match="enforced ACLs"):
        Cluster(1, data=root / "authorizer").start()
    with Cluster(1, data=root / "authorizer", **OPTIONS["authorizer"]) as cluster:
        assert [record.value for record in cluster.records("orders")] == [b"tea"]


async def test_folder_with_only_the_default_user_opens_without_a_login_but_keeps_its_acls(root: Path) -> None:
    async with (
        AsyncCluster(1, data=root / "login") as cluster,
        AIOKafkaProducer(bootstrap_servers=cluster.bootstrap_servers) as producer,
    ):
        assert [record.value for record in cluster.records("orders")] == [b"tea"]
        with pytest.raises(TopicAuthorizationFailedError):
            await producer.send_and_wait("orders", b"cake")


async def test_acls_that_allow_stored_in_an_earlier_release_are_enforced(root: Path) -> None:
    async with (
        AsyncCluster(1, data=root / "login", **OPTIONS["login"]) as cluster,
        AIOKafkaProducer(**cluster.client_settings("aiokafka")) as producer,
    ):
        assert (await producer.send_and_wait("orders", b"cake")).offset == 1
        with pytest.raises(TopicAuthorizationFailedError):
            await producer.send_and_wait("audit", b"cake")
