"""The hooks of tests/conftest.py, which every test relies on."""

import pytest


def test_a_test_that_hangs_fails(project: pytest.Pytester) -> None:
    """It fails on an event loop or without one, in another process, and the run goes on."""
    project.makepyfile(
        "import asyncio, threading, pytest\n"
        "@pytest.mark.timeout(0.1, func_only=True)\n"
        "def test_thread(): threading.Event().wait()\n"
        "@pytest.mark.timeout(1, func_only=True)\n"
        "async def test_loop(): await asyncio.Event().wait()\n"
        "def test_after_them(): pass\n"
    )
    result = project.runpytest_subprocess(".", "-n", "1", "--order-seed=off")
    assert (result.parseoutcomes()["failed"], result.parseoutcomes()["passed"]) == (2, 1)
    result.stdout.fnmatch_lines(["timeout: 600.0s", "*Timeout*", "*Timeout*"])


def test_async_tests_run_on_asyncio_without_a_marker(project: pytest.Pytester) -> None:
    project.makepyfile(
        "import asyncio\nasync def test_good():\n"
        "    assert type(asyncio.get_running_loop()).__module__.startswith('asyncio.')\n"
        "async def test_bad():\n    assert 1 == 2\n"
    )
    project.runpytest_inprocess(".").assert_outcomes(passed=1, failed=1)


def test_a_task_left_behind_is_an_error_of_its_test(project: pytest.Pytester) -> None:
    """The tasks of a fixture are not leftovers if the fixture ends them."""
    project.makepyfile(
        "import asyncio\nasync def test_fixture(async_kafka): pass\n"
        "async def test_task():\n    task = asyncio.create_task(asyncio.sleep(900))\n"
    )
    result = project.runpytest_inprocess(".")
    result.assert_outcomes(passed=2, errors=1)
    result.stdout.fnmatch_lines(["*teardown of test_task*", "*tasks left behind*sleep*"])


@pytest.mark.parametrize("then", ["pass", "gc.unfreeze()"], ids=["frozen", "after a simulation"])
def test_a_socket_left_in_garbage_is_an_error_of_its_module(project, then):
    project.makepyfile(
        test_a=f"import gc, socket\ndef test_leak():\n    {then}\n    cycle = [socket.socket()]\n    cycle.append(cycle)",
        test_b="def test_innocent(): pass",
    )
    result = project.runpytest_subprocess(".", "--order-seed=off")
    result.assert_outcomes(passed=2, errors=1)
    result.stdout.fnmatch_lines(["*teardown of test_leak*", "*unclosed <socket*"])


def test_order_seed_option_shuffles_tests_reproducibly(project: pytest.Pytester) -> None:
    """The same seed gives the same order, another seed another."""
    project.makepyfile("".join(f"def test_{i}(): pass\n" for i in range(9)))

    def order(seed: str) -> list[str]:
        lines = project.runpytest_inprocess(".", "-v", f"--order-seed={seed}").outlines
        return [line.split()[0] for line in lines if "PASSED" in line]

    assert order("1") == order("1") != order("2")
    assert order("off") == sorted(order("1"))


def test_xdist_workers_collect_tests_in_the_same_order(project):
    """Each worker imports the files in its own order, and xdist refuses lists that differ."""
    project.makepyfile(**{f"test_{number}": "def test_a(): pass" for number in range(8)})
    project.runpytest_subprocess(".", "-n", "2").assert_outcomes(passed=8)
