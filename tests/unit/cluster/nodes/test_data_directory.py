"""A data directory belongs to one broker of one cluster, and is used by one process."""

import os
import re
from pathlib import Path
from uuid import UUID

import pytest

from minikafka.cluster.nodes.data_directory import DataDirectory, DataDirectoryRefused
from tests.support.kafka_data import CLEAN, unpack_kafka_data


def claim(path: Path, node_id: int = 1, cluster_id: str | None = None) -> DataDirectory:
    """Return the directory, claimed for a broker."""
    return DataDirectory(path, node_id, cluster_id, new_id=lambda: UUID(int=7), default_cluster_id="drawn")


def test_new_data_directory_gets_meta_properties(tmp_path: Path) -> None:
    with claim(tmp_path / "deep" / "d", 3, "orders") as made:
        assert made.storage.list("") == []
        text = (tmp_path / "deep" / "d" / "meta.properties").read_text("utf-8")
    assert text.splitlines() == ["version=1", "cluster.id=orders", "node.id=3", "directory.id=AAAAAAAAAAAAAAAAAAAABw"]


def test_reopened_data_directory_keeps_its_cluster_id(tmp_path: Path) -> None:
    """Without a given cluster id, a directory keeps its stored id or gets the default."""
    claim(tmp_path / "a", cluster_id="orders").close()
    with claim(tmp_path / "a") as found, claim(tmp_path / "b") as made:
        assert (found.cluster_id, made.cluster_id) == ("orders", "drawn")


def test_reopened_data_directory_lists_its_log_files(tmp_path: Path) -> None:
    with claim(tmp_path) as made:
        made.storage.append("orders-0/1", b"abc")
    with claim(tmp_path) as found:
        assert found.storage.list("") == ["orders-0/1"]


@pytest.mark.parametrize(
    ("node_id", "cluster_id", "said"),
    [(2, None, "belongs to node 1, not to node 2"), (1, "other", "belongs to cluster orders, not to other")],
)
def test_another_brokers_directory_is_refused(tmp_path: Path, node_id: int, cluster_id: str | None, said: str) -> None:
    """A broker that took it would answer for another one's records."""
    claim(tmp_path, 1, "orders").close()
    with pytest.raises(DataDirectoryRefused, match=said):
        claim(tmp_path, node_id, cluster_id)
    claim(tmp_path, 1, "orders").close()


def test_data_directory_is_locked_until_closed(tmp_path: Path) -> None:
    with claim(tmp_path), pytest.raises(DataDirectoryRefused, match="in use by another broker"):
        claim(tmp_path)
    claim(tmp_path).close()


@pytest.mark.parametrize("text", ["version=9\ncluster.id=a\nnode.id=1\ndirectory.id=b", "x"])
def test_invalid_meta_properties_is_refused(tmp_path: Path, text: str) -> None:
    (tmp_path / "meta.properties").write_text(text, "utf-8")
    with pytest.raises(DataDirectoryRefused, match="must have version=1"):
        claim(tmp_path)


def test_directory_with_unrelated_files_is_refused(tmp_path: Path) -> None:
    (tmp_path / "thesis.tex").write_text("x", "utf-8")
    with pytest.raises(DataDirectoryRefused, match=r"not a data directory: .* thesis\.tex"):
        claim(tmp_path)
    assert sorted(os.listdir(tmp_path)) == [".lock", "thesis.tex"]


def test_directory_of_apache_kafka_is_refused(tmp_path: Path) -> None:
    """The message has the command that starts with its topics."""
    unpack_kafka_data(tmp_path)
    with pytest.raises(DataDirectoryRefused, match=re.escape(f"minikafka up --import {tmp_path / CLEAN}") + "$"):
        claim(tmp_path / CLEAN)


def test_half_written_meta_properties_is_ignored(tmp_path: Path) -> None:
    """A process that died while it claimed the directory has not claimed it."""
    (tmp_path / "meta.properties.tmp").write_text("version=", "utf-8")
    with claim(tmp_path) as made:
        assert made.cluster_id == "drawn"


@pytest.mark.skipif(not hasattr(os, "fork"), reason="this system has no fork")
def test_forked_child_does_not_keep_the_lock(tmp_path: Path) -> None:
    """It has a copy of the descriptor, and may live longer than the broker."""
    made = claim(tmp_path)
    copied = os.dup(made._lock)
    made.close()
    claim(tmp_path).close()
    os.close(copied)
