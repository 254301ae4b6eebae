"""`up -d` with a project file, with fewer options than before, and with a folder that is in trouble."""

import json
import shutil
import socket
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.support.projects import Project, private_network, project_in

pytestmark = pytest.mark.long

UP = "up -d --port 0 --data .kafka"


@pytest.fixture
def shop(tmp_path: Path) -> Iterator[Project]:
    with project_in(tmp_path / "the shop") as project:
        yield project


def below(project: Project, name: str) -> Project:
    inner = Project(project.folder / name, project.network)
    inner.variables = project.variables
    return inner


def orders(project: Project) -> list[str]:
    return project.run("consume orders --from-beginning -e")[0].split()


def replace_disk(project: Project, broker: int) -> None:
    project.run("wait in-sync --timeout 60")
    project.run(f"stop {broker}")
    assert "vote" in project.run(f"replace-disk {broker}")[1]
    project.run(f"restart {broker}")


def shorten_record_as_in_release_0_5(project: Project) -> None:
    (path,) = project.folder.parent.glob("state/minikafka/*/cluster.json")
    later = ("directory", "cluster_id", "routes", "settings", "installation", "start_log_bytes", "typed")
    record = json.loads(path.read_bytes())
    path.write_text(json.dumps({name: value for name, value in record.items() if name not in later}))


@pytest.mark.costly
def test_up_finds_minikafka_toml_from_a_subfolder_and_applies_its_changes(shop: Project) -> None:
    source = below(shop, "src")
    source.up("--brokers 1")
    file = shop.folder / "minikafka.toml"
    declared = "[up]\nport = 0\ndata = '.kafka'\ninput = ['orders=@seed.txt']\n"
    file.write_text(f"{declared}schema-registry-port = 0")
    (shop.folder / "seed.txt").write_text("tea\n")
    source.follow_advice(source.run("up -d", code=1)[1])
    addresses = source.run("up -d")[0]
    assert "schema.registry.url" in addresses
    assert shop.run("up -d")[0] == addresses
    source.run("produce orders", "cake\n")
    assert shop.run("run --port 0 -- minikafka topics list", PATH=str(Path(sys.executable).parent))[0] == ""
    file.write_text(f"{declared}[up.config]\nlog.retention.ms = -1")
    refusal = source.run("up -d", code=1)[1]
    assert refusal.endswith("run: minikafka down && minikafka up --detach\n")
    source.follow_advice(refusal)
    assert "schema.registry.url" not in shop.run("up -d")[0]
    assert orders(source) == ["tea", "cake"]


def test_project_file_inside_a_running_project_neither_changes_nor_stops_it(shop: Project) -> None:
    shop.up("--brokers 1 --input orders={n}")
    blog = below(shop, "blog")
    (blog.folder / "minikafka.toml").write_text("[up]\nport = 0")
    blog.run("produce orders", "draft\n", code=1)
    blog.run("down")
    assert len(orders(shop)) == 50


def test_up_warns_if_no_listener_binds_an_advertised_port(tmp_path: Path) -> None:
    with private_network() as network, project_in(tmp_path / "shop", network) as shop:
        listeners = "listeners = 'PLAINTEXT://:9092'\nadvertised.listeners = 'PLAINTEXT://localhost:29092'"
        (shop.folder / "minikafka.toml").write_text(f"[up]\nbrokers = 1\n[up.config]\n{listeners}")
        assert "with port = 29092" in shop.run("up -d")[1]


@pytest.mark.parametrize("data", ["", "--data .kafka"])
@pytest.mark.sampled(2)
def test_shorter_up_keeps_the_running_cluster(data: str, shop: Project) -> None:
    options = f"up -d --port 0 --from-env --topic orders {data}"
    addresses, _ = shop.run(f"{options} --schema-registry-port 0 --config num.io.threads=2")
    out, err = shop.run(options, KAFKA_BROKERS="localhost:9092", KAFKA_LOG_DIRS="/logs")
    assert out == addresses
    assert "the schema registry keeps running" in err
    shop.run("topics delete orders")
    shop.run("crash 2")
    out, err = shop.run("up -d")
    assert out == addresses
    assert "repaired: broker 2 is down" in err
    assert "orders" not in shop.run("topics list")[0]
    shop.run("up -d --transport memory", code=1)


