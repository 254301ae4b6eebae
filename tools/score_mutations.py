"""Searches for seeds that find planted bugs, and writes them to docs/maintainers/mutations.json.

python tools/score_mutations.py                 all of them
python tools/score_mutations.py M01 M12         some; the others keep their results
python tools/score_mutations.py --missing       those without a result, or not found yet
python tools/score_mutations.py --list          print the bugs and their stored results, without a search

`python tools/gen_docs.py` makes docs/maintainers/mutations.md of it.
"""

import argparse
import json
import sys
from dataclasses import replace
from pathlib import Path

from tests.trials.mutations.all_mutations import MUTATIONS
from tools.mutation_scores import SearchResult, render_scores_table, search_seeds_for_bug

ROOT = Path(__file__).resolve().parent.parent
RESULTS = ROOT / "docs" / "maintainers" / "mutations.json"


def read_results() -> dict[str, SearchResult]:
    """Return the stored result of each planted bug."""
    if not RESULTS.exists():
        return {}
    return {name: SearchResult.from_dict(data) for name, data in json.loads(RESULTS.read_text()).items()}


def write_results(results: dict[str, SearchResult]) -> None:
    """Store the results of all planted bugs that still exist."""
    known = {name: found.as_dict() for name, found in sorted(results.items()) if name in MUTATIONS}
    RESULTS.write_text(json.dumps(known, indent=1) + "\n")


def main() -> int:
    """Search for the given bugs; return 1 if one of them is not found."""
    parser = argparse.ArgumentParser(description=__doc__.partition("\n")[0])
    parser.add_argument("ids", nargs="*", metavar="ID")
    parser.add_argument("--missing", action="store_true")
    parser.add_argument("--list", action="store_true")
    parser.add_argument("--seeds-max", type=int, default=200)
    parser.add_argument("--jobs", type=int, default=1)
    options = parser.parse_args()
    results = read_results()
    ids = options.ids or list(MUTATIONS)
    if options.missing:
        ids = [name for name in ids if name not in results or not results[name].is_bug_caught]
    if options.list:
        sys.stdout.write(render_scores_table({name: MUTATIONS[name] for name in ids}, results))
        return 0
    for name in ids:
        found = search_seeds_for_bug(name, MUTATIONS[name], seeds_max=options.seeds_max, jobs=options.jobs)
        if name in results:
            found = replace(found, before=results[name].before)
        others = f" ({', '.join(found.others)} before)" if found.others else ""
        sys.stdout.write(f"{name}: {found.rule or 'not found'} after {found.seeds}{others}\n")
        sys.stdout.flush()
        # Another process may have stored results in between.
        results = {**read_results(), name: found}
        write_results(results)
    return int(not all(results[name].is_bug_caught for name in ids))


if __name__ == "__main__":
    sys.exit(main())
