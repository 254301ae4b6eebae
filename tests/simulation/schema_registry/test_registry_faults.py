"""The schema registry in virtual time: it is down for a while, and the leader of its topic crashes."""

import asyncio
from typing import Any

import aiohttp
import pytest

from minikafka.schema_registry.registry_server import SchemaRegistryServer
from minikafka.sim.scenario import run
from minikafka.sim.simulation import Simulation

CONFIG = {"broker.session.timeout.ms": 2_000, "broker.heartbeat.interval.ms": 500}
SUBJECT = "/subjects/users-value/versions"
JSON = {"Content-Type": "application/json"}


async def scenario(s: Simulation) -> list[Any]:
    """Register schemas from another machine, and count the attempts that found no registry."""

    async def serve() -> None:
        async with SchemaRegistryServer(s.cluster, host="registry", port=8081) as server:
            await s.sleep(20)
            await server.stop()
            await s.sleep(10)
            await server.start()
            await asyncio.Event().wait()

    async def register(session: aiohttp.ClientSession, text: str) -> int:
        body = {"schema": text}
        async with session.post(SUBJECT, json=body, headers=JSON) as answer:
            return (await answer.json(content_type=None))["id"]

    async def ask() -> list[Any]:
        refused = 0
        async with aiohttp.ClientSession("http://registry:8081") as session:
            first = await register(session, '"int"')
            s.broker(s.cluster.leader("_schemas", 0)).crash()
            second = await register(session, '"long"')
            await s.sleep(25 - s.now)
            while True:
                try:
                    again = await register(session, '"int"')
                    break
                except aiohttp.ClientConnectionError:
                    refused += 1
                    await s.sleep(1)
        return [first, second, again, refused > 0]

    serving = s.host("registry").spawn(serve())
    await s.sleep(1)
    found = await s.host("shop").spawn(ask())
    serving.cancel()
    return found


@pytest.mark.long
def test_registry_keeps_schema_ids_across_its_restart_and_a_leader_crash() -> None:
    first, second = (run(scenario, seed=3, config=CONFIG, keep_trace=False) for _ in range(2))
    assert first.error is None, first.text()
    assert first.value == [1, 2, 1, True]
    assert first.hash == second.hash


@pytest.mark.wide
@pytest.mark.parametrize("memory", [None, 0], ids=["read", "unread"])
@pytest.mark.parametrize("size", [None, 0], ids=["flipped", "emptied"])
def test_registry_gives_no_id_twice_while_its_topic_is_damaged(size: int | None, memory: int | None) -> None:
    """The only running replica is damaged. The registry waits, and then has every schema."""
    texts = ['"int"', '"long"', '"double"']

    async def register(s: Simulation, *subjects: str) -> list[int]:
        """Start a registry, and return the id or the error code of each subject's schema."""
        found = []
        async with (
            SchemaRegistryServer(s.cluster, host="registry", port=8081),
            aiohttp.ClientSession("http://registry:8081") as session,
        ):
            for subject in subjects:
                path, body = f"/subjects/{subject}/versions", {"schema": texts[int(subject)]}
                async with session.post(path, json=body, headers=JSON) as answer:
                    result = await answer.json(content_type=None)
                found.append(result.get("id") or result["error_code"])
        return found

    async def damaged(s: Simulation) -> list[int]:
        ids = await s.host("registry").spawn(register(s, "0"))
        await s.cluster.reassign("_schemas", 0, [2, 3])
        ids += await s.host("registry").spawn(register(s, "1"))
        await s.converged()
        whole, last = s.broker(2), s.broker(3)
        for broker in (whole, last):
            await broker.stop()
        name = f"_schemas-0/{0:020}.log"
        last.disk.rot(name, 70, 0) if size is None else last.disk.cut(name, size)
        last.restart()
        await s.wait_until(lambda: s.cluster.leader("_schemas", 0) == last.id)
        ids += await s.host("registry").spawn(register(s, "2"))
        whole.restart()
        await s.converged()
        return ids + await s.host("registry").spawn(register(s, "2", "1", "0"))

    config = CONFIG if memory is None else CONFIG | {"log.memory.max.bytes": memory}
    result = run(damaged, seed=3, voters=1, config=config, keep_trace=False)
    assert result.error is None, result.text()
    assert result.value == [1, 2, 50002, 3, 2, 1]
