"""Sends the input records of a run as HTTP requests: `--request`."""

import asyncio
from collections import deque
from collections.abc import Iterable, Sequence
from typing import override

lazy import aiohttp

from minikafka.check.observation.application_run import Position
from minikafka.check.observation.step_recorder import StepRecorder
from minikafka.check.process.program_engines import cancel_and_wait
from minikafka.check.process.program_feed import ProgramFeed
from minikafka.check.process.run_context import RunContext
from minikafka.core.base.placeholders import expand_placeholders
from minikafka.harness.record_reader import InputRecord
from minikafka.harness.template import fill_record_template

RETRY_S = 0.02


class RequestFeed(ProgramFeed):
    """A client that sends one request after the other, and repeats none that the program got.

    Only a record whose request got a 2xx is judged. The requests go out in the background, because
    a fault can hold the write for which a response waits.

    Attributes:
        last_failure: what became of the latest request that the program did not accept.
    """

    def __init__(self, context: RunContext, recorder: StepRecorder, records: Iterable[InputRecord]) -> None:
        super().__init__(context.cluster, recorder, records, ())
        self._context = context
        self._queue: deque[InputRecord] = deque()
        self._sending: asyncio.Task[None] | None = None
        self.last_failure = ""

    @property
    @override
    def has_records_in_flight(self) -> bool:
        """True until each request has a response or has failed."""
        if self._sending is not None and self._sending.done():
            self._sending.result()
        return bool(self._queue)

    @override
    async def close(self) -> None:
        """Send no further request."""
        sending = self._sending
        self._sending = None
        await cancel_and_wait([sending] if sending else [])

    @override
    async def _send_records(self, records: Sequence[InputRecord], *, as_batches: bool) -> None:
        was_busy = self.has_records_in_flight
        self._queue += records
        if not was_busy:
            await self.close()
            self._sending = asyncio.create_task(self._send_queued_requests())

    async def _send_queued_requests(self) -> None:
        while self._queue:
            if await self._send_request(self._queue[0]):
                self._queue.popleft()
            else:
                await asyncio.sleep(RETRY_S)

    async def _send_request(self, record: InputRecord) -> bool:
        """Send a record; return False if the program does not listen, so that nothing was sent."""
        target = self._context.options.request_method_and_url
        assert target is not None
        method, template = target
        number = int(record.name.rpartition("-")[2])
        url = fill_record_template(template.encode(), number, record.name).decode()
        url = expand_placeholders(url, self._context.placeholder_values(0))
        headers = {name: (value or b"").decode(errors="replace") for name, value in record.headers}
        is_json = (record.value or b"").lstrip().startswith((b"{", b"["))
        if is_json and "content-type" not in map(str.lower, headers):
            headers["Content-Type"] = "application/json"
        # The run has its own deadline, which allows for a busy machine.
        timeout = aiohttp.ClientTimeout(total=None)
        try:
            async with aiohttp.request(
                method, url, data=record.value, headers=headers, allow_redirects=False, timeout=timeout
            ) as response:
                status = response.status
        except aiohttp.ClientConnectorError as error:
            self.last_failure = f"could not connect ({error.strerror})"
            return False
        except (aiohttp.ClientError, ValueError) as error:
            self.last_failure = f"failed ({error!r})"
            return True
        if 200 <= status < 300:
            position = Position("the requests", -1, len(self._recorder.inputs) + 1)
            self._recorder.inputs[record.name] = position
            self._recorder.add_step("answered", (record.name,), position, str(status))
        else:
            self.last_failure = f"got the status {status}"
        return True
