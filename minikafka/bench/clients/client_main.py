"""Runs one client. As a program, it exchanges lines of JSON with the run.

The first line of stdin is the `ClientTask`. Each further line has `zero_s` and `end_s`; the clock
of the event loop is the same in all processes of a machine. The end of stdin ends the process.
Each line of stdout is a list of events.
"""

import asyncio
import logging
import os
import sys
import threading
import time
from typing import Any

from msgspec import json

from minikafka.bench.clients.client_configs import build_client_config
from minikafka.bench.clients.consuming import ConsumingMember
from minikafka.bench.clients.events import ClientControl, ClientEvent, ClientFailure, ClientTask
from minikafka.bench.clients.producing import ScheduledProducer
lazy from minikafka.cluster.client.client_security import ClientSecurity


async def run_client(task: ClientTask, control: ClientControl) -> None:
    """Run a producer or consumer. Errors of its library are reported, not raised."""
    for name in ("aiokafka", "kafka", "asyncio"):  # they log a line for each retry
        logging.getLogger(name).setLevel(logging.CRITICAL + 1)
    plan = task.producer or task.consumer
    assert plan is not None
    try:
        access = _connection_settings(task, plan.client)
        config = access | build_client_config(plan, task.name)
        if task.consumer is None:
            await ScheduledProducer(task, config, control).run()
        else:
            writer_config = access | build_client_config(plan, task.name, for_output_producer=True)
            await ConsumingMember(task.consumer, config, writer_config, control, task.first_batch_records).run()
    except Exception as error:  # noqa: BLE001 - each library has errors of its own
        control.report([ClientFailure(f"{plan.client}: {error or type(error)}", is_fatal=True)])


def _connection_settings(task: ClientTask, client: str) -> dict[str, Any]:
    if task.login is None:
        name = "bootstrap.servers" if client == "confluent-kafka" else "bootstrap_servers"
        return {name: task.servers}
    return ClientSecurity(task.login).client_settings(client, task.servers)


def _write_events(events: list[ClientEvent]) -> None:
    sys.stdout.buffer.write(json.encode(events) + b"\n")
    sys.stdout.buffer.flush()


def _read_load_times_from_stdin(control: ClientControl) -> None:
    for line in sys.stdin.buffer:
        control.zero_s, control.end_s = json.decode(line)
    os._exit(1)


async def _main() -> None:
    task = json.decode(sys.stdin.buffer.readline(), type=ClientTask)
    control = ClientControl(_write_events, time.process_time)
    threading.Thread(target=_read_load_times_from_stdin, args=(control,), daemon=True).start()
    await run_client(task, control)
    os._exit(0)  # the threads and tasks of a library may wait for brokers that are down


if __name__ == "__main__":
    asyncio.run(_main())
