"""Fills the tables of README.md from the record of `make release-check`.

A table stands between `<!-- COMMAND -->` and `<!-- end -->`, and gets the recorded result of exactly
that command. A table without a result stays, with the line that names its commit.
"""

import re
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import Any

__all__ = ["PAGE", "RESULT_KEYS", "commands", "with_results"]

PAGE = Path(__file__).resolve().parent / "README.md"
RESULT_KEYS = ("tables", "cores", "cpu", "python", "confluent_kafka")
"""The parts of a benchmark's result that the page needs, besides the command and the commit."""

_TABLE = re.compile(r"^<!-- (python -m .+) -->\n(?:(?!<!--).*\n)*<!-- end -->$", re.MULTILINE)
_ORIGIN = "`{command}` at commit {commit}; {cores} cores of {cpu}, CPython {python}, confluent-kafka {confluent_kafka}."


def commands(page: str) -> list[str]:
    """Return the command of each table."""
    return _TABLE.findall(page)


def with_results(page: str, results: Iterable[Mapping[str, Any]]) -> str:
    """Return the page with the tables of these results, each with its origin."""
    by_command = {result["command"]: result for result in results if "tables" in result}

    def filled(found: re.Match[str]) -> str:
        result = by_command.get(found[1])
        if result is None:
            return found[0]
        return "\n\n".join([f"<!-- {found[1]} -->", *result["tables"], _ORIGIN.format_map(result), "<!-- end -->"])

    return _TABLE.sub(filled, page)
