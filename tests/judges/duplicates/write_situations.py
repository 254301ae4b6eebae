"""Situations in which a record may be stored twice. The schedule plays the application, so it is what resends."""

import asyncio

SHORT_TIMEOUT_MS = 1_000


def _draw_settings(stage):
    if stage.can.has_idempotence and stage.draws.random() < 0.3:
        return {"idempotent": 1}
    return {"acks": stage.draws.choice((1, -1))}


def _draw_key(stage):
    return f"key{stage.draws.randrange(6)}"


async def _write_some(stage, producer, trouble=None, least=1):
    sends = [stage.send(producer, _draw_key(stage), trouble=trouble) for _ in range(stage.draws.randint(least, 4))]
    await stage.finish(*sends)
    return sends


async def _begin(stage, **settings):
    """Create the topic, and return a producer that has written a few records."""
    await stage.create_topic(stage.draws.randint(1, 3))
    producer = await stage.start_producer(**settings)
    await _write_some(stage, producer)
    return producer


async def _end(stage, producer, sends):
    """Resend what has failed, and sometimes repeat a record on purpose, also with a producer of the opposite kind."""
    for send in sends:
        if send.error is not None:
            await stage.finish(stage.send(producer, send.key, send.value))
    if stage.draws.random() < 0.3:
        idempotent = int(stage.can.has_idempotence and not producer.settings["idempotent"])
        producer = await stage.start_producer(idempotent=idempotent)
    if stage.draws.random() < 0.5:
        await stage.finish(stage.send(producer, sends[0].key, sends[0].value))
    await _write_some(stage, producer)


async def _without_success(stage, **action):
    producer = await _begin(stage, **_draw_settings(stage))
    fault = stage.add_fault(after=True, times=stage.draws.choice((1, 1, 2)), **action)
    sends = await _write_some(stage, producer, "unanswered")
    fault.remove()
    await _end(stage, producer, sends)


async def lost_response(stage):
    await _without_success(stage, drop=True)


async def error_after_append(stage):
    await _without_success(stage, error=stage.draws.choice(("REQUEST_TIMED_OUT", "NOT_ENOUGH_REPLICAS_AFTER_APPEND")))


async def _send_into(stage, fault, producer, trouble):
    send = stage.send(producer, _draw_key(stage), trouble=trouble)
    await stage.until("its fault to fire", lambda: fault.fired)
    return send


async def impatient_application(stage):
    """The response is late, and the application sends the record again before it arrives."""
    producer = await _begin(stage, **_draw_settings(stage))
    action = stage.draws.choice(({"hold": True}, {"delay": 0.5}, {"delay": 1.3}))
    fault = stage.add_fault(after=stage.draws.random() < 0.7, times=1, **action)
    first = await _send_into(stage, fault, producer, "late")
    await asyncio.sleep(0.2)
    second = stage.send(producer, first.key, first.value, trouble="behind")
    if "hold" in action:
        await asyncio.sleep(0.2)
        fault.remove()
    await stage.finish(first, second)
    await _write_some(stage, producer)


async def response_still_held(stage):
    """Another instance of the application repeats a write whose response never arrives."""
    producer = await _begin(stage, **_draw_settings(stage))
    other = await stage.start_producer(**_draw_settings(stage))
    first = await _send_into(stage, stage.add_fault(hold=True, after=True, times=1), producer, "late")
    await stage.until("the held record", lambda: first.number in stage.stored_numbers())
    await stage.finish(stage.send(other, first.key, first.value))


async def request_timeout(stage):
    """The library gives up on a held response, and retries."""
    producer = await _begin(stage, timeout_ms=SHORT_TIMEOUT_MS, **_draw_settings(stage))
    fault = stage.add_fault(hold=True, after=True, times=1)
    send = await _send_into(stage, fault, producer, "timed out")
    await asyncio.sleep(2.5 * SHORT_TIMEOUT_MS / 1000)
    fault.remove()
    await stage.finish(send)
    await _end(stage, producer, [send])


async def killed_producer(stage):
    """The application dies before the acknowledgement, and its successor sends the record again."""
    settings = _draw_settings(stage)
    producer = await _begin(stage, **settings)
    fault = stage.add_fault(hold=True, after=True, times=1)
    send = await _send_into(stage, fault, producer, "unanswered")
    await stage.until("the held record", lambda: send.number in stage.stored_numbers())
    await producer.kill()
    await asyncio.sleep(0.5)
    fault.remove()
    successor = await stage.start_producer(**settings)
    await stage.finish(stage.send(successor, send.key, send.value))


async def slow_write_without_copy(stage):
    producer = await _begin(stage, **_draw_settings(stage))
    fault = stage.add_fault(delay=stage.draws.choice((0.3, 1.2)), after=stage.draws.random() < 0.5, times=1)
    await stage.finish(await _send_into(stage, fault, producer, "late"))
    await _write_some(stage, producer)


