"""A cluster starts as declared although an application is already trying to use it."""

from pathlib import Path

import pytest

from tests.support.projects import Project, consecutive_ports, project_in

client = pytest.importorskip("confluent_kafka", reason="confluent-kafka is not installed")
pytestmark = pytest.mark.client

TOPICS = [f"events-{number}" for number in range(20)]
PARTITIONS = 3


def start_beside_clients(project: Project, port: int, options: str) -> None:
    """Check that each partition begins with its input, before the application's records."""
    # A short backoff makes the clients arrive at the first possible moment.
    eager = {
        "bootstrap.servers": f"localhost:{port}",
        "reconnect.backoff.ms": 10,
        "reconnect.backoff.max.ms": 10,
        "allow.auto.create.topics": True,
        "log_level": 0,
    }
    (project.folder / "input.txt").write_text("input\n" * PARTITIONS)
    producer = client.Producer(eager)
    with client.Consumer(eager | {"group.id": "g", "auto.offset.reset": "earliest"}) as consumer:
        consumer.subscribe(TOPICS)
        for topic in TOPICS:
            producer.produce(topic, b"application")
        declared = " ".join(f"--topic {topic}:{PARTITIONS} --input {topic}=@input.txt" for topic in TOPICS)
        project.run(f"up -d --port {port} {declared} {options}")
        assert producer.flush(120) == 0
        records = consumer.consume(len(TOPICS) * (PARTITIONS + 1), 120)
        topics = consumer.list_topics(timeout=120).topics
    assert {len(topics[topic].partitions) for topic in TOPICS} == {PARTITIONS}
    loaded = [(record.topic(), record.partition(), record.offset()) for record in records if record.value() == b"input"]
    assert sorted(loaded) == sorted((topic, number, 0) for topic in TOPICS for number in range(PARTITIONS))


@pytest.mark.long
def test_startup_creates_and_preloads_topics_before_waiting_clients_can_write(tmp_path: Path) -> None:
    with project_in(tmp_path / "shop") as project, consecutive_ports(3) as port:
        start_beside_clients(project, port, "--data data")


@pytest.mark.nightly
def test_each_of_fifty_starts_preloads_its_topics_before_clients_can_write(tmp_path: Path) -> None:
    for number in range(50):
        with project_in(tmp_path / str(number)) as project, consecutive_ports(3) as port:
            start_beside_clients(project, port, "--data data" if number % 2 else "")
