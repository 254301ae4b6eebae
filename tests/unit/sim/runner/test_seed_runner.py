"""Seeds run in processes of their own, the same everywhere, and leave nothing behind."""

import os
import signal
import subprocess
import sys
from contextlib import suppress
from pathlib import Path

import psutil
import pytest

from minikafka.sim.runner import template
from minikafka.sim.runner.job import Job, JobRefused
from minikafka.sim.runner.seed_runner import WorkerFailed, run_seeds

pytestmark = pytest.mark.realtime

TARGETS = "tests.support.trial_targets"
ROOT = Path(__file__).resolve().parents[3]

SCRIPT = f"""
import sys
sys.path.insert(0, {str(ROOT)!r})
from minikafka.sim.runner.job import Job
from minikafka.sim.runner.seed_runner import run_seeds
for report in run_seeds(Job("{TARGETS}:waits", {{"fifo": sys.argv[1]}}), range(1, 9), jobs=1):
    pass
"""


@pytest.fixture
def fifo(tmp_path: Path) -> str:
    """A named pipe: its reader sees the end of it when its last writer has died."""
    path = str(tmp_path / "fifo")
    os.mkfifo(path)
    return path


def test_runner_returns_one_report_per_seed() -> None:
    """Each seed is run once, however many run at a time."""
    job = Job(f"{TARGETS}:steady", {"bad": [3]})
    found = list(run_seeds(job, [5, 3, 9, 1], jobs=3))
    assert sorted(report.seed for report in found) == [1, 3, 5, 9]
    assert [report.seed for report in found if not report.ok] == [3]


def test_seed_has_the_same_trace_hash_in_every_process(monkeypatch: pytest.MonkeyPatch) -> None:
    """Sets of strings have one order in all workers, whatever the hash seed here."""
    job = Job(f"{TARGETS}:counting")
    hashes = set()
    for salt in ("1", "2", "random"):
        monkeypatch.setenv("PYTHONHASHSEED", salt)
        hashes |= {report.hash for report in run_seeds(job, [1, 2])}
    assert len(hashes) == 1


def may_fix_addresses() -> bool:
    """Tell whether the system lets a process ask for the same addresses each time."""
    code = (
        "import ctypes; f = ctypes.CDLL(None).personality; now = f(0xFFFFFFFF); "
        "print(now != -1 and f(now | 0x0040000) != -1)"
    )
    ran = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=False)
    return ran.stdout == "True\n"


@pytest.mark.skipif(not may_fix_addresses(), reason="addresses cannot be fixed here")
def test_object_sets_iterate_in_the_same_order_in_every_worker() -> None:
    """The first run compiles the imports, which changes addresses, so it is not compared."""
    job = Job(f"{TARGETS}:by_address")
    list(run_seeds(job, [0]))
    hashes = [report.hash for _ in range(3) for report in run_seeds(job, range(3))]
    assert len(hashes) == 9
    assert len(set(hashes)) == 1


def test_empty_seed_list_gives_no_reports() -> None:
    assert list(run_seeds(Job(f"{TARGETS}:steady"), [])) == []


def test_negative_and_very_large_seeds_are_accepted() -> None:
    seeds = [-1, 0, 1 << 80]
    found = run_seeds(Job(f"{TARGETS}:steady"), seeds)
    assert sorted(report.seed for report in found) == seeds


def processes_of(session: int) -> list[int]:
    """Return the processes of a session, dead ones that nobody waited for included."""
    found = []
    for process_id in psutil.pids():
        with suppress(OSError):  # it has just ended
            found += [process_id] if os.getsid(process_id) == session else []
    return found


@pytest.mark.long
@pytest.mark.parametrize("signal_", [signal.SIGINT, signal.SIGKILL])
def test_killing_the_parent_process_ends_the_processes_that_run_its_seeds(fifo: str, signal_: signal.Signals) -> None:
    with (
        subprocess.Popen([sys.executable, "-c", SCRIPT, fifo], stderr=subprocess.DEVNULL) as process,
        open(fifo, encoding="ascii") as pipe,
    ):
        assert int(pipe.readline()) != process.pid
        process.send_signal(signal_)
        pipe.read()  # to its end: no run lives


def test_invalid_job_options_are_rejected() -> None:
    job = Job(f"{TARGETS}:steady", {"taste": "sour"}, check=f"{TARGETS}:check_taste")
    with pytest.raises(JobRefused, match=r"^no taste 'sour'$"):
        next(run_seeds(job, [1]))


def test_target_that_cannot_be_imported_is_a_failure_with_its_traceback(tmp_path: Path) -> None:
    """The message is one line; a note shows the line of the test module that raised."""
    file = tmp_path / "broken.py"
    file.write_text("x = 1\nx.gone()  # the culprit\n")
    with pytest.raises(WorkerFailed, match=r"^cannot load broken:f: AttributeError") as caught:
        next(run_seeds(Job("broken:f", file=str(file)), [1]))
    assert "the culprit" in caught.value.__notes__[0]


def test_dead_worker_raises_worker_failed_with_its_exit_code(tmp_path: Path) -> None:
    file = tmp_path / "deadly.py"
    file.write_text("import os\nos._exit(3)\n")
    with pytest.raises(WorkerFailed, match="exit code 3"):
        next(run_seeds(Job("deadly:f", file=str(file)), [1]))


def test_worker_that_cannot_start_leaves_no_descriptor_open(monkeypatch: pytest.MonkeyPatch) -> None:
    def refuse():
        raise BlockingIOError("too many processes")

    monkeypatch.setattr(template, "get_or_start_fork_server", refuse)
    before = psutil.Process().num_fds()
    with pytest.raises(BlockingIOError) as raised:
        list(run_seeds(Job(f"{TARGETS}:steady"), [0]))
    # The traceback keeps the objects alive, so the garbage collector cannot have closed them.
    assert raised.traceback
    assert psutil.Process().num_fds() <= before
