"""Client authentication in simulations."""

import asyncio
from random import Random

import aiokafka
import pytest
from aiokafka.errors import KafkaConnectionError

from minikafka.core.base.principal import Principal
from minikafka.core.metadata.delegation_tokens import NewToken, create_token
from minikafka.sim.scenario import run_scenario
from minikafka.sim.simulation import Simulation
from tests.trials.faults.security import ended_certificate, expired_tokens
from tests.trials.logins import SECURE_CONFIG, login_options


async def send(simulation: Simulation, **settings: object) -> None:
    """Write a record with a new producer."""
    producer = aiokafka.AIOKafkaProducer(**settings)
    try:
        await producer.start()
        await producer.send_and_wait("t", b"x")
    finally:
        await producer.stop()


def test_runs_with_sasl_passwords_are_deterministic() -> None:
    """SASL_SSL is SASL_PLAINTEXT here; two runs are equal."""

    async def scenario(simulation: Simulation) -> None:
        for mechanism in ("PLAIN", "SCRAM-SHA-512"):
            settings = simulation.cluster.client_settings("aiokafka", mechanism=mechanism)
            assert settings["security_protocol"] == "SASL_PLAINTEXT"
            await send(simulation, **settings)

    config = {"listeners": "SASL_SSL://:9092", "inter.broker.listener.name": "SASL_SSL"}
    runs = [run_scenario(scenario, seed=1, brokers=1, topics={"t": 1}, config=config) for _ in range(2)]
    assert [run.verdict for run in runs] == ["ok", "ok"]
    assert runs[0].hash == runs[1].hash


@pytest.mark.parametrize("fault", [expired_tokens, ended_certificate])
def test_clients_reconnect_after_an_expired_token_or_certificate_fault(fault: object) -> None:
    async def scenario(simulation: Simulation) -> None:
        settings = {"bootstrap_servers": simulation.bootstrap_servers, **login_options(simulation)}
        await send(simulation, **settings)
        lasting = asyncio.get_running_loop().create_task(fault(simulation, Random(1)))  # type: ignore[operator]
        await simulation.sleep(0.5)
        with pytest.raises(KafkaConnectionError):
            await send(simulation, **settings)
        await lasting
        await send(simulation, **settings)
        assert simulation.faults == 1

    run = run_scenario(scenario, seed=1, brokers=1, topics={"t": 1}, config=SECURE_CONFIG)
    assert run.verdict == "ok", run


def test_delegation_tokens_expire_in_virtual_time() -> None:
    async def scenario(simulation: Simulation) -> None:
        broker = simulation.cluster._view.nodes[1].broker
        wanted = NewToken(Principal("app"), Principal("app"), (), -1)
        await broker.quorum.run_controller_operation(
            lambda controller, _: create_token(controller.image, wanted, "id", broker.clock.wall_ms())
        )
        await simulation.cluster.clock.advance(hours=23.99)
        assert list(broker.image.delegation_tokens) == ["id"]
        await simulation.sleep(60)
        assert not broker.image.delegation_tokens

    config = {
        **SECURE_CONFIG,
        "delegation.token.secret.key": "secret",
        "delegation.token.expiry.check.interval.ms": 1000,
    }
    run = run_scenario(scenario, seed=1, brokers=1, config=config)
    assert run.verdict == "ok", run
