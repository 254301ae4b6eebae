"""Runs a history on Apache Kafka."""

import asyncio

from tests.histories.generator import generate
from tests.histories.history import BROKER_CONFIG, History, Run, Step
from tests.histories.java import class_archive, compile_programs
from tests.histories.kafka_nodes import kafka_nodes
from tests.histories.load import run_load
from tests.histories.player import Player


def _nodes_of(history: History):
    if history.cluster == "combined":
        return kafka_nodes((1, 2, 3), (1, 2, 3), BROKER_CONFIG)
    return kafka_nodes((1,), (2, 3, 4), BROKER_CONFIG, relays_clients=history.cuts_producer)


def prepare_java() -> None:
    """Compile the programs, and let a node that has done some work write the class archive."""
    compile_programs()
    if class_archive().exists():
        return
    history = generate(0)
    history.cluster = "combined"
    history.transactions = True
    history.steps = [Step("start", 2)]

    async def warm_up() -> None:
        async with _nodes_of(history) as nodes:
            await Player(history, nodes).play(run_load)
            await nodes.stop(1)

    asyncio.run(warm_up())


def record(history: History) -> Run:
    """Play a history on a new cluster of Apache Kafka."""

    async def play() -> Run:
        async with _nodes_of(history) as nodes:
            return await Player(history, nodes).play(run_load, warm_up=True)

    return asyncio.run(play())
