"""Runs the code blocks of a document as a reader would: in the order of the page, from a checkout.

`sh` and `console` blocks share one shell. In a `console` block, lines that start with `$ ` are
commands, and the others are their expected output. There `…` matches any text, a line with only
`…` any lines or none, and a number any number. A command may fail only if the page shows its output.
The commands of a ```` ```console terminal ```` block run on a terminal, and the others in a pipe.

`python` blocks run as scripts, or under pytest if they define tests. A paragraph before the block
that says "Save this as `name.py`" names the file, so that later commands and services can use it; so does one
before a `toml` block. `minikafka up` and
`minikafka broker` run until the end of the page, and `make up` until it is ready, on free ports instead of the
documented ones. `pip` does nothing; tests/release/test_installed.py runs it.

The new side of a `diff` block runs like a `python` block; the old side only has to compile. So do
blocks that use a library in `OPTIONAL` that is not installed.

If a block cannot run in the gate, its first line gives the reason: ```` ```sh not run: needs Docker ````.
"""

import os
import re
import shlex
import signal
import subprocess
import sys
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import dataclass, replace
from importlib.util import find_spec
from pathlib import Path

from tests.house.tree import ROOT
from tests.support.processes import consecutive_ports

__all__ = ["Block", "blocks", "broken_blocks", "matches", "programs_of"]

RUN = ("console", "diff", "python", "sh")

OPTIONAL = ("fastapi", "faststream", "quixstreams", "uvicorn")
"""Libraries with many dependencies, which the tests do not install."""

SHOWN = ("json", "mermaid", "text", "toml", "yaml")
"""Languages of blocks that are not run."""

CODE = re.compile(r"^(\$ |(from [\w.]+ )?import |(async )?def |(minikafka|make|pip|pytest|curl) )", re.MULTILINE)
"""Lines that belong in a block that is run."""

NOT_RUN = ("needs Docker", "needs Java")
"""The reasons for which a block need not run."""

PAGE_SECONDS = 300
"""Ends a page that hangs; no load of the machine makes one so slow."""

FENCE = re.compile(r"^```(\w*)[ ]*(.*)\n((?:.*\n)*?)^```$", re.MULTILINE)
FILE_NAME = re.compile(r"[Ss]ave this as `(\w+\.(?:py|toml))`.*\n\s*$")
PORTS = [8080, *range(9092, 9101), *range(9192, 9199), 19100]
"""The ports that documents use."""

NUMBER = re.compile(r"\d+(?:[.,]\d+)*")
HASH = re.compile(r"\b(?=[a-f]*\d)[0-9a-f]{16}\b")

SHELL = r"""
unset BASH_ENV MAKEFLAGS MAKELEVEL MFLAGS
set -o pipefail
trap 'status=$?; printf "\n@@ %s failed %s\n" "$LINENO" "$status"' ERR
at() { printf '\n@@ %s begins\n' "$1"; }
serve() {
    ((served += 1))
    "$@" > "served.$served" 2>&1 &
    servers+=($!)
}
await() {
    local number
    for ((number = ${awaited:-0} + 1; number <= ${served:-0}; number++)); do
        until grep -qs '^http=\|^bootstrap.servers=[^,]*$' "served.$number"; do
            kill -0 "${servers[number - 1]}" || { cat "served.$number" >&2; return 1; }
            sleep 0.05
        done
        cat "served.$number"
        awaited=$number
    done
}
minikafka() {
    case "$*" in
        up\ -d*) command minikafka "$@" --port "$PORT" --http-port "$HTTP_PORT" --exit-with $$;;
        up*) shift; serve command minikafka up --port "$PORT" --http-port "$HTTP_PORT" "$@"; await;;
        broker*) serve command minikafka "$@";;
        *) await > /dev/null; command minikafka "$@";;
    esac
}
pip() { :; }
curl() { command curl --fail-with-body "$@"; }
make() {
    local installed=(-o .venv/.installed -o .venv/.installed-test -o .venv/.installed-dev)
    case "$*" in
        up*) serve command make "${installed[@]}" "ARGS=--port $PORT --http-port $HTTP_PORT" "$@"; await; finish;;
        test\ T=*) command make "${installed[@]}" "$@";;
        *) command make --dry-run "${installed[@]}" "$@";;
    esac
}
finish() {
    await > /dev/null
    kill "${servers[@]}" 2> /dev/null
    wait
}
trap finish EXIT
"""
"""What every page's shell begins with. Other targets of `make` are the gate itself: a dry run."""


@dataclass(frozen=True)
class Block:
    """A code block.

    Args:
        line: of its first line of code, from 1.
        note: why it does not run.
        name: the file it is to be saved as, if the text before it names one.
    """

    line: int
    language: str
    note: str
    code: str
    name: str | None
    is_terminal: bool = False

    def command_to_run(self, command: str) -> str:
        """Return a line of the shell that prints what the block shows for one of its commands."""
        program = [sys.executable, str(ROOT / "tests/manual/on_terminal.py")]
        return shlex.join([*program, command]) if self.is_terminal else command


