"""Finds out which topics a program reads."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from contextlib import suppress
from typing import Any

from minikafka.base.errors import KafkaError
from minikafka.check.process.live_journal import watch_requests
from minikafka.check.process.program_process import ProgramFailed, ProgramProcess
from minikafka.check.process.program_supervisor import environment, program_cluster
from minikafka.wire.shapes import optional
from minikafka.wire.versions import ApiKey

__all__ = ["input_topics"]

READY_S = 30.0
"""The longest time that the program may take to begin to read."""
MORE_S = 0.5
"""The time that further consumers of the program get."""
LOOK_S = 0.02


async def input_topics(command: Sequence[str], partitions: int) -> dict[str, int]:
    """Return the topics whose offsets the program's group asks for, as {name: partitions}.

    Raises:
        ProgramFailed: the program cannot be started, ends, or reads no topic as a group.
    """
    named: dict[str, None] = {}
    read: dict[str, None] = {}

    def on_request(_: int, api: int, request: Any, response: Any, faults: object) -> None:
        if api == ApiKey.METADATA:
            named.update((topic.name, None) for topic in request.topics or () if topic.name)
        elif api == ApiKey.OFFSET_FETCH and response is not None:
            for group in getattr(response, "groups", None) or [response]:
                for topic in group.topics:
                    # Newer versions have only the ids of topics.
                    names = cluster._view.image().topic_names
                    name = optional(topic, "name", None) or names.get(topic.topic_id)
                    if name is not None:
                        read[name] = None

    async with program_cluster() as cluster:
        watch_requests(cluster, on_request)
        process = await ProgramProcess.start(command, environment(cluster), lambda _: None)
        created = 0
        end_s = asyncio.get_running_loop().time() + READY_S
        try:
            while not read:
                await process.fail_if_ended()
                if asyncio.get_running_loop().time() > end_s:
                    message = "the program reads no topic as a group: add --topic"
                    raise ProgramFailed(message, list(process.errors))
                for name in list(named)[created:]:
                    created += 1
                    with suppress(KafkaError):  # the program has created it
                        await cluster.create_topic(name, partitions=partitions)
                await asyncio.sleep(LOOK_S)
            await asyncio.sleep(MORE_S)
        finally:
            process.kill()
            await process.wait()
    return dict.fromkeys(read, partitions)
