"""Chooses the seed of a fixture's cluster, so that a test gets the same placement in every run."""

import zlib
from collections.abc import Mapping
from typing import Any

import pytest

from minikafka.pytest_plugin.options import option_value
lazy from minikafka.cluster.runtime.seed_and_clock import fresh_seed


def stable_test_id(item: pytest.Item) -> str:
    """Return the names of a test's file, classes and function, with its parameters.

    Unlike pytest's node id, this does not depend on the working directory or on pytest-xdist.
    """
    chain = item.listchain()
    start = max((index for index, node in enumerate(chain) if isinstance(node, pytest.File)), default=len(chain) - 1)
    file, *names = (node.name for node in chain[start:])
    return "::".join([file.replace("\\", "/").rpartition("/")[2], *names])


def with_run_options(config: pytest.Config, options: Mapping[str, Any], name: str) -> dict[str, Any]:
    """Return the options of a cluster with those of the command line.

    The seed is their own, that of `--kafka-seed`, or one for `name`.
    """
    seed = options.get("seed")
    if seed is None:
        seed = option_value(config, "--kafka-seed")
        if seed in (None, "random"):
            seed = zlib.crc32((name if seed is None else fresh_seed()).encode(errors="backslashreplace"))
    return {"races": bool(option_value(config, "--kafka-races")), **options, "seed": seed}
