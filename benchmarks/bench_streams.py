"""How much processor time do `minikafka produce` and `minikafka consume` need for a long stream?

Each program writes a file to a new topic with three partitions, and then prints that topic into
a file. The programs take turns on one cluster: this checkout, kcat for the formats that it knows,
and the `minikafka` command of another installation, if you name one. A figure is the user and
system time of the whole command, including its start.

    python -m benchmarks.bench_streams --other ../release/.venv/bin/minikafka
"""

import json
import os
import resource
import shutil
import subprocess
import sys
import tempfile
import time
from collections import defaultdict
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from itertools import count
from pathlib import Path
from statistics import median

import click
from rich.table import Table

from benchmarks.report import publish, table_of
from benchmarks.systems import BenchmarkError
from minikafka.core.base.cluster_variables import BROKERS_VARIABLE, REGISTRY_VARIABLE

__all__ = ["main"]

OWN = "minikafka"
KCAT = "kcat"
OTHER = "other"
STEPS = ("produce", "consume")
WARM_UP_RECORDS = 10
AVRO_FIELDS = {"id": "long", "item": "string", "price": "double", "note": ["null", "string"]}
JSON_FIELDS = {"id": "integer", "item": "string", "price": "number", "note": ["null", "string"]}
SCHEMAS = {
    "order.avsc": json.dumps(
        {"type": "record", "name": "Order", "fields": [{"name": name, "type": of} for name, of in AVRO_FIELDS.items()]}
    ),
    "order.proto": 'syntax = "proto3"; message Order { int64 id = 1; string item = 2; double price = 3; string note = 4; }',
    "order.json": json.dumps(
        {"type": "object", "properties": {name: {"type": of} for name, of in JSON_FIELDS.items()}, "required": ["id"]}
    ),
}

Samples = dict[str, dict[str, list[float]]]
"""The seconds of each round, by row and by program."""


def _text(number: int) -> str:
    return f"order {number} of tea and cake for table {number % 50}"


def _keyed_text(number: int) -> str:
    return f"customer-{number}:{_text(number)}"


def _order(number: int) -> str:
    note = None if number % 2 else "gift"
    return json.dumps({"id": number, "item": f"tea number {number}", "price": number % 90 + 0.5, "note": note})


