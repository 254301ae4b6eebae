"""A repeated `up -d` names only the settings that differ and that need a new start."""

import pytest

from minikafka.cli.detached.resolved_settings import changed_settings

THREE = {"--brokers": "3"}
STORED = THREE | {"--data": "one", "--voters": "3", "--controllers": "0"}


@pytest.mark.parametrize(
    ("running", "wanted", "changed"),
    [
        (STORED, THREE | {"--data": "two"}, ["--data"]),
        (STORED, THREE, ["--data"]),
        (STORED, {"--brokers": "1"}, ["--brokers", "--data"]),
        (STORED, STORED | {"--brokers": "1"}, ["--brokers"]),
        (STORED, STORED | {"--voters": "1"}, ["--voters"]),
        (THREE, THREE | {"--voters": "3", "--defaults": "minikafka", "--security": "plaintext"}, []),
        (THREE, THREE | {"--controllers": "1"}, ["--controllers"]),
        (THREE, THREE | {"--schema-registry": "True"}, ["--schema-registry"]),
        (THREE, THREE | {"--schema-registry-port": "0"}, ["--schema-registry-port"]),
        (THREE | {"--topic a": "1", "--input a=@b": "1"}, THREE | {"--topic a": "2", "--input a=@b": "2"}, []),
    ],
)
def test_only_real_differences_count_as_changed(
    running: dict[str, str], wanted: dict[str, str], changed: list[str]
) -> None:
    assert changed_settings(running, wanted) == changed
    assert sorted(changed_settings(wanted, running)) == sorted(changed)
