"""`minikafka bench failover`: what is lost where, and that writes go on; with each real client."""

import json
from xml.etree import ElementTree

import pytest

from minikafka.cli import main

CLIENTS = {"aiokafka": "aiokafka", "confluent-kafka": "confluent_kafka", "kafka-python": "kafka"}
TARGETS = ("leader", "controller", "both")
pytestmark = [pytest.mark.client, pytest.mark.slow]


@pytest.fixture
def failover(tmp_path):
    """Return a function that runs one fault for each row, and returns the rows."""

    def rows(client, *options, virtual=False):
        if virtual:
            options += ("--virtual",)
        pytest.importorskip(CLIENTS[client])
        file = tmp_path / "o.json"
        small = ("--faults=1", "--rate=20", f"--client={client}", f"--json={file}")
        assert main(["bench", "failover", *small, *options]) == 0
        return json.loads(file.read_text("utf-8"))["rows"]

    return rows


@pytest.mark.long
def test_killed_leader_loses_records_with_acks_1_but_not_with_acks_all(failover):
    one, every = failover("aiokafka", "--acks=1,all", "--rate=200", virtual=True)
    assert (one["lost"] > 0, every["lost"]) == (True, 0)


@pytest.mark.long
def test_killed_broker_registers_again_although_connecting_takes_most_of_its_heartbeat_interval(failover):
    (row,) = failover("aiokafka", "--acks=all", "--config=broker.session.timeout.ms=1500", virtual=True)
    assert row["longest_pause_s"] < 3


@pytest.mark.parametrize(
    "client", [pytest.param(c, marks=pytest.mark.long if c == "aiokafka" else pytest.mark.nightly) for c in CLIENTS]
)
def test_run_on_sockets_shows_the_loss_with_acks_1_or_warns_that_its_counts_can_be_wrong(failover, client):
    """If the machine stalls for longer than the followers' lag just before the kill, no record is at risk."""
    one, every = failover(client, "--acks=1,all", "--rate=200", "--defaults=minikafka")
    assert one["lost"] > 0 or any("its counts can be wrong" in note for note in one["notes"]), one["notes"]
    assert every["lost"] == 0
    for row in (one, every):
        assert row["acknowledged"] > 100
        assert row["new_leader_s"] > 0.3
        assert row["longest_pause_s"] > 0.3
        assert {"before", "during"} <= set(row["latency_by_phase_ms"]) <= {"before", "during", "after"}


def check(failover, fault, target, client, *options, virtual=False):
    """Strike once: nothing acknowledged is lost, and writes go on as soon as they can."""
    (row,) = failover(client, "--acks=all", f"--fault={fault}", f"--target={target}", *options, virtual=virtual)
    assert (row["lost"], row["violations"], row["outages_without_writes"]) == (0, [], 0)
    (outage,) = (fault for fault in row["faults"] if fault["is_outage"])
    assert outage["resumed_s"] is not None
    assert (outage["led_s"] > outage["at_s"]) == (target in ("leader", "both"))
    assert (outage["controlled_s"] > outage["at_s"]) == (target in ("controller", "both"))


@pytest.mark.long
@pytest.mark.parametrize(
    ("fault", "target", "client", "virtual"),
    [("kill", "both", "confluent-kafka", False), ("isolate", "controller", "aiokafka", True)],
)
def test_writes_resume_after_leader_and_controller_failover(failover, fault, target, client, virtual):
    check(failover, fault, target, client, virtual=virtual)


@pytest.mark.nightly
@pytest.mark.parametrize("client", CLIENTS)
@pytest.mark.parametrize("target", TARGETS)
@pytest.mark.parametrize("fault", ["kill", "power", "pause", "isolate", "cut-in", "cut-out"])
def test_no_combination_of_fault_target_and_client_loses_records_with_acks_all(failover, fault, target, client):
    check(failover, fault, target, client)


@pytest.mark.nightly
@pytest.mark.parametrize("client", CLIENTS)
@pytest.mark.parametrize("target", TARGETS)
@pytest.mark.parametrize("fault", ["kill", "pause"])
def test_sigkill_or_sigstop_of_a_broker_process_loses_no_records(failover, fault, target, client):
    """SIGKILL and SIGSTOP."""
    check(failover, fault, target, client, "--processes")


@pytest.mark.long
@pytest.mark.parametrize("fault", ["kill", "cut-in"])
def test_controller_failure_does_not_shrink_the_partition_leaders_isr(failover, fault):
    """With slow links between the other two voters, their own heartbeats would time out."""
    (row,) = failover("aiokafka", "--acks=all", "--target=controller", f"--fault={fault}", virtual=True)
    assert min(len(role["isr"]) for role in row["roles"] if role["of"] == "orders-0") >= 2
    assert "set_link" not in [span["do"] for span in row["faults"]]


