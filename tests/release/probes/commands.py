"""Probes the commands that use a running cluster, which the environment variables name."""

import os
import re
from contextlib import chdir
from pathlib import Path
from unittest import mock

from tests.release.probes.prober import Prober, as_json, as_text
from tests.release.shapes import Facts, lines_shape, table_shape
from tests.release.stored_cluster import cluster_in, set_records_aside
from tests.support.patience import PATIENCE_S

__all__ = [
    "PATIENT",
    "probe_detach",
    "probe_ends",
    "probe_faults",
    "probe_groups_and_topics",
    "probe_mistakes",
    "probe_project_file",
    "probe_recover",
    "probe_state",
    "probe_waits",
]

PATIENT = f"--timeout {PATIENCE_S:.0f}"

PROJECT_FILE = """
[up]
brokers = 1
port = 0
http-port = 0
data = ".kafka"
topic = ["orders:2", "customers:1:cleanup.policy=compact"]

[up.config]
num.partitions = 3
"auto.create.topics.enable" = false
"""


def probe_state(prober: Prober) -> None:
    """Write and read topics, and show the cluster."""
    prober.command(f"topics create other --config retention.ms=-1 {PATIENT}")
    prober.command(f"topics create notes {PATIENT}", name="topics create (exists)")
    prober.command(f"topics list {PATIENT}", lambda text: {"has notes": "notes" in text.split("\n")})
    prober.command(f"topics describe notes {PATIENT}", lines_shape)
    prober.command(f"topics describe missing {PATIENT}")
    prober.command(f"produce notes --key-separator : --header a=b {PATIENT}", stdin="k:tea\n")
    consume = f"consume notes --from-beginning --exit-at-end {PATIENT}"
    prober.command(consume, as_text)
    prober.command(f"{consume} --format key", as_text)
    prober.command(f"{consume} --format full", lambda text: as_text(re.sub(r"\d{13}", "TIME", text)))
    prober.command(f"{consume} --format json", as_json())
    prober.command(f"topics delete other {PATIENT}")
    prober.command(f"status {PATIENT}", lines_shape)
    prober.command(f"top --once {PATIENT}")
    prober.command(f"faults add Produce --drop --times 1 {PATIENT}", lines_shape)
    prober.command(f"faults list {PATIENT}", lines_shape)
    prober.command(f"faults clear {PATIENT}")


def probe_waits(prober: Prober) -> None:
    """Wait for states that the cluster has while a group has a member, and for one in vain."""
    for wait in (
        "for-group billing --members 1",
        "consumed billing",
        "for-records orders 1",
        "in-sync --topic orders",
        "for-leader orders",
        "for-reader orders",
    ):
        prober.command(f"wait {wait} {PATIENT}")
    prober.command("wait for-records orders 9 --timeout 0.01")


def probe_groups_and_topics(prober: Prober) -> None:
    """Create a group by resetting its offsets, delete it, and change its topic."""
    for line in (
        "groups reset audit --topic notes --to earliest",
        "groups list",
        "groups describe audit",
        "groups describe missing",
        "groups delete audit",
        "topics alter notes --partitions 5",
        "topics empty notes",
    ):
        prober.command(f"{line} {PATIENT}", _table_headings)
    prober.command(f"produce notes --format json {PATIENT}", stdin='{"value": "tea"}\n')


def _table_headings(text: str) -> Facts:
    return {
        f"table {number}: column {column}": heading
        for number, table in enumerate(text.split("\n\n"), 1)
        for column, heading in enumerate(table.splitlines()[0].split(), 1)
    }


def probe_detach(prober: Prober) -> None:
    """Start a cluster in the background, and stop it."""
    prober.command(
        "up --detach --brokers 1 --port 0 --http-port 0",
        lambda text: {f"line {number}": line.partition("=")[0] for number, line in enumerate(text.splitlines(), 1)},
    )
    prober.command("ps", lambda text: table_shape("\t".join(text.splitlines()[0].split())))
    prober.command("logs")
    prober.command(f"down {PATIENT}")
    prober.command("down", name="down (not running)")


def probe_project_file(prober: Prober) -> None:
    """Start and use the cluster of a `minikafka.toml` from a folder below it, and then spoil the file."""
    project = Path("project").resolve()
    (project / "src").mkdir(parents=True)
    file = project / "minikafka.toml"
    file.write_text(PROJECT_FILE, "utf-8")
    without_addresses = {name: value for name, value in os.environ.items() if not name.startswith("MINIKAFKA_")}
    with chdir(project / "src"), mock.patch.dict(os.environ, without_addresses, clear=True):
        prober.command("up --detach", name="up --detach (project file)")
        try:
            prober.command(f"topics list {PATIENT}", as_text, name="topics list (project file)")
            prober.command(f"topics describe orders {PATIENT}", _line_count, name="topics describe (project file)")
            prober.command("up --detach", name="up --detach (project file, running)")
        finally:
            prober.command(f"down {PATIENT}", name="down (project file)")
        prober.add("minikafka.toml", {"data is beside the file": (project / ".kafka").is_dir()})
        file.write_text("[up]\nbroker-count = 1\n", "utf-8")
        prober.command("up --detach", name="up --detach (unknown key in the project file)")


def _line_count(text: str) -> Facts:
    return {"lines": len(text.splitlines())}


def probe_faults(prober: Prober) -> None:
    """Cause the faults after which all brokers still run."""
    for line in (
        "add-broker --rack east",
        "retire-broker 5",  # the probes of the routes have added and retired broker 4
        "stop-schema-registry",
        "start-schema-registry",
        "move-leader orders 0 1",
        "move-coordinator 1 --group billing",
        "freeze-metadata 2",
        "thaw-metadata 2",
        "disconnect shop",
        "drop-idle 3600",
        "drop-connects 2",
        "set-link 2 3 --latency 0.001",
        "partition 2 3",
        "pause 3",
        "resume 3",
        "pause 9",
        "isolate 3",
        "heal",
    ):
        prober.command(f"{line} {PATIENT}", lines_shape)


def probe_ends(prober: Prober) -> None:
    """End broker 3 in each way, and start it again."""
    for line in ("stop 3", "restart 3", "crash 3"):
        prober.command(f"{line} {PATIENT}", lines_shape)
    prober.command(f"start 3 {PATIENT}", lines_shape)
    prober.command(f"kill 3 {PATIENT}", lines_shape)
    prober.command(f"crash 3 --mode power {PATIENT}", name="crash (down)")
    prober.command(f"replace-disk 3 {PATIENT}", lines_shape)


def probe_recover(prober: Prober) -> None:
    """Print records that a broker has set aside, and name a folder that has no data."""
    with cluster_in(Path("data"), schema_registry=False) as cluster:
        set_records_aside(cluster)
    prober.command("recover data", as_json())
    prober.command("recover data --list", _line_count)
    prober.command("recover missing")


def probe_mistakes(prober: Prober) -> None:
    """Make mistakes, and run the commands that need no cluster."""
    prober.command("--version", lambda text: as_text(re.sub(r"\d\S*", "VERSION", text)))
    prober.command("nothing")
    prober.command("up --brokers 0")
    prober.command("up --config num.partitions=many")
    prober.command("broker --node-id 1 --voters nothing")
    prober.command("consume orders --format nothing")
    prober.command("status --http nothing")
    prober.command("run --brokers 1 --port 0 -- PYTHON -c 'raise SystemExit(7)'")
    prober.command("run --brokers 1 --port 0 -- missing-program")
