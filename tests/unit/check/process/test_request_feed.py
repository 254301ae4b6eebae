"""Only the requests that the program has accepted are judged."""

import asyncio

import pytest
from aiohttp import web

from minikafka.check.check_options import CheckOptions
from minikafka.check.input.input_records import build_input_records
from minikafka.check.observation.step_recorder import StepRecorder
from minikafka.check.process.request_feed import RequestFeed
from minikafka.check.process.run_context import open_run_context
from minikafka.harness.input_sources import InputSource


@pytest.mark.realtime
async def test_http_request_counts_as_input_only_if_it_gets_a_2xx_response() -> None:
    """The feed waits for a program that does not listen yet, and repeats no other request."""
    options = CheckOptions(request="put http://127.0.0.1:{free_port}/orders", header=("Id={id}",))
    records = build_input_records(options, [InputSource(None, '{"n": {n}}')], {"request": 1}).records[:4]
    seen: list[tuple[str, str, int]] = []

    async def handle(request: web.Request) -> web.Response:
        number = (await request.json())["n"]
        seen.append((request.headers["Id"], request.content_type, number))
        return web.Response(status=[202, 503, 302, 200][number - 1], headers={"Location": "/"})

    application, recorder = web.Application(), StepRecorder(lambda: 0.0, ())
    application.router.add_put("/orders", handle)
    runner = web.AppRunner(application)
    await runner.setup()
    async with open_run_context(options, "1") as context:
        feed = RequestFeed(context, recorder, records)
        await feed.write_next_records(4)
        while not feed.last_failure:  # noqa: ASYNC110
            await asyncio.sleep(0)
        await web.TCPSite(runner, "127.0.0.1", int(context.placeholder_values(0)["free_port"])).start()
        while feed.has_records_in_flight:  # noqa: ASYNC110
            await asyncio.sleep(0)
        await feed.close()
    await runner.cleanup()
    assert seen == [(f"record-{n}", "application/json", n) for n in (1, 2, 3, 4)]
    assert list(recorder.inputs) == ["record-1", "record-4"]
