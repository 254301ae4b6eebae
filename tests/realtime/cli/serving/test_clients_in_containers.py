"""`up --containers` and the ports of `--from-env`, with network namespaces in place of Docker."""

import re
import subprocess
import sys
from collections.abc import Iterator, Sequence
from pathlib import Path
from subprocess import PIPE

import pytest

from tests.support.projects import Project, private_network, project_in

pytestmark = pytest.mark.long

APPLICATION = [sys.executable, str(Path(__file__).with_name("containers") / "application.py")]
GATEWAY = "172.17.0.1"


def shell(network: Sequence[str], script: str) -> str:
    return subprocess.check_output([*network, "sh", "-ec", script], text=True)


def listening_beyond_loopback(shop: Project) -> set[str]:
    addresses = (line.split()[3] for line in shell(shop.network, "ss -Hltn").splitlines())
    return {address for address in addresses if not address.startswith(("127.", "[::1]"))}


@pytest.fixture
def shop(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Project]:
    monkeypatch.setenv("no_proxy", "*")
    with private_network() as network, project_in(tmp_path / "shop", network) as project:
        yield project


@pytest.fixture
def container(shop: Project, tmp_path: Path) -> Iterator[list[str]]:
    """The words that run a command behind `docker0`, with the `extra_hosts` of the guide."""
    with private_network(shop.network) as network:
        shell(shop.network, f"ip link add docker0 type veth peer name eth0 netns {network[-1]}")
        shell(shop.network, f"ip address add {GATEWAY}/16 dev docker0; ip link set docker0 up")
        shell(network, "ip address add 172.17.0.2/16 dev eth0; ip link set eth0 up")
        hosts = tmp_path / "hosts"
        hosts.write_text(f"{GATEWAY} host.docker.internal\n")
        script = 'mount --bind "$0" /etc/hosts && exec "$@"'
        yield [*network, "unshare", "--mount", "sh", "-c", script, str(hosts)]


def test_container_writes_avro_through_a_failover_while_the_host_reads(shop: Project, container: list[str]) -> None:
    out, err = shop.run("up -d --containers --schema-registry --topic orders --http-port 8080")
    assert "bootstrap.servers.CONTAINERS=host.docker.internal:19092," in out
    assert "schema.registry.url.CONTAINERS=http://host.docker.internal:8081\n" in out
    assert f"on {GATEWAY}: 19092, 19093, 19094, 8081" in err
    assert listening_beyond_loopback(shop) == {f"{GATEWAY}:{port}" for port in (19092, 19093, 19094, 8081)}
    write = ["write", "host.docker.internal:19092", "http://host.docker.internal:8081"]
    read = ["read", "localhost:9092", "http://localhost:8081"]
    with (
        subprocess.Popen([*shop.network, *APPLICATION, *read], stdout=PIPE, text=True) as reader,
        subprocess.Popen([*container, *APPLICATION, *write], stdin=PIPE, stdout=PIPE, text=True) as writer,
    ):
        print(0, file=writer.stdin, flush=True)
        assert (writer.stdout.readline(), reader.stdout.readline()) == ("0\n", "0\n")
        leader = re.search(r"leader=(\d)", shop.run("topics describe orders")[0])[1]
        shop.run(f"crash {leader}")
        assert writer.communicate("100\n")[0] == "0\n"
        assert list(map(int, reader.stdout)) == [*range(1, 200)]
    assert "199" in shop.run("consume orders --tail 1 -e --decode")[0]
    connect = "import socket; socket.create_connection(('host.docker.internal', 8080))"
    refused = subprocess.run([*container, sys.executable, "-c", connect], stderr=PIPE, check=False)
    assert b"ConnectionRefusedError" in refused.stderr


def test_listener_for_containers_has_the_security_of_the_cluster(shop: Project, container: list[str]) -> None:
    out, _ = shop.run(f"up -d --containers {GATEWAY} --security sasl_ssl --user app=secret --brokers 1")
    (shop.folder / "client.properties").write_text(out)
    inside = Project(shop.folder / "inside", container)
    inside.run(f"produce orders -b {GATEWAY}:19092", "plain\n", code=1)
    inside.run(f"produce orders -b {GATEWAY}:19092 --command-config ../client.properties", "tea\n")
    assert shop.run("consume orders --tail 9 -e")[0] == "tea\n"


COMPOSE = {
    "KAFKA_PROCESS_ROLES": "broker,controller",
    "KAFKA_CONTROLLER_LISTENER_NAMES": "CONTROLLER",
    "KAFKA_LISTENERS": "PLAINTEXT://:9092,INNER://:29092,CONTROLLER://:9093",
    "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP": "PLAINTEXT:PLAINTEXT,INNER:PLAINTEXT,CONTROLLER:PLAINTEXT",
}


