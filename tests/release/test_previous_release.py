"""Generated programs that work on the previous release work now: `make previous-release`.

A list of names cannot show that. The same target also runs the judge of programs beside a cluster.
"""

import json
import re
from pathlib import Path

import pytest

from tests.house.tree import ROOT
from tests.judges.experiments.time_truth import EXACT_S
from tests.release.breaks import assert_intended
from tests.release.releases import extract_package, released_versions
from tests.release.running import run_python

pytestmark = [pytest.mark.nightly, pytest.mark.timeout(3600)]

WAIT_SEEDS = "0:200"
EXPERIMENT_SEEDS = 20
JUDGE_EXPERIMENTS = """
import json, logging, sys
import minikafka
from tests.judges.experiments.time_truth import TimedRun, draw_file, wrong_times_and_rates
from minikafka.bench.experiment import ExperimentFailed

logging.disable()
clients = {}
for seed in range(int(sys.argv[1])):
    try:
        run = TimedRun(draw_file(seed))
    except ExperimentFailed:
        continue
    faults = wrong_times_and_rates(seed, run)
    for client in run.clients():
        clients[f"seed {seed}, {client.path}"] = {
            "faults": faults,
            "records": hash(tuple((round(at_s, 3), record) for at_s, record in client.done)),
            "pause_s": client.figures.longest_pause_s,
            "latency_s": (client.figures.latency_ms.max or 0) / 1000,
        }
print(json.dumps([minikafka.__file__, clients]))
"""


@pytest.fixture
def previous(tmp_path):
    return extract_package(released_versions()[-1], tmp_path)


def test_waits_that_were_correct_in_the_previous_release_are_still_correct(previous, tmp_path):
    judge = ["-m", "tests.judges", "waits", "--seeds", WAIT_SEEDS]
    before = run_python([*judge, "--source", str(previous), "--output", "before.jsonl"], tmp_path, previous)
    assert " 0 failed" in before.stdout, before.stdout + before.stderr
    now = run_python([*judge, "--output", "now.jsonl"], tmp_path)
    print(before.stdout, now.stdout)
    assert now.returncode == 0, now.stderr
    # The judge has a list of exceptions, which are faults that the brokers cannot know. One that has grown is a break.
    comparison = [*judge, "--read", "now.jsonl", "--compare", "before.jsonl"]
    changes, _, worse = run_python(comparison, tmp_path).stdout.partition("Now with a fault:")
    exceptions = dict.fromkeys(re.findall(r"the exception '([^']+)'", worse), "excuses a wait that was right before")
    # So is a new timeout, even if the judge permits it.
    timeouts = re.findall(r"returned \(right\) -> timed out \(right, because of '([^']+)'", changes)
    exceptions |= dict.fromkeys(timeouts, "make a wait time out that returned before")
    assert_intended("waits", exceptions)
    accepted = [f"--accept={exception}" for exception in exceptions]
    compared = run_python([*comparison, *accepted], tmp_path)
    assert compared.returncode == 0, compared.stdout + compared.stderr


def judged_clients(code, folder):
    done = run_python(["-c", JUDGE_EXPERIMENTS, str(EXPERIMENT_SEEDS)], folder, code)
    assert done.returncode == 0, done.stderr
    package, clients = json.loads(done.stdout)
    assert Path(package).is_relative_to(code)
    return clients


def test_experiments_report_the_same_pauses_and_latencies_as_the_previous_release(previous, tmp_path):
    before, now = judged_clients(previous, tmp_path), judged_clients(ROOT, tmp_path)
    right = {name: client for name, client in before.items() if not client.pop("faults")}
    assert right
    changed = {}
    for name, client in right.items():
        assert not now[name].pop("faults"), name
        # A change of the brokers can change the times of the records, and then only the judge decides.
        if now[name].pop("records") == client.pop("records") and now[name] != pytest.approx(client, abs=2 * EXACT_S):
            changed[name] = f"{client} has become {now[name]}"
    assert_intended("experiments", changed)
