"""A placeholder gets its value or is an error; its text never becomes the value."""

from pathlib import Path

import pytest

from minikafka import Cluster, ConfigError
from minikafka.cluster.client.client_security import ClientSecurity
from minikafka.cluster.security.config_providers import resolve_placeholders
from minikafka.core.security.sasl.login_modules import PLAIN_MODULE
from tests.support.signed_tokens import accepts_password

PACKAGE = "org.apache.kafka.common.config.provider."
PROVIDERS = {
    "config.providers": "env,file,dir,vault",
    "config.providers.env.class": f"{PACKAGE}EnvVarConfigProvider",
    "config.providers.env.param.allowlist.pattern": r"P\p{ASCII}*",
    "config.providers.file.class": f"{PACKAGE}FileConfigProvider",
    "config.providers.dir.class": f"{PACKAGE}DirectoryConfigProvider",
    "config.providers.vault.class": "org.example.Vault",
}


def filled(text: str, folder: Path) -> str:
    """Return a value; the provider `dir` may read only `folder`."""
    (folder / "secrets").write_text("pw = from file\n", "utf-8-sig")
    (folder / "pw").write_text("whole\n")
    config = PROVIDERS | {"config.providers.dir.param.allowed.paths": str(folder)}
    config["x"] = text.replace("DIR", str(folder))
    return resolve_placeholders(config, {"PW": "${env:PW}", "HOME": "h"}, lambda _: True)["x"]


def test_env_file_and_directory_providers_resolve_placeholders(tmp_path: Path) -> None:
    """A value is not searched for placeholders again."""
    text = "${env:PW}|${file:DIR/secrets:pw}|${dir:DIR:pw}|${plain}"
    assert filled(text, tmp_path) == "${env:PW}|from file|whole\n|${plain}"


@pytest.mark.parametrize(
    ("text", "cause"),
    [
        ("${env:PX}", "the environment variable PX is not set"),
        ("${env:HOME}", "allowlist.pattern does not allow HOME"),
        ("${file:DIR/none:pw}", "cannot read .*none: No such file"),
        ("${file:DIR/secrets:other}", "has no setting other"),
        ("${file:pw}", "must look like"),
        ("${dir:DIR/..:pw}", "allowed.paths does not allow"),
        ("${dir:DIR:../pw}", "name of a file directly in"),
        ("${vault:a:b}", "runs no Java classes such as org.example.Vault"),
        ("${other:PW}", "add other to config.providers"),
    ],
)
def test_unresolvable_placeholder_is_an_error(tmp_path: Path, text: str, cause: str) -> None:
    with pytest.raises(ConfigError, match=rf"^cannot fill in \$.* in x: .*{cause}"):
        filled(text, tmp_path)


@pytest.mark.realtime
def test_brokers_and_clients_resolve_config_providers(monkeypatch: pytest.MonkeyPatch) -> None:
    """Settings of an application that the client does not read may have other placeholders."""
    monkeypatch.setenv("PW", "s3cret")
    jaas = f'{PLAIN_MODULE} required username="shop" password="${{env:PW}}" user_shop="${{env:PW}}";'
    config = PROVIDERS | {"listener.name.sasl_plaintext.plain.sasl.jaas.config": jaas}
    with Cluster(1, config, security="sasl_plaintext") as cluster:
        assert accepts_password(cluster.bootstrap_servers, "shop", "s3cret")
        assert not accepts_password(cluster.bootstrap_servers, "shop", "${env:PW}")
    login = {"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "PLAIN"}
    client = ClientSecurity(PROVIDERS | login | {"sasl.jaas.config": jaas, "db": "${DB:none}"})
    assert client.client_settings("confluent-kafka", "a:1")["sasl.password"] == "s3cret"