def blocks(text: str) -> list[Block]:
    """Return the code blocks of a document, in order."""
    found = []
    for match in FENCE.finditer(text):
        named = FILE_NAME.search(text, 0, match.start())
        line = text.count("\n", 0, match.start()) + 2
        language, note, code = match.groups()
        is_terminal = (language, note) == ("console", "terminal")
        found.append(Block(line, language, "" if is_terminal else note.strip(), code, named and named[1], is_terminal))
    return found


def broken_blocks(page: Path, folder: Path) -> list[str]:
    """Return what is wrong with the code blocks of a document, one complaint each.

    Args:
        folder: an empty one, in which the blocks run.
    """
    text = page.read_text("utf-8")
    found = blocks(text)
    complaints = [f"{page.name}:{block.line}: {complaint}" for block in found for complaint in _misplaced(block)]
    if len(re.findall(r"^\s*(?:```|~~~)", text, re.MULTILINE)) != 2 * len(found):
        complaints.append(f"{page.name}: start every ``` in the first column, and close it")
    found = [block for block in found if not block.note]
    for path in ROOT.iterdir():
        if path.name != ".git":
            (folder / path.name).symlink_to(path)
    (folder / ".venv").unlink(missing_ok=True)
    (folder / ".venv").symlink_to(sys.prefix)
    ports = consecutive_ports(len(PORTS))
    moved = {str(port): str(ports[number]) for number, port in enumerate(PORTS)}
    shell = [block for block in found if block.language in ("console", "sh")]
    complaints += [
        f"{page.name}:{problem}"
        for block in found
        if block.language in ("diff", "python")
        for problem in _not_compiled(block)
    ]
    python = _python_blocks(found)
    for name, code in programs_of(page).items():
        (folder / name).write_text(_replaced(code, moved), "utf-8")
    for block in found:
        if block.language == "toml" and block.name:
            (folder / block.name).write_text(block.code, "utf-8")
    if shell:
        complaints += _broken_commands(page.name, shell, folder, moved)
    services = [line for block in python for line in block.code.splitlines() if ".service(" in line]
    used = "\n".join([*(block.code for block in shell), *services])
    alone = [block for block in python if _file(block) not in used]
    if alone:
        complaints += _broken_python(page.name, alone, folder)
    return complaints


def _misplaced(block: Block) -> Iterator[str]:
    if block.language not in RUN + SHOWN:
        yield f"name the language after ```: one of {', '.join(RUN + SHOWN)}"
    if block.language in SHOWN and CODE.search(block.code):
        yield f"mark commands and programs as one of {', '.join(RUN)}, so that they run"
    reason = block.note.removeprefix("not run: ")
    if block.note and (reason == block.note or reason not in NOT_RUN):
        yield f"after the language, write nothing or `not run: ` and one of: {', '.join(NOT_RUN)}"


def _file(block: Block) -> str:
    return block.name or f"block_{block.line}.py"


def _replaced(text: str, ports: dict[str, str]) -> str:
    """Return a text with other ports."""
    return re.sub(rf"\b(?:{'|'.join(ports)})\b", lambda match: ports[match[0]], text)


# --- python -------------------------------------------------------------------------------


def programs_of(page: Path) -> dict[str, str]:
    """Return the Python programs of a document by file name, with each line at its number in the document."""
    found = _python_blocks(blocks(page.read_text("utf-8")))
    return {_file(block): "\n" * (block.line - 1) + block.code for block in found}


def _python_blocks(found: list[Block]) -> list[Block]:
    """Return the blocks that run as Python programs."""
    python = [_new_side(block) for block in found if block.language in ("diff", "python") and not block.note]
    return [block for block in python if not _lacks_library(block)]


def _side(code: str, removed: str) -> str:
    """Return one side of a diff, with empty lines in place of those of the other side."""
    lines = ("" if line.startswith(removed) else line[1:] for line in code.splitlines())
    return "\n".join(lines) + "\n"


def _new_side(block: Block) -> Block:
    """Return a block as `python`: of a diff, the side after the change."""
    if block.language != "diff":
        return block
    return replace(block, language="python", code=_side(block.code, "-"))


def _not_compiled(block: Block) -> Iterator[str]:
    """Yield the syntax errors of a block, of each side of a diff."""
    is_diff = block.language == "diff"
    for code in {_side(block.code, "-"), _side(block.code, "+")} if is_diff else {block.code}:
        try:
            compile(code, "block", "exec", dont_inherit=True)
        except SyntaxError as error:
            yield f"{block.line + (error.lineno or 1) - 1}: {error.msg}"


def _lacks_library(block: Block) -> bool:
    """Return whether a block imports or runs one of the optional libraries that is not installed."""
    imported = re.findall(r"^(?:from|import) (\w+)", block.code, re.MULTILINE)
    imported += re.findall(r'"-m", "(\w+)"', block.code)
    imported += ["fastapi"] if "uvicorn" in imported else []  # the application that it serves
    return any(name in OPTIONAL and find_spec(name) is None for name in imported)


