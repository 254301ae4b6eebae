"""`runs`: each row runs several times, with the timing that chance decides."""

import json
import os
import re
import signal
import subprocess
import sys
import time
from contextlib import suppress

import psutil
import pytest

from minikafka.cli import main
from minikafka.system import is_alive

pytest.importorskip("aiokafka")
pytestmark = [pytest.mark.client, pytest.mark.slow]

LOAD = '[topics.orders]\n[[producers]]\ntopic = "orders"\nrate = 4\nconfig = { acks = "all" }\n'
CUT_FOLLOWER = f"""seconds = 8
[cluster]
controllers = 1
config = {{ "replica.lag.time.max.ms" = 4000 }}
{LOAD}
[[faults]]
at = 1
do = "partition"
a = "leader of orders-0"
b = "follower of orders-0"
"""


@pytest.fixture
def run(tmp_path):
    """Return a function that runs the text of a file in virtual time, and returns its JSON."""

    def results(text, *options, code=0):
        file = tmp_path / "a.toml"
        output = tmp_path / "a.json"
        file.write_text(text, "utf-8")
        assert main(["bench", "run", str(file), "--virtual", f"--json={output}", *options]) == code
        return json.loads(output.read_text("utf-8")) if output.exists() else None

    return results


@pytest.mark.long
def test_time_to_shrink_the_isr_varies_between_runs_and_expect_applies_to_each(run, capsys):
    """The leader drops a follower after 1 to 1.5 times the limit."""
    results = run(f"{CUT_FOLLOWER}[expect]\nlongest_pause_s = 4.5\n", "--runs=5", code=1)
    pauses = [row["longest_pause_s"] for row in results["rows"]]
    assert [row["run"] for row in results["rows"]] == [1, 2, 3, 4, 5]
    assert 3.5 < min(pauses) < max(pauses) - 1 < 5.2
    assert len({row["faults"][0]["text"] for row in results["rows"]}) > 1
    assert [bool(row["unmet"]) for row in results["rows"]] == [pause > 4.5 for pause in pauses]
    summary = results["summaries"][0]["figures"]["longest pause (s)"]
    assert (summary["min"], summary["median"], summary["max"]) == tuple(sorted(pauses)[::2])
    lines = capsys.readouterr().out.splitlines()
    assert [summary["text"] in line for line in lines if "\t" in line] == [False, True]
    assert sum("Not as expected: in run" in line for line in lines) == sum(pause > 4.5 for pause in pauses)
    assert run(CUT_FOLLOWER, "--runs=1")["rows"][0]["stalls"] == results["rows"][0]["stalls"]


@pytest.mark.long
def test_json_has_the_runs_row_after_row_and_the_comparison_admits_that_they_are_too_few(run, capsys):
    results = run(f'runs = 2\nseconds = 1\n{LOAD}[sweep]\n"producers.rate" = [4, 8]\n')
    assert [(row["planned"], row["run"]) for row in results["rows"]] == [(4, 1), (4, 2), (8, 1), (8, 2)]
    assert [summary["rows"] for summary in results["summaries"]] == [[0, 1], [2, 3]]
    assert "rate=8 against 4: no difference was shown. Too few runs to tell: acknowledged" in capsys.readouterr().out


@pytest.mark.long
def test_sweep_over_seeds_with_a_fixed_time_points_to_runs(run, capsys):
    results = run(f"{CUT_FOLLOWER}[sweep]\nseed = [1, 2]\n", "--set=seconds=2")
    assert capsys.readouterr().out.count("runs = 5") == 1
    assert not results["comparisons"]


@pytest.mark.long
def test_one_run_can_be_repeated_alone(run, capsys):
    text = f"runs = 3\nseconds = 1\n{LOAD}"
    assert run(text, "--only-run=2")["rows"] == run(text)["rows"][1:2]
    assert run(text, "--only-run=4", code=2)
    assert "there is no run 4, because a row has 3 runs" in capsys.readouterr().err


