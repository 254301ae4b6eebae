"""A run that other work has disturbed is never recorded or compared."""

import subprocess
import sys
from itertools import accumulate

import pytest

from tests.histories.idle_machine import BusyMachineError, Usage, read_usage, require_idle_machine, run_undisturbed

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="histories are recorded on Linux")


def usage_of_runs(*other_work_s):
    """Return a reader for runs that each have 100 s of processor time, and use half of it themselves."""
    readings = []
    for number, (before, after) in enumerate(
        zip(accumulate((0, *other_work_s)), accumulate(other_work_s), strict=False)
    ):
        readings.append(Usage(100 * number, 50 * number + before, 50 * number))
        readings.append(Usage(100 * (number + 1), 50 * (number + 1) + after, 50 * (number + 1)))
    return iter(readings).__next__


def test_disturbed_run_is_discarded_and_played_again(capsys):
    play = iter(["disturbed", "quiet"]).__next__
    assert run_undisturbed("history 7", play, usage_of_runs(6, 4)) == "quiet"
    assert "history 7: the run is discarded, because other work took 6.0% of the cores" in capsys.readouterr().out


def test_recording_fails_if_other_work_uses_the_cores_in_three_runs_in_a_row():
    with pytest.raises(BusyMachineError, match="disturbed 3 runs of history 7 in a row"):
        run_undisturbed("history 7", lambda: None, usage_of_runs(6, 40, 6))


@pytest.mark.realtime
def test_recording_does_not_start_while_other_work_uses_the_cores():
    with pytest.raises(BusyMachineError, match=r"other work took 30\.0% of the cores.*Stop that work"):
        require_idle_machine(usage_of_runs(30))


@pytest.mark.long
def test_process_of_a_run_counts_as_own_work_once_it_has_ended():
    before = read_usage()
    subprocess.run([sys.executable, "-c", "import time\nwhile time.process_time() < 0.5: pass"], check=True)
    after = read_usage()
    assert after.own - before.own >= 0.4
    assert after.total - before.total >= after.busy - before.busy > 0
