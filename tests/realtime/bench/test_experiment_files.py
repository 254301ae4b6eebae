"""`minikafka bench run`: files with real clients, in virtual time and on sockets."""

import json
import sys

import pytest

from minikafka import Cluster
from minikafka.bench.clients.client_configs import partition_for_each_key
from minikafka.bench.experiment import ProducerPlan
from minikafka.cli import main
from minikafka.cli.experiments import bench_output
from tests.support.dask_cluster import ignore_sockets_of_dask, local_dask

pytest.importorskip("aiokafka")
pytestmark = [pytest.mark.client, pytest.mark.slow]

LOAD = """
[topics.orders]
config = { "min.insync.replicas" = 2 }

[[producers]]
topic = "orders"
rate = 20
"""
GROUP = """
[[consumers]]
topic = "orders"
group = "billing"
"""
ISOLATED = f"""seconds = 25
{LOAD}
[[faults]]
at = 1
do = "isolate"
broker = "leader of orders-0"
seconds = 20
"""


@pytest.fixture
def run(tmp_path):
    """Return a function that runs the text of a file, and returns the rows of its JSON."""

    def rows(text, *options, code=0, encoding="utf-8"):
        file, result = tmp_path / "a.toml", tmp_path / "a.json"
        file.write_text(text, encoding)
        assert main(["bench", "run", str(file), f"--json={result}", *options]) == code
        return json.loads(result.read_text("utf-8"))["rows"]

    return rows


@pytest.mark.long
def test_isolated_leader_loses_records_only_with_acks_1(run, capsys):
    """The figures, the story and the exit code agree."""
    text = f'{ISOLATED}[sweep]\n"producers.config.acks" = ["1", "all"]\n[expect]\nlost = 0\n'
    one, every = run(text, "--virtual", code=1, encoding="utf-8-sig")
    assert one["settings"] == {"producers.config.acks": "1"}
    assert (one["acknowledged"], one["stored"]) == (500, 500 - one["lost"])
    assert one["lost"] > 100
    assert one["unmet"] == [f"lost is {one['lost']}; the file expects at most 0."]
    assert (every["lost"], every["unmet"], every["violations"]) == (0, [], [])
    assert 9 <= every["longest_pause_s"] <= every["latency_ms"]["max"] / 1000 + 0.01
    story = [text for _, text in one["story"]["steps"]]
    fault, acknowledgement, election = (each for each in story[:-1] if "due" not in each)
    assert fault == f"As planned, {one['faults'][0]['text']}."
    assert (acknowledgement.split()[2], election.split()[2]) == ("acknowledged", "became")
    assert "because the leader changed before its successor" in capsys.readouterr().out
    assert [(each["kind"], each["count"]) for each in one["harms"]][:1] == [("lost", one["lost"])]


@pytest.mark.long
@ignore_sockets_of_dask
def test_same_seed_gives_the_same_simulated_benchmark_locally_and_on_dask(run, tmp_path):
    """Random times and brokers differ between seeds, and not between runs."""
    fault = 'do = "crash"\nbroker = "random"\nafter = [0, 2]\nseconds = 1\nrepeat = 2\n'
    text = f"{LOAD}{GROUP}[[faults]]\n{fault}[sweep]\nseed = [1, 2]\n"
    here = run(text, "--virtual")
    assert here[0]["faults"] != here[1]["faults"]
    with local_dask(tmp_path) as scheduler:
        assert run(text, "--virtual", "--engine=dask", f"--scheduler={scheduler}") == here


@pytest.mark.long
def test_killed_member_repeats_what_it_had_not_committed(run):
    """61 records were processed before the kill, and 50 of them committed."""
    fault = 'at = 3.02\ndo = "crash"\nclient = "billing-1"\nseconds = 1\n'
    sweep = '[sweep]\n"consumers.commit" = ["each", "every-25"]\n'
    each, rare = run(f"seconds = 20\n{LOAD}{GROUP}[[faults]]\n{fault}{sweep}", "--virtual")
    assert [row["groups"]["billing"]["repeated"] for row in (each, rare)] == [0, 11]
    assert rare["groups"]["billing"]["processed"] == 411
    assert (each["story"], rare["story"]["kind"]) == (None, "repeated")