@pytest.mark.long
def test_followers_get_no_lag_if_the_fault_cuts_them_off(failover):
    """The followers of a leader that is alone are cut off, not delayed."""
    (row,) = failover("aiokafka", "--fault=alone", "--acks=1", "--lag=150", virtual=True)
    assert "set_link" not in [span["do"] for span in row["faults"]]


@pytest.mark.long
def test_min_insync_replicas_given_with_the_config_option_overrides_the_benchmark_default(failover):
    """`--config` is not overridden by the default of `--min-insync-replicas`."""
    options = ("--fault=pause", "--acks=all", "--lag=0", "--config=min.insync.replicas=1")
    (row,) = failover("aiokafka", *options, virtual=True)
    assert row["setting"]["min.insync.replicas"] == "1"


def test_failover_benchmark_prints_a_table_and_writes_a_json_report_and_an_svg_chart(failover, tmp_path, capsys):
    options = ("--fault=kill", "--idempotence=on", "--config=broker.session.timeout.ms=3000")
    (row,) = failover("aiokafka", *options, f"--chart={tmp_path / 'o.svg'}", virtual=True)
    printed = capsys.readouterr()
    head, line, sentence, *_ = printed.out.splitlines()
    assert head.split("\t")[:3] == ["acks", "min.insync.replicas", "unclean elections"]
    assert line.split("\t")[:6] == ["all", "2", "off", "kill", "leader", "aiokafka"]
    assert sentence.startswith("No acknowledged record was lost.")
    assert printed.err == ""
    assert 1 < row["new_leader_s"] < 4
    assert "broker.session.timeout.ms=3000" in row["conditions"][-1]
    assert (row["lost"], row["duplicated"], row["setting"]["acks"]) == (0, 0, "all")
    ElementTree.fromstring((tmp_path / "o.svg").read_text("utf-8"))


@pytest.mark.long
@pytest.mark.parametrize("options", [["--fault", "kill"], []], ids=["kill", "default"])
def test_unclean_benchmark_shows_the_trade_off_after_a_kill_and_explains_why_a_power_loss_hides_it(options, tmp_path):
    pytest.importorskip("aiokafka")
    assert main(["bench", "unclean", "--virtual", "--rate=50", f"--json={tmp_path / 'o.json'}", *options]) == 0
    safe, unclean = json.loads((tmp_path / "o.json").read_text("utf-8"))["rows"]
    assert unclean["lost"] > 0
    if options:
        assert safe["lost"] == 0
        assert safe["longest_pause_s"] > 2 * unclean["longest_pause_s"]
    else:
        assert safe["lost"] > 0
    assert any("--fault kill" in note for note in safe["notes"]) == (not options)


@pytest.fixture
def command_and_copy(tmp_path, capsys):
    """Return a function that runs a built-in experiment and a copy of its file, and checks that they agree."""
    pytest.importorskip("aiokafka")

    def run(name, *settings):
        assert main(["bench", "show", name]) == 0
        copy = tmp_path / f"{name}.toml"
        copy.write_text(capsys.readouterr().out, "utf-8")
        file = tmp_path / "o.json"
        options = ["--virtual", f"--json={file}", *(f"--set={each}" for each in ("producers.rate=20", *settings))]
        outcomes = []
        for command in ([name], ["run", str(copy)]):
            code = main(["bench", *command, *options])
            results = json.loads(file.read_text("utf-8"))
            del results["changes"]  # a command lists the values of its own options too
            printed = capsys.readouterr()
            lines = printed.out.splitlines()
            if command == [name]:  # only the command names the settings of its file, in its last condition
                (settings_line,) = {row["conditions"].pop() for row in results["rows"]}
                (shown,) = (line for line in lines if line.strip() == settings_line)
                lines.remove(shown)
            outcomes.append((code, results["rows"], results, lines, printed.err))
        assert outcomes[0] == outcomes[1]
        return outcomes[0][:2]

    return run


@pytest.mark.long
def test_copy_of_unclean_gives_the_results_of_the_command(command_and_copy):
    code, rows = command_and_copy("unclean")
    assert (code, len(rows)) == (0, 2)


@pytest.mark.long
@pytest.mark.parametrize(
    ("setting", "outages"),
    [
        ("cluster.config.min.insync.replicas=2", 2),
        ("cluster.config.min.insync.replicas=3", 0),
        ("topics.orders.config.min.insync.replicas=3", 0),
    ],
)
def test_failover_and_its_copy_fail_if_writes_do_not_resume_although_enough_replicas_remain(
    command_and_copy, setting, outages
):
    """Each pause is over before the controller can notice it."""
    short = ("fault=pause", "faults.strike.seconds=0.3", "faults.lag.repeat=0", "rounds=2")
    code, (row,) = command_and_copy("failover", "producers.config.acks=all", *short, setting)
    assert row["outages_without_writes"] == outages
    assert code == len(row["unmet"]) == int(outages > 0)
