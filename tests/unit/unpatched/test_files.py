"""The stand-ins for `pathlib` and `shutil` behave like the originals, and ignore replaced modules."""

import pathlib
import sys
from unittest import mock

import pytest

from minikafka.unpatched.files import Path, make_private_directory, remove_tree

UNIX = pytest.mark.skipif(sys.platform == "win32", reason="Windows has other links and permissions")


def test_brokers_path_equals_a_pathlib_path_and_works_while_open_is_mocked(tmp_path):
    path = Path(tmp_path) / "broker-1" / "meta.properties"
    assert path == tmp_path / "broker-1" / "meta.properties"
    namespace = pathlib.Path.open.__globals__
    with mock.patch.dict(namespace, io=None), mock.patch("builtins.open", None):
        path.parent.mkdir()
        path.write_bytes(b"node.id=1")
        assert path.read_text("utf-8") == "node.id=1"


@UNIX
def test_removing_a_tree_does_not_follow_links(tmp_path):
    (tmp_path / "other").mkdir()
    (tmp_path / "other" / "kept").touch()
    folder = make_private_directory(str(tmp_path), "certificates-")
    assert folder.stat().st_mode & 0o777 == 0o700
    (folder / "inner").mkdir()
    (folder / "inner" / "link").symlink_to(tmp_path / "other")
    remove_tree(folder)
    assert sorted(path.name for path in tmp_path.rglob("*")) == ["kept", "other"]


def test_missing_tree_is_an_error_unless_errors_are_ignored(tmp_path):
    remove_tree(tmp_path / "missing", ignore_errors=True)
    with pytest.raises(FileNotFoundError):
        remove_tree(tmp_path / "missing")
