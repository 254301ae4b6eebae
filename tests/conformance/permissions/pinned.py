"""The error codes that Apache Kafka returns to each kind of user, kept in a file.

`python -m tests.conformance.permissions.pinned` writes them.

Kafka counterpart: none.
"""

import json
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any, Final

from tests.conformance.permissions.permitted import all_runs

__all__ = ["codes_in", "pinned_codes"]

PATH: Final = Path(__file__).with_name("pinned.json")


def codes_in(answers: Mapping[str, Any]) -> str:
    """Return the error codes in normalised answers, in the order of their keys."""
    return " ".join(_codes(answers))


def _codes(value: Any) -> Iterator[str]:
    if isinstance(value, Mapping):
        for name in sorted(value):
            if name.endswith("error_code"):
                yield str(value[name]).split()[0]
            else:
                yield from _codes(value[name])
    elif isinstance(value, list):
        for each in value:
            yield from _codes(each)


def pinned_codes() -> dict[str, str]:
    """Return the error codes of each run."""
    return dict(json.loads(PATH.read_text()))


def main() -> None:
    """Ask Apache Kafka, and write the file."""
    from tests.conformance.permissions.servers import apache_kafka

    with apache_kafka() as server:
        found = {str(run): codes_in(run.answers(server)) for run in all_runs()}
    PATH.write_text(json.dumps(found, indent=0) + "\n")


if __name__ == "__main__":
    main()