def test_restart_keeps_the_registry_and_a_later_start_in_memory_names_the_folder(shop: Project) -> None:
    shop.up("--data .kafka --schema-registry-port 0")
    assert "schema.registry.url" in shop.up("--data .kafka --config num.partitions=2")
    for is_named in (True, False):
        shop.run("down")
        assert (str(shop.folder / ".kafka") in shop.run("up -d --port 0")[1]) == is_named


@pytest.mark.parametrize("is_repository", [True, False])
@pytest.mark.sampled(2)
def test_command_outside_a_project_modifies_only_a_cluster_below_it_or_in_its_repository(
    is_repository: bool, tmp_path: Path
) -> None:
    with private_network() as network:
        root = Project(tmp_path / "shop", network)
        if is_repository:
            (root.folder / ".git").mkdir()
        beside, failed, declared = (below(root, name) for name in ("scripts", "failed", "declared"))
        (declared.folder / "minikafka.toml").write_text("[up]")
        with project_in(root.folder / "infra", network) as infra:
            infra.variables = root.variables
            infra.run("up -d --brokers 1 --http-port 8080 --topic orders")
            failed.run("up -d", code=1)
            places = [
                (root, True, is_repository),
                (beside, is_repository, False),
                (below(failed, "src"), False, False),
                (declared, False, False),
            ]
            for place, may_change, may_destroy in places:
                for line in ("produce orders", "heal"):
                    assert str(infra.folder) in place.run(line, "tea\n", code=int(not may_change))[1]
                for line in ("topics alter orders --config retention.ms=-1", "topics empty orders"):
                    assert str(infra.folder) in place.run(line, code=int(not may_destroy))[1]
            beside.run("crash 1 --mode power", code=1)
            assert orders(infra) == ["tea"]


@pytest.mark.parametrize("source", ["option", "variable", "file"])
def test_running_cluster_is_not_restarted_with_another_retention(source: str, shop: Project) -> None:
    properties = shop.folder / "server.properties"

    def up(retention_ms: int, code: int = 0) -> str:
        setting = f"log.retention.ms={retention_ms}"
        if not properties.exists() or properties.read_text() != setting:
            properties.write_text(setting)
        options = {"option": f"--config {setting}", "variable": "--from-env", "file": "--properties server.properties"}
        return shop.run(f"{UP} --brokers 1 {options[source]}", code=code, KAFKA_LOG_RETENTION_MS=str(retention_ms))[1]

    up(-1)
    assert "may delete old data" in up(1000, code=1)
    shop.run("crash 1")
    assert "repaired: broker 1 is down" in shop.run("up -d")[1]


def test_cluster_with_a_very_old_record_must_be_stopped_first(shop: Project) -> None:
    shop.up("--brokers 1")
    shorten_record_as_in_release_0_5(shop)
    assert "run `minikafka down` first" in shop.run("up -d", code=1)[1]
    assert "stopped the cluster" in shop.run("down")[1]


def test_start_that_would_fail_leaves_the_healthy_cluster_running(shop: Project) -> None:
    addresses = shop.up("--data .kafka --http-port 0")
    own_port = addresses["http"].rpartition(":")[2]
    with socket.create_server(("127.0.0.1", 0)) as server:
        taken = server.getsockname()[1]
        for options, problem in {
            f"--http-port {taken}": f"port {taken}, which is in use",
            f"--schema-registry-port {taken}": f"port {taken}, which is in use",
            f"--from-env --advertised-host 192.0.2.1 --port {taken}": f"port {taken}, which is in use",
            f"--port {taken}": f"port {taken}, which is in use",
            f"--http-port {own_port} --schema-registry-port {own_port}": "both need port",
            "--host 192.0.2.1": "cannot listen on 192.0.2.1",
            "--seed 1 --topic wide:1:9": "INVALID_REPLICATION_FACTOR",
            "--seed 1 --topic odd:1:retention.ms=soon": "retention.ms",
        }.items():
            assert problem in shop.run(f"{UP} {options}", code=1)[1]
    shop.run(f"{UP} --exit-with 999999999", code=2)
    assert shop.up("--data .kafka") == addresses
    assert shop.up(f"--data .kafka --http-port {own_port} --seed 1")["http"] == addresses["http"]


