"""Dates have their real types in a run, and only the reading of the clock is virtual."""

import asyncio
import pickle
import queue
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, date, datetime

import msgspec
import pytest
import time_machine
import yaml

from minikafka.cluster.runtime.seed_and_clock import wall_ms
from minikafka.sim.engine.virtual_run import simulate

NOON = datetime(2025, 1, 1, 12, tzinfo=UTC)


def at_noon(function):
    async def main():
        await asyncio.sleep(12 * 3600)
        return function()

    outcome = simulate(main, seed=1)
    assert outcome.error is None
    return outcome.value


@pytest.mark.parametrize("encode", [type, pickle.dumps, msgspec.json.encode, yaml.safe_dump])
def test_libraries_treat_dates_of_a_run_like_any_others(encode):
    assert at_noon(lambda: encode(datetime.now(UTC).replace(microsecond=0))) == encode(NOON)
    assert at_noon(lambda: encode(date(2020, 1, 1))) == encode(date(2020, 1, 1))


@pytest.mark.long
@pytest.mark.filterwarnings("ignore:.*utcnow:DeprecationWarning")
def test_functions_that_were_bound_before_the_run_read_the_virtual_clock():
    assert at_noon(datetime.utcnow).replace(microsecond=0, tzinfo=UTC) == NOON
    assert int(at_noon(datetime.now).timestamp()) == int(at_noon(time.time)) == NOON.timestamp()
    assert at_noon(date.today) == NOON.astimezone().date()


def test_time_as_text_comes_from_the_virtual_clock():
    texts = at_noon(lambda: [time.ctime(), time.asctime(), time.strftime("%Y")])
    assert texts == [time.ctime(NOON.timestamp()), time.ctime(NOON.timestamp()), "2025"]


def test_other_threads_and_later_code_keep_the_real_time():
    with ThreadPoolExecutor(1) as pool:
        before = pool.submit(datetime.now, UTC).result()
        meanwhile = at_noon(lambda: pool.submit(datetime.now, UTC).result())
    assert before <= meanwhile <= datetime.now(UTC)
    assert not time_machine.escape_hatch.is_travelling()


def test_other_threads_keep_the_time_to_which_the_test_has_travelled():
    with time_machine.travel(datetime(1999, 6, 1, tzinfo=UTC)), ThreadPoolExecutor(1) as pool:
        before = pool.submit(datetime.now, UTC).result()
        meanwhile = at_noon(lambda: pool.submit(datetime.now, UTC).result())
    assert before.year == meanwhile.year == 1999


def test_travel_around_a_run_continues_after_it():
    with time_machine.travel(datetime(1999, 6, 1, tzinfo=UTC)):
        assert (at_noon(datetime.now).year, datetime.now(UTC).year) == (2025, 1999)


def test_run_inside_a_travel_has_its_own_wall_clock_and_its_own_monotonic_clock():
    with time_machine.travel(datetime(1999, 6, 1, tzinfo=UTC)):
        clocks = at_noon(lambda: [time.time(), time.time_ns() / 1e9, time.monotonic(), time.monotonic_ns() / 1e9])
    assert list(map(int, clocks)) == [NOON.timestamp(), NOON.timestamp(), 12 * 3600, 12 * 3600]


def test_real_brokers_keep_the_machines_time_beside_a_run_during_a_travel():
    before_ms = wall_ms()
    with time_machine.travel(datetime(1999, 6, 1, tzinfo=UTC)), ThreadPoolExecutor(1) as pool:
        pool.submit(int).result()  # a run cannot start the thread
        simulated_ms, real_ms = at_noon(lambda: (wall_ms(), pool.submit(wall_ms).result()))
    assert simulated_ms // 1000 == NOON.timestamp()
    assert before_ms <= real_ms <= wall_ms()


def test_blocking_queue_get_times_out_although_virtual_time_stands_still():
    def wait():
        with pytest.raises(queue.Empty):
            queue.Queue().get(timeout=0.001)

    at_noon(wait)


@pytest.mark.long
def test_clocks_work_after_a_test_has_forgotten_the_modules_of_the_first_run():
    program = """
import asyncio, sys, time
from unittest.mock import patch
from minikafka.sim import simulate

before = time.time()
with patch.dict(sys.modules):
    assert simulate(lambda: asyncio.sleep(1), seed=1).error is None
assert before <= time.time()
"""
    done = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr


@pytest.mark.long
@pytest.mark.parametrize(
    ("around", "inside", "years"),
    [
        ("freeze_time('1999-06-01')", "nullcontext()", "1999 1999"),
        ("patch('time.time', lambda: 5.0)", "nullcontext()", "2025 2025"),
        ("nullcontext()", "freeze_time('1999-06-01')", "1999 2025"),
        ("nullcontext()", "__import__('time_machine').travel(930_000_000)", "1999 2025"),
    ],
)
def test_first_run_of_a_process_works_beside_other_fake_clocks(around, inside, years):
    program = f"""
import datetime, sys, time
from contextlib import nullcontext
from unittest.mock import patch
from freezegun import freeze_time
from minikafka import sim

async def main():
    with {inside}:
        first = datetime.datetime.now(datetime.UTC).year
    print(first, datetime.datetime.now(datetime.UTC).year)

before = time.time()
with {around}:
    assert sim.simulate(main, seed=1).error is None
assert before < datetime.datetime.now().timestamp() < time.time() + 1
assert "pytest" not in sys.modules
"""
    done = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, check=False)
    assert (done.returncode, done.stdout.strip()) == (0, years), done.stderr


@pytest.mark.long
def test_pytest_that_starts_after_a_run_has_the_fixture_of_time_machine(tmp_path):
    program = """
import asyncio, time
from minikafka import sim

def test_travel(time_machine):
    time_machine.move_to(1000, tick=False)
    assert time.time() == 1000

if __name__ == "__main__":
    sim.simulate(lambda: asyncio.sleep(1), seed=1)
    import pytest
    pytest.main([__file__])
"""
    (tmp_path / "travel.py").write_text(program, "utf-8")
    done = subprocess.run([sys.executable, "travel.py"], cwd=tmp_path, capture_output=True, text=True, check=False)
    assert "1 passed" in done.stdout, done.stdout + done.stderr
