"""A start deletes the credentials of earlier starts that it does not name, and no others."""

import hashlib
from collections.abc import AsyncIterator, Mapping
from contextlib import asynccontextmanager
from functools import partial
from pathlib import Path
from typing import Any

import pytest

from minikafka import AsyncCluster, KafkaError
from minikafka.cluster.client.connection import ClientConnection, password_login
from minikafka.cluster.standalone import StandaloneBroker, StandaloneOptions
from minikafka.core.base.addresses import ClientListener
from minikafka.core.security.sasl.login_modules import PLAIN_MODULE
from minikafka.core.wire.versions import ApiKey
from tests.support.patience import PATIENCE_S
from tests.support.processes import HOST, free_ports

pytestmark = pytest.mark.realtime

ADMIN = {"admin": "one"}


@asynccontextmanager
async def in_one_process(data: Path, users: Mapping[str, str] | None, **config: str) -> AsyncIterator[int]:
    async with AsyncCluster(2, config, security="sasl_plaintext", users=users, data=data) as cluster:
        yield int(cluster.bootstrap_servers.rpartition(":")[2])


@asynccontextmanager
async def standalone(voter: int, data: Path, users: Mapping[str, str] | None, **config: str) -> AsyncIterator[int]:
    listener = ClientListener(HOST, 0, name="SASL_PLAINTEXT", protocol="SASL_PLAINTEXT")
    options = StandaloneOptions(1, {1: (HOST, voter)}, data=data, config=config, listeners=(listener,), users=users)
    broker = StandaloneBroker(options)
    try:
        await broker.start()
        await broker.ready()
        yield broker.node.port
    finally:
        await broker.stop()


@pytest.fixture(params=["up", "broker"])
def start(request: pytest.FixtureRequest, tmp_path: Path) -> Any:
    """Start a cluster on the same folder each time, and yield the port of a broker."""
    return partial(in_one_process, tmp_path) if request.param == "up" else partial(standalone, *free_ports(1), tmp_path)


async def connect(port: int, user: str, password: str, mechanism: str) -> ClientConnection:
    login = password_login(mechanism, user, password)
    return await ClientConnection.open(HOST, port, "test", PATIENCE_S, login=login)


async def accepted(port: int, *logins: str) -> list[str]:
    """Return those of the logins NAME=PASSWORD that work with any SCRAM mechanism."""
    found = []
    for login in logins:
        for mechanism in ("SCRAM-SHA-256", "SCRAM-SHA-512"):
            try:
                await (await connect(port, *login.split("="), mechanism)).close()
            except KafkaError:
                continue
            found.append(login)
            break
    return found


async def set_password(port: int, user: str, password: str, salt: bytes = bytes(16)) -> None:
    """Use the admin API. The default salt has the size that starts of earlier releases used."""
    salted = hashlib.pbkdf2_hmac("sha256", password.encode(), salt, 4096)
    credential = {"name": user, "mechanism": 1, "iterations": 4096, "salt": salt, "salted_password": salted}
    connection = await connect(port, "admin", "one", "PLAIN")
    fields = {"deletions": [], "upsertions": [credential]}
    response = await connection.request_from_fields(ApiKey.ALTER_USER_SCRAM_CREDENTIALS, fields)
    await connection.close()
    assert response.results[0].error_code == 0


async def test_only_the_named_users_and_those_of_the_admin_api_stay(start: Any) -> None:
    async with start(None) as port:
        assert await accepted(port, "app=secret") == ["app=secret"]
    async with start(ADMIN | {"guest": "g", "shop": "s"}) as port:
        await set_password(port, "alice", "a")
        await set_password(port, "shop", "changed")
    async with start({"admin": "two"}) as port:
        logins = ("app=secret", "guest=g", "shop=s", "admin=one", "admin=two", "alice=a", "shop=changed")
        assert await accepted(port, *logins) == ["admin=two", "alice=a", "shop=changed"]


@pytest.mark.parametrize(("salt", "expected"), [(bytes(16), []), (bytes(64), ["app=secret"])])
async def test_default_user_of_an_earlier_release_is_deleted(start: Any, salt: bytes, expected: list[str]) -> None:
    """A longer salt is from an admin client."""
    async with start(ADMIN) as port:
        await set_password(port, "app", "secret", salt)
    async with start(ADMIN) as port:
        assert await accepted(port, "app=secret") == expected


async def test_start_without_any_user_for_scram_deletes_the_earlier_ones(start: Any) -> None:
    config = {
        "sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-256",
        "listener.name.sasl_plaintext.plain.sasl.jaas.config": f'{PLAIN_MODULE} required user_shop="s";',
    }
    async with start(ADMIN):
        pass
    async with start(None, **config) as port:
        assert await accepted(port, "admin=one") == []
