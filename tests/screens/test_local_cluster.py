"""The screens of a working day with the project of the guide. Each test shares one cluster."""

import re
from pathlib import Path

from tests.support.patience import PATIENCE_S
from tests.support.screens import Terminal

GUIDE = Path(__file__).parents[2] / "docs" / "guides" / "local-cluster.md"
PATIENT = f"--timeout {PATIENCE_S}"
RED, GREEN = "\x1b[31m", "\x1b[32m"


def test_project_of_the_guide_starts_without_advice_until_its_input_is_edited(terminal: Terminal) -> None:
    folder = terminal.project.folder
    (folder / "minikafka.toml").write_text(re.findall(r"```toml\n(.*?)```", GUIDE.read_text("utf-8"), re.DOTALL)[0])
    (folder / "orders.jsonl").write_text('{"item": "tea"}\n{"item": "coffee"}\n')
    (folder / "order.json").write_text('{\n  "item": "tea"\n}\n')
    for name, command in {
        "up": "minikafka up -d",
        "ps": "minikafka ps",
        "topics-list": "minikafka topics list",
        "produce": "echo bagel | minikafka produce orders",
        "produce-indented-json": "minikafka produce orders.dead < order.json",
        "consume": "minikafka consume orders --from-beginning --exit-at-end",
        "consume-at-end": "minikafka consume orders --exit-at-end",
        "groups-list-empty": "minikafka groups list",
        "groups-reset": "minikafka groups reset billing --topic orders --to 1",
        "groups-describe": "minikafka groups describe billing",
    }.items():
        terminal.run(command).check(name)
    terminal.run("minikafka groups describe biling", code=1).check("error-unknown-group")
    terminal.project.run("topics alter orders --partitions 3 --config max.message.bytes=5000000")
    terminal.run("minikafka down").check("down")
    terminal.run("minikafka up -d").check("up-second-morning")
    terminal.project.run("down")
    (folder / "orders.jsonl").write_text('{"item": "cake"}\n')
    terminal.run("minikafka up -d").check("up-edited-input")


def test_status_tells_a_degraded_cluster_from_a_healthy_one(terminal: Terminal) -> None:
    project = terminal.project
    project.run("up -d --seed 1 --topic orders:3 --topic audit:3:1 --input orders={n} --input audit={n}")
    project.run("groups reset billing --topic orders --topic audit --to earliest")
    project.run("move-coordinator 1 --group billing")
    project.run(f"wait in-sync {PATIENT}")
    healthy = terminal.run("minikafka status")
    healthy.check("status-healthy")
    assert GREEN in healthy.raw
    assert RED not in healthy.raw
    terminal.run("minikafka topics describe orders").check("topics-describe")
    terminal.run("minikafka stop 2").check("stop")
    degraded = terminal.run("minikafka status")
    degraded.check("status-degraded")
    plain = terminal.run("minikafka status", NO_COLOR="1")
    assert RED in degraded.raw
    assert RED not in plain.raw
    assert plain.text == degraded.text
    assert "group billing type=classic state=Empty lag=-\n" in project.run("status")[0]
    terminal.run("minikafka top --once").check("top-degraded")
    terminal.run("minikafka ps").check("ps-degraded")
    terminal.run("minikafka up -d --brokers 1", code=1).check("error-other-settings")
    assert max(map(len, terminal.run("minikafka logs", columns=60).written_lines)) <= 60


def test_errors_wrap_between_words(terminal: Terminal) -> None:
    (terminal.project.folder / "minikafka.toml").write_text("[up]\nport = 0")
    terminal.run("minikafka status", code=1).check("error-no-cluster")
    terminal.run("minikafka topcs list", code=2).check("error-unknown-command")


def test_long_record_reaches_a_terminal_unchanged(terminal: Terminal) -> None:
    value = "[red]tea[/red]  and cake, " * 10
    (terminal.project.folder / "orders.txt").write_text(f"{value}.\n")
    screen = terminal.run("minikafka run --input orders=@orders.txt -- minikafka consume orders --from-beginning -e")
    assert screen.written_lines == [f"{value}."]


def test_warning_of_a_logger_wraps_but_keeps_a_path_with_spaces_whole(terminal: Terminal) -> None:
    folder = terminal.project.folder / "the new shop of the town"
    folder.mkdir()
    (folder / "a.csv").write_text("id,item\n1,tea\n")
    screen = terminal.run(f'cd "{folder}" && minikafka run --input "orders=@$PWD/a.csv" -- true', columns=64)
    assert max(map(len, screen.written_lines)) <= 64
    assert f"/shop/{folder.name}/a.csv" in screen.text


def test_lost_records_are_listed_as_text_and_can_be_written_again(terminal: Terminal) -> None:
    project = terminal.project
    project.run("up -d --seed 1 --brokers 2 --controllers 1 --topic orders")
    terminal.run("minikafka lost").check("lost-nothing")
    project.run("stop 2")
    records = ['{"key": "\\u001b[2J[red]", "value": "one\\ncake"}', '{"key": "gone", "value": null}']
    records.append(f'{{"value": "{"long " * 20}"}}')
    (project.folder / "orders.jsonl").write_text("\n".join(records))
    terminal.run("minikafka produce orders --format json < orders.jsonl")
    for command in ("crash 1", "restart 2", "elect-leader orders 0 --unclean", f"wait for-leader orders {PATIENT}"):
        project.run(command)
    lost = terminal.run("minikafka lost", code=1)
    lost.check("lost")
    assert "\x1b[2J" not in lost.raw
    terminal.run("minikafka status").check("status-lost")
    piped = terminal.run("minikafka status | grep orders-0").text
    assert (piped.count("partition orders-0"), piped.count("lost orders-0")) == (1, 1)
    terminal.run("minikafka lost orders --format json | minikafka produce orders --format json")
    terminal.run("minikafka consume orders --from-beginning --exit-at-end --format key").check("lost-written-again")
