"""`minikafka bench`: each comparison with real clients, so small that it only shows that it measures."""

import json
from pathlib import Path
from typing import Any
from xml.etree import ElementTree

import pytest

from minikafka.cli import main

pytest.importorskip("aiokafka", reason="aiokafka is not installed")
pytestmark = [pytest.mark.client, pytest.mark.slow]


def rows(tmp_path: Path, command: str, *options: str) -> list[dict[str, Any]]:
    """Run a benchmark; return its rows from the JSON file, and check the chart."""
    file, chart = tmp_path / "result.json", tmp_path / "result.svg"
    files = (f"--json={file}", f"--chart={chart}")
    assert main(["bench", command, *options, *files]) == 0
    found: list[dict[str, Any]] = json.loads(file.read_text("utf-8"))["rows"]
    drawn = ElementTree.fromstring(chart.read_text("utf-8"))
    assert len([each for each in drawn.iter() if each.get("class") == "throughput"]) == len(found)
    return found


@pytest.mark.long
def test_slow_follower_delays_writes_with_acks_all(tmp_path: Path) -> None:
    """As long as it is in sync; a follower that is cut off leaves the ISR."""
    options = ("--acks=all", "--delay=150", "--seconds=0.5", "--rate=20")
    slow, cut = rows(tmp_path, "slow-follower", "--virtual", *options)
    assert float(slow["figures"]["median write (ms)"]) > 150
    assert slow["figures"]["replicas in sync"] == "3"
    assert cut["figures"]["replicas in sync"] == "2"
    assert "Writes paused for" in cut["sentence"]


@pytest.mark.long
def test_clean_restart_of_all_brokers_loses_nothing(tmp_path: Path) -> None:
    """Each hands its leadership over first."""
    (row,) = rows(tmp_path, "rolling-restart", "--virtual", "--acks=all", "--how=shutdown", "--rate=20")
    assert row["figures"]["lost"] == "0"
    assert [each["brokers"] for each in row["faults"]] == [[1], [2], [3]]


@pytest.mark.long
def test_coordinator_failover_stalls_a_consumer_that_commits_each_record(tmp_path: Path) -> None:
    """Automatic commits do not hold up the records."""
    (row,) = rows(tmp_path, "coordinator", "--virtual", "--commit=each", "--faults=1", "--rate=10")
    assert float(row["figures"]["longest pause (s)"]) > 0.2
    assert row["figures"]["processed again"] in ("0", "1")


@pytest.mark.long
@pytest.mark.costly
def test_eager_rebalance_pauses_more_partitions_than_the_consumer_protocol(tmp_path: Path) -> None:
    """A third member gets two of six partitions."""
    pytest.importorskip("confluent_kafka")
    found = rows(tmp_path, "rebalance", "--protocol=eager,consumer")
    assert all(float(row["figures"]["new member works after (s)"]) > 0 for row in found)
    assert [row["figures"]["revoked partitions"] for row in found] == ["6", "2"]


@pytest.mark.long
def test_consumer_crash_repeats_the_records_since_the_last_commit(tmp_path: Path) -> None:
    small = ("--crashes=1", "--records=100", "--seconds=0.3", "--rate=20")
    each, rare = rows(tmp_path, "commit-frequency", "--virtual", "--commit=each,every-40", *small)
    assert each["figures"]["repeated at most"] == "0"
    assert any("fast needs no time to process a record" in note for note in each["conditions"])
    (crash,) = (fault for fault in rare["faults"] if fault["do"] == "crash")
    processed = (crash["at_s"] - 3.8) * 20  # the producer starts 3.5 s after --seconds
    assert 2 < processed % 40 < 38, "with this seed, the crash comes too close to a commit"
    assert int(rare["figures"]["repeated at most"]) == pytest.approx(processed % 40, abs=1)


@pytest.mark.nightly
def test_confluent_consumer_that_commits_each_record_repeats_at_most_one_after_a_crash(tmp_path: Path) -> None:
    small = ("--crashes=1", "--records=1500", "--seconds=0.3", "--client=confluent-kafka")
    (each,) = rows(tmp_path, "commit-frequency", "--commit=each", *small)
    assert each["figures"]["repeated at most"] in ("0", "1")


@pytest.mark.parametrize(
    ("options", "message"),
    [
        (["commit-frequency", "--commit=never"], "must be each, every-N, async or auto-MS"),
        (["coordinator", "--client=java"], "--client must be one of aiokafka"),
        (["slow-follower", "--delay=-5"], "--delay must be 0 to 900 ms"),
        (["rolling-restart", "--acks=2"], "--acks must be one of 0, 1, all"),
    ],
)
def test_invalid_bench_option_is_named_in_the_error(
    options: list[str], message: str, capsys: pytest.CaptureFixture[str]
) -> None:
    assert main(["bench", *options]) == 2
    assert message in capsys.readouterr().err
