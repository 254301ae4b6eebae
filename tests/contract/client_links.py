"""Scenarios for the link between one client and broker 1. Each returns its outcome, and none knows its mode."""

import asyncio
import sys
import time
from asyncio.subprocess import PIPE
from contextlib import suppress
from typing import Protocol

from minikafka.cluster.client.connection import ClientConnection
from minikafka.cluster.views.fetched_records import FETCH_VERSION, fetch_request
from minikafka.core.base.errors import ConnectionLost
from minikafka.core.base.ids import TopicPartition
from minikafka.core.records.batch_builder import build_batch
from minikafka.core.records.record_parser import DecodedRecord
from minikafka.core.wire.produce import ProducePartition, ProduceRequest, ProduceTopic
from minikafka.core.wire.versions import ApiKey
from tests.contract.stage import PATIENCE_S, eventually

CLIENT = "shop"
TOPIC = "orders"
_PRODUCE_VERSION = 11
_SILENCE_S = 0.3
"""For how long a client listens to a link that must carry nothing."""


class Link(Protocol):
    """The network between the client and broker 1."""

    async def open_streams(self, host, port):
        """Open a connection from the client's host."""

    def cut(self, direction):
        """Cut the direction of the "requests", that of the "responses", or "both"."""

    def limit_bandwidth(self, bytes_per_s):
        """Slow down the requests."""

    async def heal(self):
        """End a cut, and wait until the client's kernel has sent its data again."""


async def _connect(stage, link):
    streams = await link.open_streams(*stage.nodes.addresses[1])
    return ClientConnection("broker 1", streams, CLIENT, PATIENCE_S, None)


def _send(client, value, acks=1):
    record = DecodedRecord(0, int(time.time() * 1000), None, value.encode(), ())
    partition = ProducePartition(0, memoryview(build_batch([record]).view))
    request = ProduceRequest(None, acks, 30_000, [ProduceTopic(TOPIC, None, [partition])])
    client.send(ApiKey.PRODUCE, _PRODUCE_VERSION, request)


async def _established(stage, link):
    client = await _connect(stage, link)
    _send(client, "first")
    await client.receive_response()
    return client


async def _stored(stage):
    """Return the numbers in the topic, after a write that follows all requests that have arrived."""
    await stage.wait_for_writes(1, TOPIC)
    return await stage.read_numbers(1, TOPIC)


async def _stored_at_last(stage, count):
    """Wait for `count` numbers, and return what the topic has after any further ones had time to follow."""

    async def has_enough():
        return len(await stage.read_numbers(1, TOPIC)) >= count

    await eventually(has_enough, f"the topic has {count} numbers")
    return await _stored(stage)


async def _kill(client):
    """Let a process that is killed be the last owner of the client's socket."""
    descriptor = client.stream.get_extra_info("socket").fileno()
    process = await asyncio.create_subprocess_exec(sys.executable, "-c", "input()", stdin=PIPE, pass_fds=[descriptor])
    await client.close()
    process.kill()
    await process.communicate()


async def _read_until_end(client, events):
    with suppress(ConnectionLost):
        while True:
            await client.receive_response()
            events.append("response")
    events.append("end")


async def client_ends_behind_a_cut(stage, link, direction, ending, acks, count):
    """Return the numbers that are stored during the cut, and after it."""
    client = await _established(stage, link)
    if ending == "reset":
        # A kernel resets a connection that is closed with unread data.
        client.stream.transport.pause_reading()
        client.send(ApiKey.FETCH, FETCH_VERSION, fetch_request({TopicPartition(TOPIC, 0): 0}, 0))
        await _stored(stage)
    link.cut(direction)
    for number in range(count):
        _send(client, str(number), acks)
    await (_kill(client) if ending == "kill" else client.close())
    during = await _stored(stage)
    await link.heal()
    return during, await _stored(stage)


async def client_connects_during_a_cut(stage, link, direction):
    await (await _established(stage, link)).close()
    link.cut(direction)
    with suppress(TimeoutError):
        client = await asyncio.wait_for(_connect(stage, link), _SILENCE_S)
        _send(client, "0")
        await client.close()
    await _stored(stage)
    await link.heal()
    return await _stored(stage)


async def client_closes_a_slow_link(stage, link):
    client = await _established(stage, link)
    link.limit_bandwidth(20_000)
    _send(client, "x" * 8_000, acks=0)
    _send(client, "0", acks=0)
    await client.close()
    return await _stored_at_last(stage, 1)


async def client_closes_behind_a_waiting_request(stage, link):
    """The link has no fault, but a Fetch request waits until its topic is deleted.

    A response with records would take Kafka several writes, so its first response would already fail.
    """
    client = await _established(stage, link)
    client.send(ApiKey.FETCH, FETCH_VERSION, fetch_request({TopicPartition("witness", 0): 0}, 30_000))
    for number in range(5):
        _send(client, str(number))
    await client.close()
    assert await _stored(stage) == []
    await stage.delete_topic("witness")
    return await _stored_at_last(stage, 1)


async def broker_restarts_behind_a_cut(stage, link, direction, fault, sends_again=False):
    """Return what the client sees during the cut and after it, and the stored numbers."""
    client = await _established(stage, link)
    link.cut(direction)
    _send(client, "0")
    events = []
    reading = asyncio.create_task(_read_until_end(client, events))
    await _stored(stage)
    await stage.inject(fault, 1)
    if sends_again:
        _send(client, "1")
    await stage.repair(1)
    await stage.wait_in_sync()
    await asyncio.wait([reading], timeout=_SILENCE_S)
    events.append("heal")
    await link.heal()
    await asyncio.wait_for(reading, PATIENCE_S)
    return events, await _stored(stage)
