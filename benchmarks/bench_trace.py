"""How long does `minikafka trace` search a large topic, compared with `consume --exit-at-end`?

python -m benchmarks.bench_trace [--records 1000000]
"""

import argparse
import json
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import psutil
from confluent_kafka import Producer

from benchmarks.report import publish, table_of

SCHEMA = {
    "type": "record",
    "name": "Order",
    "fields": [{"name": "id", "type": "string"}, {"name": "cents", "type": "int"}],
}
# The options of `produce`, those of `consume`, and the text.
CASES = {
    "text, one match": ("", "", 'order-17"'),
    "text, all match": ("", "", "order-"),
    "Avro, one match": ("--schema order.avsc", "--decode", 'order-17"'),
}


def command(words: str, *more: str) -> list[str]:
    """Return a command of minikafka."""
    return [sys.executable, "-m", "minikafka", *words.split(), *more]


def measure(folder: Path, writing: str, reading: str, text: str) -> dict[str, float]:
    """Return the seconds of both commands, and the longest write and the added memory during the trace."""
    line = f"up --no-project-file --brokers 1 --port 0 --http-port 0 --topic orders:6 --topic probe {writing and '--schema-registry-port 0'}"
    with subprocess.Popen(
        command(line), cwd=folder, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True
    ) as up:
        try:
            assert up.stdout is not None
            servers, url, *registry = (up.stdout.readline().strip().partition("=")[2] for _ in range(2 + bool(writing)))
            place = f"-b {servers}" + "".join(f" --schema-registry {each}" for each in registry)
            with (folder / "orders.jsonl").open() as lines:
                subprocess.run(command(f"produce orders {place} {writing}"), cwd=folder, stdin=lines, check=True)
            began = time.perf_counter()
            subprocess.run(command(f"consume orders -e {place} {reading}"), stdout=subprocess.DEVNULL, check=True)
            consume_s = time.perf_counter() - began
            producer = Producer({"bootstrap.servers": servers, "linger.ms": 0, "log_level": 0})
            producer.produce("probe", b"first")
            producer.flush(60)
            cluster, longest_s, began = psutil.Process(up.pid), 0.0, time.perf_counter()
            before = peak = cluster.memory_info().rss
            with subprocess.Popen(command(f"trace --http {url}", text), stdout=subprocess.DEVNULL) as trace:
                while trace.poll() is None:
                    sent = time.perf_counter()
                    producer.produce("probe", b"next")
                    producer.flush(60)
                    longest_s, peak = max(longest_s, time.perf_counter() - sent), max(peak, cluster.memory_info().rss)
                    time.sleep(0.01)
            assert trace.returncode == 0
            trace_s = time.perf_counter() - began
        finally:
            up.terminate()
    return {"consume": consume_s, "trace": trace_s, "write": 1000 * longest_s, "memory": (peak - before) / 2**20}


def main() -> None:
    """Print a row for each kind of topic."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--records", type=int, default=1_000_000)
    parser.add_argument("--output", type=Path, help="the file for the samples; the default is in benchmarks/results/")
    options = parser.parse_args()
    table = table_of(
        f"{options.records:,} records", "consume -e, s", "trace, s", "longest write, ms", "added memory, MiB"
    )
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        (folder / "order.avsc").write_text(json.dumps(SCHEMA), "utf-8")
        orders = (json.dumps({"id": f"order-{number}", "cents": number}) for number in range(options.records))
        (folder / "orders.jsonl").write_text("\n".join(orders), "utf-8")
        samples = {title: measure(folder, *case) for title, case in CASES.items()}
    for title, sample in samples.items():
        table.add_row(title, *(f"{each:.1f}" for each in sample.values()))
    publish("trace", [table], samples, options.output)


if __name__ == "__main__":
    main()