@pytest.mark.long
def test_pause_that_outlasts_the_load_is_reported_as_a_lower_bound_and_fails_an_upper_limit(run, capsys, tmp_path):
    text = f'{CUT_FOLLOWER}[sweep]\n"cluster.config.replica.lag.time.max.ms" = [2000, 60000, 120000]\n'
    text += '[expect]\nlongest_pause_s = ">= 1, <= 50"\n'
    files = [f"--report={tmp_path / 'a.html'}", f"--chart={tmp_path / 'a.svg'}"]
    healed, cut, _ = run(text, *files, code=1)["rows"]
    assert (healed["lower_bounds"], healed["unmet"], healed["repaired_s"]) == (["recovered_s"], [], 8.0)
    assert {"longest_pause_s", "latency_ms.p99"} <= set(cut["lower_bounds"])
    shown = cut["figures"]["longest pause (s)"]
    assert cut["unmet"] == [f"longest_pause_s is at least {float(shown):.2f}; the file expects at most 50."]
    assert "Writes paused for at least" in cut["sentence"]
    output = capsys.readouterr().out
    assert f"\t{shown}\t" in output
    assert output.count("raise the file's seconds") == 2
    assert f">at least {shown}<" in (tmp_path / "a.html").read_text("utf-8")
    chart = (tmp_path / "a.svg").read_text("utf-8")
    assert chart.count(f"longest pause (s) at least {shown}") >= 1
    assert "end of the load; the run repairs the faults" in chart


@pytest.mark.long
def test_note_that_all_rows_share_is_printed_once(run, capsys):
    rows = run(f'{CUT_FOLLOWER}[sweep]\n"producers.rate" = [4, 8]\n', "--set=seconds=2")["rows"]
    [note, *_] = rows[0]["notes"]
    assert note in rows[1]["notes"]
    assert capsys.readouterr().out.count(note) == 1


@pytest.mark.long
def test_results_do_not_depend_on_the_number_of_jobs_or_on_fork(run, monkeypatch):
    text = f'runs = 2\nseconds = 2\n{LOAD}[sweep]\n"producers.rate" = [40, 1]\n'
    results = run(text, "--jobs=1")
    assert run(text, "--jobs=4") == results
    monkeypatch.setenv("MINIKAFKA_NO_FORK", "1")
    assert run(text) == results


@pytest.mark.long
def test_failed_run_ends_the_sweep_after_the_runs_before_it_whatever_runs_beside_it(run, capsys):
    text = f'{CUT_FOLLOWER}[[faults]]\nname = "last"\ndo = "stop"\nbroker = 1\n'
    text += '[sweep]\n"faults.last.do" = ["stop", "restart", "pause"]\n'
    results = run(text, "--jobs=3", code=1)
    assert [row["setting"] for row in results["rows"]] == [{"do": "stop"}]
    assert results["failure"].startswith("do=restart: restart at 1.0 s is impossible")
    assert results["failure"] in capsys.readouterr().err


@pytest.mark.long
@pytest.mark.skipif(sys.platform == "win32", reason="needs a pseudo-terminal")
def test_ctrl_c_keeps_the_finished_runs_and_leaves_no_process(tmp_path):
    (tmp_path / "a.toml").write_text(f"{LOAD}[sweep]\nseconds = [50000, 1, 1, 50000]\n", "utf-8")
    command = [sys.executable, "-m", "minikafka", "bench", "run", "a.toml", "--virtual", "--jobs=2", "--json=a.json"]
    terminal, stderr = os.openpty()
    environment = {**os.environ, "TERM": "xterm", "COLUMNS": "120"}
    with psutil.Popen(command, cwd=tmp_path, env=environment, stdout=subprocess.DEVNULL, stderr=stderr) as process:
        try:
            shown = b""
            while not re.search(rb"2/4.*\d:\d\d:\d\d", shown):  # the progress, and the time that is left
                shown = shown[-1000:] + os.read(terminal, 10_000)
            children = process.children(recursive=True)
            process.send_signal(signal.SIGINT)
            assert process.wait() == 130
        finally:
            with suppress(psutil.NoSuchProcess):
                process.kill()
            os.close(terminal)
            os.close(stderr)
    while any(map(is_alive, children)):
        time.sleep(0.05)
    results = json.loads((tmp_path / "a.json").read_text("utf-8"))
    assert ([row["seconds"] for row in results["rows"]], results["failure"]) == (
        [1, 1],
        "interrupted after 2 of 4 rows",
    )


def test_jobs_are_refused_for_runs_on_sockets(tmp_path, capsys):
    (tmp_path / "a.toml").write_text(f"seconds = 1\n{LOAD}", "utf-8")
    assert main(["bench", "run", str(tmp_path / "a.toml"), "--jobs=2"]) == 2
    assert "add --virtual, or leave out --jobs" in capsys.readouterr().err


@pytest.mark.wide
@pytest.mark.parametrize(
    ("start", "message"),
    [("runs = 0", "line 1: runs must be a whole number from 1 to 100"), ("runs = 100", "more than 5,000 runs")],
)
def test_impossible_number_of_runs_is_refused_before_any_run(run, capsys, start, message):
    assert run(f"{start}\nseconds = 1\n{LOAD}[sweep]\nseed = {list(range(51))}\n", code=2) is None
    assert message in capsys.readouterr().err
