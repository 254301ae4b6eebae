"""`minikafka status`, `crash` and the like against a running `minikafka up`."""

import os
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager

import pytest

from minikafka.cli import main

TOKEN = "s3cret"


@contextmanager
def running() -> Iterator[str]:
    """Run a cluster of three with a topic and a token; yield the URL of its API."""
    arguments = ("up", "--port", "0", "--http-port", "0", "--topic", "orders:2:3")
    process = subprocess.Popen(
        [sys.executable, "-m", "minikafka", *arguments],
        stdout=subprocess.PIPE,
        text=True,
        env={**os.environ, "MINIKAFKA_HTTP_TOKEN": TOKEN},
    )
    try:
        assert process.stdout is not None
        assert process.stdout.readline().startswith("bootstrap.servers=")
        yield process.stdout.readline().strip().removeprefix("http=")
    finally:
        process.kill()
        process.communicate()


@pytest.mark.long
def test_status_and_fault_commands_control_a_running_cluster(
    capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:

    def said(*arguments: str, code: int = 0) -> str:
        assert main(list(arguments)) == code
        printed = capsys.readouterr()
        return printed.err if code else printed.out

    with running() as url:
        monkeypatch.setenv("MINIKAFKA_HTTP", url)
        assert said("status", code=1).startswith("minikafka status: SASL_AUTHENTICATION_FAILED")
        monkeypatch.setenv("MINIKAFKA_HTTP_TOKEN", TOKEN)
        cluster, *lines = said("status").splitlines()
        assert cluster.startswith("cluster id=")
        assert [line.split(" fenced")[0] for line in lines[:3]] == [f"broker {broker} state=up" for broker in (1, 2, 3)]
        assert lines.pop().startswith("console url=http://127.0.0.1:")
        assert [line.split(" leader=")[0] for line in lines[3:]] == ["partition orders-0", "partition orders-1"]
        assert all("isr=1,2,3 high_watermark=0" in line for line in lines[3:])
        shown = said("top", "--once")
        assert "3 of 3 brokers up" in shown
        rows = [line.split()[0] for line in shown.splitlines() if "orders-" in line]
        assert rows == ["orders-0", "orders-1"]
        for verb, state in (
            ("crash", "down"), ("restart", "up"), ("stop", "down"), ("restart", "up"),
            ("pause", "paused"), ("resume", "up"), ("isolate", "up"),
        ):  # fmt: skip
            assert said(verb, "2").startswith(f"broker 2 state={state} ")
        assert said("heal") == ""
        rule = ("Produce", "--error", "not_enough_replicas", "--topic", "orders", "--times", "1")
        added = "fault 1 api=Produce fired=0 rule=error=NOT_ENOUGH_REPLICAS,topic=orders,times=1\n"
        assert said("faults", "add", *rule) == added
        assert said("faults") == said("faults", "list") == added
        assert said("faults", "add", "Prodce", "--drop", code=1).endswith("did you mean Produce?\n")
        assert said("faults", "add", "Produce", "--drop", "--nth", "3").endswith(" rule=drop,nth=3\n")
        assert said("faults", "clear") == said("faults", "list") == ""
        assert said("crash", "2", "--mode", "power").startswith("broker 2 state=down ")
        assert said("crash", "2", code=1) == ("minikafka crash: BROKER_NOT_AVAILABLE: broker 2 is not running\n")
        assert said("pause", "9", code=1) == (
            "minikafka pause: BROKER_ID_NOT_REGISTERED: there is no broker 9; the cluster has 1, 2, 3\n"
        )
