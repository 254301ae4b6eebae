"""The exception of an application fails the run or is a part of its failure report, and is never lost."""

import asyncio
import gc

import pytest
from aiokafka import AIOKafkaProducer

from minikafka import sim
from minikafka.sim.engine.sim_errors import TaskDied

pytestmark = pytest.mark.slow

DIED = "a task on shop died of LookupError: no price"


def run(scenario):
    return sim.run(scenario, seed=1, topics={"orders": 1})


def death_in(scenario):
    result = run(scenario)
    assert isinstance(result.error, TaskDied), result.text()
    return str(result.error).splitlines()[0]


async def die():
    raise LookupError("no price")


async def die_in_kept_task():
    task = asyncio.create_task(die())
    for _ in range(200):  # the host forgets finished tasks
        await asyncio.create_task(asyncio.sleep(0))
    await asyncio.sleep(1000, task)


async def die_in_freed_task():
    await asyncio.wait([asyncio.create_task(die())])
    for _ in range(200):
        await asyncio.create_task(asyncio.sleep(0))
    gc.collect()


async def die_in_task_group():
    async with asyncio.TaskGroup() as group:
        group.create_task(die())


async def die_after_connecting():
    async with AIOKafkaProducer(enable_idempotence=True):
        await die()


@pytest.mark.wide
@pytest.mark.parametrize("program", [die, die_in_task_group, die_after_connecting])
def test_failed_start_fails_the_run(program):
    async def scenario(s):
        s.host("shop").start(program)
        await s.sleep(1)
        s.check(sim.no_acked_lost)

    assert death_in(scenario) == DIED


@pytest.mark.parametrize(
    "launch", [lambda host: host.start(die), lambda host: host.spawn(die())], ids=["start", "spawn"]
)
def test_cancelling_a_dead_program_does_not_hide_its_exception(launch):
    async def scenario(s):
        program = launch(s.host("shop"))
        await s.sleep(1)
        assert not program.cancel()

    assert death_in(scenario) == DIED


def test_cancelling_a_dead_task_of_the_scenario_does_not_hide_its_exception():
    async def scenario(s):
        task = asyncio.create_task(die())
        await s.sleep(1)
        task.cancel()

    assert death_in(scenario) == DIED.replace("shop", "driver")


def test_exception_of_a_cancelled_task_that_the_test_catches_is_no_failure():
    async def scenario(s):
        task = s.host("shop").spawn(die())
        await s.sleep(1)
        task.cancel()
        with pytest.raises(LookupError):
            await task

    assert run(scenario).error is None


def test_cancelled_task_that_died_of_an_unsupported_call_fails_the_run_at_its_end():
    """If the task were freed, the loop would get its error and end the run."""

    async def start_process():
        await asyncio.create_subprocess_exec("true")

    async def scenario(s):
        task = s.host("shop").spawn(start_process())
        await s.sleep(1)
        task.cancel()
        del task
        for _ in range(200):  # the host forgets finished tasks
            await s.host("shop").spawn(asyncio.sleep(0))
        gc.collect()

    assert death_in(scenario).startswith("a task on shop died of Unsupported")


def test_failed_start_fails_the_run_after_a_restart():
    async def scenario(s):
        shop = s.host("shop")
        shop.start(die)
        await s.sleep(1)
        shop.crash()
        shop.restart()
        await s.sleep(1)
        s.check(sim.no_acked_lost)

    assert death_in(scenario) == DIED


def test_death_of_a_task_beside_a_program_that_the_test_cancels_fails_the_run():
    async def scenario(s):
        program = s.host("shop").start(die_in_kept_task)
        await s.sleep(1)
        program.cancel()
        await asyncio.wait([program])

    assert death_in(scenario) == DIED


def test_exception_that_the_test_catches_from_the_program_fails_the_run_in_another_task():
    async def scenario(s):
        startup = s.host("shop").spawn(die())

        async def work():
            await startup

        s.host("shop").spawn(work())
        with pytest.raises(LookupError):
            await s.host("shop").start(work)

    assert death_in(scenario) == DIED


async def await_cancelled_worker():
    worker = asyncio.create_task(asyncio.sleep(10))
    worker.cancel()
    await worker


@pytest.mark.parametrize(
    "launch",
    [
        lambda host: host.spawn(die()),
        lambda host: host.start(die_in_kept_task),
        lambda host: host.start(die_in_freed_task),
    ],
    ids=["spawned", "beside a running program", "beside a finished program"],
)
def test_death_of_another_task_than_the_program_fails_the_run(launch):
    async def scenario(s):
        launch(s.host("shop"))
        await s.sleep(1)

    assert death_in(scenario) == DIED


def test_retrieved_exception_and_wanted_cancellation_are_no_problem():
    async def scenario(s):
        dying = s.host("shop").start(die)
        waiting = s.host("billing").start(lambda: asyncio.sleep(100))
        await s.sleep(1)
        waiting.cancel()
        await asyncio.gather(dying, s.sleep(1), return_exceptions=True)

    assert run(scenario).error is None


def test_escaped_cancelled_error_fails_the_run():
    async def scenario(s):
        s.host("shop").start(await_cancelled_worker)
        await s.sleep(1)

    assert death_in(scenario) == "a task on shop died of CancelledError"


def test_report_of_a_timeout_shows_the_exception_and_the_way_to_a_database():
    async def scenario(s):
        s.host("shop").start(lambda: asyncio.open_connection("localhost", 5432))
        s.host("billing").start(die)
        await s.sleep(1)
        s.host("billing").crash()
        await s.wait_until(lambda: bool(s.records("orders")), 1)

    result = run(scenario)
    assert isinstance(result.error, TimeoutError)
    for words in (
        'raise LookupError("no price")',
        "LookupError: no price",
        "localhost:5432",
        "minikafka check -- COMMAND",
    ):
        assert words in result.story()


@pytest.mark.parametrize("max_request_size", [1_000_000, 3_000_000], ids=["by the client", "by the broker"])
def test_death_of_a_refused_record_fails_the_run(max_request_size):
    async def program():
        async with AIOKafkaProducer(max_request_size=max_request_size) as producer:
            await producer.send_and_wait("orders", bytes(2_000_000))

    async def scenario(s):
        s.host("shop").start(program)
        await s.sleep(5)
        s.check(sim.no_acked_lost)

    assert "MessageSizeTooLargeError" in death_in(scenario)


@pytest.mark.parametrize("dies_at_start", [False, True])
def test_death_in_a_server_fails_the_run(dies_at_start):
    async def serve(reader, writer):
        writer.close()
        await die()

    async def program():
        await asyncio.start_server(serve, "shop", 7000)
        if dies_at_start:
            await die()

    async def scenario(s):
        s.host("shop").start(program)
        await s.sleep(1)
        _, writer = await asyncio.open_connection("shop", 7000)
        writer.close()
        await s.sleep(1)
        s.check(sim.no_acked_lost)

    assert death_in(scenario) == DIED


def test_program_that_ends_because_its_server_was_closed_has_not_died():
    async def program():
        server = await asyncio.start_server(lambda reader, writer: writer.close(), "shop", 7000)
        asyncio.get_running_loop().call_later(1, server.close)
        await server.serve_forever()

    async def scenario(s):
        task = s.host("shop").start(program)
        await s.sleep(2)
        assert task.done()

    assert run(scenario).error is None
