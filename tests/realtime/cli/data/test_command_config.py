"""`minikafka topics`, `produce` and `consume` on secured listeners, with `--command-config`."""

import subprocess
import sys
from collections.abc import Callable, Iterator, Mapping
from pathlib import Path

import pytest

from minikafka import Cluster
from minikafka.cli import main
from minikafka.core.base.properties import security_lines
from tests.support.tls_files import TlsFiles

PROTOCOLS = {
    "PLAINTEXT": "PLAINTEXT",
    "SSL": "SSL",
    "SASL_PLAINTEXT": "SASL_PLAINTEXT",
    "SASL_SSL": "SASL_SSL",
    "MUTUAL": "SSL",
}
"""The protocol of each listener; MUTUAL needs a certificate of the client."""
CONFIG = {
    "listeners": ",".join(f"{name}://127.0.0.1:0" for name in PROTOCOLS),
    "listener.security.protocol.map": ",".join(map(":".join, PROTOCOLS.items())),
    "listener.name.mutual.ssl.client.auth": "required",
    "connection.failed.authentication.delay.ms": 0,
    "connections.max.reauth.ms": 3_600_000,
}
MECHANISMS = ("PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512")
WAYS = [
    *((name, "PLAIN") for name in ("PLAINTEXT", "SSL", "MUTUAL")),
    *((name, each) for name in ("SASL_PLAINTEXT", "SASL_SSL") for each in MECHANISMS),
]
Run = Callable[..., tuple[int, str, str]]


@pytest.fixture(scope="module")
def cluster() -> Iterator[Cluster]:
    """Two brokers with all listeners, and the topic `orders`."""
    with Cluster(2, CONFIG) as fresh:
        fresh.create_topic("orders", partitions=2)
        yield fresh


@pytest.fixture
def run(tmp_path: Path, capfd: pytest.CaptureFixture[str]) -> Run:
    """A command line with settings in a file: exit code, stdout, stderr without the log."""

    def run(settings: Mapping[str, str], *arguments: str) -> tuple[int, str, str]:
        file = tmp_path / "client.properties"
        servers = f"bootstrap.servers={settings['bootstrap.servers']}\n"
        file.write_text(servers + security_lines(settings))
        code = main([*arguments, "--command-config", str(file)])
        sys.stdout.flush()
        printed = capfd.readouterr()
        lines = printed.err.splitlines()
        return code, printed.out, "\n".join(each for each in lines if "minikafka" in each)

    return run


