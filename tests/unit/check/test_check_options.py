"""The options of a check, and the errors for wrong ones."""

from pathlib import Path
from typing import Any

import pytest

from minikafka.check.check_impossible import CheckImpossible
from minikafka.check.check_options import read_options

PROJECT = """
[tool.minikafka.check.shop]
program = "python 'my app.py'"
topic = { orders = 2 }
env = { BROKER = "{address}" }
at-least-once = true
runs = 5

[tool.minikafka.check.typo]
recrods = 5
"""


@pytest.fixture(autouse=True)
def _project(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / "pyproject.toml").write_text(PROJECT)
    (tmp_path / "src").mkdir()
    monkeypatch.chdir(tmp_path / "src")


def test_options_are_read_from_a_pyproject_table(tmp_path: Path) -> None:
    """Its folder is that of the file, and a given option replaces its own."""
    options = read_options("shop", {"runs": 2, "topic": None})
    assert (options.program, options.topics) == (("python", "my app.py"), {"orders": 2})
    assert (options.env, options.at_least_once) == (("BROKER={address}",), True)
    assert (options.seeds, Path(options.folder)) == (range(2), tmp_path)


@pytest.mark.parametrize(
    ("name", "given", "message"),
    [
        ("other", {}, "its checks are: shop, typo"),
        ("typo", {}, "unknown option recrods.*records"),
        (None, {}, "name an application"),
        ("app:main", {"program": "worker"}, "not both"),
        ("app:main", {"before": "true"}, "--before needs a real process"),
        ("app:main", {"fault": "pause"}, "--fault pause needs a real process"),
        ("shop", {"records": 0}, "--records is wrong"),
        ("shop", {"compare": "some"}, "must be ids, all or last"),
        ("shop", {"topic": "orders:0"}, "NAME:PARTITIONS"),
        ("shop", {"output": "orders"}, "also an input topic"),
        ("shop", {"env": "A"}, "NAME=VALUE"),
        ("shop", {"env": "A={adress}"}, "unknown placeholder"),
        ("shop", {"results": "http"}, "needs the placeholder"),
        ("shop", {"address": "localhost"}, "HOST:PORT"),
        ("shop", {"episode": "stop", "runs": 3}, "leave out --runs"),
        ("shop", {"feed": "true", "key": "a"}, "leave out --key"),
        ("shop", {"fault": "fire"}, "no fault 'fire'"),
        ("shop", {"skip_fault": "all"}, "leaves no fault"),
        ("shop", {"junit": "missing/a.xml"}, "cannot write"),
    ],
)
def test_invalid_option_gives_a_one_line_error(name: str | None, given: dict[str, Any], message: str) -> None:
    with pytest.raises(CheckImpossible, match=message) as caught:
        read_options(name, given)
    assert "\n" not in str(caught.value)


def test_replay_command_is_shell_quoted_and_omits_pyproject_options() -> None:
    assert read_options("shop", {"records": 9}).replay_command(3) == "minikafka check shop --records 9 --seed 3"
    options = read_options(None, {"program": ["a", "b c"], "key": "$x", "at_least_once": True, "runs": 9})
    assert options.replay_command(0) == "minikafka check --key '$x' --at-least-once --seed 0 -- a 'b c'"


@pytest.mark.parametrize(
    ("given", "complaint"),
    [
        ({"env": "URL={via:db}"}, "the server in {via:db} must look like HOST:PORT"),
        ({"env": "URL={via:db:70000}"}, "with a port from 1 to 65535"),
        ({"env": "URL={via:db:{free_port}}"}, "needs a fixed port"),
        ({"request": "/orders"}, "--request must look like 'METHOD URL'"),
        ({"request": "POST http://localhost/", "topic": "orders"}, "leave out --topic"),
        ({"output": "dlq", "dead_letters": "dlq"}, "choose one"),
        ({"program": None, "application": "a:b", "late": 5}, "--late needs a real process"),
        ({"program": None, "application": "a:b", "env": "A={via:1}"}, "needs a real process"),
    ],
)
def test_malformed_or_conflicting_proxy_http_request_and_output_options_are_rejected(
    given: dict[str, object], complaint: str
) -> None:
    with pytest.raises(ValueError, match=complaint):
        read_options(None, {"program": ["worker"], **given})


@pytest.mark.parametrize("name", ["power", " Power"])
def test_name_of_a_fault_ignores_case_and_spaces(name: str) -> None:
    assert read_options("shop", {"fault": name}).faults == ["power"]
    assert "power" not in read_options("shop", {"skip_fault": [name]}).faults


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("tool = 1", "^tool in .* is not a table"),
        ("[[tool.minikafka]]", r"^tool\.minikafka in .* is not a table"),
        ("[[tool.minikafka.check]]\nname = 'shop'", r"write \[tool\.minikafka\.check\.shop\] in single brackets"),
        ("[[tool.minikafka.check.shop]]", r"^tool\.minikafka\.check\.shop in .* is not a table"),
        ("[tool.minikafka.check]\nruns = 1", "give the table a name"),
        ("[tool.minikafka.check.shop.env]\nkafka.port = 1", "put a name with dots in quotes"),
        ("[tool.minikafka.check.shop]\nfolder = ['src']", "^folder of .* must be a text"),
    ],
)
def test_table_of_the_wrong_shape_is_named(tmp_path: Path, text: str, message: str) -> None:
    (tmp_path / "pyproject.toml").write_text(text)
    with pytest.raises(CheckImpossible, match=message):
        read_options("shop", {})
