"""Writes the README's section of figures from the recorded results of one release."""

from __future__ import annotations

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

- We sent the same {requests:,} generated requests to both, and compared [every field of the responses](docs/reference/coverage.md#requests-compared-with-apache-kafka).
  Every reproducible difference is [documented](docs/divergence.md).
- We played the same {histories} [histories of faults](benchmarks/README.md#do-we-predict-kafka) on both, with shortened timeouts and `defaults="kafka"`.
  In {replay} of them, minikafka chose the same leaders and ISRs as Kafka, and lost, duplicated and reordered about as many records. For comparison, Kafka matched
  its own earlier runs in {spread} histories, and a mock that never loses, repeats or reorders a record would match in {harmless}. In two histories,
  Kafka occasionally loses or reorders a record, and minikafka [does not](docs/divergence.md#instant-replication).
- Every [integration test of two client libraries](docs/reference/coverage.md#integration-tests-of-client-libraries) that passed on Kafka also passed on
  minikafka: {librdkafka} from librdkafka and {kafka_python} from kafka-python.
- Kafka's Java clients, Kafka Streams and Kafka Connect [run on minikafka](docs/reference/coverage.md#clients-and-tools), and Kafka's command-line
  tools print the same output for both.
- On {cores} cores, `minikafka up` [starts](benchmarks/README.md#start) {start:.0f} times as fast as three brokers of Kafka, and takes {memory:.0f} % of their memory when idle.
  With `acks=all` and three replicas, it accepts records of 1 KiB at {large} of [the rate of librdkafka's mock](benchmarks/README.md#speed), which does not
  replicate, and small batches at {small}. The ranges compare our slowest round with the mock's fastest, and the reverse,
  so take the shares as rough guides. We quote no rate for records with keys, because it depends on how the client happens to split them into requests.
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

    agreeing = r"state and harm: (\d+)"
    text = _TEXT.format(
        version=package[0],
        requests=count("conformance.drawn", r"(\d+) requests"),
        librdkafka=count("client_suites librdkafka", r"(\d+) tests"),
        kafka_python=count("client_suites kafka-python", r"(\d+) tests"),
        histories=count("histories replay", r"of (\d+) agree"),
        replay=count("histories replay", agreeing),
        spread=count("histories spread", agreeing),
        harmless=count("histories harmless", agreeing),
        **_speed(run_of("bench_wire"), run_of("bench_start")),
    )
    return _SECTION.sub(lambda _: text, readme)


def _speed(wire: Result, start: Result) -> dict[str, float | str]:
    def share_of_kafka(column: str) -> float:
        return _cell(start, _OURS, column)[0] / _cell(start, "Apache Kafka, 3 brokers", column)[0]

    def share_of_mock(row: str) -> str:
        ours, mock = (_cell(wire, row, column) for column in (_OURS, "librdkafka's mock"))
        median, least, most = ours[0] / mock[0], min(ours) / max(mock), max(ours) / min(mock)
        return f"{100 * median:.0f} % ({100 * least:.0f} to {100 * most:.0f} %)"

    return {
        "cores": start["cores"],
        "start": 1 / share_of_kafka("process start to ready, ms"),
        "memory": 100 * share_of_kafka("resident when idle, MiB"),
        "large": share_of_mock("produce 1 KiB, thousand/s"),
        "small": share_of_mock("produce 100 B in batches of 10, thousand/s"),
    }


def _cell(result: Result, row: str, column: str) -> list[float]:
    """Return the numbers of a cell in the first table of a benchmark: the median, and then any range."""
    titles, _, *rows = ([cell.strip() for cell in line.split("|")[1:-1]] for line in result["tables"][0].splitlines())
    (cells,) = (cells for cells in rows if cells[0] == row)
    return [float(number) for number in re.findall(r"[\d.]+", cells[titles.index(column)].replace(",", ""))]
