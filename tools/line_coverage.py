"""`make line-coverage`: runs a command, and prints the share of executed lines for each folder.

    python -m tools.line_coverage COMMAND [ARGUMENT ...]

Every process of this virtual environment counts while the command runs, unless it is killed.
"""

import subprocess
import sys
import sysconfig
from collections import Counter, defaultdict
from collections.abc import Sequence
from pathlib import Path

from coverage import Coverage

ROOT = Path(__file__).resolve().parents[1]
PACKAGE = ROOT / "minikafka"
LINES = ROOT / "build" / "executed-lines.txt"


def read_lines(file: Path, package: Path) -> Coverage:
    """Return the recorded lines in the form of coverage.py, which knows what a statement is."""
    executed = defaultdict(set)
    with file.open(encoding="utf-8") as entries:
        for entry in set(entries):
            name, _, line = entry.rpartition(":")
            executed[str(package / name)].add(int(line))
    measured = Coverage(data_file=None, config_file=False)
    measured.get_data().add_lines(executed)
    return measured


def table(measured: Coverage, package: Path) -> str:
    """Return the statements and the executed share of each folder of a package, as Markdown."""
    statements, missed = Counter[str](), Counter[str]()
    for path in sorted(package.rglob("*.py")):
        _, lines, _, missing, _ = measured.analysis2(str(path))
        first, *rest = path.relative_to(package).parts
        for row in (f"{first}/" if rest else "top", "all"):
            statements[row] += len(lines)
            missed[row] += len(missing)
    rows = [
        f"| {row} | {count:,} | {missed[row]:,} | {1 - missed[row] / count:.2%} |"
        for row, count in sorted(statements.items(), key=lambda item: (item[0] == "all", item))
    ]
    return "\n".join(["| folder | statements | missed | executed |", "|---|--:|--:|--:|", *rows])


def main(command: Sequence[str]) -> int:
    """Measure a command, and return its exit code."""
    if not command:
        sys.exit("name a command, for example: python -m tools.line_coverage .ci/run")
    LINES.parent.mkdir(exist_ok=True)
    LINES.write_bytes(b"")
    # Python runs this file at every start, whatever environment a test gives to a process.
    hook = Path(sysconfig.get_path("purelib"), "zz_line_coverage.pth")
    start = f"tools.line_recorder.start({f'{PACKAGE}/'!r}, {str(LINES)!r})"
    hook.write_text(f"{ROOT}\nimport tools.line_recorder; {start}\n", "utf-8")
    try:
        done = subprocess.run(command, cwd=ROOT, check=False)
    finally:
        hook.unlink()
    print(table(read_lines(LINES, PACKAGE), PACKAGE))
    return done.returncode


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
