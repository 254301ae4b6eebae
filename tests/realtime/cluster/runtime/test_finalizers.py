"""Finalizers run in the application's threads, and garbage collections follow the application's settings.

Each test has a process of its own, in which no other cluster runs.
"""

import re

import pytest

from tests.support.user_project import run_program, run_python

pytestmark = [pytest.mark.client, pytest.mark.slow]

PRELUDE = """
import asyncio, gc, os, sys, threading, time, weakref
from minikafka import AsyncCluster, Cluster

class Garbage:
    def __init__(self, finalize=lambda: None):
        self.finalize = finalize
        self.cycle = self

    def __del__(self):
        self.finalize()

def allocate():
    return [[] for _ in range(3 * gc.get_threshold()[0] + 5000)]

def allocate_in_brokers_thread(cluster, kept):
    cluster.on_fault[:] = [lambda fault: kept.append(allocate())]
    cluster.network.heal()
"""

FINALIZERS = """
from confluent_kafka import Producer

with Cluster(brokers=1, topics=["farewells"]) as cluster:
    producer = Producer({"bootstrap.servers": cluster.bootstrap_servers, "linger.ms": 0, "log_level": 0})
    kept = []
    for number in range(COLLECTIONS):
        ended = threading.Event()

        def finalize():
            producer.produce("farewells", b"goodbye")
            assert producer.flush(60) == 0
            cluster.leader("farewells", 0)
            ended.set()

        if number % 10 == 0:
            gc.enable()
            gc.set_threshold(100 + number % 700)
        Garbage(finalize)
        while not ended.is_set():
            allocate_in_brokers_thread(cluster, kept)
        kept.clear()
    print(len(cluster.records("farewells")))
"""


def output_of(code):
    done = run_program(PRELUDE + code)
    assert done.stderr == ""
    return done.stdout.strip()


@pytest.mark.long
@pytest.mark.parametrize("collections", [20, *[pytest.param(200, marks=pytest.mark.nightly)] * 5])
def test_finalizers_that_use_the_cluster_end_while_the_brokers_allocate(collections):
    assert output_of(f"COLLECTIONS = {collections}" + FINALIZERS) == str(collections)


def test_finalizers_stay_in_the_main_thread_while_it_competes_with_allocating_brokers():
    """Another callback and a short switch interval let the main thread run in the middle of a collection."""
    code = """
threads, kept = [], []
with Cluster(brokers=1) as cluster:
    gc.callbacks.append(lambda *_: time.sleep(0))
    gc.set_threshold(50)
    sys.setswitchinterval(0.00001)
    loop_thread = async_cluster_and_thread_of(cluster)[1]
    loop = loop_thread.call(asyncio.get_running_loop)

    def keep_allocating():
        kept[:] = [[] for _ in range(200)], kept[:1]
        loop.call_soon(keep_allocating)

    loop.call_soon_threadsafe(keep_allocating)
    for number in range(3000):
        Garbage(lambda: threads.append(threading.get_ident()))
        tuple(time.sleep(0) for _ in range(number % 3))
while len(threads) < 3000:
    gc.collect()
print(set(threads) == {threading.get_ident()})
"""
    assert output_of("from minikafka.cluster.sync import async_cluster_and_thread_of" + code) == "True"


@pytest.mark.long
def test_finalizer_with_a_blocking_client_is_named_as_blocking_an_async_cluster(tmp_path):
    code = """
from confluent_kafka import Producer

async def main():
    async with AsyncCluster(topics=["farewells"]) as cluster:
        producer = Producer({"bootstrap.servers": cluster.bootstrap_servers, "log_level": 0})

        def say_goodbye():
            producer.produce("farewells", b"goodbye")
            producer.flush(2)

        blamed = "producer.flush(2)"  # a busy machine can stall at the next line, which the summary then quotes
        while blamed not in str(cluster.summary()):  # the watch needs turns on a busy machine
            Garbage(say_goodbye)
            gc.collect()
        await asyncio.to_thread(producer.flush)
        print(cluster.summary())

asyncio.run(main())
"""
    (tmp_path / "shop.py").write_text(PRELUDE + code)
    assert re.search(
        r"was blocked for \d+ s by shop.py:\d+: producer.flush\(2\)", run_python(tmp_path / "shop.py").stdout
    )


@pytest.mark.long
def test_main_thread_collects_young_and_old_garbage_if_only_the_brokers_allocate():
    code = """
with Cluster(brokers=1) as cluster:
    threads, kept = [], []
    survivor = Garbage(lambda: threads.append(threading.current_thread().name))
    gc.collect()
    del survivor
    Garbage(lambda: threads.append(threading.current_thread().name))
    while len(threads) < 2 and len(kept) < 100:
        allocate_in_brokers_thread(cluster, kept)
    print(*threads)
"""
    assert output_of(code) == "MainThread MainThread"


def test_objects_that_the_application_has_frozen_stay_frozen():
    code = """
frozen = weakref.ref(Garbage())
gc.freeze()
with Cluster(brokers=1) as cluster:
    kept = []
    for _ in range(20):
        allocate_in_brokers_thread(cluster, kept)
gc.collect()
print(frozen() is not None)
"""
    assert output_of("gc.collect()" + code) == "True"


