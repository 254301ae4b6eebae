"""Runs one group of probes on the minikafka that Python imports, and writes the facts as JSON.

python -m tests.release.probes GROUP FILE
"""

import json
import sys
from importlib import import_module
from pathlib import Path

import minikafka
from tests.release.probes.prober import Prober


def main(group: str, file: str) -> None:
    """Run the function `probe` of the group's module."""
    prober = Prober()
    import_module(f"tests.release.probes.{group}").probe(prober)
    result = {"package": minikafka.__file__, "facts": prober.facts}
    Path(file).write_text(json.dumps(result), "utf-8")


if __name__ == "__main__":
    main(*sys.argv[1:])