def test_up_restores_a_lost_vote_both_in_a_repair_and_in_a_start(shop: Project) -> None:
    shop.run(f"{UP} --input orders={{n}}")
    for broker, is_stopped in ((1, False), (2, True), (3, False)):
        replace_disk(shop, broker)
        assert f"broker {broker} has lost its vote" in shop.run("ps")[0]
        if is_stopped:
            shop.run("down")
        assert f"repaired: broker {broker} has lost its vote" in shop.run(UP)[1]
        assert shop.run("ps")[0].endswith("healthy\n")
    assert len(orders(shop)) == 50


@pytest.mark.parametrize("damage", ["votes, running", "votes", "cluster.json", "meta.properties", "metadata"])
@pytest.mark.sampled(5)
def test_start_error_for_a_broken_data_folder_gives_a_command_that_rescues_its_records(
    damage: str, shop: Project
) -> None:
    shop.run(f"{UP} --schema-registry-port 0 --input orders={{n}} --topic counts")
    (shop.folder / "count.avsc").write_text('"int"')
    shop.run("produce counts --schema count.avsc", "7\n")
    shop.run("groups reset billing --topic orders --to 7")
    data = shop.folder / ".kafka"
    if damage.startswith("votes"):
        replace_disk(shop, 2)
        shop.run("wait in-sync --timeout 60")
        shop.run("crash 3")
        shop.run("replace-disk 3")
    if damage != "votes, running":
        shop.run("down")
    if damage == "metadata":
        for folder in data.glob("broker-*/__cluster_metadata-0"):
            shutil.rmtree(folder)
    for file in data.rglob(damage):
        file.write_text("damaged")
    shop.follow_advice(shop.run(f"{UP} --schema-registry-port 0", code=1)[1])
    assert shop.run("consume counts --from-beginning -e --decode")[0] == "7\n"
    assert len(orders(shop)) == 50
    assert "43" in shop.run("groups describe billing")[0].split()
    assert f"{data}-rescued" in shop.run("ps")[0]


def test_up_exits_with_1_and_keeps_the_records_if_a_topic_of_a_cluster_in_memory_was_edited(shop: Project) -> None:
    up = "up -d --port 0 --http-port 0 --brokers 1 --input orders={n} --topic"
    shop.run(f"{up} bills")
    errors = shop.run(f"{up} bills:2", code=1)[1]
    assert "run: minikafka topics alter bills --partitions 2\n" in errors
    assert "with a different --topic bills" in errors
    assert len(orders(shop)) == 50


def test_up_prints_the_command_that_applies_an_edited_topic_or_input_instead_of_restarting(shop: Project) -> None:
    def up(topic: str, seed: str) -> str:
        lists = f"topic = ['{topic}']\ninput = ['orders=@seed.txt', 'bills={{n}}']"
        (shop.folder / "minikafka.toml").write_text(f"[up]\nbrokers = 1\nport = 0\ndata = '.kafka'\n{lists}")
        (shop.folder / "seed.txt").write_text(seed)
        return shop.run("up -d")[1]

    up("bills", "tea\n")
    notes = up("bills:2:max.message.bytes=5000", "tea\n")
    assert "--input" not in notes
    assert "run: minikafka topics alter bills --partitions 2 --config max.message.bytes=5000\n" in notes
    shop.follow_advice(notes)
    notes += (about_input := up("bills:2:max.message.bytes=5000", "tea\ncoffee\n"))
    assert "bills" not in about_input
    assert "restarts" not in notes
    shop.follow_advice(about_input)
    assert orders(shop) == ["tea", "coffee"]


def test_restart_keeps_the_ports_that_port_0_has_chosen_but_frees_a_fixed_one(tmp_path: Path) -> None:
    # In a shared network, another test could take a port during the restart.
    with private_network() as network, project_in(tmp_path / "shop", network) as shop:
        options = f"{UP} --brokers 2 --schema-registry-port 0"
        addresses, _ = shop.run(f"{options} --http-port 9080")
        moved, _ = shop.run(options)
        assert ":9080\n" in addresses
        assert ":9080\n" not in moved
        out, err = shop.run(f"{options} --config num.partitions=2")
        assert "restarts with its data" in err
        assert out == moved
        assert out.splitlines()[0] == addresses.splitlines()[0]


