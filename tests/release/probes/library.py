"""Probes behaviour of the Python interface that its names and signatures do not show."""

from __future__ import annotations

import logging
import warnings
from logging.handlers import BufferingHandler
from typing import Any

import minikafka
from minikafka import sim
from tests.release.probes.prober import Prober

FAULT_TEXTS = {
    "0.1.0": [
        "partition ['b1'] ['b2'] False",
        "heal None None",
        "link ['b1'] ['b2'] [('latency', (0.1, 0.1))]",
        "reset ['b1'] ['b2']",
        "refuse b1 True",
        "pause b2 1",
        "resume b2",
        "skew b2 5",
        "disk b3 fsync 5",
        "crash b3 power",
        "disk b3 replaced",
        "restart b3 2",
    ],
    "0.3.0": [
        "FAULT broker 1 was cut off from broker 2",
        "FAULT all links were repaired",
        "FAULT broker 2 was paused for 1 s",
        "FAULT broker 3 lost power",
        "FAULT broker 3 was started again",
    ],
}
"""Texts for which a test may search a timeline. A release promises those that it has."""


def probe(prober: Prober) -> None:
    """Run a few small programs."""
    timeline = sim.run(_faults, seed=1).timeline(last=5_000)
    texts = [text for each in FAULT_TEXTS.values() for text in each]
    prober.add("timeline", {text: "present" for text in texts if text in timeline})
    result = sim.run(_heal_and_stop, seed=1)
    assert result.error is None, result.error
    prober.add("simulation", result.value)
    prober.add("subclass of Cluster", _overridden_calls())
    if prober.since("0.2.0"):
        with minikafka.Cluster(1, {"node.id": 3}) as cluster:
            prober.add("node.id", {"brokers": list(cluster.brokers)})
        with warnings.catch_warnings(record=True) as caught:
            warnings.simplefilter("always")
            minikafka.Cluster(1, host="0.0.0.0", security="sasl_plaintext")  # never started
        prober.add("default user on all interfaces", {"warnings": len(caught)})
    if prober.since("0.7.0"):
        for level in ("WARNING", "INFO"):
            prober.add(f"log records at {level}", _captured_log_records(level))


def _captured_log_records(level: str) -> dict[str, Any]:
    """Return the loggers and levels that reach a handler like that of `caplog`, before and after a fault."""
    handler = BufferingHandler(capacity=10_000)
    root = logging.getLogger()
    root.addHandler(handler)
    root.setLevel(level)

    def captured() -> list[str]:
        return sorted({f"{record.name} {record.levelname}" for record in handler.buffer})

    try:
        with minikafka.Cluster(1, topics=["orders"]) as cluster:
            cluster.produce("orders", b"tea")
            without_fault = captured()
            cluster.crash(1)
        return {"without a fault": without_fault, "after a crash": captured()}
    finally:
        root.setLevel(logging.WARNING)
        root.removeHandler(handler)


async def _faults(s: sim.Simulation) -> None:
    s.network.partition("b1", "b2")
    s.network.heal()
    s.network.set_link("b1", "b2", latency=0.1)
    s.network.reset("b1", "b2")
    s.network.refuse("b1")
    s.broker(2).host.pause(1)
    s.broker(2).host.resume()
    s.broker(2).host.clock_skew(5)
    s.broker(3).disk.fail_next("fsync")
    s.broker(3).host.crash("power")
    s.broker(3).disk.replace()
    s.broker(3).host.restart()


async def _heal_and_stop(s: sim.Simulation) -> dict[str, bool]:
    await s.cluster.create_topic("orders", replication_factor=3)
    for one, other in (("b1", "b2"), ("b1", "b3"), ("b2", "b3")):
        s.network.set_link(one, other, latency=0.2)
    s.network.heal()
    await s.sleep(2)
    began_s = s.now
    await s.cluster.client().produce("orders", 0, [b"tea"], acks=-1)
    is_slow = s.now - began_s > 0.2
    await s.cluster.stop(2)
    return {"delays outlast heal()": is_slow, "host outlives stop()": s.broker(2).host.up}


def _overridden_calls() -> dict[str, Any]:
    """Return the methods of a subclass that the methods of a broker's handle call."""
    calls: list[str] = []

    class Subclass(minikafka.Cluster):
        def crash(self, broker: int, mode: str = "kill") -> None:
            calls.append(f"crash({broker}, {mode})")

        def stop(self, broker: int) -> None:
            calls.append(f"stop({broker})")

        def restart(self, broker: int) -> None:
            calls.append(f"restart({broker})")

        def pause(self, broker: int) -> None:
            calls.append(f"pause({broker})")

    found = {}
    with Subclass(1) as cluster:
        for name in ("pause", "crash", "restart", "stop"):
            getattr(cluster.broker(1), name)()
            found |= {name: calls.pop()} if calls else {}
    return found
