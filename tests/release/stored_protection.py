"""Writes the folders of two protected clusters, each with its `protection.json`.

python -m tests.release.stored_protection FILE.tar.xz     write them with the installed package
"""

import sys
import tarfile
import tempfile
from pathlib import Path

from minikafka import Cluster
from tests.release.stored_cluster import CONFIG as PATIENT
from tests.release.stored_security import CONFIG as AUTHORIZER

__all__ = ["OPTIONS", "write"]

OPTIONS = {
    "login": {"security": "sasl_plaintext", "config": PATIENT},
    "authorizer": {"config": PATIENT | AUTHORIZER},
}
"""The arguments of `Cluster`, by the name of its folder."""


def write(archive: Path) -> None:
    """Write an archive with both folders. In `login`, the default user may write only to `orders`."""
    with tempfile.TemporaryDirectory() as name:
        for folder, options in OPTIONS.items():
            with Cluster(1, data=Path(name, folder), topics=["orders", "audit"], **options) as cluster:
                cluster.produce("orders", b"tea")
                if folder == "login":
                    cluster.allow("app", "write", topic="orders")
        with tarfile.open(archive, "w:xz") as tar:
            tar.add(name, ".")


if __name__ == "__main__":
    write(Path(sys.argv[1]))
