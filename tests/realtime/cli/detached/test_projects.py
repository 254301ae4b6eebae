"""A detached cluster on the second day: changed, broken or upgraded, and beside another project."""

import shutil
from collections.abc import Iterator
from pathlib import Path

import pytest

import minikafka
from tests.support.projects import Project, private_network, project_in

pytestmark = pytest.mark.long

UP = "up -d --port 0 --data .kafka --topic orders --properties server.properties"
RUNNING = ("running", "package upgraded", "settings changed")
WITHOUT_CLUSTER = ("never started", "stopped", "failed start")
DEAD = ("killed", "folder deleted")
READING = (
    "status",
    "top --once",
    "wait in-sync --timeout 5",
    "faults list",
    "topics list",
    "topics describe orders",
    "consume orders --tail 1 -e",
    "groups list",
    "groups reset billing --topic orders --to 0 --dry-run",
)
CHANGING = (
    "produce orders",
    "groups reset billing --topic orders --to 0",
    "topics create bills",
    "topics alter orders --partitions 2",
    "topics empty orders",
    "groups delete billing",
    "topics delete orders",
    "faults clear",
    "faults add Produce --drop",
    "crash 1",
)


@pytest.fixture
def shop(tmp_path: Path) -> Iterator[Project]:
    with project_in(tmp_path / "the shop") as project:
        yield project


def assert_usable(project: Project) -> None:
    project.run("produce orders --partition 0", "fresh\n")
    assert project.run("consume orders --partition 0 --tail 1 -e")[0] == "fresh\n"


def start_from_package_that_is_then_removed(project: Project, line: str) -> None:
    package = project.folder / "installation" / "minikafka"
    shutil.copytree(Path(minikafka.__file__).parent, package)
    (package / "only_in_this_release.py").write_text("VALUE = 1")
    project.run(line, PYTHONPATH=str(package.parent))
    # The running cluster can still write bytecode, so move the folder out of its reach first.
    shutil.rmtree(package.parent.rename(project.folder / "uninstalled"))


def enter_state(project: Project, state: str) -> None:
    properties = project.folder / "server.properties"
    properties.write_text("num.partitions=1")
    if state == "failed start":
        project.run(f"{UP} --brokers 1 --topic wide:1:9", code=1)
    elif state == "package upgraded":
        start_from_package_that_is_then_removed(project, UP)
    elif state != "never started":
        project.run(UP)
    if state == "stopped":
        project.run("down")
    elif state == "killed":
        project.kill_cluster()
    elif state == "folder deleted":
        shutil.rmtree((project.folder / ".kafka").rename(project.folder / "trash"))
        project.run("logs --follow")
    elif state == "settings changed":
        properties.write_text("num.partitions=4")


def contents(project: Project) -> list[str]:
    lines = ("status", "faults list", "groups describe billing", "consume orders --tail 9 -e")
    return [project.run(line)[0] for line in lines]


@pytest.mark.nightly
@pytest.mark.parametrize("has_neighbour", [True, False])
@pytest.mark.parametrize("state", [*WITHOUT_CLUSTER, *RUNNING, *DEAD])
def test_daily_commands_change_only_their_own_project_and_up_makes_it_usable(
    state: str, has_neighbour: bool, tmp_path: Path
) -> None:
    with (
        private_network() as network,
        project_in(tmp_path / "shop", network) as shop,
        project_in(tmp_path / "blog", network) as blog,
    ):
        if has_neighbour:
            shop.run("up -d --brokers 1 --http-port 8080 --input orders={n}")
            shop.run("groups reset billing --topic orders --to 7")
            before = contents(shop)
        enter_state(blog, state)
        blog.run("down")
        enter_state(blog, state)
        assert (str(blog.folder) in blog.run("ps")[0]) == (state not in WITHOUT_CLUSTER)
        blog.run("logs", code=int(state == "never started"))
        falls_back = has_neighbour and state in WITHOUT_CLUSTER
        for line in READING:
            blog.run(line, code=0 if state in RUNNING or falls_back else 1)
        blog.run("groups describe billing", code=0 if falls_back else 1)
        for line in CHANGING:
            _, err = blog.run(line, "draft\n", code=0 if state in RUNNING else 1)
            assert (str(shop.folder) in err) == falls_back
        blog.run(UP)
        assert_usable(blog)
        if has_neighbour:
            assert contents(shop) == before


def test_other_projects_cluster_on_the_default_ports_is_read_but_not_changed(tmp_path: Path) -> None:
    with private_network() as network, project_in(tmp_path / "shop", network) as shop:
        shop.run("up -d --brokers 1 --http-port 8080 --input orders={n}")
        blog = Project(tmp_path / "blog", network)
        for line in ("topics empty orders", "crash 1"):
            assert str(shop.folder) in blog.run(line, code=1)[1]
        assert blog.run("consume orders --tail 1 -e")[0] == "50\n"


def test_stopped_project_inside_a_running_one_changes_it_only_by_its_address(shop: Project) -> None:
    shop.up("--brokers 1 --topic orders", MINIKAFKA_HTTP_TOKEN="s3cret")
    with project_in(shop.folder / "blog") as blog:
        blog.variables = shop.variables
        blog.up("--brokers 1")
        blog.run("down")
        assert "no detached cluster" in blog.run("down")[1]
        notes = []
        for line in ("topics empty orders", "crash 1"):
            option = blog.run(line, code=1)[1].partition("add: ")[2]
            notes.append(blog.run(f"{line} {option}")[1])
    assert f"deleted all records of 'orders' from the cluster of {shop.folder}" in notes[0]