@pytest.mark.wide
@pytest.mark.parametrize(("listener", "mechanism"), WAYS)
def test_commands_work_with_each_security_protocol_and_mechanism(
    listener: str, mechanism: str, cluster: Cluster, run: Run, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    settings = cluster.client_settings("java", listener=listener, mechanism=mechanism)
    topic = f"{listener}.{mechanism}".lower()
    assert run(settings, "topics", "create", topic, "--partitions", "2") == (0, "", "")
    lines = tmp_path / "lines"
    lines.write_text("one coffee\n")
    with lines.open() as file:
        monkeypatch.setattr(sys, "stdin", file)
        assert run(settings, "produce", topic) == (0, "", "")
    arguments = ("consume", topic, "--from-beginning", "--exit-at-end")
    assert run(settings, *arguments) == (0, "one coffee\n", "")


@pytest.mark.long
def test_command_config_accepts_bom_crlf_continuations_and_relative_paths(
    cluster: Cluster, tmp_path: Path, capfd: pytest.CaptureFixture[str]
) -> None:
    settings = cluster.client_settings("java", listener="SASL_SSL")
    Path(tmp_path, "ca.pem").write_bytes(Path(settings["ssl.truststore.location"]).read_bytes())
    lines = [
        "# settings of the shop",
        " security.protocol : sasl_ssl  ",
        "ssl.truststore.type = PEM",
        "ssl.truststore.location = ca.pem ",
        "sasl.mechanism = PLAIN ",
        "sasl.jaas.config = org.apache.kafka.common.security.plain.PlainLoginModule required \\",
        '    username="app" \\',
        '    password="secret";',
        "group.id = shop",
    ]
    Path(tmp_path, "client.properties").write_bytes("\r\n".join(lines).encode("utf-8-sig"))
    command = [sys.executable, "-m", "minikafka", "topics", "list"]
    more = ["-b", settings["bootstrap.servers"], "--command-config", "client.properties"]
    outcome = subprocess.run([*command, *more], cwd=tmp_path, capture_output=True, text=True, check=False)
    assert (outcome.returncode, outcome.stderr) == (0, "")
    assert "orders" in outcome.stdout.splitlines()


@pytest.mark.wide
@pytest.mark.parametrize(
    ("client", "listener", "message"),
    [
        ("PLAINTEXT", "SSL", "if it expects TLS or SASL, set security.protocol"),
        ("PLAINTEXT", "SASL_PLAINTEXT", "if it expects TLS or SASL, set security.protocol"),
        ("SSL", "PLAINTEXT", "if the listener has no TLS, set security.protocol=PLAINTEXT"),
        ("SSL", "SASL_SSL", "if it expects SASL, too, set security.protocol=SASL_SSL"),
        ("SSL", "MUTUAL", "refuses the client's certificate"),
        ("SASL_PLAINTEXT", "PLAINTEXT", "has no SASL; set security.protocol=PLAINTEXT"),
        ("SASL_PLAINTEXT", "SASL_SSL", "if it expects TLS, too, set security.protocol=SASL_SSL"),
        ("SASL_SSL", "SSL", "has no SASL; set security.protocol=SSL"),
        ("SASL_SSL", "SASL_PLAINTEXT", "set security.protocol=SASL_PLAINTEXT"),
    ],
)
def test_wrong_security_protocol_error_suggests_the_right_one(
    client: str, listener: str, message: str, cluster: Cluster, run: Run
) -> None:
    servers = {"bootstrap.servers": cluster.addresses(listener)}
    settings = cluster.client_settings("java", listener=client) | servers
    code, out, err = run(settings, "topics", "list")
    assert (code, out) == (1, "")
    assert message in err


@pytest.mark.parametrize("mechanism", MECHANISMS)
def test_wrong_password_error_names_the_jaas_setting(mechanism: str, cluster: Cluster, run: Run) -> None:
    settings = cluster.client_settings("java", listener="SASL_SSL", mechanism=mechanism)
    settings["sasl.jaas.config"] = settings["sasl.jaas.config"].replace("secret", "wrong")
    code, _, err = run(settings, "topics", "list")
    assert code == 1
    assert "SASL_AUTHENTICATION_FAILED: Authentication failed" in err
    assert "check username and password in sasl.jaas.config" in err


def test_unsupported_sasl_mechanism_error_lists_the_enabled_ones(run: Run) -> None:
    config = {"sasl.enabled.mechanisms": "SCRAM-SHA-512"}
    with Cluster(1, config, security="sasl_plaintext") as cluster:
        settings = cluster.client_settings("java", mechanism="PLAIN")
        code, _, err = run(settings, "topics", "list")
    assert code == 1
    assert "set sasl.mechanism to one that " in err
    assert err.endswith(" has: SCRAM-SHA-512")


def test_certificate_for_another_host_is_refused_unless_verification_is_off(tmp_path: Path, run: Run) -> None:
    files = TlsFiles(tmp_path)
    config = {"ssl.keystore.location": files.issue("broker", "kafka.example")}
    trusted = {"ssl.truststore.location": str(files.ca_file)}
    with Cluster(1, config, security="ssl") as cluster:
        settings = cluster.client_settings("java")
        code, _, err = run(settings | trusted, "topics", "list")
        assert code == 1
        assert "the broker's certificate is not valid for 127.0.0.1" in err
        any_name = {"ssl.endpoint.identification.algorithm": ""}
        assert run(settings | trusted | any_name, "topics", "list") == (0, "", "")


def test_untrusted_certificate_error_names_the_truststore_setting(tmp_path: Path, cluster: Cluster, run: Run) -> None:
    other = {"ssl.truststore.location": str(TlsFiles(tmp_path).ca_file)}
    settings = cluster.client_settings("java", listener="SSL") | other
    code, _, err = run(settings, "topics", "list")
    assert code == 1
    assert "is not trusted; set ssl.truststore.location" in err


@pytest.mark.parametrize("file", ["gone.properties", "."])
def test_unreadable_command_config_is_a_usage_error(file: str, capfd: pytest.CaptureFixture[str]) -> None:
    assert main(["topics", "list", "--command-config", file]) == 2
    assert f"cannot read --command-config {file}: " in capfd.readouterr().err
