"""A password that the user has not typed appears in no output, log or response, and in no file that others can read."""

import json
import os
import stat
import sys
import urllib.error
import urllib.request
from collections.abc import Iterator
from pathlib import Path

import pytest
from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource

from minikafka.core.security.sasl.login_modules import PLAIN_MODULE, SCRAM_MODULE
from tests.support.patience import PATIENCE_S
from tests.support.processes import free_ports
from tests.support.projects import Project

pytestmark = [pytest.mark.long, pytest.mark.skipif(sys.platform == "win32", reason="needs the modes of POSIX")]

MARK = "m4rked"
JAAS = f'{PLAIN_MODULE} required user_shop="{MARK}-login";'
OF_LISTENER = "listener.name.sasl_plaintext.plain.sasl.jaas.config"
PROVIDERS = (
    "config.providers=env,dir\n"
    "config.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider\n"
    "config.providers.dir.class=org.apache.kafka.common.config.provider.DirectoryConfigProvider\n"
)
OTHER_SECRETS = (
    f"delegation.token.secret.key={MARK}-key\nssl.keystore.password={MARK}-store\nssl.key.password={MARK}-tls\n"
    f"my.plugin.password={MARK}-plugin\n"
)
SASL = "--security sasl_plaintext"
PLACES = {
    "variable": (f"{SASL} --from-env", {}, {"KAFKA_LISTENER_NAME_SASL__PLAINTEXT_PLAIN_SASL_JAAS_CONFIG": JAAS}),
    "bitnami": (
        "--from-env",
        {"secret": f"{MARK}-login"},
        {
            "KAFKA_CFG_LISTENERS": "SASL_PLAINTEXT://:0",
            "KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP": "SASL_PLAINTEXT:SASL_PLAINTEXT",
            "KAFKA_CFG_SECURITY_INTER_BROKER_PROTOCOL": "SASL_PLAINTEXT",
            "KAFKA_CLIENT_USERS": "shop",
            "KAFKA_CLIENT_PASSWORDS_FILE": "secret",
        },
    ),
    "properties": (f"{SASL} --properties p", {"p": f"{OF_LISTENER}={JAAS}\n{OTHER_SECRETS}"}, {}),
    "env provider": (
        f"{SASL} --properties p --config {OF_LISTENER}=${{env:LOGIN}}",
        {"p": PROVIDERS},
        {"LOGIN": JAAS},
    ),
    "dir provider": (f"{SASL} --properties p", {"p": f"{PROVIDERS}{OF_LISTENER}=${{dir:.:s}}", "s": JAAS}, {}),
    "jaas file": (
        SASL,
        {"jaas.conf": f'KafkaServer {{ {SCRAM_MODULE} required username="shop" password="{MARK}-login"; }};'},
        {"KAFKA_OPTS": "-Djava.security.auth.login.config=jaas.conf"},
    ),
    "project user": (SASL, {"minikafka.toml": f'[up.user]\nshop = "{MARK}-login"'}, {}),
    "project config": (SASL, {"minikafka.toml": f"[up.config]\n'{OF_LISTENER}' = '{JAAS}'"}, {}),
}
"""The options, the files and the variables of each place."""


@pytest.fixture
def project(tmp_path: Path) -> Iterator[Project]:
    """A project whose files, state and temporary files are open to others, unless minikafka closes them."""
    umask = os.umask(0o022)
    project = Project(tmp_path / "shop")
    (tmp_path / "tmp").mkdir()
    project.variables |= {"TMPDIR": str(tmp_path / "tmp"), "MINIKAFKA_HTTP_TOKEN": f"{MARK}-token"}
    yield project
    os.umask(umask)


def plant(project: Project, place: str) -> str:
    """Put the password in its place, and return the options that read it."""
    options, files, variables = PLACES[place]
    for name, text in files.items():
        (project.folder / name).touch(0o600)
        (project.folder / name).write_text(text)
    project.variables |= variables
    return options


def readable_by_others(folder: Path) -> Iterator[Path]:
    for path in folder.iterdir():
        if path.stat().st_mode & (stat.S_IRGRP | stat.S_IROTH):
            yield from readable_by_others(path) if path.is_dir() else [path]


def assert_secret(project: Project, *outputs: str) -> None:
    assert [text for text in outputs if MARK in text] == []
    assert [file for file in readable_by_others(project.folder.parent) if MARK.encode() in file.read_bytes()] == []