@pytest.mark.long
def test_retry_without_idempotence_stores_a_record_twice(run):
    """The connection is reset while a response is under way."""
    faults = """
[[faults]]
at = 1
do = "set_link"
a = "leader of orders-0"
b = "producer-1"
oneway = true
latency = 1
seconds = 1
[[faults]]
at = 1.5
do = "disconnect"
client = "producer-1"
how = "reset"
[sweep]
"producers.config.enable.idempotence" = [false, true]
"""
    plain, safe = run(f"seconds = 4\n{LOAD}{faults}", "--virtual")
    assert (plain["duplicated"], plain["story"]["kind"]) == (1, "duplicated")
    assert (safe["duplicated"], safe["stored"]) == (0, 80)


@pytest.mark.long
def test_consumer_lag_counts_records_that_are_in_the_log_but_not_yet_acknowledged(run):
    """A batch of 20 is in the log for 0.3 s before it is processed, and acknowledged after 1 s."""
    faults = "".join(
        f'[[faults]]\nat = 5\nseconds = 4\ndo = "set_link"\noneway = true\na = "all"\n{rest}\n'
        for rest in ('b = "billing-1"\nlatency = 0.3', 'b = "producer-1"\nlatency = 1')
    )
    (row,) = run(f"seconds = 8.5\n{LOAD}{GROUP}{faults}", "--virtual")
    assert 19 <= row["groups"]["billing"]["lag_max"] <= 21


@pytest.mark.long
def test_records_deleted_by_retention_during_a_benchmark_are_not_counted_as_lost(run):
    """The run reads behind the writes."""
    retention = ("--set=topics.config.retention.ms=20000", "--set=topics.config.segment.ms=5000")
    often = "--set=cluster.config.log.retention.check.interval.ms=1000"
    (row,) = run(f"seconds = 90\n{LOAD}", "--virtual", "--set=producers.rate=2", *retention, often)
    assert (row["acknowledged"], row["stored"], row["lost"], row["notes"]) == (180, 180, 0, [])


@pytest.mark.parametrize(("client", "security"), [("confluent-kafka", "SASL_SSL"), ("kafka-python", "PLAINTEXT")])
@pytest.mark.long
@pytest.mark.sampled(2)
def test_benchmark_loses_no_record_in_a_leader_crash_with_each_client_library(run, client, security):
    """Each library works as producer and as consumer."""
    pytest.importorskip({"kafka-python": "kafka"}.get(client, "confluent_kafka"))
    fault = 'do = "crash"\nbroker = "leader of orders-0"\nuntil = "failover"\nafter = 0.5\n'
    options = [f"--set={each}.client={client}" for each in ("producers", "consumers")]
    options += [f"--set=cluster.security={security}", "--set=producers.config.acks=all"]
    (row,) = run(f"{LOAD}{GROUP}[[faults]]\n{fault}", *options)
    assert (row["lost"], row["failed"], row["groups"]["billing"]["skipped"]) == (0, 0, 0)
    assert row["groups"]["billing"]["processed"] > 0
    assert row["acknowledged"] == row["planned"]
    assert 0 < row["new_leader_s"] < row["next_write_s"]


@pytest.mark.long
def test_benchmark_counts_the_records_of_an_external_producer_program_from_log_offsets(run, tmp_path):
    """Its exit code and last output are in a note."""
    (tmp_path / "shop.py").write_text(
        "import asyncio, os, pathlib, aiokafka\n"
        "pathlib.Path('pid').write_text(str(os.getpid()))\n"
        "async def main():\n"
        "    async with aiokafka.AIOKafkaProducer(bootstrap_servers=os.environ['KAFKA']) as p:\n"
        "        for _ in range(7):\n"
        "            await p.send_and_wait('orders', b'tea')\n"
        "    raise SystemExit('sold out')\n"
        "asyncio.run(main())\n"
    )
    command = f"command = [{json.dumps(sys.executable)}, 'shop.py']\nenv.KAFKA = '{{address}}'\n"
    # The load ends with the last fault, and the command of this fault waits for the program's exit.
    ended = "until [ -s pid ] && ! kill -0 $(cat pid); do sleep 0.1; done"
    commands = f'[cluster.commands]\npause = "{ended}"\nresume = "true"\n'
    load = f'[topics.orders]\n[[producers]]\ntopic = "orders"\n{command}{GROUP}'
    fault = '[[faults]]\ndo = "pause"\nbroker = 1\nseconds = 0\n'
    with Cluster(3) as cluster:
        head = f'[cluster]\nbootstrap_servers = "{cluster.bootstrap_servers}"\n'
        (row,) = run(f"{head}{commands}{load}{fault}")
    assert (row["stored"], row["lost"], row["groups"]["billing"]["processed"]) == (7, None, 7)
    assert any("exit code 1" in note and "sold out" in note for note in row["notes"])


