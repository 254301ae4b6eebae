"""Runs cells of the reliability matrix on Apache Kafka, and adds their outcomes to the stored ones."""

import argparse
import asyncio
import json
from collections.abc import Sequence

from minikafka.bench.matrix.all_tables import select_matrix_cells
from minikafka.bench.matrix.broker_faults import PRODUCERS
from minikafka.bench.matrix.kafka_runs import STORED_RUNS, stored_kafka_runs
from minikafka.bench.matrix.table import LETTERS, Column
from tests.histories.recording import prepare_java
from tests.matrix_on_kafka.applications import stage_applications
from tests.matrix_on_kafka.producers import stage_producers


async def _record(columns: Sequence[Column], runs: int) -> None:
    stages = {
        stage_producers: [column for column in columns if column in PRODUCERS.columns],
        stage_applications: [column for column in columns if column not in PRODUCERS.columns],
    }
    stored = dict(stored_kafka_runs())
    for stage, own in stages.items():
        if not own:
            continue
        async for cell, outcome in stage(own, runs):
            letters = "".join(letter for letter in LETTERS if letter in outcome.counts)
            stored[cell.key] = [*stored.get(cell.key, ()), letters]
            lines = [json.dumps([*key, outcomes]) for key, outcomes in sorted(stored.items())]
            STORED_RUNS.write_text("[\n" + ",\n".join(lines) + "\n]\n", "utf-8")
            print(f"{cell.column.name}; {cell.row.title}: {outcome.counts}", flush=True)


def main() -> None:
    """Run the columns of the command line."""
    parser = argparse.ArgumentParser(prog="python -m tests.matrix_on_kafka", description=__doc__)
    parser.add_argument("faults", nargs="*", help="default: all columns that can be staged")
    parser.add_argument("--runs", type=int, default=3, help="runs of each cell")
    options = parser.parse_args()
    columns = dict.fromkeys(cell.column for cell in select_matrix_cells((), options.faults))
    prepare_java()
    asyncio.run(_record(list(columns), options.runs))


if __name__ == "__main__":
    main()
