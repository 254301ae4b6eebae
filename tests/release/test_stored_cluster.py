"""A cluster with `data` opens the folders of earlier releases, and those of the current code."""

import json
import tarfile
from pathlib import Path

import pytest

from tests.release.releases import archives
from tests.release.stored_cluster import cluster_in, contents, recovered, register, write
from tests.support.patience import PATIENCE_S

ARCHIVES = archives("cluster.tar.xz")


@pytest.mark.parametrize("version", [*ARCHIVES, "present"])
def test_cluster_folder_of_an_earlier_release_opens_without_data_loss(version: str, tmp_path: Path) -> None:
    """Its contents are there, and new records, schemas and brokers get the next numbers.

    The case `present` also shows that the next release can be recorded.
    """
    archive = ARCHIVES.get(version)
    if archive is None:
        write(archive := tmp_path / "cluster.tar.xz")
    with tarfile.open(archive) as tar:
        tar.extractall(tmp_path, filter="data")
    stored, set_aside = (
        json.loads((tmp_path / name).read_text("utf-8")) for name in ("contents.json", "set-aside.json")
    )
    assert stored["racks"] == {"1": None, "2": None, "3": "east"}
    assert stored["offsets"] == [1, 2]
    assert (len(stored["records"]), len(stored["schemas"]), len(set_aside)) == (6, 2, 2)

    # This comes before the start, because a broker deletes these records after 7 days.
    for old, new in zip(set_aside, recovered(tmp_path / "data"), strict=True):
        assert new.items() >= old.items()

    with cluster_in(tmp_path / "data") as cluster:
        cluster.wait_for_records("orders", len(stored["records"]), timeout=PATIENCE_S)
        assert contents(cluster) == stored
        assert cluster.produce("orders", "later", partition=0)[0].offset == 3
        assert register(cluster, "later-value", "string") == 3
        assert cluster.add_broker() == 5  # the id of the retired broker is not used again
