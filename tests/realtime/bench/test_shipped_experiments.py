"""Every experiment file that we ship runs without a change."""

import json

import pytest

from minikafka.bench.file.built_in_files import built_in_experiment_files
from minikafka.cli import main
from tests.house.tree import ROOT

pytest.importorskip("aiokafka")
pytest.importorskip("confluent_kafka")
pytestmark = [pytest.mark.client, pytest.mark.long]

EXAMPLES = ROOT / "examples" / "experiments"
FILES = built_in_experiment_files() | {file.stem: file for file in sorted(EXAMPLES.glob("*.toml"))}
ON_SOCKETS = {"batching", "rebalance", "rebalance-storm", "retry-order", "rolling-deployment", "total-outage"}
"""These use confluent-kafka."""
TAKE_MINUTES = {
    "commit-frequency",
    "consumer-lag",
    "leadership-churn",
    "pause-or-loss",
    "rebalance-storm",
    "rolling-deployment",
    "two-timeouts",
}


def run(tmp_path, *arguments):
    """Run `minikafka bench`, and return its rows."""
    results = tmp_path / "results.json"
    assert main(["bench", *map(str, arguments), f"--json={results}"]) == 0
    return json.loads(results.read_text("utf-8"))["rows"]


@pytest.mark.parametrize(
    "name", [pytest.param(name, marks=[pytest.mark.nightly] if name in TAKE_MINUTES else []) for name in FILES]
)
@pytest.mark.sampled(5)
def test_bundled_experiment_stores_records_and_injects_every_fault_in_each_variant(tmp_path, name):
    rows = run(tmp_path, "run", FILES[name], *([] if name in ON_SOCKETS else ["--virtual"]))
    assert len(rows) > 1
    assert [row["not_covered"] for row in rows] == [{}] * len(rows)
    assert all(row["stored"] for row in rows)


def test_replication_throttle_determines_how_long_a_reassignment_takes(tmp_path):
    """The log has 6.5 MB, and the first fetches of 1 MiB pass before the throttle takes effect."""
    rows = run(tmp_path, "run", FILES["throttled-move"], "--virtual")
    slow_s, fast_s = (row["faults"][-1]["ended_s"] - row["faults"][-1]["at_s"] for row in rows)
    assert 20 < slow_s < 40
    assert fast_s < 3


@pytest.mark.parametrize("name", sorted(built_in_experiment_files().keys() - ON_SOCKETS))
@pytest.mark.sampled(5)
def test_built_in_benchmark_runs_in_virtual_time(tmp_path, name):
    small = ["--records=500", "--crashes=1"] if name == "commit-frequency" else []
    assert len(run(tmp_path, name, "--virtual", "--rate=10", *small)) > 1


def test_rebalance_benchmark_refuses_virtual_time_and_suggests_a_fix(capsys):
    assert main(["bench", "rebalance", "--virtual"]) == 2
    assert "run without --virtual" in capsys.readouterr().err
