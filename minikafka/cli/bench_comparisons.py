"""The benchmarks of `minikafka bench` that compare settings, except `failover`."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any, TypeAlias

from minikafka.bench.bench_row import BenchRow
from minikafka.bench.chart import bar_chart
from minikafka.bench.loads import is_installed
from minikafka.cli.bench_output import bench_progress, checked_file, show_rows, write_report
from minikafka.cli.failures import CommandFailed, UsageFailed
from minikafka.cli.parsing import one_of

__all__ = [
    "Output",
    "commit_frequency",
    "coordinator",
    "rebalance",
    "rolling_restart",
    "slow_follower",
]

ACKS = {"0": 0, "1": 1, "all": -1, "-1": -1}
PACKAGES = {
    "aiokafka": "aiokafka",
    "confluent": "confluent-kafka",
    "kafka-python": "kafka-python",
}
_Advance: TypeAlias = Callable[[str], None]


@dataclass(frozen=True, slots=True)
class Output:
    """The options of every benchmark.

    Args:
        client: name of the client.
        json_file: file for the results, or None.
        chart_file: file for the chart, or None.
    """

    client: str
    seed: int
    json_file: str | None
    chart_file: str | None


def slow_follower(acks: str, delays: str, seconds: float, rate: int, output: Output) -> int:
    """Delay one follower; see `slow_follower_rows`."""
    command = "minikafka bench slow-follower"
    numbers, client = _acks(command, acks), _client(command, output.client)
    latencies = [_milliseconds(command, each) for each in delays.split(",")]

    def run(advance: _Advance) -> list[BenchRow]:
        from minikafka.bench.slow_follower import slow_follower_rows

        return slow_follower_rows(
            numbers,
            latencies,
            client=client,
            rate=rate,
            seconds=seconds,
            seed=output.seed,
            advance=advance,
        )

    total = len(numbers) * (len(latencies) + 1)
    title = "What does one slow follower cost a producer?"
    return _compare(command, total, run, title, "median write (ms)", output)


def rolling_restart(acks: str, how: str, rate: int, output: Output) -> int:
    """Restart every broker in turn; see `rolling_restart_rows`."""
    from minikafka.bench.rolling_restart import RESTARTS, rolling_restart_rows

    command = "minikafka bench rolling-restart"
    numbers, client = _acks(command, acks), _client(command, output.client)
    kinds = _choices(command, "--how", how, RESTARTS)

    def run(advance: _Advance) -> list[BenchRow]:
        return rolling_restart_rows(
            numbers, kinds, client=client, rate=rate, seed=output.seed, advance=advance
        )

    title = "How long do writes pause if every broker is restarted?"
    total = len(numbers) * len(kinds)
    return _compare(command, total, run, title, "longest pause (s)", output)


def coordinator(commits: str, faults: int, rate: int, output: Output) -> int:
    """Kill the coordinator of a group; see `coordinator_rows`."""
    command = "minikafka bench coordinator"
    strategies, client = commits.split(","), _consumer(command, output.client)

    def run(advance: _Advance) -> list[BenchRow]:
        from minikafka.bench.coordinator import coordinator_rows

        return coordinator_rows(
            strategies,
            client=client,
            faults=faults,
            rate=rate,
            seed=output.seed,
            advance=advance,
        )

    title = "How long does a consumer stand still if its group coordinator is killed?"
    return _compare(command, len(strategies), run, title, "longest pause (s)", output)


def rebalance(protocols: str, output: Output) -> int:
    """Let a member join a group; see `rebalance_rows`."""
    from minikafka.bench.joining_member import PROTOCOLS, rebalance_rows

    command = "minikafka bench rebalance"
    names = _choices(command, "--protocol", protocols, tuple(PROTOCOLS))
    _client(command, output.client)

    def run(advance: _Advance) -> list[BenchRow]:
        return rebalance_rows(names, seed=output.seed, advance=advance)

    title = "How long do partitions stand still if a member joins?"
    return _compare(command, len(names), run, title, "longest pause (s)", output)


def commit_frequency(
    commits: str,
    crashes: int,
    rate: int,
    seconds: float,
    records: int,
    bootstrap: str | None,
    output: Output,
) -> int:
    """Measure what commits cost; see `commit_frequency_rows`."""
    command = "minikafka bench commit-frequency"
    strategies, client = commits.split(","), _consumer(command, output.client)

    def run(advance: _Advance) -> list[BenchRow]:
        from minikafka.bench.commit_frequency import commit_frequency_rows

        return commit_frequency_rows(
            strategies,
            client=client,
            crashes=crashes,
            rate=rate,
            seconds=seconds,
            records=records,
            seed=output.seed,
            bootstrap=bootstrap,
            advance=advance,
        )

    title = "How many records are processed again after a crash?"
    return _compare(command, len(strategies), run, title, "repeated at most", output)


def _compare(
    command: str,
    total: int,
    run: Callable[[_Advance], list[BenchRow]],
    title: str,
    figure: str,
    output: Output,
) -> int:
    """Run a benchmark, print its rows, write its files; return 1 if a guarantee is violated."""
    for file in (output.json_file, output.chart_file):
        checked_file(command, file)
    try:
        with bench_progress(total, "measurements") as advance:
            rows = run(advance)
    except ValueError as error:
        raise UsageFailed(command, str(error)) from error
    except (RuntimeError, OSError) as error:  # includes TimeoutError
        raise CommandFailed(command, str(error)) from error
    show_rows(title, rows)
    if output.json_file is not None:
        options: dict[str, Any] = {"client": output.client, "seed": output.seed}
        write_report(output.json_file, command.rpartition(" ")[2], options, rows)
    if output.chart_file is not None:
        Path(output.chart_file).write_text(bar_chart(title, figure, rows), "utf-8")
    return 1 if any(row.is_broken_promise for row in rows) else 0


def _choices(command: str, option: str, text: str, known: Sequence[str]) -> list[str]:
    try:
        found = [one_of(option, each.strip(), known) for each in text.split(",")]
    except ValueError as error:
        raise UsageFailed(command, str(error)) from error
    return list(dict.fromkeys(found))


def _acks(command: str, text: str) -> list[int]:
    return [ACKS[each] for each in _choices(command, "--acks", text, tuple(ACKS))]


def _milliseconds(command: str, text: str) -> int:
    if not text.strip().isdecimal() or int(text) > 900:
        raise UsageFailed(
            command, f"--delay must be 0 to 900 ms, for example 0,50,200, not {text!r}"
        )
    return int(text)


def _client(command: str, name: str) -> str:
    """Return the name of an installed producer."""
    (chosen,) = _choices(command, "--client", name, (*PACKAGES, "confluent-kafka"))
    chosen = "confluent" if chosen == "confluent-kafka" else chosen
    if not is_installed(chosen):
        package = PACKAGES[chosen]
        raise CommandFailed(command, f"{package} is not installed; run: pip install {package}")
    return chosen


def _consumer(command: str, name: str) -> str:
    """Return the name of an installed consumer."""
    _choices(command, "--client", name, ("aiokafka", "confluent-kafka", "confluent"))
    return PACKAGES[_client(command, name)]
