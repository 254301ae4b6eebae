"""Files that cannot be read, and the line about settings without effect."""

from pathlib import Path

import pytest

from minikafka.cli.settings.broker_settings import read_properties, warn_about_unused_settings
from minikafka.core.base.properties import parse_properties, security_lines


@pytest.mark.parametrize(
    ("data", "message"),
    [
        (b"a=\\u12", "is not a properties file: "),
        (b"\x7fELF\0\0", "is not a properties file: line 1 is not UTF-8"),
        (None, "cannot read --properties "),
    ],
)
def test_unreadable_properties_file_is_named_in_the_error(tmp_path: Path, data: bytes | None, message: str) -> None:
    path = tmp_path / "server.properties"
    if data is not None:
        path.write_bytes(data)
    with pytest.raises(ValueError, match=r"server\.properties") as raised:
        read_properties(str(path))
    assert message in str(raised.value)


def test_one_warning_lists_all_settings_without_effect(capsys: pytest.CaptureFixture[str]) -> None:
    """Missing parts, and unknown names with a suggestion."""
    config = {
        "num.partitions": "3",
        "num.io.threads": "8",
        "listener.name.inside.ssl.keystore.location": "/keys",
        "listener.name.inside.ssl.provider": "SunJSSE",
        "listeners": "INSIDE://:9092,OUTSIDE://:9093",
        "listener.security.protocol.map": "INSIDE:SASL_SSL,OUTSIDE:PLAINTEXT",
        "inter.broker.listener.name": "INSIDE",
        "log.retention.hour": "1",
        "zookeeper.connect": "localhost:2181",
    }
    warn_about_unused_settings("minikafka up", config, ["log.dirs"])
    assert capsys.readouterr().err == (
        "minikafka up: these settings have no effect: log.dirs, "
        "num.io.threads, listener.name.inside.ssl.provider, "
        "log.retention.hour (did you mean log.retention.hours?), zookeeper.connect\n"
    )


def test_no_warning_if_all_settings_have_an_effect(capsys: pytest.CaptureFixture[str]) -> None:
    warn_about_unused_settings("minikafka up", {"num.partitions": "3", "listeners": "PLAINTEXT://:1"})
    assert capsys.readouterr().err == ""


def test_non_ascii_password_is_escaped_for_java_properties() -> None:
    """Java takes a file for Latin-1, so other characters need a code."""
    settings = {"bootstrap.servers": "a:1", "sasl.jaas.config": r'password="a\\ü€😀";'}
    lines = security_lines(settings)
    assert lines == 'sasl.jaas.config=password="a\\\\\\\\\\u00fc\\u20ac\\ud83d\\ude00";\n'
    assert parse_properties(lines.encode()) == {"sasl.jaas.config": r'password="a\\ü€😀";'}


def test_line_break_in_a_password_does_not_begin_another_setting() -> None:
    settings = {"sasl.jaas.config": ' a\nb=c\r"\\=:#!'}
    assert parse_properties(security_lines(settings).encode(), trim=False) == settings


@pytest.mark.parametrize("name", ["fetch.min.bytes", "max.request.size", "consumer.session.timeout.ms"])
def test_setting_of_clients_is_not_called_a_typo(capsys: pytest.CaptureFixture[str], name: str) -> None:
    warn_about_unused_settings("minikafka up", {name: "1"})
    assert capsys.readouterr().err.endswith(f"no effect: {name} (a setting of clients)\n")


def test_huge_properties_file_is_refused_before_it_is_parsed(tmp_path: Path) -> None:
    (tmp_path / "huge").write_bytes(b"a=1\n" * 300_000)
    with pytest.raises(ValueError, match="it has more than 1 MiB"):
        read_properties(str(tmp_path / "huge"))
