"""Writes the documents that are made from code or from recorded results.

These are all pages in docs/reference/, docs/maintainers/mutations.md, and the figures
of README.md and benchmarks/README.md, which come from the record of `make release-check`.

python tools/gen_docs.py            write what is stale
python tools/gen_docs.py --check    exit 1, with one line per document, if any is stale
"""

import argparse
import json
import sys
from pathlib import Path

from benchmarks.page import PAGE, with_results
from minikafka.bench.matrix.page import render_page
from minikafka.bench.matrix.results import results_from_json
from minikafka.core.wire.releases import get_release
from minikafka.core.wire.versions import ApiKey
from tests.trials.mutations.all_mutations import MUTATIONS
from tools.causes_page import causes_page
from tools.coverage_page import coverage_document
from tools.generated_tables import events_page, faults_page, options_page, routes_page
from tools.mutation_scores import SearchResult, render_scores_document
from tools.readme_figures import with_figures
from tools.reference import cluster_reference, simulation_reference
from tools.release_check.record import read_record, recorded_runs

ROOT = Path(__file__).resolve().parent.parent

APIS_HEAD = """\
# APIs

The requests of Kafka's protocol that minikafka serves.

- "Listed" are the versions in an ApiVersions response of Kafka 4.4, the default release.
- "Served" are the versions that any [release](fixtures.md#an-older-kafka) can use. A request in another version closes the
  connection, as in Kafka.
- "Flexible from" is the first version with compact types and tagged fields (KIP-482).
- Each handler is named after its key and API, as in `minikafka/broker/apis/k02_list_offsets.py`.

`tools/gen_docs.py` makes this page from `minikafka/core/wire/versions.py` and `minikafka/core/wire/releases.py`.
"""

CLIENT_HEAD = """
| key | API | listed | served | flexible from | notes |
|--:|---|---|---|--:|---|
"""

INTERNAL_HEAD = """
## Between brokers

Clients do not see these in ApiVersions.

| key | API | served | flexible from | notes |
|--:|---|---|--:|---|
"""


def versions(low: int, high: int) -> str:
    """Render an inclusive range."""
    return str(low) if low == high else f"{low}–{high}"


def flexible(row: ApiKey) -> str:
    """Render from when on an API has tagged fields, if ever."""
    return str(row.flexible_from) if row.flexible_from <= row.max else "–"


def client_row(row: ApiKey) -> str:
    """Render one API that clients see."""
    listed = next((versions(low, high) for key, low, high in get_release().listed if key == row), "–")
    served = versions(row.min, row.max)
    first = f"| {row:d} | {row.pascal_case_name} | {listed} | {served} | {flexible(row)} "
    return f"{first}| {row.note} |\n"


def internal_row(row: ApiKey) -> str:
    """Render one API that only brokers use."""
    served = versions(row.min, row.max)
    first = f"| {row:d} | {row.pascal_case_name} | {served} | {flexible(row)} "
    return f"{first}| {row.note} |\n"


def apis_document() -> str:
    """Return the whole text of docs/reference/apis.md."""
    rows = sorted(ApiKey)
    parts = [APIS_HEAD, CLIENT_HEAD]
    parts += [client_row(row) for row in rows if not row.internal]
    parts.append(INTERNAL_HEAD)
    parts += [internal_row(row) for row in rows if row.internal]
    return "".join(parts)


def mutations_document() -> str:
    """Return the whole text of docs/maintainers/mutations.md."""
    results = json.loads((ROOT / "docs" / "maintainers" / "mutations.json").read_text("utf-8"))
    found = {name: SearchResult.from_dict(data) for name, data in results.items()}
    return render_scores_document(MUTATIONS, found)


def matrix_document() -> str:
    """Return the whole text of docs/reference/reliability-matrix.md."""
    return render_page(results_from_json((ROOT / "docs" / "reference" / "reliability-matrix.json").read_text("utf-8")))


def coverage_page() -> str:
    """Return the whole text of docs/reference/coverage.md."""
    return coverage_document(json.loads((ROOT / "docs" / "reference" / "coverage.json").read_text("utf-8")))


def stale_documents(root: Path) -> list[tuple[Path, str]]:
    """Return (path, text it must have) of each document that differs from the code."""
    record = read_record()
    reference = root / "docs" / "reference"
    wanted = [
        (root / "README.md", with_figures((ROOT / "README.md").read_text("utf-8"), record)),
        (root / "benchmarks" / "README.md", with_results(PAGE.read_text("utf-8"), recorded_runs(record))),
        (root / "docs" / "maintainers" / "mutations.md", mutations_document()),
        (reference / "apis.md", apis_document()),
        (reference / "causes.md", causes_page()),
        (reference / "cluster.md", cluster_reference()),
        (reference / "coverage.md", coverage_page()),
        (reference / "events.md", events_page()),
        (reference / "faults.md", faults_page()),
        (reference / "options.md", options_page()),
        (reference / "reliability-matrix.md", matrix_document()),
        (reference / "routes.md", routes_page()),
        (reference / "simulation.md", simulation_reference()),
    ]
    return [(path, text) for path, text in wanted if not path.exists() or path.read_text("utf-8") != text]


def main(arguments: list[str], root: Path = ROOT) -> int:
    """Write or check the documents; return the exit code."""
    parser = argparse.ArgumentParser(prog="gen_docs", description=__doc__)
    parser.add_argument("--check", action="store_true", help="write nothing; 1 if stale")
    check = parser.parse_args(arguments).check
    stale = stale_documents(root)
    for path, text in stale:
        name = path.relative_to(root)
        if check:
            print(f"{name} is stale: make docs")
        else:
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text(text, "utf-8")
            print(f"wrote {name}")
    return 1 if check and stale else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
