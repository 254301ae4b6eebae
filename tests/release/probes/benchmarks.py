"""Probes the piped tables, the JSON files and the exit codes of `minikafka bench`."""

import asyncio
import json
import re
from pathlib import Path
from typing import Any
from unittest import mock

from tests.release.probes.prober import Prober
from tests.release.shapes import json_shape, table_shape

BUILT_IN = (
    "failover --acks all --faults 1 --lag 0 --rate 50",
    "unclean --unclean on --rate 50",
    "slow-follower --acks all --delay 50 --seconds 0.5 --rate 50",
    "rolling-restart --acks all --how shutdown --rate 20",
    "coordinator --commit each --faults 1 --rate 10",
    "commit-frequency --commit each --crashes 1 --rate 20 --seconds 0.2 --records 300",
    "rebalance --protocol eager",
)
"""The smallest run of each built-in benchmark."""

EXPERIMENT = """
seconds = 13
[topics.orders]
config = { "min.insync.replicas" = 2 }
[[producers]]
topic = "orders"
rate = 2
[[consumers]]
topic = "orders"
group = "billing"
[[faults]]
at = 1
do = "isolate"
broker = "leader of orders-0"
until = "failover"
[sweep]
"producers.config.acks" = ["1"]
[expect]
lost = 0
"""
"""It loses records, so its results have a story and an unmet expectation."""

PIPELINE = """
seconds = 8
[topics.orders]
[topics.invoices]
[[producers]]
topic = "orders"
rate = 2
[[consumers]]
topic = "orders"
group = "billing"
writes_to = "invoices"
[[faults]]
at = 1
do = "crash"
client = "billing-1"
seconds = 1
[[faults]]
at = 1
do = "fail_next"
api = "DeleteRecords"
error = "REQUEST_TIMED_OUT"
"""
"""It fills the figures of results and of a client's fault, and its last fault is not covered."""

REPEATED = """
seconds = 1
runs = 5
[topics.orders]
[[producers]]
topic = "orders"
rate = 20
[sweep]
"producers.config.linger.ms" = [0, 200]
"""
"""Its two rows differ by more than chance, so it fills the summaries and the comparisons."""

MAPS = ("$.rows[].causes[].settings", "$.rows[].not_covered")
"""Their keys depend on what happened in the run."""


def probe(prober: Prober) -> None:
    """Run each benchmark once."""
    with _cheap_rows():
        for line in BUILT_IN:
            _benchmark(prober, line)
        Path("lossy.toml").write_text(EXPERIMENT, "utf-8")
        _benchmark(prober, "run lossy.toml --virtual")
        prober.command("bench")
        prober.command("bench show failover")
        prober.command("bench show nothing")
        prober.command("bench run missing.toml")
        Path("pipeline.toml").write_text(PIPELINE, "utf-8")
        _benchmark(prober, "run pipeline.toml --virtual", "pipeline.json")
        Path("repeated.toml").write_text(REPEATED, "utf-8")
        _benchmark(prober, "run repeated.toml --virtual", "repeated.json")
    prober.command("bench failover --acks 2")
    prober.command("bench failover --json missing/results.json")
    prober.command("bench slow-follower --delay 1000")
    prober.command("bench coordinator --commit sometimes")


def _benchmark(prober: Prober, line: str, name: str = "") -> None:
    file = Path(name or f"{line.partition(' ')[0]}.json")
    prober.command(f"bench {line} --json {file}", table_shape)
    shape = json_shape(json.loads(file.read_text("utf-8")), MAPS)
    # A phase of the latencies is missing if no write happens to fall into it, and each phase has
    # the same fields.
    phases = re.compile(r"(?<=_ms\.)(before|during|after)\b")
    facts = {phases.sub("PHASE", path): kind for path, kind in shape.items()}
    prober.add(f"{file} of bench", facts)


def _cheap_rows() -> Any:
    """Return a patch that runs the rows in this process, and virtually if possible.

    A row has the same fields on sockets and in the simulator, and the command builds its table
    and its file from the row. In virtual time, the load of the machine cannot change them.
    """
    from minikafka.bench.run.row_run import run_on_sockets, run_virtually

    def run(experiment: Any, is_virtual: bool, progress: Any) -> Any:
        plans = (*experiment.producers, *experiment.consumers)
        if all(each.client == "aiokafka" for each in plans):  # the simulator has no other client
            return run_virtually(experiment, progress)
        return asyncio.run(run_on_sockets(experiment, progress))

    return mock.patch("minikafka.bench.sweep_run.run_row", run)