def test_collections_of_the_brokers_neither_leave_objects_frozen_nor_undo_a_later_freeze():
    code = """
with Cluster(brokers=1) as cluster:
    kept = []
    thawed = Garbage()
    allocate_in_brokers_thread(cluster, kept)
    print(any(each is thawed for each in gc.get_objects()))
    gc.freeze()
    allocate_in_brokers_thread(cluster, kept)
    print(any(each is thawed for each in gc.get_objects()))
"""
    assert output_of(code).split() == ["True", "False"]


@pytest.mark.long
def test_collections_in_the_applications_thread_run_no_code_of_ours():
    code = """
with Cluster(brokers=1):
    called = []
    sys.setprofile(lambda frame, event, _: called.append(frame.f_code.co_name))
    for _ in range(10):
        gc.collect(0)
    sys.setprofile(None)
print({"on_start", "_hold_objects"} & set(called))
"""
    assert output_of(code) == "set()"


@pytest.mark.long
def test_garbage_is_collected_in_an_extra_thread_if_the_main_thread_stays_blocked():
    code = """
from minikafka.cluster.runtime.collection_guard import BLOCKED_MAIN_THREAD_S
from minikafka.cluster.sync import async_cluster_and_thread_of

with Cluster(brokers=1, topics=["orders"]) as cluster:
    loop = async_cluster_and_thread_of(cluster)[1].call(asyncio.get_running_loop)
    ended = threading.Event()

    def finalize():
        cluster.leader("orders", 0)
        ended.set()

    def leave_garbage():
        garbage = allocate()
        garbage.append(garbage)
        loop.call_later(0.2, leave_garbage)

    def begin():
        Garbage(finalize)
        leave_garbage()

    began = time.monotonic()
    loop.call_soon_threadsafe(loop.call_later, 2, begin)
    print(ended.wait(200), time.monotonic() - began > BLOCKED_MAIN_THREAD_S)
"""
    assert output_of(code) == "True True"


@pytest.mark.long
@pytest.mark.parametrize("turn_off", ["gc.disable()", "gc.set_threshold(0)"])
def test_nothing_is_collected_while_the_application_has_turned_collections_off(turn_off):
    code = f"""
with Cluster(brokers=1) as cluster:
    {turn_off}
    garbage = weakref.ref(Garbage())
    kept = allocate()
    cluster.create_topic("orders", partitions=50)
    time.sleep(0.2)
print(garbage() is not None, gc.isenabled() and gc.get_threshold()[0] > 0)
"""
    assert output_of(code) == "True False"


@pytest.mark.long
def test_application_sees_its_own_settings_and_nothing_stays_changed_after_the_last_cluster():
    code = """
def state():
    return dict(vars(gc)), gc.isenabled(), [*gc.callbacks], [*sys.meta_path], len(sys._current_frames())

before = state()
gc.set_threshold(500, 7)
first, second = Cluster(brokers=1), Cluster(brokers=1)
first.start()
second.start()
print(gc.get_threshold()[:2], gc.isenabled())
set_threshold = gc.set_threshold
first.close()
gc.set_threshold(900, 8)
second.close()
print(gc.get_threshold()[:2])
set_threshold(901)
deadline = time.monotonic() + 60
while state() != before and time.monotonic() < deadline:  # a thread needs a moment to leave the interpreter
    time.sleep(0.01)
print(gc.get_threshold()[:2], state() == before)
"""
    assert output_of(code).splitlines() == ["(500, 7) True", "(900, 8)", "(901, 8) True"]


@pytest.mark.long
def test_collections_do_not_disturb_a_thread_that_builds_tuples():
    """A tuple can be resized only while nothing else refers to it, such as the result of `gc.get_objects`."""
    code = """
with Cluster(brokers=1):
    gc.set_threshold(50, 1, 1)
    sys.setswitchinterval(0.00001)
    kept = []
    for _ in range(300):
        kept.append(tuple([time.sleep(0)] for _ in range(200)))
    print(len(kept))
"""
    assert output_of(code) == "300"


@pytest.mark.skipif("sys.platform == 'win32'")
def test_garbage_collection_works_in_a_process_forked_while_a_cluster_runs():
    code = """
import warnings
warnings.simplefilter("ignore", DeprecationWarning)  # about a fork beside threads

with Cluster(brokers=1):
    if os.fork() == 0:
        garbage = weakref.ref(Garbage())
        kept = []
        while garbage() is not None and len(kept) < 200:
            kept.append(allocate())
        os._exit(garbage() is not None)
    print(os.wait()[1])
"""
    assert output_of(code) == "0"


def test_young_collections_of_the_brokers_add_none_of_an_older_generation_before_it_is_due():
    code = """
with Cluster(brokers=1) as cluster:
    gc.collect()
    gc.set_threshold(5000, 100, 10)
    generations, kept = set(), []
    gc.callbacks.append(lambda phase, info: generations.add(info["generation"]))
    for _ in range(3):
        allocate_in_brokers_thread(cluster, kept)
    print(*generations)
"""
    assert output_of(code) == "0"
