"""Situations in which the records of a key may lose their order."""

import asyncio

from minikafka.cluster.internals import admin_of
from tests.judges.duplicates.libraries import LIBRARIES

_RETRIABLE_ERRORS = ("NOT_ENOUGH_REPLICAS", "NOT_LEADER_OR_FOLLOWER", "REQUEST_TIMED_OUT", "KAFKA_STORAGE_ERROR")


async def _refuse_one_batch(stage, library, **settings):
    """Refuse a batch late, while its producer and a namesake go on writing to the partition."""
    await stage.create_topic(1)
    stage.topic.may_refuse = True
    producer = await stage.start_producer(library, **settings)
    namesake = await stage.start_producer(library, **settings) if stage.draws.random() < 0.5 else None
    if stage.draws.random() < 0.7:
        await stage.finish(stage.send(producer, "key"))
    stage.add_fault(delay=0.4, times=1)
    drops = library != "pipelining" and stage.draws.random() < 0.2  # that producer never reconnects
    fault = stage.add_fault(times=1, **({"drop": True} if drops else {"error": stage.draws.choice(_RETRIABLE_ERRORS)}))
    sends = [stage.send(producer, "key", trouble="refused")]
    await stage.until("its fault to fire", lambda: fault.fired)
    for _ in range(stage.draws.randint(1, 4)):
        sends.append(stage.send(producer, "key", trouble="behind"))
        await asyncio.sleep(0.03)
    for _ in range(10 if namesake else 0):
        sends.append(stage.send(namesake, "other"))
        await asyncio.sleep(0.06)
    await stage.until("the results of its writes", lambda: all(send.is_done for send in sends))
    await asyncio.sleep(0.3)


async def refusal_with_several_in_flight(stage):
    library = "pipelining" if stage.plan.is_simulated else stage.library
    choices = [{}, {}, {"acks": 1}, {"retries": 0}, *[{"idempotent": 1}] * 2 * stage.can.has_idempotence]
    await _refuse_one_batch(stage, library, **stage.draws.choice(choices))


async def refusal_with_one_in_flight(stage):
    is_pipelining = stage.plan.is_simulated and stage.plan.brokers == 1 and stage.draws.random() < 0.3
    idempotent = int(stage.can.has_idempotence and stage.draws.random() < 0.3)
    await _refuse_one_batch(stage, "pipelining" if is_pipelining else None, in_flight=1, idempotent=idempotent)


def _draw_keys(stage):
    return [f"customer{number}" for number in stage.draws.sample(range(1_000), stage.draws.randint(8, 20))]


async def _write_keys(stage, producer, keys):
    await stage.finish(*[stage.send(producer, key) for key in keys])


async def _grow(stage, *, repeats_keys):
    await stage.create_topic(stage.draws.randint(1, 4))
    producer, keys = await stage.start_producer(), _draw_keys(stage)
    await _write_keys(stage, producer, keys)
    stage.topic.grown_from = stage.topic.partitions
    stage.topic.partitions += stage.draws.randint(1, 3)
    await admin_of(stage.cluster).add_partitions(stage.topic.name, stage.topic.partitions)
    if stage.draws.random() < 0.5:
        producer = await stage.start_producer()
    else:
        await asyncio.sleep(1.5)  # the producer refreshes its metadata
    await _write_keys(stage, producer, keys if repeats_keys else [f"new-{key}" for key in keys])


async def added_partitions(stage):
    await _grow(stage, repeats_keys=True)


async def added_partitions_with_new_keys(stage):
    await _grow(stage, repeats_keys=False)


async def _write_with_two(stage, library, **settings):
    await stage.create_topic(stage.draws.randint(2, 6))
    producers, keys = [await stage.start_producer(), await stage.start_producer(library, **settings)], _draw_keys(stage)
    stage.draws.shuffle(producers)
    await _write_keys(stage, producers[0], keys)
    await _write_keys(stage, producers[1], keys[: stage.draws.choice((4, len(keys)))])


async def different_hashes(stage):
    if stage.plan.is_simulated:
        await _write_with_two(stage, None, partitioner=stage.draws.choice(("crc32", "fnv1a")))
    else:
        await _write_with_two(stage, _draw_library(stage, lambda can: can.hash != stage.can.hash))


async def equal_hashes(stage):
    is_simulated = stage.plan.is_simulated
    await _write_with_two(stage, None if is_simulated else _draw_library(stage, lambda can: can.hash == stage.can.hash))


def _draw_library(stage, fits):
    return stage.draws.choice([name for name in stage.plan.libraries if fits(LIBRARIES[name])] or [stage.library])


async def round_robin(stage):
    await stage.create_topic(stage.draws.randint(2, 5))
    producer, keys = await stage.start_producer(partitioner="manual"), _draw_keys(stage)
    chosen = stage.draws.choices(keys, k=3 * len(keys))
    turns = enumerate(chosen)
    await stage.finish(*[stage.send(producer, key, partition=turn % stage.topic.partitions) for turn, key in turns])
