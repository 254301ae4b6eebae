"""Services run under debugpy, which attaches itself to the Python programs that a test starts."""

import sys

import pytest

from tests.realtime.cluster.services.programs import processes_with
from tests.support.debug_session import debugging

pytestmark = [pytest.mark.long, pytest.mark.skipif(sys.platform != "linux", reason="only Linux has the limit")]

SERVICE = """\
import resource, time

RLIMIT_LOCKS = 10

def bill():
    print("ready", flush=True)

bill()
time.sleep(600)
"""
BREAKPOINT = 6
TEST = """\
import sys, minikafka

def run(command, restarts=0):
    with kafka.service([*command, sys.argv[1]]) as billing:
        for starts in range(1, restarts + 2):
            if starts > 1:
                billing.restart()
            kafka.wait_until(lambda: billing.output.count("ready") == starts, timeout=300)

with minikafka.Cluster(1) as kafka:
    run([sys.executable, "billing.py"], restarts=1)
    run([sys.executable, "-m", "billing"])
    run(["sh", "-c", '(env -i setsid "$0" billing.py "$1" &); sleep 600', sys.executable])
"""


def test_service_stops_at_a_breakpoint_at_each_start_and_ends_with_its_block(tmp_path):
    """The watchdog gets no session, and neither does a shell's Python, which debugpy cannot follow."""
    service = tmp_path / "billing.py"
    service.write_text(SERVICE)
    (tmp_path / "try_billing.py").write_text(TEST)
    with debugging("try_billing.py", str(tmp_path), folder=tmp_path, follows_children=True) as session:
        for _ in ("script", "restarted script", "module"):
            with session.next_child({service: [BREAKPOINT]}) as child:
                assert child.wait_for_breakpoint() == "bill"
                assert child.evaluate("resource.getrlimit(RLIMIT_LOCKS)[0] > 0") == "True"
                child.resume_until_exit()
        session.output()
    assert processes_with(tmp_path) == []
