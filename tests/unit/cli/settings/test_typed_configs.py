"""A typed config that would be ignored to the user's harm is refused; the same line in a file is only listed."""

from pathlib import Path

import pytest

from minikafka.cli import main
from minikafka.cli.serving import up
from minikafka.cli.settings.up_options import UpOptions

HARMFUL = {
    "retention.ms=-1": "did you mean log.retention.ms?",
    "authorizer.class=x": "did you mean authorizer.class.name?",
    "zookeeper.connect=zk:2181": "do not know",
    "metadata.log.dir=logs": "--data",
    "super.users=User:admin": "protect nothing",
    "sasl.enabled.mechanisms=PLAIN": "protect nothing",
}


@pytest.mark.realtime
@pytest.mark.parametrize("config", HARMFUL)
@pytest.mark.parametrize("source", ["up", "run", "broker", "project file"])
def test_harmful_config_is_refused(
    source: str, config: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))
    if source == "project file":
        (tmp_path / "minikafka.toml").write_text(f'[up]\nconfig = ["{config}"]')
    words = {
        "up": f"up --config {config}",
        "run": f"run --config {config} -- true",
        "broker": f"broker --node-id 1 --voters 1@127.0.0.1:1 --config {config}",
        "project file": "up",
    }
    assert main(words[source].split()) == 2
    assert HARMFUL[config] in capsys.readouterr().err


@pytest.mark.parametrize("config", [*HARMFUL, "log.dirs=logs"])
def test_same_config_in_a_file_is_listed(config: str, tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    (tmp_path / "p").write_text(config)
    up.check_options(UpOptions(properties=str(tmp_path / "p")))
    assert config.partition("=")[0] in capsys.readouterr().err


@pytest.mark.parametrize(
    "options",
    [
        UpOptions(config=("num.io.threads=8",)),
        UpOptions(config=("leader.replication.throttled.rate=1",)),
        UpOptions(config=("zookeeper.connect=zk:2181",), version="3.9"),
        UpOptions(config=("log.dirs=logs",), data="no-such-folder"),
    ],
)
def test_harmless_config_without_effect_is_listed(options: UpOptions, capsys: pytest.CaptureFixture[str]) -> None:
    up.check_options(options)
    assert f"no effect: {options.config[0].partition('=')[0]}" in capsys.readouterr().err