def test_changing_kafka_create_topics_does_not_restart_the_cluster(shop: Project) -> None:
    up = f"{UP} --brokers 1 --from-env"
    shop.run(up, KAFKA_CREATE_TOPICS="orders:1:1")
    notes = shop.run(up, KAFKA_CREATE_TOPICS="orders:2:3,bills:1:1:compact")[1]
    assert "restarts" not in notes
    assert "run: minikafka topics alter orders --partitions 2\n" in notes
    assert shop.run("topics list")[0] == "bills\norders\n"


def start_again(project: Project, line: str) -> str:
    project.run("down")
    return project.run(line)[1]


@pytest.mark.parametrize("hashes", ["kept", "missing", "damaged"])
@pytest.mark.costly
def test_start_has_advice_only_while_the_input_differs_from_the_loaded_one(hashes: str, shop: Project) -> None:
    up = f"{UP} --brokers 1 --topic orders --input orders=@seed.txt --input bills={{uuid}}"
    seed, file = shop.folder / "seed.txt", shop.folder / ".kafka" / ".inputs.json"
    seed.write_text("tea\n")
    shop.run(up)
    shop.run("topics alter orders --partitions 3")
    shop.run("produce orders", "cake\n")
    if hashes == "missing":
        file.unlink()
    elif hashes == "damaged":
        file.write_text("{")
    assert "run:" not in start_again(shop, up) + shop.run(up)[1]
    seed.write_text("coffee\n")
    for notes in (start_again(shop, up), shop.run(up)[1]):
        assert "'orders' has other records" in notes
        assert "'bills'" not in notes
    shop.follow_advice(notes)
    assert "run:" not in shop.run(up)[1] + start_again(shop, up)
    assert orders(shop) == ["coffee"]


def test_start_names_an_input_that_its_topic_has_lost_or_never_got(shop: Project) -> None:
    up = f"{UP} --brokers 1 --input orders={{n}} --input bills={{n}}"
    shop.run(up)
    shop.run("topics empty orders")
    shop.run("topics delete bills")
    shop.run("produce bills", "tea\n")
    notes = start_again(shop, up)
    assert "'orders' has had records, which have expired or were deleted" in notes
    assert "'bills' has other records" in notes


def test_setting_another_value_settles_the_note_about_a_removed_config(shop: Project) -> None:
    up = "up -d --port 0 --brokers 1 --topic customers"
    shop.run(f"{up}:2:cleanup.policy=compact")
    notes = shop.run(f"{up}:2", code=1)[1]
    assert shop.run(f"{up}:2", code=1)[1] == notes
    shop.follow_advice(notes.replace("VALUE", "delete"))
    assert "run:" not in shop.run(f"{up}:2")[1]
    assert "has 2 partitions" in shop.run(up, code=1)[1]


@pytest.mark.long
@pytest.mark.parametrize(
    ("declared", "alteration", "edited"),
    [
        ("orders:retention.ms=100000", "--config retention.ms=200000", "orders"),
        ("orders", "--partitions 3 --config retention.ms=900000", "orders:retention.ms=900000"),
    ],
)
def test_edit_fails_if_a_new_cluster_would_lack_an_earlier_alteration(declared, alteration, edited, shop) -> None:
    up = "up -d --port 0 --brokers 1 --topic"
    shop.run(f"{up} {declared}")
    shop.run(f"topics alter orders {alteration}")
    assert "the stored topic 'orders'" in shop.run(f"{up} {edited}", code=1)[1]


@pytest.mark.long
def test_removed_partition_count_and_reordered_input_get_their_notes(shop: Project) -> None:
    up = f"{UP} --brokers 1 --input orders=@seed.txt --topic bills"
    (shop.folder / "seed.txt").write_text("tea\ncake\n")
    shop.run(f"{up}:3")
    assert "has 3 partitions" in shop.run(up)[1]
    (shop.folder / ".kafka" / ".inputs.json").unlink()
    (shop.folder / "seed.txt").write_text("cake\ntea\n")
    assert "'orders' has other records" in start_again(shop, up)
