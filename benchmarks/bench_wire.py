"""How fast is the cluster to a real client, beside librdkafka's mock, Tansu and Kafka?

One client program in a process of its own drives each system in turn, round by round; the
result is the median and the range of the rounds, and the ratios to the peers. Method: README.md.

    python -m benchmarks.bench_wire [--quick] [--rounds 3] [--systems minikafka,mock]
"""

import os
import statistics
import sys
from collections import defaultdict
from collections.abc import Callable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any

import click
from rich.progress import BarColumn, MofNCompleteColumn, Progress, TextColumn, TimeElapsedColumn
from rich.table import Table

if __package__ in {None, ""}:  # run as a file: make the repository's root importable
    sys.path.insert(0, str(Path(__file__).resolve().parent.parent))

from benchmarks.report import new_console, publish, table_of
from benchmarks.systems import BenchmarkError, System, chosen
from benchmarks.wire_steps import MEASURES, Plan, Session, Step, latency_steps, load_steps

__all__ = ["main"]

HALVES: tuple[Callable[[Session], Iterator[Step]], ...] = (latency_steps, load_steps)
IDLE_LOAD = 0.5
STEPS_PER_SYSTEM = 17
RATIOS = {
    "3 replicas ÷ mock": ("minikafka", "mock"),
    "1 replica ÷ mock": ("minikafka1", "mock"),
    "3 replicas ÷ Tansu": ("minikafka", "tansu"),
    "3 replicas ÷ 1 replica": ("minikafka", "minikafka1"),
}


class Run:
    """All rounds over all systems, and what they gave."""

    def __init__(self, systems: list[System], plan: Plan, progress: Progress) -> None:
        self.systems, self.plan, self.progress = systems, plan, progress
        self.samples: dict[str, dict[str, list[float]]] = defaultdict(lambda: defaultdict(list))
        self.raw: list[dict[str, Any]] = []
        self.failures: list[str] = []

    def rounds(self, count: int) -> None:
        """Every system in turn, `count` times; the order is turned by one each round."""
        total = count * len(self.systems) * STEPS_PER_SYSTEM
        task = self.progress.add_task("", total=total)
        for number in range(count):
            shift = number % len(self.systems)
            for system in self.systems[shift:] + self.systems[:shift]:
                done = self.progress.tasks[task].completed
                for half in HALVES:
                    self.half(system, half, number)
                self.progress.update(task, completed=done + STEPS_PER_SYSTEM)

    def half(self, system: System, steps: Callable[[Session], Iterator[Step]], number: int) -> None:
        """One fresh start of one system; a failed step does not end the others."""
        task = self.progress.task_ids[0]
        try:
            with system.running() as running:
                session = Session(running, self.plan)
                for title, step in steps(session):
                    where = f"round {number + 1}, {system.name}: {title}"
                    self.progress.update(task, description=where)
                    self.step(system, step, where)
                    self.progress.advance(task)
                self.raw += [{"system": system.name, "round": number + 1, **each} for each in session.raw]
        except BenchmarkError as error:
            self.failures.append(f"round {number + 1}, {system.name}: {error}")

    def step(self, system: System, step: Callable[[], dict[str, float]], where: str) -> None:
        """Take one step's figures."""
        try:
            for name, value in step().items():
                self.samples[system.name][name].append(value)
        except BenchmarkError as error:
            self.failures.append(f"{where}: {error}")


def median_and_range(values: Sequence[float], digits: int) -> str:
    """Return a cell such as `971 (880 to 1,020)`."""
    if not values:
        return "–"
    median, least, most = (f"{of(values):,.{digits}f}" for of in (statistics.median, min, max))
    return median if least == most else f"{median} ({least} to {most})"


def figures_table(samples: Mapping[str, Mapping[str, list[float]]], systems: list[System]) -> Table:
    """Return all measures by system, and the ratios of our medians to those of the peers."""
    ratios = {title: pair for title, pair in RATIOS.items() if samples.keys() >= set(pair)}
    table = table_of("", *(each.title for each in systems), *ratios)
    for measure in MEASURES:
        got = {each.name: samples.get(each.name, {}).get(measure.name, []) for each in systems}
        cells = [median_and_range(values, measure.digits) for values in got.values()]
        pairs = [[statistics.median(got[name] or [0]) for name in pair] for pair in ratios.values()]
        cells += [f"{ours / peer:.2f}" if ours and peer else "–" for ours, peer in pairs]
        table.add_row(f"{measure.title}, {measure.unit}", *cells)
    return table


@click.command(context_settings={"show_default": True})
@click.option(
    "--systems", default="minikafka,minikafka1,mock,tansu", help="Names, comma separated; also kafka1 and kafka3."
)
@click.option("--rounds", type=click.IntRange(1), default=3, help="Rounds; medians want three.")
@click.option("--quick", is_flag=True, help="Small workloads.")
@click.option("--json", type=click.Path(path_type=Path), help="Where the result goes.")
def main(systems: str, rounds: int, quick: bool, json: Path | None) -> None:
    """Measure the systems side by side; exit with 1 if a step failed."""
    console = new_console()
    present = chosen(systems)
    if not present:
        raise SystemExit(1)
    if os.getloadavg()[0] > IDLE_LOAD:
        console.print("[yellow]others are using this machine:[/] the ratios will scatter")
    columns = (TextColumn("{task.description:50}"), BarColumn(), MofNCompleteColumn())
    with Progress(*columns, TimeElapsedColumn(), console=console, transient=True) as progress:
        run = Run(present, Plan.quick() if quick else Plan.full(), progress)
        run.rounds(rounds)
    content = {"failures": run.failures, "samples": run.samples, "raw": run.raw}
    publish("wire", [figures_table(run.samples, present)], content, json)
    for failure in run.failures:
        click.echo(f"failed: {failure}", err=True)
    raise SystemExit(1 if run.failures else 0)


if __name__ == "__main__":
    main()
