"""How long does a producer wait while the schema registry checks the largest schemas?

A producer of confluent-kafka writes one record after the other with acks=all to three brokers, which
run in one other process with the registry. Meanwhile the registry gets two versions of a schema of
1 MiB, and a look-up with normalization. On Linux the table also has the processor time of the
cluster's process during the longest wait, which a busy machine changes less.

    python -m benchmarks.bench_registry
"""

import json
import subprocess
import sys
import time
import urllib.error
import urllib.request
from collections.abc import Callable, Mapping
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path

import click
from confluent_kafka import Producer

from minikafka.schema_registry.schema_limits import SCHEMA_BYTES_MAX

__all__ = ["main"]


def _compact(value: object) -> str:
    return json.dumps(value, separators=(",", ":"))


def _record(name: str, kind: str, count: int) -> dict[str, object]:
    fields = [{"name": f"f{number}", "type": kind} for number in range(count)]
    return {"type": "record", "name": name, "fields": fields}


def _object(kind: str, count: int) -> dict[str, object]:
    return {"type": "object", "properties": {f"f{n}": {"type": kind} for n in range(count)}}


def _message(name: str, kind: str, count: int) -> str:
    fields = "".join(f"  {kind} f{n} = {20_000 + n};\n" for n in range(count))
    return f"message {name} {{\n{fields}}}\n"


# By type and shape: the text with a number of parts, in the first or the second version.
SHAPES: Mapping[tuple[str, str], Callable[[int, bool], str]] = {
    ("AVRO", "fields"): lambda n, wide: _compact(_record("R", "long" if wide else "int", n)),
    ("AVRO", "union"): lambda n, wide: _compact(
        [_record(f"R{each}", "long" if wide else "int", 3) for each in range(n)]
    ),
    ("JSON", "properties"): lambda n, wide: _compact(_object("number" if wide else "integer", n)),
    ("JSON", "oneOf"): lambda n, wide: _compact(
        {"oneOf": [{"title": str(each), **_object("number" if wide else "integer", 3)} for each in range(n)]}
    ),
    ("JSON", "enum"): lambda n, wide: _compact({"enum": list(range(n + wide))}),
    ("PROTOBUF", "fields"): lambda n, wide: 'syntax = "proto3";\n' + _message("M", "int64" if wide else "int32", n),
    ("PROTOBUF", "messages"): lambda n, wide: (
        'syntax = "proto3";\n' + "".join(_message(f"M{each}", "int64" if wide else "int32", 3) for each in range(n))
    ),
}


def _largest(make: Callable[[int, bool], str]) -> list[str]:
    """Return both versions with the most parts that fit into a record of `_schemas`."""
    count = 1_000
    for _ in range(4):
        size = max(len(json.dumps(make(count, wide))) for wide in (False, True))
        count = int(0.998 * count * SCHEMA_BYTES_MAX / size)
    return [make(count, wide) for wide in (False, True)]


def _processor_s(process_id: int) -> float:
    files = Path(f"/proc/{process_id}/task").glob("*/schedstat")
    return sum(int(each.read_text().split()[0]) for each in files) / 1e9


def _register(url: str, bodies: list[bytes]) -> None:
    paths = ("/versions", "/versions", "?normalize=true&format=serialized")
    for path, body in zip(paths, (*bodies, bodies[1]), strict=True):
        request = urllib.request.Request(url + path, body, {"Content-Type": "application/json"})
        try:
            urllib.request.urlopen(request).close()
        except urllib.error.HTTPError as error:
            if error.code != 404:  # the stored versions are not normalized
                raise


def _measure(producer: Producer, process_id: int, work: Callable[[], None]) -> str:
    waits: list[tuple[float, float]] = []
    with ThreadPoolExecutor(1) as pool:
        done, begin = pool.submit(work), time.perf_counter()
        while not done.done():
            before = time.perf_counter(), _processor_s(process_id)
            producer.produce("pauses", b"x")
            producer.flush()
            waits.append((time.perf_counter() - before[0], _processor_s(process_id) - before[1]))
        done.result()
    clock_s, processor_s = (max(each) for each in zip(*waits, strict=True))
    took_s = time.perf_counter() - begin
    return f"{took_s:8.1f} {len(waits):8} {clock_s * 1e3:12.0f} {processor_s * 1e3:14.0f}"


@click.command()
def main() -> None:
    """Print the longest wait of a producer for each shape of schema."""
    options = ["--port", "0", "--http-port", "off", "--schema-registry", "--topic", "pauses"]
    command = [sys.executable, "-m", "minikafka", "up", *options]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as process:
        try:
            assert process.stdout is not None
            brokers, _, url = (process.stdout.readline().strip().split("=")[1] for _ in range(3))
            config = {"bootstrap.servers": brokers, "linger.ms": 0, "acks": "all", "log_level": 2}
            producer = Producer(config)
            producer.produce("pauses", b"x")
            producer.flush()
            print(f"{'schema':20}  seconds  records  longest, ms  processor, ms")
            print(f"{'none':20}", _measure(producer, process.pid, lambda: time.sleep(3)))
            for (kind, shape), make in SHAPES.items():
                texts = _largest(make)
                bodies = [_compact({"schemaType": kind, "schema": each}).encode() for each in texts]
                work = partial(_register, f"{url}/subjects/{kind}-{shape}", bodies)
                print(f"{kind + ' ' + shape:20}", _measure(producer, process.pid, work), flush=True)
        finally:
            process.terminate()


if __name__ == "__main__":
    main()
