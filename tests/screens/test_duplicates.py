"""The screens of `minikafka duplicates`."""

import shlex
import sys

from tests.support.screens import Terminal

WRITE_ORDER = """
import sys
from confluent_kafka import Producer
producer = Producer({"bootstrap.servers": sys.argv[1], "client.id": "shop", "log_level": 0})
producer.produce("orders", "one coffee", "order-17")
assert producer.flush(60) == 0
"""


def test_duplicates_are_grouped_by_cause(terminal: Terminal) -> None:
    project = terminal.project
    servers = project.up("--brokers 1 --topic orders --topic clicks")["bootstrap.servers"]
    terminal.run("minikafka duplicates").check("duplicates-nothing")
    project.run("produce clicks", "\x1b[2J[red]click\n" * 40)
    project.run("faults add Produce --drop --after --times 1")
    terminal.run(shlex.join([sys.executable, "-c", WRITE_ORDER, servers]))
    screen = terminal.run("minikafka duplicates", code=1)
    screen.check("duplicates")
    assert "\x1b[2J" not in screen.raw


def test_cluster_without_an_http_api_has_no_causes(terminal: Terminal) -> None:
    terminal.project.up("--brokers 1 --topic orders --http-port off")
    terminal.project.run("produce orders --key-separator :", "order-17:tea\norder-17:cake\n")
    terminal.run("minikafka duplicates orders --by key", code=1).check("duplicates-unknown")