@pytest.mark.long
def test_benchmark_of_an_existing_cluster_injects_faults_by_shell_and_refuses_existing_topics(run, tmp_path, capsys):
    with Cluster(3, transport="tcp") as cluster:
        commands = "".join(f'{do} = "echo {do} {{broker}} >> log"\n' for do in ("pause", "resume"))
        faults = (
            '[[faults]]\ndo = "move_leader"\ntopic = "orders"\npartition = 0\nto = 2\n'
            '[[faults]]\ndo = "pause"\nbroker = "leader of orders-0"\n'
        )
        head = f'seconds = 3\n[cluster]\nbootstrap_servers = "{cluster.bootstrap_servers}"\n[cluster.commands]\n'
        (row,) = run(f"{head}{commands}{LOAD}{faults}", "--set=producers.config.acks=all")
        assert (row["lost"], row["acknowledged"] > 0) == (0, True)
        assert (tmp_path / "log").read_text().split() == ["pause", "2", "resume", "2"]
        cluster.create_topic("orders")  # the run has deleted its own
        cluster.produce("orders", [b"mine"])
        run(f"{head}{commands}{LOAD}{faults}", code=1)
        assert "has a topic orders already" in capsys.readouterr().err
        assert [each.value for each in cluster.records("orders")] == [b"mine"]


def test_bench_lists_and_shows_its_experiment_files(capsys):
    """A user can copy a built-in file."""
    assert main(["bench"]) == 0
    assert "rolling-restart" in capsys.readouterr().out
    assert main(["bench", "show", "Failover"]) == 0
    assert "[[faults]]" in capsys.readouterr().out


@pytest.mark.long
def test_benchmark_report_says_why_a_scheduled_fault_was_never_injected(run, capsys):
    """The load can end before a fault or a repetition, and a rule can meet no request."""
    faults = """faults = [
        { do = "fail_next", api = "EndTxn", error = "NOT_COORDINATOR" },
        { do = "pause", broker = "follower of orders-0", after = 0.5, seconds = 0.7, repeat = 3 },
        { do = "crash", broker = 1, name = "strike" },
    ]"""
    (row,) = run(f"seconds = 2\n{faults}{LOAD}", "--virtual")
    assert row["not_covered"] == {
        "fail_next (fault 1)": "no request matched it",
        "pause (fault 2)": "the load ended after 2 of its 3 times",
        "strike (fault 3)": "the load ended before it was due",
    }
    output = capsys.readouterr().out
    assert "Not covered: strike (fault 3), because the load ended before it was due." in output
    assert "producer-1 has acks=1, the default of aiokafka." in output


def test_rack_crash_kills_all_its_brokers_and_the_report_blames_min_insync_replicas(run):
    """A lower bound in [expect] fails the run."""
    head = """seconds = 16
    cluster = { brokers = 3, voters = 1, racks = ["a", "b", "b"] }
    faults = [{ at = 1, do = "crash", broker = "rack b", seconds = 14 }]
    expect = { isr_min = ">= 2", "producers.producer-1.lost" = 0 }
    """
    (row,) = run(f"{head}{LOAD}", "--virtual", "--set=producers.config.acks=all", code=1)
    assert [(each["brokers"], each["at_s"]) for each in row["faults"]] == [([2], 1), ([3], 1)]
    assert row["unmet"] == ["isr_min is 1; the file expects at least 2."]
    assert "the ISR was smaller than min.insync.replicas=2" in row["sentence"]


