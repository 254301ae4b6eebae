"""The variables of Kafka's container images give the configs that those images write."""

from pathlib import Path

import pytest

from minikafka.harness.image_variables import parse_container_environment

PLAIN = "org.apache.kafka.common.security.plain.PlainLoginModule required"
WITH_SASL = {
    "KAFKA_CFG_LISTENERS": "INSIDE://:1,OUTSIDE://:2,QUORUM://:3",
    "KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP": ("INSIDE:SASL_PLAINTEXT,OUTSIDE:SASL_PLAINTEXT,QUORUM:SASL_PLAINTEXT"),
    "KAFKA_CFG_INTER_BROKER_LISTENER_NAME": "INSIDE",
    "KAFKA_CFG_CONTROLLER_LISTENER_NAMES": "QUORUM",
}


def write(root: Path, name: str, text: str) -> str:
    """Write a file that a container would mount, and return its path."""
    path = root / name
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(text.encode())
    return str(path)


@pytest.mark.parametrize(
    ("variable", "name"),
    [
        ("KAFKA_LOG_RETENTION_MS", "log.retention.ms"),
        ("KAFKA_CFG_LOG_RETENTION_MS", "log.retention.ms"),
        ("KAFKA_A__B___C_D", "a_b-c.d"),
        ("KAFKA_CFG_LISTENER_NAME_SASL_SSL_X", "listener.name.sasl_ssl.x"),
    ],
)
def test_kafka_environment_variable_names_are_translated_to_broker_config_names(
    variable: str, name: str, tmp_path: Path
) -> None:
    """Underscores are dots, underscores or hyphens; other variables do not count."""
    assert parse_container_environment({variable: " 5 ", "NUM_PARTITIONS": "7"}, tmp_path).config == {name: "5"}


def test_kafka_env_variable_takes_precedence_over_kafka_cfg_variable_and_server_properties(tmp_path: Path) -> None:
    write(tmp_path, "mnt/shared/config/server.properties", "\ufeffa=file\r\nb=file\r\n")
    variables = {"KAFKA_B": "plain", "KAFKA_CFG_B": "cfg", "CLUSTER_ID": "c"}
    image = parse_container_environment(variables, tmp_path)
    assert (image.config, image.cluster_id) == ({"a": "file", "b": "plain"}, "c")


def test_variable_values_are_parsed_like_properties(tmp_path: Path) -> None:
    """A backslash continues a line. Other lines and the options of Java are reported."""
    variables = {"KAFKA_A": "x \\\n  y\n", "KAFKA_B": "x\nsecret=y", "KAFKA_HEAP_OPTS": "-Xmx1g"}
    image = parse_container_environment(variables, tmp_path)
    assert image.config == {"a": "x y", "b": "x"}
    assert ["KAFKA_B" in each for each in image.without_effect] == [True, False]
    assert image.without_effect[1] == "KAFKA_HEAP_OPTS"


def test_listeners_default_to_the_advertised_ports_except_with_bitnami_variables(tmp_path: Path) -> None:
    """An empty variable counts as missing."""
    advertised = "A://kafka:1,B://[::1]:2"
    variables = {"KAFKA_ADVERTISED_LISTENERS": advertised, "KAFKA_LISTENERS": ""}
    assert parse_container_environment(variables, tmp_path).config["listeners"] == "A://0.0.0.0:1,B://0.0.0.0:2"
    config = parse_container_environment({"KAFKA_CFG_ADVERTISED_LISTENERS": advertised}, tmp_path).config
    assert config["listeners"] == "PLAINTEXT://:9092"
    assert config["offsets.topic.replication.factor"] == "1"


def test_initial_controllers_env_variable_sets_the_quorum_voters_without_directory_ids(tmp_path: Path) -> None:
    """The ids of their directories are left out."""
    variables = {"KAFKA_INITIAL_CONTROLLERS": "0@a:9093:bcd-_1,1@b:9093:2fg"}
    assert parse_container_environment(variables, tmp_path).voters == ["0@a:9093", "1@b:9093"]


