"""A simulated check names what has kept an application from its work, and the way out."""

import socket

import pytest

from tests.support.library_services import check_service

pytestmark = pytest.mark.long

WAY_OUT = "minikafka check -- COMMAND"

DATABASE = """
    async def main():
        await asyncio.open_connection("localhost", 5432)
"""
RETRIED_DATABASE = """
    async def main():
        while True:
            try:
                await asyncio.open_connection("cache.invalid", 6379)
            except OSError:
                await asyncio.sleep(1)
"""
UNIX_SOCKET = """
    async def main():
        await asyncio.get_running_loop().create_unix_connection(asyncio.Protocol, "database.sock")
"""
THREAD_IN_MAIN = """
    import threading

    async def main():
        threading.Thread(target=int).start()
"""
SINGLE_IMPORT = """
    import multiprocessing
    multiprocessing.set_start_method("spawn")
"""
SINGLE_START = """
    import multiprocessing

    async def main():
        multiprocessing.set_start_method("spawn")
        await consume()
"""
CANCELLED_START = """
    async def main():
        probe = asyncio.create_task(asyncio.sleep(5))
        probe.cancel()
        await probe
"""
DEAD_TASK = """
    async def work():
        raise LookupError("no tariff")

    async def main():
        task = asyncio.create_task(work())
        await {then}
"""


@pytest.mark.parametrize(
    ("more", "options", "reason"),
    [
        pytest.param(DATABASE, ["--topic=orders"], "localhost:5432", id="database"),
        pytest.param(RETRIED_DATABASE, [], "cache.invalid:6379", id="retries"),
        pytest.param(UNIX_SOCKET, [], "Unix sockets", id="unix"),
        pytest.param(THREAD_IN_MAIN, ["--topic=orders"], "thread", id="thread"),
        pytest.param(SINGLE_IMPORT, ["--topic=orders"], "second import raises RuntimeError: context", id="import"),
        pytest.param(SINGLE_START, ["--topic=orders"], "ended: RuntimeError: context", id="start"),
    ],
)
@pytest.mark.sampled(5)
def test_limit_of_the_simulation_is_not_blamed_on_the_application(more, options, reason, tmp_path):
    code, text = check_service(tmp_path, "correct", *options, more=more)
    assert (code, text.count(WAY_OUT)) == (2, 1), text
    assert reason in text
    assert "correct the error" not in text


@pytest.mark.parametrize("options", [[], ["--topic=orders"]], ids=["discovered", "named"])
@pytest.mark.parametrize(
    ("more", "error"),
    [(CANCELLED_START, "CancelledError"), (DEAD_TASK.format(then="asyncio.Future()"), "LookupError: no tariff")],
    ids=["cancelled", "task"],
)
def test_start_that_died_is_named(more, error, options, tmp_path):
    code, text = check_service(tmp_path, "correct", *options, more=more)
    assert (code, error in text, "--topic" in text) == (2, True, False), text


def test_verdict_mentions_a_dead_task_beside_the_working_one(tmp_path):
    code, text = check_service(tmp_path, "correct", more=DEAD_TASK.format(then="consume()"))
    assert (code, text.count("died of LookupError: no tariff")) == (0, 1), text


def test_metric_that_main_registers_does_not_prevent_a_restart(tmp_path):
    more = """
        from prometheus_client import Counter

        async def main():
            Counter("starts", "Starts of the service").inc()
            await consume()
    """
    code, text = check_service(tmp_path, "correct", more=more)
    assert code == 0, text


def test_client_at_import_is_refused_with_the_way_to_start_it(tmp_path):
    code, text = check_service(tmp_path, "correct", more="producer = AIOKafkaProducer()")
    assert (code, "import it inside an async function" in text) == (2, True), text


def test_fault_that_raises_does_not_count_as_covered(tmp_path):
    more = """
        from minikafka.check.simulated.application_faults import ApplicationFaults

        async def fail(self):
            self.caused.append("a kill")
            raise OSError("the kill has failed")

        ApplicationFaults._kill_and_restart = fail
    """
    code, text = check_service(tmp_path, "correct", "--topic=orders", more=more)
    assert (code, "the kill has failed" in text) == (2, True), text


@pytest.mark.parametrize(("service", "loses"), [("correct", False), ("state-in-module", True)])
def test_metrics_server_at_import_does_not_change_the_verdict(service, loses, tmp_path):
    with socket.create_server(("127.0.0.1", 0)) as probe:
        port = probe.getsockname()[1]
    more = f"""
        from prometheus_client import start_http_server
        start_http_server({port}, addr="127.0.0.1")
    """
    code, text = check_service(tmp_path, service, "--topic=orders:3", library="prometheus", more=more)
    assert (code, "Lost:" in text, text.count("import started a thread")) == (int(loses), loses, 1), text