@pytest.mark.long
def test_redeploying_consumers_causes_rebalances_unless_they_are_static_members(run):
    """Each of two members leaves and joins, and the eager protocol revokes all partitions."""
    fault = 'faults = [{ do = "stop", client = "each of billing", seconds = 5 }]\n'
    sweep = '[sweep]\nkind = ["dynamic", "static"]\n[choices.kind]\ndynamic = {}\n'
    sweep += 'static.consumers.config."group.instance.id" = "{name}"\n'
    options = ("--set=consumers.members=2", "--set=topics.partitions=2", "--set=producers.rate=2")
    rows = run(f"{fault}{LOAD}{GROUP}{sweep}", "--virtual", *options)
    dynamic, static = (row["groups"]["billing"] for row in rows)
    assert (dynamic["rebalances"], dynamic["revoked"], static["rebalances"]) == (4, 6, 0)
    assert static["stopped_s"] == pytest.approx(10, abs=0.5)


@pytest.mark.long
def test_finished_experiment_variants_are_kept_when_another_fails(run, capsys):
    """The second row restarts a broker that is running."""
    fault = 'faults = [{ broker = 1 }]\nsweep."faults.do" = ["pause", "restart"]\n'
    (row,) = run(f"seconds = 1\n{fault}{LOAD}", "--virtual", code=1)
    assert row["settings"] == {"faults.do": "pause"}
    assert "do=restart: restart at 0.0 s is impossible" in capsys.readouterr().err


@pytest.mark.long
@pytest.mark.parametrize("client", ["aiokafka", "confluent-kafka", "kafka-python"])
@pytest.mark.sampled(3)
def test_transactions_and_keys_work_with_each_library(run, client):
    """Each record gets exactly one result, although an end of a transaction is refused."""
    pytest.importorskip({"kafka-python": "kafka"}.get(client, client.replace("-", "_")))
    text = f"""seconds = 2
    cluster.brokers = 1
    topics = {{ orders.partitions = 3, invoices.partitions = 3 }}
    faults = [{{ do = "fail_next", api = "EndTxn", error = "COORDINATOR_LOAD_IN_PROGRESS" }}]
    [[producers]]
    topic = "orders"
    client = "{client}"
    rate = 10
    keys = 7
    transaction_records = 6
    {GROUP}client = "{client}"
    writes_to = "invoices"
    config = {{ "transactional.id" = "{{name}}", "isolation.level" = "read_committed" }}
    """
    (row,) = run(text)
    group = row["groups"]["billing"]
    assert (row["states"]["kept"], row["planned"], row["not_covered"]) == (20, 20, {})
    assert (group["results_missing"], group["results_duplicated"], group["skipped"]) == (0, 0, 0)
    assert row["stored"] + group["pending"] == 40


@pytest.mark.parametrize("client", ["confluent-kafka", "kafka-python"])
def test_benchmark_predicts_the_partition_that_each_client_library_picks_for_a_key(client):
    """The run has to know each record's partition in advance. aiokafka uses murmur2, too."""
    library = pytest.importorskip({"kafka-python": "kafka"}.get(client, "confluent_kafka"))
    keys = [b"key-%d" % number for number in range(30)]
    with Cluster(1) as cluster:
        cluster.create_topic("orders", partitions=7)
        if client == "kafka-python":
            producer = library.KafkaProducer(bootstrap_servers=cluster.bootstrap_servers)
        else:
            producer = library.Producer({"bootstrap.servers": cluster.bootstrap_servers})
        for key in keys:
            getattr(producer, "send", getattr(producer, "produce", None))("orders", b"", key)
        producer.flush()
        producer.close()
        placed = {each.key: each.partition for each in cluster.records("orders")}
    plan = ProducerPlan("orders", client=client, keys=len(keys))
    assert [placed[key] for key in keys] == partition_for_each_key(plan, 7)


@pytest.mark.long
def test_terminal_report_shows_group_metrics_and_keeps_brackets_in_titles(run, capsys, monkeypatch):
    """The terminal's library would read square brackets as markup."""
    monkeypatch.setattr(bench_output, "is_stdout_terminal", lambda: True)
    monkeypatch.setenv("COLUMNS", "200")
    figures = '[figures]\n"records [/s]" = "records_per_s"\n'
    run(f"seconds = 1\n{LOAD}{GROUP}{figures}", "--virtual", "--explain")
    output = " ".join(capsys.readouterr().out.split())
    assert "records [/s]" in output
    assert "Group billing processed repeated skipped rebalances" in output
