"""Probes the JSON, the JUnit files and the exit codes of `minikafka check`."""

import json
from pathlib import Path

from tests.release.probes.prober import Prober, as_json
from tests.release.shapes import xml_shape

APPLICATION = """
from aiokafka import AIOKafkaConsumer, AIOKafkaProducer

async def main(bootstrap):
    orders = AIOKafkaConsumer(
        "orders", bootstrap_servers=bootstrap, group_id="billing", auto_offset_reset="earliest",
        enable_auto_commit=False,
    )
    invoices = AIOKafkaProducer(bootstrap_servers=bootstrap, enable_idempotence=True)
    async with orders, invoices:
        async for order in orders:
            await orders.commit()
            await invoices.send_and_wait("invoices", order.value)
"""
"""It commits too early, so it loses records."""

UNSAFE = """
from aiokafka import AIOKafkaConsumer, AIOKafkaProducer

async def main(bootstrap):
    orders = AIOKafkaConsumer(
        "orders", bootstrap_servers=bootstrap, group_id="billing", auto_offset_reset="earliest",
        enable_auto_commit=False,
    )
    invoices = AIOKafkaProducer(bootstrap_servers=bootstrap, acks=1)
    async with orders, invoices:
        async for order in orders:
            await invoices.send_and_wait("invoices", order.value)
            await orders.commit()
"""
"""Its producer repeats a result whose response was lost, which idempotence would prevent."""

PROGRAM = """
import json, os, sys
from confluent_kafka import Consumer

consumer = Consumer({
    "bootstrap.servers": os.environ["KAFKA_BOOTSTRAP_SERVERS"], "group.id": "billing",
    "auto.offset.reset": "earliest", "enable.auto.commit": False,
})
consumer.subscribe(["audit"])
while True:
    record = consumer.poll(1)
    if record is not None and not record.error():
        with open("seen.txt", "a") as file:
            print(json.dumps([sys.argv[1:], json.loads(record.value())]), file=file)
        print(record.value().decode(), flush=True)
        consumer.commit(record, asynchronous=False)
"""
"""It loses nothing, and notes the arguments and the records that it gets."""

VERDICT = as_json("$.covered", "$.not_covered")


def probe(prober: Prober) -> None:
    """Check an application with a finding, a program without one, and make mistakes."""
    Path("billing.py").write_text(APPLICATION, "utf-8")
    Path("worker.py").write_text(PROGRAM, "utf-8")
    _check(prober, "finding", "billing:main --topic orders:1 --records 10 --runs 3")
    _check(prober, "no verdict", "--topic orders -- missing-program")
    options = "--topic audit:1 --records 3 --seed 0 --at-least-once"
    _check(prober, "pass", f"{options} -- PYTHON worker.py {{port}} {{value}}")
    _probe_input(prober)
    Path("unsafe.py").write_text(UNSAFE, "utf-8")
    repeats = "unsafe:main --topic orders:1 --records 10 --fault lose-response --runs 1"
    _check(prober, "tried setting", repeats)
    _check(prober, "accepted", f"{repeats} --at-least-once")
    prober.command("check missing:main --topic orders")
    prober.command("check --topic orders:0 -- PYTHON worker.py")


def _check(prober: Prober, outcome: str, arguments: str) -> None:
    """Run a check once for both its output and its JUnit file."""
    prober.command(f"check --json --junit junit.xml {arguments}", VERDICT, name=f"check --json ({outcome})")
    file = Path("junit.xml")
    prober.add(f"minikafka check --junit ({outcome})", xml_shape(file.read_text("utf-8")))
    file.unlink()


def _probe_input(prober: Prober) -> None:
    (known, other), record = json.loads(Path("seen.txt").read_text("utf-8").splitlines()[0])
    facts = {
        "argument {port} is unchanged": known == "{port}",
        "id of a record of the topic audit": record["id"].rstrip("0123456789"),
        "fields of a record": sorted(record),
        "argument {value}": other,
    }
    prober.add("what check gives to a program", facts)
