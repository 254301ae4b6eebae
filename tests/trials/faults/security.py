"""Faults of credentials: tokens and certificates that have expired.

Only the profile `security` draws them.
"""

import asyncio
from random import Random

from minikafka.cluster.internals import brokers_of
from minikafka.sim.simulation import Simulation
from tests.trials.fault_state import fault_state

__all__ = ["SECURITY_KINDS", "ended_certificate", "expired_tokens"]


async def expired_tokens(simulation: Simulation, draws: Random) -> None:
    """Give clients expired OAuth tokens for up to 6 seconds, so that new connections fail."""
    if fault_state(simulation).tokens_have_expired:
        return
    simulation.faults += 1
    fault_state(simulation).tokens_have_expired = True
    try:
        await asyncio.sleep(draws.uniform(1, 6))
    finally:
        fault_state(simulation).tokens_have_expired = False


async def ended_certificate(simulation: Simulation, draws: Random) -> None:
    """Let a broker's certificate expire, and replace it within 6 seconds.

    Open connections continue. New ones fail, because clients do not accept the certificate.
    """
    up = [broker for broker in simulation.brokers if broker.running]
    if not up:
        return
    broker = up[draws.randrange(len(up))]
    node = brokers_of(simulation.cluster).view.nodes[broker.id]
    simulation.faults += 1
    simulation.note(f"the certificate of broker {broker.id} has ended")
    node.certificate_has_expired = True
    try:
        await asyncio.sleep(draws.uniform(1, 6))
    finally:
        node.certificate_has_expired = False


SECURITY_KINDS = (expired_tokens, ended_certificate)
"""Every kind of this file, in a fixed order."""