async def equal_on_purpose(stage):
    """Two producers write a few values again and again; those without a key go to any partition."""
    await stage.create_topic(stage.draws.randint(1, 3))
    has_keys = stage.draws.random() < 0.5
    partitioner = "hash" if has_keys else "manual"
    settings = [_draw_settings(stage), stage.draws.choice((_draw_settings(stage), {"acks": 0}))]
    producers = [await stage.start_producer(partitioner=partitioner, **each) for each in settings]
    values = [stage.new_value() for _ in range(3)]
    for _ in range(stage.draws.randint(4, 10)):
        key, partition = (f"key{stage.draws.randrange(2)}", -1) if has_keys else (None, _draw_partition(stage))
        producer, value = stage.draws.choice(producers), stage.draws.choice(values)
        await stage.finish(
            *[stage.send(producer, key, value, partition=partition) for _ in range(stage.draws.randint(1, 2))]
        )


def _draw_partition(stage):
    return stage.draws.randrange(stage.topic.partitions)


async def repeated_transaction(stage):
    """An aborted transaction is repeated, which leaves only one readable copy."""
    await stage.create_topic(1)
    values = [stage.new_value() for _ in range(stage.draws.randint(1, 3))]
    await stage.write_transaction(values, commits=False)
    await stage.write_transaction(values, commits=True)
    await stage.until("the committed records", lambda: stage.cluster.records(stage.topic.name))


async def _begin_on_one_leader(stage, **settings):
    await stage.create_topic(1)
    stage.topic.may_refuse = True
    producer = await stage.start_producer(**settings)
    await _write_some(stage, producer)
    return producer, stage.cluster.leader(stage.topic.name, 0)


async def _bring_back(stage, broker):
    await stage.cluster.restart(broker)
    await stage.cluster.wait_in_sync()


async def leader_crash(stage):
    """The leader dies after the followers have the record, and before it responds."""
    producer, leader = await _begin_on_one_leader(stage, **_draw_settings(stage) | {"acks": -1}, retries=50)
    fault = stage.add_fault(hold=True, after=True, times=1)
    send = await _send_into(stage, fault, producer, "unanswered")
    await stage.until("the held record", lambda: send.number in stage.stored_numbers())
    await stage.cluster.crash(leader)
    fault.remove()
    await stage.finish(send)
    await _bring_back(stage, leader)
    await _end(stage, producer, [send])


async def leader_ends_under_load(stage):
    """The leader crashes or stops at some moment, while two producers keep writing over slow links."""
    settings = _draw_settings(stage) | {"acks": -1, "retries": 50}
    producer, leader = await _begin_on_one_leader(stage, **settings)
    producers = [producer, await stage.start_producer(**settings)]
    stage.cluster.network.set_link(leader, _followers(stage, leader), latency=0.03)
    sends = []

    async def write():
        for number in range(30):
            sends.append(stage.send(producers[number % 2], _draw_key(stage), trouble="unsure"))
            await asyncio.sleep(0.02)

    async def end_leader():
        await asyncio.sleep(stage.draws.uniform(0.1, 0.4))
        await stage.draws.choice((stage.cluster.crash, stage.cluster.crash, stage.cluster.stop))(leader)

    await asyncio.gather(write(), end_leader())
    stage.cluster.network.heal()
    await stage.until("the results of its writes", lambda: all(send.is_done for send in sends))
    await _bring_back(stage, leader)


def _followers(stage, leader):
    return sorted(stage.cluster.isr(stage.topic.name, 0) - {leader})


async def _while_cut(stage, producer, trouble, *sides, oneway=False):
    stage.cluster.network.partition(*sides, oneway=oneway)
    send = stage.send(producer, _draw_key(stage), trouble=trouble)
    await asyncio.sleep(2.5 * SHORT_TIMEOUT_MS / 1000)
    stage.cluster.network.heal()
    await stage.finish(send)
    await stage.cluster.wait_in_sync()
    await _end(stage, producer, [send])


async def followers_cut_off(stage):
    """The leader stores the record, but cannot replicate it before the request times out."""
    settings = _draw_settings(stage) | {"acks": -1, "timeout_ms": SHORT_TIMEOUT_MS}
    producer, leader = await _begin_on_one_leader(stage, **settings)
    await _while_cut(stage, producer, "timed out", leader, _followers(stage, leader))


async def responses_cut_off(stage):
    """The link from the leader to the producer is cut, so the leader responds in vain."""
    name = f"{stage.topic.name}-writer0"  # a link ends at a client id, or at a simulated host
    producer, leader = await _begin_on_one_leader(
        stage, client_id=name, timeout_ms=SHORT_TIMEOUT_MS, **_draw_settings(stage)
    )
    await _while_cut(stage, producer, "unsure", leader, name, oneway=True)
