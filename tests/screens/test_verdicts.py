"""The screens of `check`, `matrix` and the trials. They run in virtual time, so only the real time varies."""

import json
import re

import pytest

from tests.support.screens import Screen, Terminal

BILLING = """
from aiokafka import AIOKafkaConsumer, AIOKafkaProducer


async def main(bootstrap, commits_early=False):
    group = {"group_id": "billing", "auto_offset_reset": "earliest", "enable_auto_commit": False}
    orders = AIOKafkaConsumer("orders", bootstrap_servers=bootstrap, **group)
    invoices = AIOKafkaProducer(bootstrap_servers=bootstrap, enable_idempotence=True)
    async with orders, invoices:
        async for order in orders:
            if commits_early:
                await orders.commit()
            await invoices.send_and_wait("invoices", order.value)
            await orders.commit()


async def hasty(bootstrap):
    await main(bootstrap, commits_early=True)
"""
CARELESS = """
from contextlib import suppress

from aiokafka import AIOKafkaConsumer, AIOKafkaProducer


async def main(bootstrap):
    orders = AIOKafkaConsumer("orders", bootstrap_servers=bootstrap, group_id="billing", auto_offset_reset="earliest")
    invoices = AIOKafkaProducer(bootstrap_servers=bootstrap)
    async with orders, invoices:
        async for order in orders:
            with suppress(Exception):
                await invoices.send_and_wait("invoices", order.value)
"""
OPTIONS = "--topic orders:3 --output invoices --seed 1"
REAL_TIME = {r"(?<=run in )\d+(?= s)|(?<=wall_s=)[\d.]+": "…"}


@pytest.fixture(autouse=True)
def billing(terminal: Terminal) -> None:
    (terminal.project.folder / "billing.py").write_text(BILLING)


def has_visible_bar(screen: Screen) -> bool:
    bars = [line for line in screen.written_lines if re.match(r"[━╸╺]{10,} +\d+/\d+", line)]
    return bool(bars) and max(map(len, bars)) <= screen.columns


def test_passing_check_begins_in_green(terminal: Terminal) -> None:
    screen = terminal.run(f"minikafka check billing:main {OPTIONS} --at-least-once")
    screen.check("check-passed", REAL_TIME)
    assert "\x1b[32mThe check passed." in screen.raw
    assert has_visible_bar(screen)


def test_failing_check_begins_in_red(terminal: Terminal) -> None:
    screen = terminal.run(f"minikafka check billing:hasty {OPTIONS}", code=1)
    screen.check("check-failed", REAL_TIME)
    assert "\x1b[31mThe check failed." in screen.raw


def test_explain_prints_what_a_pipe_gets(terminal: Terminal) -> None:
    terminal.run(f"minikafka check billing:hasty {OPTIONS} --explain", code=1).check("check-explain", REAL_TIME)


def test_four_findings_with_a_long_command_fit_on_one_screen(terminal: Terminal) -> None:
    (terminal.project.folder / "careless_billing.py").write_text(CARELESS)
    order = '{"order_id": "{id}", "customer": "customer-{n%7}", "currency": "EUR", "cents": {n}}'
    options = f"--topic orders:3 --output invoices --input '{order}' --key 'customer-{{n%7}}' --runs 12"
    screen = terminal.run(f"minikafka check careless_billing:main {options}", code=1)
    screen.check("check-four-findings", {r"(?<=runs in )\d+(?= s)": "…"})
    assert len(screen.text.splitlines()) < 24


def test_matrix_shows_its_table_and_no_log_of_a_broker(terminal: Terminal) -> None:
    screen = terminal.run("minikafka matrix --row acks=1 --fault kill --fault leader-power-loss --seeds 2")
    screen.check("matrix")
    assert has_visible_bar(screen)


def test_trials_keep_the_command_of_a_violation_whole_above_the_bar(terminal: Terminal) -> None:
    screen = terminal.run(
        "python -m tests.trials sweep --seeds 0:100 --seconds 5 --mutate M30 --jobs 1 --stop-at-first", 1, 50
    )
    (too_wide,) = (line for line in screen.written_lines if len(line) > 50)
    assert re.fullmatch(r" +python -m tests.trials one --seed \d+ --seconds 5 --mutate M30", too_wide)
    assert has_visible_bar(screen)


@pytest.mark.parametrize(
    "command",
    [
        f"check billing:main {OPTIONS} --at-least-once",
        "matrix --row acks=1 --fault kill --seed 0",
    ],
)
def test_json_stays_on_one_line(terminal: Terminal, command: str) -> None:
    line = terminal.run(f"minikafka {command} --json").written_lines[-1]
    assert len(line) > 80
    assert json.loads(line)
