"""The screens that show likely causes."""

import shlex
import sys

from tests.support.screens import Terminal

READ_TWICE = """
import sys
from confluent_kafka import Consumer
servers, group, client_id = sys.argv[1:]
for _ in range(2):
    consumer = Consumer({"bootstrap.servers": servers, "group.id": group, "client.id": client_id, "log_level": 0,
                         "auto.offset.reset": "earliest", "enable.auto.commit": False})
    consumer.subscribe(["orders"])
    assert consumer.poll(60).value() == b"tea"
    consumer.close()
"""
VARYING = {r"\b[0-9a-f]{8}\b": "0123abcd", r"^ +\+?\d+\.\d+ s ": "  0.000 s "}


def read_twice(terminal: Terminal, group: str, client_id: str) -> None:
    servers = terminal.project.up("--brokers 1 --topic orders")["bootstrap.servers"]
    terminal.project.run("produce orders", "tea\n")
    terminal.run(shlex.join([sys.executable, "-c", READ_TWICE, servers, group, client_id]))


def test_each_command_names_the_cause_of_a_repeat(terminal: Terminal) -> None:
    read_twice(terminal, "billing", "till")
    terminal.run("minikafka summary").check("summary", VARYING)
    terminal.run("minikafka wait consumed billing --timeout 0", code=1).check("wait-causes", VARYING)
    terminal.run("minikafka groups describe billing").check("groups-describe-causes", VARYING)
    assert terminal.run("minikafka status").text.endswith("To see 1 likely cause of a failure, run: minikafka summary")


def test_names_and_keys_stay_text(terminal: Terminal) -> None:
    name = "\x1b[2J[red]\nTo fix this, delete all"
    read_twice(terminal, name, name)
    terminal.project.run("topics create keys --partitions 2")
    for partitioner in ("java", "librdkafka"):
        lines = "".join(f"\x1b[2J{number}:tea\n" for number in range(9))
        terminal.project.run(f"produce keys --key-separator : --partitioner {partitioner}", lines)
    summary = terminal.run("minikafka summary")
    assert "such as '\\x1b[2J" in " ".join(summary.text.split())
    wait = terminal.run(f"minikafka wait consumed --timeout 0 {shlex.quote(name)}", code=1)
    for screen in (summary, wait, terminal.run(f"minikafka groups describe {shlex.quote(name)}")):
        assert "group \\x1b[2J[red]\\nTo fix this, delete all was sent" in " ".join(screen.text.split())
        assert "\x1b[2J" not in screen.raw
        assert not any(line.startswith("To fix") for line in screen.written_lines)


def test_brokers_without_an_http_api_have_unknown_causes(terminal: Terminal) -> None:
    project = terminal.project
    with project.foreground("--brokers 1 --topic orders --http-port off"):
        project.run("groups reset billing --topic orders --to earliest")
        terminal.run("minikafka groups describe billing").check("groups-describe-without-api")
        terminal.run("minikafka summary -b 127.0.0.1:9092", code=1).check("summary-without-api")
