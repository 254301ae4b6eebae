"""Runs each `minikafka` command in a fork, so that a long series of commands pays for the imports once.

It reads one JSON request from each line, and answers in one line. `PYTHONPATH` chooses the release.
"""

import importlib
import json
import os
import sys
from contextlib import suppress
from pathlib import Path

from minikafka.cli import main


def start(folder, arguments, output):
    if child := os.fork():
        return child
    code = 1
    try:
        os.chdir(folder)
        os.dup2(os.open(os.devnull, os.O_RDONLY), 0)
        for descriptor in (1, 2):
            os.dup2(os.open(f"{output}.{descriptor}", os.O_WRONLY | os.O_CREAT | os.O_TRUNC), descriptor)
        code = main(arguments)
        sys.stdout.flush()
        Path(f"{output}.modules").write_text("\n".join(sys.modules))
    finally:
        os._exit(code)


def wait(child, output):
    code = os.waitstatus_to_exitcode(os.waitpid(child, 0)[1])
    with suppress(FileNotFoundError):  # it was killed
        for name in Path(f"{output}.modules").read_text().splitlines():
            if name not in sys.modules:
                with suppress(ImportError):
                    importlib.import_module(name)
    return code


if __name__ == "__main__":
    outputs = {}
    print(json.dumps(sys.modules["minikafka"].__file__), flush=True)
    for request in map(json.loads, sys.stdin):
        if "wait" in request:
            answer = wait(request["wait"], outputs.pop(request["wait"]))
        else:
            answer = start(**request)
            outputs[answer] = request["output"]
        print(json.dumps(answer), flush=True)
