"""Finds the tasks that the brokers hide from an application."""

import asyncio
from typing import Any

from minikafka.broker.own_tasks import _HIDDEN


def hidden_tasks(loop: asyncio.AbstractEventLoop) -> list[asyncio.Task[Any]]:
    """Return the unfinished tasks of a loop that `asyncio.all_tasks` omits."""
    return [task for task in _HIDDEN[loop].tasks if not task.done()] if loop in _HIDDEN else []
