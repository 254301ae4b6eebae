"""How long do short commands take on a healthy cluster, compared with another source tree?

Both trees run each command in turn, in alternating order, against the same `minikafka up` of this tree.

    git worktree add ../before COMMIT
    python -m benchmarks.bench_commands --before ../before [--pairs 40]
"""

import argparse
import os
import resource
import statistics
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from benchmarks.report import publish, table_of
from benchmarks.systems import ROOT

MINIKAFKA = [sys.executable, "-m", "minikafka"]
COMMANDS = ("topics list", "status", "consume orders -e")
RECORDS = 100
WARM_UP_PAIRS = 2
"""These also write the bytecode of both trees."""


def run(line: str, tree: Path, folder: str, variables: dict[str, str], stdin: bytes = b"") -> tuple[float, float]:
    """Return the clock time and the processor time of a command, in milliseconds."""
    environment = {**variables, "PYTHONPATH": str(tree)}
    used, began = resource.getrusage(resource.RUSAGE_CHILDREN), time.perf_counter()
    subprocess.run(
        [*MINIKAFKA, *line.split()], input=stdin, cwd=folder, env=environment, capture_output=True, check=True
    )
    clock_s, now = time.perf_counter() - began, resource.getrusage(resource.RUSAGE_CHILDREN)
    return 1000 * clock_s, 1000 * (now.ru_utime + now.ru_stime - used.ru_utime - used.ru_stime)


def measure(before: Path, pairs: int) -> dict[str, dict[str, list[tuple[float, float]]]]:
    """Return the samples by command and tree."""
    trees = [("before", before), ("now", ROOT)]
    samples: dict[str, dict[str, list[tuple[float, float]]]] = {line: {"before": [], "now": []} for line in COMMANDS}
    with tempfile.TemporaryDirectory() as folder:
        variables = {name: text for name, text in os.environ.items() if not name.startswith(("KAFKA_", "MINIKAFKA_"))}
        variables.pop("PYTHONDONTWRITEBYTECODE", None)
        variables |= {"XDG_STATE_HOME": f"{folder}/state", "PYTHONPYCACHEPREFIX": f"{folder}/bytecode"}
        run("up -d --brokers 3 --port 0 --http-port 0 --topic orders:3", ROOT, folder, variables)
        try:
            run("produce orders", ROOT, folder, variables, b"one coffee\n" * RECORDS)
            run("groups reset billing --topic orders --to earliest", ROOT, folder, variables)
            for pair in range(-WARM_UP_PAIRS, pairs):
                for line in COMMANDS:
                    for name, tree in trees if pair % 2 else reversed(trees):
                        sample = run(line, tree, folder, variables)
                        if pair >= 0:
                            samples[line][name].append(sample)
        finally:
            run("down", ROOT, folder, variables)
    return samples


def main() -> None:
    """Print the medians of both trees, and the median change within a pair."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--before", type=Path, required=True, help="a folder with the other tree's `minikafka/`")
    parser.add_argument("--pairs", type=int, default=40)
    parser.add_argument("--output", type=Path, help="the file for the samples; the default is in benchmarks/results/")
    options = parser.parse_args()
    if not (options.before / "minikafka" / "__main__.py").exists():
        parser.error(f"{options.before} has no minikafka/__main__.py; name the root of a source tree")
    samples = measure(options.before.resolve(), options.pairs)
    table = table_of("command", "before, ms", "now, ms", "change", "processor before, ms", "now, ms", "change")
    for line, by_tree in samples.items():
        cells = []
        for kind in range(2):
            before, now = ([sample[kind] for sample in by_tree[name]] for name in ("before", "now"))
            change = statistics.median(new / old - 1 for old, new in zip(before, now, strict=True))
            cells += [f"{statistics.median(before):.0f}", f"{statistics.median(now):.0f}", f"{100 * change:+.1f} %"]
        table.add_row(f"`{line}`", *cells)
    publish("commands", [table], {"samples": samples}, options.output)


if __name__ == "__main__":
    main()
