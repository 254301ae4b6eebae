"""Runs each `minikafka` command in a fork, so that a long series of commands pays for the imports once.

It reads one JSON request from each line, and answers in one line. `PYTHONPATH` chooses the release.
"""

import importlib
import json
import os
import sys

from minikafka.cli import main

COMMON_MODULES = ("cli.serving.up", "cli.data.target", "cli.detached.repeated_start", "cli.control.running_cluster")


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
    finally:
        os._exit(code)


if __name__ == "__main__":
    for name in COMMON_MODULES:
        importlib.import_module(f"minikafka.{name}")
    print(json.dumps(sys.modules["minikafka"].__file__), flush=True)
    for request in map(json.loads, sys.stdin):
        answer = os.waitstatus_to_exitcode(os.waitpid(request["wait"], 0)[1]) if "wait" in request else start(**request)
        print(json.dumps(answer), flush=True)