def test_keystore_and_passwords_are_read_from_the_secrets_directory(tmp_path: Path) -> None:
    """A missing file is named with its variable."""
    variables = {
        "KAFKA_ADVERTISED_LISTENERS": "SSL://kafka:9093",
        "KAFKA_SSL_KEYSTORE_FILENAME": "keys.jks",
        "KAFKA_SSL_KEYSTORE_CREDENTIALS": "word",
    }
    with pytest.raises(ValueError, match="word for KAFKA_SSL_KEYSTORE_CREDENTIALS: No such"):
        parse_container_environment(variables, tmp_path)
    folder = Path(write(tmp_path, "etc/kafka/secrets/word", "secret\r\n")).parent
    config = parse_container_environment(variables, tmp_path).config
    assert {name: text for name, text in config.items() if name.startswith("ssl.")} == {
        "ssl.keystore.location": str(folder / "keys.jks"),
        "ssl.keystore.password": "secret",
    }


def test_bitnami_gives_each_listener_its_own_users(tmp_path: Path) -> None:
    """No client can log in at the listener of the controllers."""
    variables = WITH_SASL | {
        "KAFKA_CLIENT_USERS": "ann;bo",
        "KAFKA_CLIENT_PASSWORDS_FILE": write(tmp_path, "passwords", "a,b\n"),
        "KAFKA_INTER_BROKER_PASSWORD": "i",
        "KAFKA_CONTROLLER_PASSWORD": "c",
    }
    image = parse_container_environment(variables, tmp_path)
    logins = {
        name: image.config[f"listener.name.{name}.plain.sasl.jaas.config"].removeprefix(PLAIN)
        for name in ("outside", "inside", "quorum")
    }
    assert logins == {
        "outside": ' user_ann="a" user_bo="b";',
        "inside": ' username="user" password="i" user_ann="a" user_bo="b" user_user="i";',
        "quorum": ' username="controller_user" password="c" user_controller_user="c";',
    }
    assert image.users == {"ann": "a", "bo": "b"}
    assert not [name for name in image.config if "password" in name]
    with pytest.raises(ValueError, match="one password for each name"):
        parse_container_environment(WITH_SASL | {"KAFKA_CLIENT_USERS": "ann,bo"}, tmp_path)


def test_bitnami_default_user_is_not_created_if_a_jaas_file_exists(tmp_path: Path) -> None:
    """The file is mounted where the image looks for it, or KAFKA_OPTS names it."""
    named = {"KAFKA_CFG_LISTENERS": "SASL_PLAINTEXT://:1", "KAFKA_OPTS": "-Djava.security.auth.login.config=jaas.conf"}
    assert parse_container_environment(WITH_SASL, tmp_path).users == {"user": "bitnami"}
    images = [parse_container_environment(named, tmp_path)]
    file = write(tmp_path, "opt/bitnami/kafka/config/kafka_jaas.conf", "")
    images.append(parse_container_environment(WITH_SASL, tmp_path))
    assert images[1].config["java.security.auth.login.config"] == file
    assert [(each.users, 'bitnami"' in str(each.config)) for each in images] == [({}, False)] * 2


def test_certificates_are_loaded_from_the_bitnami_directory(tmp_path: Path) -> None:
    """Keystores are paths, PEM files are texts, and clients need a certificate by default."""
    variables = {"KAFKA_CFG_LISTENERS": "SSL://:1", "KAFKA_CERTIFICATE_PASSWORD": "p"}
    keys = write(tmp_path, "opt/bitnami/kafka/config/certs/kafka.keystore.jks", "")
    config = parse_container_environment(variables, tmp_path).config
    assert (config["ssl.keystore.location"], config["ssl.keystore.password"]) == (keys, "p")
    assert config["ssl.client.auth"] == "required"
    for name in ("keystore.key", "keystore.pem", "truststore.pem"):
        write(tmp_path, f"bitnami/kafka/config/certs/kafka.{name}", f"the\n{name}\n")
    config = parse_container_environment(variables | {"KAFKA_TLS_TYPE": "PEM"}, tmp_path).config
    assert config["ssl.keystore.key"] == "the\nkeystore.key"
    assert config["ssl.truststore.certificates"] == "the\ntruststore.pem"
