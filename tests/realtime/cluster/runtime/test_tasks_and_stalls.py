"""A service's shutdown does not end the brokers, and a blocked loop never hangs in silence."""

import asyncio
import sys

import pytest

from minikafka import AsyncCluster
from tests.support.user_project import run_program, run_pytest

pytestmark = pytest.mark.client

UNIX = pytest.mark.skipif(sys.platform == "win32", reason="Windows has no SIGSTOP")
# asyncio accepts each connection in a task of its own, and leaks the socket if that is cancelled.
MAY_BE_ACCEPTING = pytest.mark.filterwarnings("ignore:unclosed <socket:ResourceWarning")


@pytest.mark.parametrize("transport", ["memory", pytest.param("tcp", marks=MAY_BE_ACCEPTING)])
async def test_service_that_cancels_and_awaits_all_other_tasks_ends_and_the_brokers_go_on(transport):
    async with AsyncCluster(topics=["orders"], transport=transport) as cluster:
        service = asyncio.create_task(asyncio.Event().wait())
        others = asyncio.all_tasks() - {asyncio.current_task()}
        for task in others:
            task.cancel()
        await asyncio.gather(*others, return_exceptions=True)
        assert service.cancelled()
        await cluster.crash(cluster.leader("orders", 0))
        await cluster.wait_for_leader("orders", timeout=120)
        await cluster.produce("orders", b"one coffee")


async def test_task_factory_of_the_application_gets_no_task_of_the_brokers():
    modules = []

    def create_task(loop, coroutine, **options):
        modules.append(coroutine.cr_frame.f_globals["__name__"])
        return asyncio.Task(coroutine, loop=loop, **options)

    loop = asyncio.get_running_loop()
    loop.set_task_factory(create_task)
    try:
        async with AsyncCluster(topics=["orders"]) as cluster:
            await cluster.produce("orders", b"one coffee")
    finally:
        loop.set_task_factory(None)
    assert [name for name in modules if name.startswith("minikafka")] == []


@pytest.mark.long
def test_async_cluster_that_is_never_closed_ends_quietly_with_its_loop():
    code = """
        import asyncio, gc, time
        from minikafka import AsyncCluster

        collect = gc.collect
        asyncio.run(AsyncCluster().start())
        while gc.collect is not collect:
            time.sleep(0.01)
        gc.collect()
    """
    assert run_program(code).stderr == ""


@pytest.mark.long
def test_stuck_brokers_are_reported_on_the_terminal_while_pytest_captures_the_output(tmp_path):
    tests = """
        import time

        def wait_for_the_database(fault):
            time.sleep(15)

        def test_crash(kafka):
            kafka.on_fault.append(wait_for_the_database)
            kafka.crash(1)
    """
    errors = run_pytest(tmp_path, {"test_shop.py": tests}).stderr
    assert errors.count("minikafka: the event loop of the brokers has not run for") == 1
    assert errors.endswith("in wait_for_the_database\n    time.sleep(15)\n")


@pytest.mark.long
@pytest.mark.parametrize(
    ("waiting", "is_reported"),
    [("time.sleep(20)", True), ("pdb.Pdb(stdin=SlowUser(), stdout=io.StringIO(), nosigint=True).set_trace()", False)],
    ids=["blocked", "debugger"],
)
@pytest.mark.parametrize("start", ["run_cluster()", "asyncio.run(run_async_cluster())"])
@pytest.mark.sampled(4)
def test_blocked_loop_is_reported_unless_a_debugger_has_stopped_it(start, waiting, is_reported):
    code = f"""
import asyncio, io, pdb, time
from minikafka import AsyncCluster, Cluster

class SlowUser:
    def readline(self):
        time.sleep(20)
        return "continue"

def block(fault=None):
    {waiting}
    return fault

def run_cluster():
    with Cluster(brokers=1) as cluster:
        cluster.on_fault.append(block)
        cluster.network.heal()

async def run_async_cluster():
    async with AsyncCluster(brokers=1):
        block()

{start}
"""
    assert ("the event loop of the brokers" in run_program(code).stderr) == is_reported


@UNIX
@pytest.mark.long
def test_suspended_process_is_not_reported():
    code = """
import os, subprocess, time
from minikafka import Cluster

with Cluster(brokers=1) as cluster:
    time.sleep(1)
    subprocess.run(f"kill -STOP {os.getpid()}; sleep 7; kill -CONT {os.getpid()}", shell=True)
    time.sleep(1.5)
"""
    assert run_program(code).stderr == ""
