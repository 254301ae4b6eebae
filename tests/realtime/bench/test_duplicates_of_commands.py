"""An experiment counts the duplicates and the reordered records of a user's own program, or says that it cannot."""

import shutil
import sys

import pytest

pytest.importorskip("aiokafka")
pytest.importorskip("confluent_kafka")

from minikafka.bench.figures import format_metric, unmet_expectations
from tests.judges.experiments import command_duplicates as judge
from tests.judges.experiments.truth import experiment_of
from tests.support.experiment_files import file_text

pytestmark = [
    pytest.mark.client,
    pytest.mark.slow,
    pytest.mark.long,
    pytest.mark.skipif(sys.platform == "win32", reason="the programs end on SIGTERM"),
]


def run(tmp_path, language, style, fault, *, values=judge.ALL_DIFFERENT, partitions=1):
    """Return the row, the program's account and the unmet expectations. The load waits until the fault is hit."""
    if language == "node" and not (shutil.which("node") and judge.KAFKAJS.exists()):
        pytest.skip("needs Node.js and kafkajs")
    tables = {
        "cluster": {"brokers": 1},
        "topics": {"orders": {"partitions": partitions, "records": 20}},
        "producers": [{"topic": "orders", "command": judge.command_of(language, style, values)}],
        "faults": [*judge.FAULTS[fault], {"do": "wait", "seconds": 3}],
        "expect": {"duplicated": 0, "reordered": 0},
    }
    row, account = judge.run_with_account(tables, tmp_path)
    assert not list(judge.find_mistakes(row, account))
    return row, account, unmet_expectations(experiment_of(file_text(tables), is_virtual=False), row)


def test_experiment_fails_on_duplicates_after_lost_responses_until_its_advice_is_followed(tmp_path):
    row, account, unmet = run(tmp_path, "python", "pipelining", "lost responses")
    assert unmet == [
        f"duplicated is {account.copies}; the file expects at most 0.",
        "reordered is at least 0; the file expects at most 0.",
    ]
    assert [cause.settings for cause in row.causes] == [{"enable.idempotence": "true"}] * len(row.causes)
    assert "acks" not in row.causes[0].cure  # the program has acks=all
    assert run(tmp_path, "python", "idempotent", "lost responses")[2] == []


def test_experiment_fails_on_reordered_records_until_its_advice_is_followed(tmp_path):
    row, _, unmet = run(tmp_path, "node", "pipelining", "refusals")
    assert row.reordered
    assert unmet == [f"reordered is at least {row.reordered}; the file expects at most 0."]
    assert "Wait for the result of each send before the next." in row.sentence
    assert run(tmp_path, "node", "waiting", "refusals")[2] == []


def test_idempotent_retry_that_goes_to_other_partitions_is_counted(tmp_path):
    """The fourth attempt returns to the first partition, whose leader acknowledges it without storing it again."""
    row, _, _ = run(tmp_path, "node", "idempotent", "lost responses", partitions=3)
    assert row.duplicated == 2
    assert "Give each record a key" in row.sentence
    assert "enable.idempotence" not in row.sentence


def test_equal_records_make_the_count_unknown(tmp_path):
    row, _, unmet = run(tmp_path, "python", "waiting", "lost responses", values=5)
    assert format_metric("duplicated", row.duplicated) == "unknown"
    assert unmet[0] == "duplicated is unknown; the file expects at most 0."
    assert not row.causes
