"""The broker configs that minikafka has in addition to Kafka's."""

from __future__ import annotations

from minikafka.base.config_keys import read_table

__all__ = ["OWN_KEYS"]

OWN_KEYS = read_table("""
log.memory.max.bytes LONG ~ R 0..
""")
"""These configs by name. Tools do not list them, because Kafka's brokers lack them."""
