"""A minimal producer with several requests in flight. aiokafka has only one, so it cannot be overtaken in the simulator.

It obeys the orders of tests/support/line_producers, writes one record in each request, and needs a single broker.
"""

import asyncio
import struct
from collections import deque
from itertools import count

from tests.conformance.batches import batch
from tests.support.line_producers.python_producers import BACKOFF_MS, Producer

_PRODUCE_V3 = (0, 3)
_INIT_PRODUCER_ID_V0 = (22, 0)


def _string(text):
    return struct.pack(">h", len(text)) + text.encode()


class PipeliningProducer(Producer):
    """Retries each refused batch after a pause, while later batches go on. It writes to partition 0 only."""

    async def start(self):
        host, _, port = self.settings.servers.rpartition(":")
        self._client_id = self.settings.client_id or "pipelining"
        self._reader, self._writer = await asyncio.open_connection(host, int(port))
        self._responses = deque()
        self._tasks = [asyncio.ensure_future(self._read_responses())]
        self._room = asyncio.Semaphore(self.settings.in_flight)
        self._sequences = count()
        self._identity = None
        while self.settings.idempotent and self._identity is None:
            response = await self._request(_INIT_PRODUCER_ID_V0, struct.pack(">hi", -1, 60_000))
            _, error, *identity = struct.unpack(">ihqh", response)
            self._identity = None if error else identity
        return self._client_id

    async def _read_responses(self):
        while True:
            [size] = struct.unpack(">i", await self._reader.readexactly(4))
            response = await self._reader.readexactly(size)
            self._responses.popleft().set_result(response[4:])

    def _request(self, api, body):
        frame = struct.pack(">hhi", *api, 0) + _string(self._client_id) + body
        self._writer.write(struct.pack(">i", len(frame)) + frame)
        self._responses.append(asyncio.get_running_loop().create_future())
        return self._responses[-1]

    async def send(self, number, key, value, partition):
        producer = (*self._identity, next(self._sequences)) if self._identity else (-1, -1, -1)
        records = batch((key, value), producer=producer, headers=[(b"number", number.encode())], timestamps=[-1])
        self._tasks.append(asyncio.ensure_future(self._write(number, records)))

    async def _write(self, number, records):
        topic = _string(self.settings.topic)
        head = struct.pack(">hhii", -1, self.settings.acks, self.settings.timeout_ms, 1)
        body = head + topic + struct.pack(">iii", 1, 0, len(records)) + records
        async with self._room:
            for _ in range(self.settings.retries + 1):
                error, offset = struct.unpack_from(">hq", await self._request(_PRODUCE_V3, body), 12 + len(topic))
                if not error:
                    return self.report(f"acked {number} 0 {offset}")
                await asyncio.sleep(BACKOFF_MS / 1000)
        return self.report(f"failed {number} {error}")
