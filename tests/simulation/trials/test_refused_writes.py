"""A trial notices if a broker stores a record although it has refused the write."""

import pytest

from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.replication.leader import PartitionLeader
from tests.trials.trial import run_trial


@pytest.mark.long
def test_trial_reports_a_record_that_was_stored_despite_not_enough_replicas(monkeypatch):
    append = PartitionLeader.append

    def append_before_refusing(leader, batch, acks, *arguments):
        try:
            return append(leader, batch, acks, *arguments)
        except KafkaError as error:
            if error.code == ErrorCode.NOT_ENOUGH_REPLICAS:
                append(leader, batch, 1, *arguments)
            raise

    monkeypatch.setattr(PartitionLeader, "append", append_before_refusing)
    reports = (run_trial(seed, seconds=1, profile="swarm") for seed in range(40))
    assert any("although its send failed" in str(report) for report in reports)
