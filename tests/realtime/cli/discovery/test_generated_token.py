"""A cluster whose clients must log in generates a token, which reaches our commands and a terminal, but no pipe."""

import re
import sys
from pathlib import Path

import httpx
import pytest

from minikafka import Cluster
from minikafka.cli import main
from minikafka.cli.discovery.tokens import registry_url_with_token
from minikafka.http.server import HttpServer
from tests.support.projects import private_network, project_in
from tests.support.screens import run_on_terminal

LOGIN = "--brokers 1 --security sasl_plaintext --user admin=a-long-password"
WITH_SCHEMAS = """set -e
echo '"string"' > order.avsc
echo '"coffee"' | "$1" -m minikafka produce orders --schema order.avsc
"$1" -m minikafka consume orders --from-beginning -n 1 --decode
"$1" -m minikafka status
"""


def test_token_may_have_any_letters_and_is_never_printed(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    with Cluster(1) as cluster, HttpServer(cluster, token="s3cret-ж") as server:
        monkeypatch.setenv("MINIKAFKA_HTTP_TOKEN", "s3cret-ж")
        assert main(["status", "--http", server.url]) == 0
        monkeypatch.setenv("MINIKAFKA_HTTP_TOKEN", "s3cret\nmore")
        assert main(["status", "--http", server.url]) == 1
    out, err = capsys.readouterr()
    assert "contains a line break" in err
    assert "s3cret" not in out + err


@pytest.mark.parametrize(
    ("arguments", "has_token"),
    [
        ({"security": "sasl_plaintext"}, True),
        ({"security": "ssl", "users": {"shop": ""}}, True),
        ({"security": "ssl"}, False),
        ({}, False),
    ],
)
def test_http_api_has_a_token_if_clients_must_log_in(arguments: dict[str, object], has_token: bool) -> None:
    with Cluster(1, **arguments) as cluster, HttpServer(cluster) as server:
        assert httpx.get(f"{server.url}/v1/topics", trust_env=False).status_code == (401 if has_token else 200)
        assert server.console_url == server.url + (f"/#token={server.token}" if has_token else "/")
        assert HttpServer(cluster, token="own").console_url.endswith("/")
        if has_token:
            with pytest.raises(ValueError, match="must log in, so its HTTP API needs a token"):
                HttpServer(cluster, without_token=True)


def test_token_of_the_environment_goes_only_to_its_own_registry(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("MINIKAFKA_HTTP_TOKEN", "a/b")
    monkeypatch.setenv("MINIKAFKA_SCHEMA_REGISTRY", "http://localhost:1")
    assert registry_url_with_token("http://127.0.0.1:1") == "http://token:a%2Fb@127.0.0.1:1"
    for url in ("http://127.0.0.1:2", "http://shop:pw@localhost:1"):
        assert registry_url_with_token(url) == url
    monkeypatch.setenv("MINIKAFKA_SCHEMA_REGISTRY", "http://192.0.2.1:1")
    assert registry_url_with_token("http://192.0.2.1:1") == "http://192.0.2.1:1"


@pytest.mark.long
@pytest.mark.skipif(sys.platform != "linux", reason="needs network namespaces")
def test_commands_under_run_reach_the_api_and_a_registry_beyond_loopback(tmp_path: Path) -> None:
    with private_network() as network, project_in(tmp_path / "shop", network) as project:
        (project.folder / "steps.sh").write_text(WITH_SCHEMAS)
        options = f"{LOGIN} --host 0.0.0.0 --schema-registry --topic orders"
        out, _ = project.run(f"run {options} -- sh steps.sh {sys.executable}")
    assert out.startswith('"coffee"\ncluster id=')


@pytest.mark.long
@pytest.mark.skipif(sys.platform == "win32", reason="needs a terminal")
@pytest.mark.parametrize("own_token", ["", "from-a-variable"])
def test_terminal_shows_only_a_generated_token(tmp_path: Path, own_token: str) -> None:
    with project_in(tmp_path / "shop") as project:
        variables = project.variables | ({"MINIKAFKA_HTTP_TOKEN": own_token} if own_token else {})
        screens = [
            run_on_terminal([sys.executable, "-m", "minikafka", *line.split()], 80, project.folder, variables)[1]
            for line in (f"up -d --port 0 {LOGIN}", "status", "ps")
        ]
        (shown,) = {re.findall(r"http://[\d.:]+/[#=\w]*", screen)[-1] for screen in screens}
        url, _, token = shown.partition("/#token=")
        assert bool(token) != bool(own_token)
        headers = {"Authorization": f"Bearer {token or own_token}"}
        assert httpx.get(f"{url.rstrip('/')}/v1/topics", headers=headers, trust_env=False).status_code == 200
        assert f"http={url.rstrip('/')}\r\n" in screens[0]
