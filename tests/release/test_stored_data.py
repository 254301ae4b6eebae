"""Brokers open the data directories of earlier releases."""

import json
import tarfile
from pathlib import Path

import pytest

from tests.release.releases import archives, released_versions, version_key
from tests.release.stored_data import contents, running_brokers, transact

ARCHIVES = archives("data.tar.xz")


@pytest.mark.parametrize(
    ("name", "first"),
    [
        ("data.tar.xz", "0.1.0"),
        ("security.tar.xz", "0.2.0"),
        ("cluster.tar.xz", "0.4.0"),
        ("protection.tar.xz", "0.12.0"),
    ],
)
def test_each_release_has_an_archive_of_each_format_that_it_stores(name: str, first: str) -> None:
    assert list(archives(name)) == [each for each in released_versions() if version_key(each) >= version_key(first)]


@pytest.mark.parametrize("archive", ARCHIVES.values(), ids=list(ARCHIVES))
async def test_data_stored_by_an_earlier_release_opens_without_loss(archive: Path, tmp_path: Path) -> None:
    """Clients find every record, offset and config, and transactions continue."""
    with tarfile.open(archive) as tar:
        tar.extractall(tmp_path, filter="data")
    stored = json.loads((tmp_path / "contents.json").read_text("utf-8"))
    async with running_brokers(tmp_path) as bootstrap:
        assert await contents(bootstrap) == stored
        await transact(bootstrap, b"later", commit=True)
        found = (await contents(bootstrap))["records"]["transactions-0"]
    assert [value for _, _, _, value, _ in found] == ["committed", "twice", "later"]
