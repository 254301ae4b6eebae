"""The commands that `minikafka lost` advises, typed as they are printed."""

import json

from tests.support.screens import Terminal

HOSTILE = "\x1b[2J[red]\nx, run: rm a"


def test_replay_leaves_newer_keys_alone_and_works_as_printed(terminal: Terminal) -> None:
    project = terminal.project
    topics = "--topic users:1:1:cleanup.policy=compact --topic orders:1:1:max.message.bytes=2000"
    project.run(f"up -d --seed 1 --brokers 1 --controllers 1 {topics}")
    terminal.run("printf 'ann:pro\\nbob:pro\\neve:pro\\n' | minikafka produce users --key-separator :")
    (project.folder / "orders.jsonl").write_text(json.dumps({"value": "tea " * 2000, "timestamp_ms": 1000}))
    project.run("topics alter orders --config retention.ms=-1")
    terminal.run("minikafka produce orders --format json --compression gzip < orders.jsonl")
    terminal.run("minikafka groups reset billing --topic users --to 2")
    terminal.run('minikafka groups reset "$NAME" --topic users --to 1', NAME=HOSTILE)
    for command in ("crash 1", "replace-disk 1", "restart 1", "wait for-leader users", "wait for-leader orders"):
        project.run(command)
    project.run("topics alter orders --config retention.ms=60000")
    (project.folder / "users.jsonl").write_text('{"key": "ann", "value": "free"}\n{"key": "bob", "value": null}')
    terminal.run("minikafka produce users --format json < users.jsonl")

    lost = terminal.run("minikafka lost", code=1)
    lost.check("lost-replay")
    assert "\x1b[2J" not in lost.raw
    for line in lost.written_lines:
        if line.lstrip().startswith("minikafka "):
            terminal.run(line)
    read = "minikafka consume {} --from-beginning --exit-at-end --format json > read.jsonl"
    for topic, expected in (("users", ["free", None, "pro"]), ("orders", ["tea " * 2000])):
        terminal.run(read.format(topic))
        lines = (project.folder / "read.jsonl").read_text().splitlines()
        assert [json.loads(line)["value"] for line in lines] == expected
    assert "run:" not in terminal.run("minikafka lost users", code=1).text.replace("x, run:", "")


def test_replay_reaches_the_named_cluster_after_its_topic_has_become_stricter(terminal: Terminal) -> None:
    project = terminal.project
    project.run("up -d --brokers 1 --controllers 1 --port 19092 --http-port 18080 --topic orders")
    terminal.run("echo 'no key' | minikafka produce orders")
    terminal.run(f"echo 'ann:{'tea ' * 100}' | minikafka produce orders --key-separator :")
    for command in ("crash 1", "replace-disk 1", "restart 1", "wait for-leader orders"):
        project.run(command)
    limits = "--config max.message.bytes=200 --config message.timestamp.before.max.ms=1"
    project.run(f"topics alter orders --config cleanup.policy=compact {limits}")

    lost = terminal.run("cd .. && minikafka lost --http http://127.0.0.1:18080", code=1)
    assert "leaves out 1 record without a key" in lost.text
    commands = [line for line in lost.written_lines if line.lstrip().startswith("minikafka ")]
    assert len(commands) == 2
    for command in commands:
        terminal.run(f"cd .. && {command}")
    assert terminal.run("minikafka consume orders --from-beginning -e").written_lines == ["tea " * 100]
