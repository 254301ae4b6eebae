"""Patches for single libraries, in addition to the general plugs.

An adapter patches its library only if the library is imported before the run starts.
"""

from __future__ import annotations

from minikafka.sim.engine.adapters.aiohttp import clear_aiohttp_date_cache
from minikafka.sim.engine.adapters.aiokafka import make_aiokafka_deterministic

__all__ = ["ADAPTERS"]

ADAPTERS = (make_aiokafka_deterministic, clear_aiohttp_date_cache)
