"""A folder that an earlier release has protected stays protected."""

from __future__ import annotations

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


@pytest.mark.parametrize(("folder", "problem"), [("login", "required a login"), ("authorizer", "enforced ACLs")])
def test_folder_of_an_earlier_release_opens_only_with_its_protection(root: Path, folder: str, problem: str) -> None:
    with pytest.raises(RuntimeError, match=problem):
        Cluster(1, data=root / folder).start()
    with Cluster(1, data=root / folder, **OPTIONS[folder]) as cluster:
        assert [record.value for record in cluster.records("orders")] == [b"tea"]


async def test_acls_that_allow_stored_in_an_earlier_release_are_enforced(root: Path) -> None:
    async with (
        AsyncCluster(1, data=root / "login", **OPTIONS["login"]) as cluster,
        AIOKafkaProducer(**cluster.client_settings("aiokafka")) as producer,
    ):
        assert (await producer.send_and_wait("orders", b"cake")).offset == 1
        with pytest.raises(TopicAuthorizationFailedError):
            await producer.send_and_wait("audit", b"cake")
