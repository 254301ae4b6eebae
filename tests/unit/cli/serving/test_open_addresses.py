"""`up` names each address that other machines can reach, and its protection."""

import pytest

from minikafka.cli.detached.start_preview import warn_about_addresses_to_open
from minikafka.cli.settings.up_options import UpOptions
from minikafka.core.base.cluster_variables import TOKEN_VARIABLE
from tests.support.commands import find_command

ALL = "on all interfaces (0.0.0.0), at"
OPEN = "no password protects it"


def notes_for(line: str, capsys: pytest.CaptureFixture[str]) -> list[str]:
    warn_about_addresses_to_open(UpOptions(**find_command("up").make_context("up", line.split()).params))
    lines = capsys.readouterr().err.splitlines()
    return [line.removeprefix("minikafka up: other machines can reach the ") for line in lines]


@pytest.mark.parametrize(
    ("line", "expected"),
    [
        ("--schema-registry", []),
        ("--host ::1 --http-host localhost --advertised-host kafka.test", []),
        ("--http-host 0.0.0.0 --http-port off", []),
        ("--host 0.0.0.0", [f"listener PLAINTEXT {ALL} ports 9092, 9093, 9094; {OPEN}"]),
        ("--http-host 0.0.0.0 --http-without-token --http-port 9080", [f"HTTP API {ALL} port 9080; {OPEN}"]),
        (
            "--brokers 1 --config listeners=PLAINTEXT://:9192",
            [f"listener PLAINTEXT on all interfaces (::), at port 9192; {OPEN}"],
        ),
        (
            "--host 0.0.0.0 --port 0 --security sasl_plaintext --user ann=pw --transport tcp --schema-registry-port 81",
            [
                f"listener SASL_PLAINTEXT {ALL} any free port; a password protects it",
                f"schema registry {ALL} port 81; a password protects it",
            ],
        ),
        ("--containers kafka.test --host 0.0.0.0 --brokers 1", [f"listener CONTAINERS {ALL} port 19092; {OPEN}"]),
    ],
)
def test_up_names_exactly_the_servers_beyond_loopback(
    line: str, expected: list[str], capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.delenv(TOKEN_VARIABLE, raising=False)
    assert notes_for(line, capsys) == expected


def test_token_counts_as_the_password_of_the_http_api(
    capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv(TOKEN_VARIABLE, "s3cret")
    expected = f"HTTP API {ALL} any free port; the password in {TOKEN_VARIABLE} protects it"
    assert notes_for("--http-host 0.0.0.0 --http-port 0", capsys) == [expected]
