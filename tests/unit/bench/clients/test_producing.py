"""A producer keeps its schedule, and counts only its own delay as late."""

import asyncio

import pytest

from minikafka import sim
from minikafka.bench.clients import senders
from minikafka.bench.clients.events import AckedRun, ClientControl, ClientTask, LateRun, SentRun
from minikafka.bench.clients.producing import ScheduledProducer
from minikafka.bench.experiment import ProducerPlan


def events_of(monkeypatch, *, send_s=0.0, block_s=0.0):
    """Run 2 s at 5,000 records a second in virtual time, with a client that takes time."""

    class Sender(senders.RecordSender):
        async def send(self, partition, number, key, value):
            await asyncio.sleep(send_s + block_s * (number == 100))
            self._on_delivery(partition, number, number, None)

        async def wait(self, seconds=0.0):
            await asyncio.sleep(seconds)

        start = close = wait

    monkeypatch.setitem(senders.SENDERS, "aiokafka", Sender)
    events = []

    async def main():
        control = ClientControl(events.extend, zero_s=0.0, end_s=2.0)
        plan = ProducerPlan("orders", rate=5_000, partitions=[0])
        await ScheduledProducer(ClientTask("p", 0, "", producer=plan), {}, control).run()

    assert sim.simulate(main, seed=0).error is None
    return events


@pytest.mark.wide
@pytest.mark.parametrize(("options", "is_late"), [({}, False), ({"block_s": 1.0}, False), ({"send_s": 0.0004}, True)])
def test_records_count_as_sent_late_if_every_send_is_slow_but_not_if_one_send_blocks(monkeypatch, options, is_late):
    """A client that blocks once waits for the cluster; one that is slow for each record does not."""
    events = events_of(monkeypatch, **options)
    assert sum(each.count for each in events if isinstance(each, AckedRun)) == 10_000
    assert sum(each.count for each in events if isinstance(each, SentRun)) == 10_000
    late = sum(each.count for each in events if isinstance(each, LateRun))
    assert (late > 5_000, late > 0) == (is_late, is_late)
