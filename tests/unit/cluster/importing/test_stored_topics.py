"""The topics in the metadata logs of Apache Kafka and of minikafka."""

import shutil
from pathlib import Path

from minikafka.cluster.importing.stored_topics import stored_topics
from tests.support.kafka_data import CLEAN, RUNNING, unpack_kafka_data


def test_topics_are_read_from_apache_kafkas_metadata_log(tmp_path: Path) -> None:
    unpack_kafka_data(tmp_path)
    log = tmp_path / RUNNING / "__cluster_metadata-0" / f"{0:020}.log"
    log.write_bytes(log.read_bytes()[:-5])
    for copy in (CLEAN, RUNNING):
        found = stored_topics(tmp_path / copy)
        assert found is not None
        profiles = found["profiles"]
        assert profiles.partition_count == 2
        assert profiles.configs["cleanup.policy"] == "compact"
        assert f"{profiles.topic_id.bytes[0]:02x}" == "7e"


def test_missing_or_unreadable_metadata_log_gives_no_topics(tmp_path: Path) -> None:
    """The partitions alone then determine the topics."""
    assert stored_topics(tmp_path) is None
    unpack_kafka_data(tmp_path)
    shutil.move(tmp_path / CLEAN / "orders-0", tmp_path / "__cluster_metadata-0")
    assert stored_topics(tmp_path) in (None, {})
