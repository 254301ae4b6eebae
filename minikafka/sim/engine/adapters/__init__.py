"""Patches for single libraries, in addition to the general plugs."""

from minikafka.sim.engine.adapters.aiohttp import clear_aiohttp_date_cache
from minikafka.sim.engine.adapters.aiokafka import make_aiokafka_deterministic
from minikafka.sim.engine.adapters.anyio import run_anyio_workers_inline

__all__ = ["ADAPTERS"]

ADAPTERS = (make_aiokafka_deterministic, clear_aiohttp_date_cache, run_anyio_workers_inline)
