"""Keeps the counts of many runs in a file, a line for each portion of sequences.

Kafka counterpart: none.
"""

import json
from pathlib import Path

from minikafka.core.wire.versions import ApiKey
from tests.conformance.drawn.search import Count, folded
from tools.release_check.record import current_commit

__all__ = ["append", "publish", "total"]

PAGE = Path(__file__).resolve().parents[3] / "docs" / "reference" / "coverage.json"


def append(file: Path, count: Count, **about: object) -> None:
    """Add the counts of a portion, and what it was."""
    shown = {
        name: {" ".join(map(str, key)) if isinstance(key, tuple) else key: n for key, n in value.items()}
        if isinstance(value, dict)
        else value
        for name, value in vars(count).items()
    }
    with file.open("a") as lines:
        lines.write(json.dumps({"commit": current_commit()} | about | shown) + "\n")


def total(file: Path) -> Count:
    """Return the sums of all portions in a file."""
    sums = Count()
    for line in file.read_text().splitlines():
        portion = json.loads(line)
        count = Count()
        for name in ("sequences", "full", "different", "fleeting"):
            setattr(count, name, portion[name])
        count.unexplained.update(portion["unexplained"])
        for key, number in portion["requests"].items():
            api, version = key.split()
            count.requests[api, int(version)] = number
        for key, number in portion["explained"].items():
            api, entry = key.split()
            count.explained[api, entry] = number
        sums = sums.plus(count)
    return sums


def publish(file: Path) -> None:
    """Write the sums of a file, and the commits that they belong to, where docs/reference/coverage.md is made from."""
    count = total(file)
    commits = dict.fromkeys(json.loads(line)["commit"] for line in file.read_text().splitlines())
    apis = {}
    for name in sorted({api for api, _ in count.requests}):
        versions = {version: n for (api, version), n in count.requests.items() if api == name}
        explained = [f"{n:,} `{entry}`" for (api, entry), n in count.explained.items() if api == name]
        apis[ApiKey[name.upper()].pascal_case_name] = {
            "versions": folded(versions),
            "requests": sum(versions.values()),
            "explained": ", ".join(explained),
        }
    page = json.loads(PAGE.read_text("utf-8"))
    page["sequences"] = {
        "commit": " and ".join(commits),
        "sequences": count.full,
        "requests": sum(count.requests.values()),
        "unexplained": len(count.different) - count.fleeting,
        "fleeting": count.fleeting,
        "apis": apis,
    }
    PAGE.write_text(json.dumps(page, indent=1) + "\n", "utf-8")
