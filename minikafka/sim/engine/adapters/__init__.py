"""Patches for single libraries, in addition to the general plugs.

An adapter patches its library only if the library is imported before the run starts.
"""

from __future__ import annotations

from minikafka.sim.engine.adapters.aiohttp import plug_aiohttp
from minikafka.sim.engine.adapters.aiokafka import plug_aiokafka

__all__ = ["ADAPTERS"]

ADAPTERS = (plug_aiokafka, plug_aiohttp)
