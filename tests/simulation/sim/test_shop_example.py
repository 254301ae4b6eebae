"""The shop's worker, as its developers would test it."""

import pytest

from minikafka import sim
from minikafka.sim.testing import SimTestFailed
from tests.simulation.sim.shop.scenario import every_order_has_an_invoice

TOPICS = {"orders": 1, "invoices": 1, "progress": 1}


@pytest.mark.slow
@sim.test(seeds=3, brokers=3, topics=TOPICS)
async def test_every_order_gets_an_invoice_despite_worker_crashes(s: sim.Simulation) -> None:
    await every_order_has_an_invoice(s, remember_first=False)


@sim.test(seeds=20, brokers=3, topics=TOPICS)
async def worker_that_remembers_first(s: sim.Simulation) -> None:
    """Run the same scenario with a worker that saves its progress before it writes the invoice."""
    await every_order_has_an_invoice(s, remember_first=True)


@pytest.mark.long
def test_simulator_finds_and_replays_the_bug_of_saving_progress_too_early() -> None:
    with pytest.raises(SimTestFailed) as caught:
        worker_that_remembers_first()
    message = str(caught.value)
    assert "orders without an invoice" in message
    assert "identical" in message
    assert "--sim-seed=" in message