def test_advice_about_a_used_port_stops_its_owner(shop: Project) -> None:
    port = shop.up("--brokers 1")["bootstrap.servers"].rpartition(":")[2]
    with project_in(shop.folder.with_name("blog")) as blog:
        blog.follow_advice(blog.run(f"up -d --brokers 1 --port {port}", code=1)[1])
        assert str(shop.folder) not in blog.run("ps")[0]


def test_advice_after_a_kill_brings_the_data_back_from_a_subfolder(shop: Project) -> None:
    shop.run("up -d --port 0 --data .kafka --input orders=@/dev/stdin", "tea\n")
    shop.kill_cluster()
    assert shop.run("ps")[0].endswith("exited\n")
    below = Project(shop.folder / "src")
    below.variables = shop.variables
    below.follow_advice(below.run("topics list", code=1)[1])
    assert shop.run("consume orders --tail 9 -e")[0] == "tea\n"


def test_up_undoes_faults_and_adds_topics_without_losing_records_in_memory(shop: Project) -> None:
    options = "--brokers 5 --schema-registry-port 0 --topic orders"
    addresses = shop.up(options)
    shop.run("produce orders", "tea\n")
    faults = ("freeze-metadata 4", "isolate 3", "pause 2", "crash 1", "stop-schema-registry")
    for line in (*faults, "faults add Fetch --drop"):
        shop.run(line)
    assert "broker 1 is down, broker 2 is paused" in shop.run("ps")[0]
    assert shop.up(f"{options} --input bills={{n}}") == addresses
    assert shop.run("ps")[0].endswith("healthy\n")
    assert shop.run("consume orders --tail 1 -e")[0] == "tea\n"
    assert shop.run("consume bills --tail 1 -e")[0] == "50\n"
    assert_usable(shop)
    assert "the schema registry was started again" in shop.run("logs")[0]
    assert f"console url={addresses['http']}/" in shop.run("status")[0]


def test_changed_variable_replaces_a_cluster_in_memory_only_by_the_advice(shop: Project) -> None:
    shop.up("--from-env --topic orders", KAFKA_NUM_PARTITIONS="1")
    shop.variables["KAFKA_NUM_PARTITIONS"] = "4"
    _, err = shop.run("up -d --port 0 --from-env", code=1)
    assert "a different num.partitions" in err
    assert shop.run("topics list")[0] == "orders\n"
    shop.follow_advice(err)
    assert_usable(shop)
    assert "partitions=4" in shop.run("topics describe orders")[0]


@pytest.mark.costly
def test_only_a_valid_change_restarts_a_cluster_with_a_folder(shop: Project) -> None:
    up = "up -d --port 0 --data .kafka"
    shop.run(f"{up} --brokers 2 --controllers 1")
    shop.run("crash 3")
    assert "repaired" in shop.run(up)[1]
    shop.run(f"{up} --config num.partitions=many", code=2)
    shop.run(f"{up} --brokers 1", code=1)
    shop.follow_advice(shop.run(f"{up} --config log.retention.ms=-1", code=1)[1])
    assert "may delete old data" in shop.run(f"{up} --config log.retention.ms=1000", code=1)[1]
    assert_usable(shop)
    assert "restarts with its data" in shop.run(f"{up} --config num.partitions=4")[1]
    shop.run("topics create bills")
    assert "partitions=4" in shop.run("topics describe bills")[0]
    assert shop.run("consume orders --tail 1 -e")[0] == "fresh\n"


def test_up_serves_a_backup_that_has_replaced_the_running_clusters_folder(shop: Project) -> None:
    shop.run("run --port 0 --data backup --input orders={n} -- true")
    shop.up("--data .kafka --topic orders")
    (shop.folder / ".kafka").rename(shop.folder / "former")
    (shop.folder / "backup").rename(shop.folder / ".kafka")
    shop.up("--data .kafka --topic orders")
    assert shop.run("consume orders --tail 1 -e")[0] == "50\n"


def test_cluster_in_memory_outlives_its_package(shop: Project) -> None:
    up = "up -d --port 0 --brokers 1 --topic orders"
    start_from_package_that_is_then_removed(shop, up)
    assert "another version" in shop.run(up)[1]
    shop.run("topics empty orders")
    shop.run("status")
    assert_usable(shop)


def test_failed_first_start_does_not_fix_the_number_of_brokers(shop: Project) -> None:
    shop.run("up -d --port 0 --data .kafka --brokers 1 --topic orders:1:3", code=1)
    assert "INVALID_REPLICATION_FACTOR" in shop.run("logs")[0]
    shop.up("--data .kafka --topic orders:1:3")


def test_restart_for_a_changed_setting_keeps_a_known_loss(shop: Project) -> None:
    up = "up -d --brokers 1 --port 0 --http-port 0 --data data --topic orders"
    shop.run(up)
    shop.run("produce orders", given="one cake\n")
    for command in ("crash 1 --mode power", "restart 1", "wait for-leader orders"):
        shop.run(command)
    assert "restarts with its data" in shop.run(f"{up} --config num.partitions=4")[1]
    assert "orders-0: lost 1 record" in shop.run("lost", code=1)[0]
    shop.run("down")
    shop.run(up)
    shop.run("lost")