@pytest.mark.parametrize(
    ("advertised", "options", "port"),
    [
        ("PLAINTEXT://localhost:9092,INNER://kafka:29092", "", 9092),
        ("PLAINTEXT://kafka:9092,INNER://localhost:29092", "", 29092),
        ("PLAINTEXT://kafka:9092,INNER://127.0.0.1:9001", "", 9001),
        ("PLAINTEXT://kafka:9092,INNER://kafka:29092", "", 9092),
        ("PLAINTEXT://kafka:9092,INNER://localhost:29092", "--port 9500", 9500),
    ],
)
@pytest.mark.sampled(5)
def test_listeners_of_a_compose_file_are_replaced_and_clients_of_this_machine_keep_their_port(
    shop: Project, advertised: str, options: str, port: int
) -> None:
    variables = COMPOSE | {"KAFKA_ADVERTISED_LISTENERS": advertised, "KAFKA_INTER_BROKER_LISTENER_NAME": "INNER"}
    up = f"up -d --containers --schema-registry --from-env --topic orders {options}"
    out, err = shop.run(up, **variables)
    assert f"bootstrap.servers.CONTAINERS=host.docker.internal:{port + 10_000}\n" in out
    assert "suits Docker Desktop" in err
    assert "--advertised-host" not in err
    assert ("replaces these settings: listeners" in err) == (not options)
    assert shop.run(f"topics list -b localhost:{port}")[0] == "orders\n"
    assert listening_beyond_loopback(shop) == set()
    assert shop.run(up, **variables)[0] == out


def test_containers_option_replaces_tls_or_sasl_listeners_only_if_security_is_given(shop: Project) -> None:
    variables = {"KAFKA_LISTENERS": "SASL_PLAINTEXT://:9092"}
    assert "add --security" in shop.run("up -d --containers --from-env", code=2, **variables)[1]
    out, _ = shop.run("up -d --containers --from-env --security sasl_plaintext", **variables)
    assert "security.protocol=SASL_PLAINTEXT" in out
    typed = "up --containers --config listeners=PLAINTEXT://:9001"
    assert "remove the config listeners" in shop.run(typed, code=2)[1]


@pytest.mark.parametrize("port", [9092, 0])
@pytest.mark.usefixtures("container")
def test_port_for_containers_is_open_on_the_bridge_and_on_loopback_while_its_broker_runs(
    shop: Project, port: int
) -> None:
    """The containers of Docker Desktop arrive on loopback, even if Docker Engine has made a bridge."""

    def ports_on(address: str) -> set[int]:
        return set(map(int, re.findall(rf"{address}:(\d+)", shell(shop.network, "ss -Hltn"))))

    shop.run(f"up -d --containers --port {port}")
    for command, brokers in (("add-broker", 4), ("crash 2", 3), ("restart 2", 4)):
        before = ports_on(GATEWAY)
        shop.run(command)
        assert len(ports_on(GATEWAY)) == brokers
        assert ports_on("127.0.0.1") & (before | ports_on(GATEWAY)) == ports_on(GATEWAY)


@pytest.mark.usefixtures("container")
def test_port_for_containers_that_another_cluster_has_on_loopback_is_left_to_it(shop: Project) -> None:
    with project_in(shop.folder.with_name("blog"), shop.network) as blog:
        blog.run("up -d --brokers 1 --port 19092 --topic posts")
        _, err = shop.run("up -d --brokers 1 --containers")
        assert "another program uses port 19092 on 127.0.0.1" in err
        assert listening_beyond_loopback(shop) == {f"{GATEWAY}:19092"}
        assert blog.run("topics list")[0] == "posts\n"


def test_commands_reach_brokers_that_advertise_only_a_name_for_containers(shop: Project) -> None:
    shop.run("up -d --brokers 1 --host 0.0.0.0 --advertised-host host.docker.internal")
    shop.run("add-broker")
    shop.run("topics create orders --partitions 2")
    shop.run("produce orders -b localhost:9092", "tea\n")
    assert shop.run("consume orders --tail 1 -e")[0] == "tea\n"


def test_clusters_of_a_compose_file_collide_only_on_a_published_port(shop: Project) -> None:
    def publishing(port: int) -> dict[str, str]:
        advertised = f"PLAINTEXT://localhost:{port},INNER://kafka:29092"
        return COMPOSE | {"KAFKA_ADVERTISED_LISTENERS": advertised}

    shop.run("up -d --from-env", **publishing(9001))
    with project_in(shop.folder.with_name("blog"), shop.network) as blog:
        blog.run("up -d --from-env", code=1, **publishing(9001))
        blog.run("up -d --from-env --topic posts", **publishing(9002))
        other_user = Project(blog.folder / "client", shop.network)
        assert other_user.run("topics list -b localhost:9002")[0] == "posts\n"
