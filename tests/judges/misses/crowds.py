"""The hardest start for one client id: a consumer with `assign()`, a member and a reader without a group, all at once.

Each consumer starts a little late and pauses before its requests, as processes do on a busy machine, so their
requests interleave in ever new ways.
"""

import asyncio
from contextlib import contextmanager
from random import Random
from unittest.mock import patch
from weakref import WeakKeyDictionary

from aiokafka.client import AIOKafkaClient

from tests.judges.misses.consumers import AiokafkaConsumer
from tests.judges.misses.plans import GroupPlan, Plan
from tests.judges.misses.schedules import Schedule


def draw_crowd(seed):
    draws = Random(seed)

    def group(name, commit, *, assigns):
        reset = draws.choice(("earliest", "latest"))
        return GroupPlan(name, "default", reset, commit, assigns, "read_uncommitted", 1 << 20)

    brokers, partitions, commits = draws.choice((1, 3)), draws.choice((1, 2)), ("auto", "auto", "each")
    groups = (
        group("billing", draws.choice(commits), assigns=True),
        group("shipping", draws.choice(commits), assigns=False),
        group("", "never", assigns=True),
    )
    return Plan("aiokafka", brokers, partitions, False, False, groups, steps=6, starts_together=True)


class CrowdSchedule(Schedule):
    """Only stops consumers, and starts them together."""

    def _possible_steps(self, group):
        return [self.restart_together] * 3 + [self.stop] * bool(group.members)


@contextmanager
def busy_machine(seed):
    draws, longest_pauses = Random(seed), WeakKeyDictionary()
    send, start = AIOKafkaClient.send, AiokafkaConsumer.start

    async def send_late(client, *arguments, **options):
        if client not in longest_pauses:
            longest_pauses[client] = draws.choice((0, 0.005, 0.02, 0.05, 0.1))
        await asyncio.sleep(draws.random() * longest_pauses[client])
        return await send(client, *arguments, **options)

    async def start_late(consumer):
        await asyncio.sleep(draws.random() * (draws.choice((0, 0.1, 0.3, 0.6)) if consumer.settings.group else 0.5))
        await start(consumer)

    with patch.object(AIOKafkaClient, "send", send_late), patch.object(AiokafkaConsumer, "start", start_late):
        yield