def responses(url: str) -> Iterator[str]:
    """Yield the response of each route that only reads, apart from streams."""

    def get(path: str) -> str:
        request = urllib.request.Request(url + path, headers={"Authorization": f"Bearer {MARK}-token"})
        try:
            with urllib.request.urlopen(request, timeout=PATIENCE_S) as response:
                return "" if "event-stream" in response.headers["Content-Type"] else response.read().decode()
        except urllib.error.HTTPError as error:
            with error:
                assert error.code != 401  # noqa: PT017
                return error.read().decode()

    for path, methods in json.loads(get("/v1/openapi.json"))["paths"].items():
        if "get" in methods:
            yield get(
                path.replace("{broker}", "1").replace("{topic}", "__cluster_metadata").replace("{partition}", "0")
            )


def set_password_through_admin_api(servers: str) -> None:
    login = {"sasl.mechanism": "PLAIN", "sasl.username": "shop", "sasl.password": f"{MARK}-login"}
    admin = AdminClient({"bootstrap.servers": servers, "security.protocol": "SASL_PLAINTEXT", **login})
    value = f'{JAAS[:-1]} user_other="{MARK}-admin";'
    entry = ConfigEntry(OF_LISTENER, value, incremental_operation=AlterConfigOpType.SET)
    (done,) = admin.incremental_alter_configs([ConfigResource("broker", "1", incremental_configs=[entry])]).values()
    done.result(PATIENCE_S)


@pytest.mark.parametrize("place", PLACES)
def test_password_stays_secret_and_the_output_still_logs_a_client_in(project: Project, place: str) -> None:
    line = f"up -d --port 0 --brokers 1 --data data --log-level debug --schema-registry-port 0 {plant(project, place)}"
    out, err = project.run(line)
    try:
        printed = dict(text.split("=", 1) for text in out.splitlines())
        (project.folder / "client.properties").write_text(out)
        outputs = [out, err, *project.run("topics create orders --command-config client.properties")]
        if place == "properties":
            set_password_through_admin_api(printed["bootstrap.servers"])
            for command in (line, "status", "ps"):
                outputs += project.run(command)
        assert_secret(project, *outputs, *responses(printed["http"]), *project.run("logs"))
    finally:
        project.run("down")
    assert not list(project.folder.parent.glob("tmp/*"))


@pytest.mark.parametrize(
    ("command", "place"),
    [
        ("up --port 0 --http-port 0 --brokers 1", "project user"),
        ("up --port 0 --http-port 0 --in-container --host 127.0.0.1", "variable"),
        ("broker --node-id 1 --voters 1@127.0.0.1:{port} --listen 127.0.0.1:0", "properties"),
    ],
)
def test_password_stays_secret_in_the_foreground(project: Project, command: str, place: str) -> None:
    (port,) = free_ports(1)
    with project.start(f"{command.format(port=port)} --data data {plant(project, place)}") as process:
        try:
            first_line = process.stdout.readline()
            assert_secret(project, first_line)
        finally:
            process.terminate()
        out, err = process.stdout.read(), process.stderr.read()
    assert "sasl.jaas.config=${file:" in out
    assert_secret(project, out, err)


@pytest.mark.parametrize(
    ("name", "text"),
    [
        ("minikafka.toml", f'[up]\nuser = ["shop:{MARK}"]'),
        ("minikafka.toml", f'[up]\nconfig = ["ssl.key.pasword={MARK}"]'),
        ("minikafka.toml", f'[up.user]\nshop = "{MARK}'),
        ("p", f'{OF_LISTENER}={PLAIN_MODULE} required user_shop="{MARK}"'),
        ("p", f"{OF_LISTENER}={MARK}"),
    ],
)
def test_error_about_a_malformed_password_leaves_it_out(project: Project, name: str, text: str) -> None:
    (project.folder / "p").touch()
    (project.folder / name).write_text(text)
    assert MARK not in "".join(project.run(f"up --port 0 --http-port 0 {SASL} --properties p", code=2))


def test_saved_output_still_logs_in_after_a_restart(project: Project) -> None:
    (port,) = free_ports(1)
    up = f"up -d --port {port} --http-port 0 --brokers 1 --topic orders {plant(project, 'project user')}"
    (project.folder / "saved.properties").write_text(project.run(up)[0])
    project.run("down")
    project.run(up)
    try:
        assert project.run("topics list --command-config saved.properties")[0] == "orders\n"
    finally:
        project.run("down")


def test_typed_password_is_printed_with_the_other_settings(project: Project) -> None:
    with project.start(f"up --port 0 --http-port 0 --brokers 1 {SASL} --user shop={MARK}") as process:
        process.stdout.readline()
        process.terminate()
        assert f'username="shop" password="{MARK}";' in process.stdout.read()
