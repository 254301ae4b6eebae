"""Writes the README's section of figures from the recorded results of one release."""

import re
from collections.abc import Mapping

from tools.release_check.record import Result

__all__ = ["STEPS", "measured_package", "with_figures"]

STEPS = ("requests", "client-suites", "histories", "speed")
"""The steps of the release check whose results the README quotes."""

_OURS = "minikafka, 3 replicas"
_SECTION = re.compile(r"(?<=^## How close it is to Apache Kafka\n\n).*?(?=\n^## )", re.MULTILINE | re.DOTALL)
_TEXT = """\
We measured minikafka {version} beside Apache Kafka 4.4. <!-- tools/readme_figures.py writes this section -->

- {requests:,} generated requests got [the same responses](docs/reference/coverage.md#requests-compared-with-apache-kafka), apart from the [documented differences](docs/divergence.md).
- In {replay} of {histories} [fault histories](benchmarks/README.md#do-we-predict-kafka), both chose the same leaders, and lost, duplicated and reordered about as many records.
- All {client_tests} [integration tests](docs/reference/coverage.md#integration-tests-of-client-libraries) of librdkafka and kafka-python that passed on Kafka passed here.
  Kafka Streams, Connect and Kafka's tools [work, too](docs/reference/coverage.md#clients-and-tools).
- On {cores} cores, three brokers [start](benchmarks/README.md#start) {start:.0f} times as fast as Kafka's, in {memory:.0f} % of their memory. They replicate records of 1 KiB at
  {large:.0f} % of [the rate of librdkafka's mock](benchmarks/README.md#speed), and small batches at {small:.0f} %.
"""


def measured_package(record: Mapping[str, Result]) -> tuple[str, str] | None:
    """Return the version and the digest of the package on which all `STEPS` have passed, if there is one."""
    results = [record.get(step, {}) for step in STEPS]
    if not all(result.get("outcome") == "passed" for result in results):
        return None
    packages = {(result["version"], result["package"]) for result in results}
    return packages.pop() if len(packages) == 1 else None


def with_figures(readme: str, record: Mapping[str, Result]) -> str:
    """Return the README with the figures from the record of the release check.

    The steps for requests and client libraries pass only without an unexplained difference, so the text can say that.
    While only some steps have passed on a new package, the section keeps its figures and the release that it names.
    """
    package = measured_package(record)
    if package is None:
        return readme

    def run_of(words: str) -> Result:
        (run,) = (run for step in STEPS for run in record[step]["runs"] if words in run["command"])
        return dict(run)

    def count(words: str, pattern: str) -> int:
        return int(re.findall(pattern, "\n".join(run_of(words)["figures"]))[-1])

    text = _TEXT.format(
        version=package[0],
        requests=count("conformance.drawn", r"(\d+) requests"),
        client_tests=sum(count(f"client_suites {suite}", r"(\d+) tests") for suite in ("librdkafka", "kafka-python")),
        histories=count("histories replay", r"of (\d+) agree"),
        replay=count("histories replay", r"state and harm: (\d+)"),
        **_speed(run_of("bench_wire"), run_of("bench_start")),
    )
    return _SECTION.sub(lambda _: text, readme)


def _speed(wire: Result, start: Result) -> dict[str, float]:
    def share_of_kafka(column: str) -> float:
        return _cell(start, _OURS, column)[0] / _cell(start, "Apache Kafka, 3 brokers", column)[0]

    def share_of_mock(row: str) -> float:
        return _cell(wire, row, _OURS)[0] / _cell(wire, row, "librdkafka's mock")[0]

    return {
        "cores": start["cores"],
        "start": 1 / share_of_kafka("process start to ready, ms"),
        "memory": 100 * share_of_kafka("resident when idle, MiB"),
        "large": 100 * share_of_mock("produce 1 KiB, thousand/s"),
        "small": 100 * share_of_mock("produce 100 B in batches of 10, thousand/s"),
    }


def _cell(result: Result, row: str, column: str) -> list[float]:
    """Return the numbers of a cell in the first table of a benchmark: the median, and then any range."""
    titles, _, *rows = ([cell.strip() for cell in line.split("|")[1:-1]] for line in result["tables"][0].splitlines())
    (cells,) = (cells for cells in rows if cells[0] == row)
    return [float(number) for number in re.findall(r"[\d.]+", cells[titles.index(column)].replace(",", ""))]