def _dumped_record(number: int) -> str:
    position = {"topic": "orders", "partition": number % 3, "offset": number // 3}
    content = {"key": f"k{number % 500}", "value": _order(number), "headers": []}
    return json.dumps({**position, "timestamp_ms": time.time_ns() // 1_000_000, **content})


@dataclass(frozen=True)
class Format:
    """The lines of an input, and the options with which each step reads or prints them.

    Attributes:
        kcat: the options of kcat, for the steps that it can do in this format.
    """

    title: str
    line: Callable[[int], str]
    minikafka: Mapping[str, str]
    kcat: Mapping[str, str]


FORMATS = {
    "plain": Format("plain lines", _text, {"produce": "", "consume": ""}, {"produce": "", "consume": ""}),
    "keyed": Format(
        "keyed lines",
        _keyed_text,
        {"produce": "--key-separator :", "consume": "--format key"},
        {"produce": "-K :", "consume": "-K :"},
    ),
    "json": Format("JSON", _dumped_record, {"produce": "--format json", "consume": "--format json"}, {"consume": "-J"}),
    "avro": Format("Avro", _order, {"produce": "--schema order.avsc", "consume": "--decode"}, {}),
    "protobuf": Format("Protobuf", _order, {"produce": "--schema order.proto", "consume": "--decode"}, {}),
    "json-schema": Format("JSON Schema", _order, {"produce": "--schema order.json", "consume": "--decode"}, {}),
}


class Streams:
    """Runs the programs in one folder, against one cluster."""

    def __init__(self, programs: Mapping[str, str], folder: Path, variables: Mapping[str, str]) -> None:
        self._programs = programs
        self._folder = folder
        self._brokers = variables[BROKERS_VARIABLE]
        # The first run compiles the modules of each installation, as pip does, without changing its files.
        self._environment = {**os.environ, **variables, "PYTHONPYCACHEPREFIX": str(folder / "bytecode")}
        self._environment.pop("PYTHONDONTWRITEBYTECODE", None)
        self._topics = (f"stream-{number}" for number in count())

    def measure(self, form: Format, records: int, rounds: int) -> Samples:
        """Return the samples of both steps. The order of the programs is reversed after each round."""
        with (self._folder / "input").open("w") as file:
            file.writelines(f"{form.line(number)}\n" for number in range(records))
        samples: Samples = {f"{step} {form.title}": defaultdict(list) for step in STEPS}
        names = [name for name in self._programs if name != KCAT or form.kcat]
        for _ in range(rounds):
            for name in names:
                for step, seconds in self._copy_input(name, form, records).items():
                    samples[f"{step} {form.title}"][name].append(seconds)
            names.reverse()
        return samples

    def _copy_input(self, name: str, form: Format, records: int) -> dict[str, float]:
        """Write the input to a new topic and print it; return the seconds of the steps that the program did."""
        topic = next(self._topics)
        self._run([self._programs[OWN], "topics", "create", topic, "--partitions", "3"])
        seconds = {}
        for step in STEPS:
            if name == KCAT and step not in form.kcat:
                self._run(self._command(OWN, step, topic, form))
            else:
                seconds[step] = self._run(self._command(name, step, topic, form))
        with (self._folder / "output").open("rb") as output:
            if (printed := sum(1 for _ in output)) != records:
                raise BenchmarkError(f"{name} printed {printed} of {records} records as {form.title}")
        self._run([self._programs[OWN], "topics", "delete", topic])
        return seconds

    def _command(self, name: str, step: str, topic: str, form: Format) -> list[str]:
        if name == KCAT:
            mode = ["-P"] if step == "produce" else ["-C", "-e", "-q"]
            return [self._programs[name], *mode, "-b", self._brokers, "-t", topic, *form.kcat[step].split()]
        whole_topic = ["--from-beginning", "--exit-at-end"] if step == "consume" else []
        return [self._programs[name], step, topic, *whole_topic, *form.minikafka[step].split()]

    def _run(self, command: Sequence[str]) -> float:
        """Return the processor time of a command. The cluster does not count, because it has not exited."""
        before = resource.getrusage(resource.RUSAGE_CHILDREN)
        with (self._folder / "input").open("rb") as stdin, (self._folder / "output").open("wb") as stdout:
            outcome = subprocess.run(
                command,
                stdin=stdin,
                stdout=stdout,
                stderr=subprocess.PIPE,
                cwd=self._folder,
                env=self._environment,
                text=True,
                check=False,
            )
        if outcome.returncode:
            raise BenchmarkError(f"{command} failed: {outcome.stderr}")
        after = resource.getrusage(resource.RUSAGE_CHILDREN)
        return after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime


@contextmanager
def running_cluster(program: str, folder: Path) -> Iterator[dict[str, str]]:
    """Start three brokers with a schema registry, and yield the variables that name their addresses."""
    command = [program, "up", "--port", "0", "--http-port", "off", "--schema-registry"]
    with subprocess.Popen(command, cwd=folder, stdout=subprocess.PIPE, text=True) as process:
        try:
            assert process.stdout is not None
            brokers, _, registry = (process.stdout.readline().strip().partition("=")[2] for _ in range(3))
            yield {BROKERS_VARIABLE: brokers, REGISTRY_VARIABLE: registry}
        finally:
            process.terminate()


def tabulate(samples: Samples, names: Sequence[str], records: int) -> Table:
    """Return the median and the range of each program, and the median of the ratios within the rounds."""
    rivals = [name for name in names if name != OWN]
    table = table_of(f"{records:,} records, s", *names, *(f"{OWN} ÷ {name}" for name in rivals))
    for row, seconds in samples.items():
        figures = {name: f"{median(each):.2f} ({min(each):.2f} to {max(each):.2f})" for name, each in seconds.items()}
        ratios = {
            name: f"{median(own / its for own, its in zip(seconds[OWN], each, strict=True)):.2f}"
            for name, each in seconds.items()
        }
        table.add_row(row, *(figures.get(name, "") for name in names), *(ratios.get(name, "") for name in rivals))
    return table


@click.command()
@click.option("--other", type=click.Path(exists=True, resolve_path=True), help="Another `minikafka` command.")
@click.option("--format", "formats", type=click.Choice(list(FORMATS)), multiple=True, default=list(FORMATS))
@click.option("--records", default=200_000)
@click.option("--rounds", default=5)
@click.option("--json", "path", type=click.Path(path_type=Path), help="Where the result goes.")
def main(other: str | None, formats: Sequence[str], records: int, rounds: int, path: Path | None) -> None:
    """Print the processor time of `produce` and `consume` for each format."""
    kcat = shutil.which(KCAT)
    if kcat is None:
        raise click.ClickException("kcat is not on the PATH; install it")
    programs = {OWN: str(Path(sys.executable).with_name(OWN)), KCAT: kcat}
    if other is not None:
        programs[OTHER] = other
    samples: Samples = {}
    with tempfile.TemporaryDirectory() as name, running_cluster(programs[OWN], Path(name)) as variables:
        for file, text in SCHEMAS.items():
            Path(name, file).write_text(text)
        streams = Streams(programs, Path(name), variables)
        for form in (FORMATS[each] for each in formats):
            streams.measure(form, WARM_UP_RECORDS, 1)
            samples |= streams.measure(form, records, rounds)
    publish("streams", [tabulate(samples, list(programs), records)], {"samples": samples}, path)


if __name__ == "__main__":
    main()
