"""A registry that answers with an error, or late."""

import asyncio
import math

import aiohttp
import pytest

from minikafka import AsyncCluster, faults, sim
from minikafka.cli import main
from minikafka.http.server import HttpServer
from minikafka.schema_registry.errors import RegistryError
from minikafka.schema_registry.registry_faults import RegistryFaults


async def register(cluster, subject="a"):
    """Return the status and the value of the response to a registration."""
    url = f"{cluster.schema_registry_url}/subjects/{subject}/versions"
    async with aiohttp.ClientSession() as session, session.post(url, json={"schema": '"int"'}) as got:
        return got.status, await got.json(content_type=None)


@pytest.mark.realtime
async def test_injected_registry_error_rejects_the_next_n_registrations_without_storing_them():
    steps = [faults.FailSchemaRegistry(429, times=2), faults.HealSchemaRegistry()]
    async with AsyncCluster(1, schema_registry=True) as cluster:
        seen = []
        cluster.on_fault.append(seen.append)
        await steps[0].apply(cluster)
        for _ in range(2):
            assert await register(cluster) == (429, {"error_code": 429, "message": "Too Many Requests"})
        assert (await register(cluster, "b"))[0] == 200
        await steps[1].apply(cluster)
        for step in (faults.StopSchemaRegistry(), faults.StartSchemaRegistry()):
            await step.apply(cluster)
            steps.append(step)
        assert [each for each in seen if isinstance(each, faults.RegistryFault)] == steps
        async with aiohttp.ClientSession() as session:
            response = await session.get(f"{cluster.schema_registry_url}/subjects")
            assert await response.json(content_type=None) == ["b"]


def test_injected_delay_ends_on_timeout_or_heal():
    """A request that waits at the heal gets no error; a later fault does not release it."""

    async def scenario(s):
        registry = RegistryFaults()
        registry.fail_or_delay_requests(503, delay=5)
        began = s.now
        with pytest.raises(RegistryError, match="Service Unavailable"):
            await registry.delay_or_fail_current_request()
        assert s.now - began == pytest.approx(5)
        waiting = asyncio.ensure_future(registry.delay_or_fail_current_request())
        await s.sleep(1)
        registry.fail_or_delay_requests(401)
        await s.sleep(1)
        assert not waiting.done()
        registry.clear_fault()
        await waiting
        await registry.delay_or_fail_current_request()
        return s.now - began

    assert sim.run(scenario, seed=1, brokers=1).value == pytest.approx(7)


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        ({}, "changes nothing"),
        ({"times": 2}, "changes nothing"),
        ({"status": 200}, "must be an HTTP error"),
        ({"status": 42901}, "must be an HTTP error"),
        ({"delay": 0}, "above 0"),
        ({"delay": math.nan}, "above 0"),
        ({"status": 503, "times": 0}, "at least 1"),
    ],
)
def test_invalid_fault_arguments_are_rejected(arguments, message):
    with pytest.raises(ValueError, match=message):
        RegistryFaults().fail_or_delay_requests(**arguments)


@pytest.mark.parametrize("has_registry", [True, False])
@pytest.mark.realtime
async def test_cli_commands_start_and_stop_error_injection_in_the_schema_registry(has_registry, capsys):
    """A cluster without a registry refuses in one line."""
    async with AsyncCluster(1, schema_registry=has_registry) as cluster, HttpServer(cluster, port=0) as server:

        async def command(words):
            return await asyncio.to_thread(main, [*words.split(), "--http", server.url])

        assert await command("fail-schema-registry --status 401") == (0 if has_registry else 1)
        if not has_registry:
            [line] = capsys.readouterr().err.splitlines()
            assert "no schema registry" in line
            return
        assert (await register(cluster))[0] == 401
        assert await command("heal-schema-registry") == 0
        assert (await register(cluster))[0] == 200