def _broken_python(page: str, found: list[Block], folder: Path) -> list[str]:
    """Run the blocks in one process; a script is a test that runs it."""
    files = []
    for block in found:
        name = _file(block)
        if "def test_" not in block.code:
            run = f"runpy.run_path({name!r}, run_name='__main__')"
            name = f"test_{name}"
            text = f"import runpy\n\n\ndef test_script():\n    {run}\n"
            (folder / name).write_text(text, "utf-8")
        files.append(name)
    options = ["-c", os.devnull, "--rootdir", ".", "-q", "--tb=short"]  # as in a user's project
    command = [sys.executable, "-X", "dev", "-m", "pytest", "-p", "tests.false_alarms", *options, *files]
    code, output = _run(command, folder, dict(os.environ))
    if code == 0:
        return []
    for block in found:
        output = re.sub(rf"\b(?:test_)?{re.escape(_file(block))}\b", page, output)
    lines = re.findall(rf"^{re.escape(page)}:\d+", output, re.MULTILINE)
    return [f"{lines[-1] if lines else page}: a python block fails:\n{output[-4_000:]}"]


def _run(command: list[str], folder: Path, environment: dict[str, str]) -> tuple[int, str]:
    """Return exit code and output of a command, after which nothing that it started is left."""
    process = subprocess.Popen(
        command,
        cwd=folder,
        env=environment,
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        start_new_session=True,
    )
    try:
        output, _ = process.communicate(timeout=PAGE_SECONDS)
    finally:
        with suppress(ProcessLookupError):
            os.killpg(process.pid, signal.SIGKILL)
        process.wait()
    return process.returncode, output


# --- commands -----------------------------------------------------------------------------


def _broken_commands(page: str, found: list[Block], folder: Path, ports: dict[str, str]) -> list[str]:
    """Run the commands in one shell, and compare the outputs that the page shows."""
    script, shown = _script(found)
    (folder / ".shell").write_text(SHELL, "utf-8")
    (folder / ".page").write_text(_replaced(script, ports), "utf-8")
    environment = {
        **os.environ,
        "BASH_ENV": ".shell",
        "PATH": f"{Path(sys.executable).parent}:{os.environ['PATH']}",
        "XDG_STATE_HOME": str(folder / ".state"),
        "PORT": ports["9092"],
        "HTTP_PORT": ports["8080"],
        "MINIKAFKA_BOOTSTRAP_SERVERS": f"127.0.0.1:{ports['9092']}",
        "MINIKAFKA_HTTP": f"http://127.0.0.1:{ports['8080']}",
    }
    _, output = _run(["bash", ".page"], folder, environment)
    output = _replaced(output, {new: old for old, new in ports.items()})
    complaints = []
    for line, wanted in shown.items():
        section = re.search(rf"^@@ {line} begins\n(.*?)(?=^@@ \d+ begins|\Z)", output, re.MULTILINE | re.DOTALL)
        got = "the shell ended before" if section is None else section[1]
        failed = re.search(r"^@@ (\d+) failed (\d+)$", got, re.MULTILINE)
        got = re.sub(r"\n?^@@ .*\n", "", got, flags=re.MULTILINE).rstrip("\n")
        if section is None or (failed and not wanted.strip("…\n")):
            where, code = (failed[1], f"exit code {failed[2]}") if failed else (line, "not run")
            complaints.append(f"{page}:{where}: the command fails, {code}:\n{got[-2_000:]}")
        elif wanted and not matches(wanted, got):
            complaints.append(
                f"{page}:{line}: the output differs; the page shows\n{wanted}\nand the command prints\n{got[-4_000:]}"
            )
    return complaints


def _script(found: list[Block]) -> tuple[str, dict[int, str]]:
    """Return the commands, each on its line of the page, and the output shown for each line."""
    lines: dict[int, str] = {}
    shown: dict[int, str] = {}
    for block in found:
        command, continued = block.line, False
        for number, line in enumerate(block.code.splitlines(), block.line):
            if block.language == "sh":
                lines[number] = line
                shown[block.line] = ""
                continue
            if continued or line.startswith("$ "):
                command = command if continued else number
                shown[command] = ""
                lines[number] = line if continued else f"at {number}; {block.command_to_run(line[2:])}"
                continued = line.endswith("\\")
            else:
                shown[command] = shown.get(command, "") + line + "\n"
        if block.language == "sh":
            lines[block.line] = f"at {block.line}; {lines[block.line]}"
    script = "\n".join(lines.get(number, "") for number in range(1, max(lines) + 1))
    return script + "\n", {line: text.rstrip("\n") for line, text in shown.items()}


def matches(shown: str, got: str) -> bool:
    """Compare an output with what the page shows of it."""
    pattern = [
        "(?:.*\n)*" if line == "…" else re.escape(line).replace("…", ".*") + "\n"
        for line in _steady(shown).splitlines()
    ]
    return re.fullmatch("".join(pattern), _steady(got) + "\n") is not None


def _steady(output: str) -> str:
    """Return an output with every number and every hash the same, including the padding of a number in a table."""
    return re.sub(" {2,}0", "  0", NUMBER.sub("0", HASH.sub("0", output)))
