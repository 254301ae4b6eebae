"""The file of an experiment: its rows, and the line of each mistake."""

from pathlib import Path

import pytest

from minikafka.bench.experiment import FaultStep
from minikafka.bench.fault_kinds import FAULT_KINDS
from minikafka.bench.file.built_in_files import built_in_experiment_files
from minikafka.bench.file.sweep import parse_and_expand_sweep

pytest.importorskip("aiokafka")

FILE = """\
seconds = 5

[cluster]
brokers = 3
config = { "min.insync.replicas" = 2 }

[topics.orders]
partitions = 2

[[producers]]
topic = "orders"
rate = 500

[producers.config]
acks = "all"
"linger.ms" = 5

[[consumers]]
topic = "orders"
group = "billing"

[[faults]]
name = "strike"
at = 3
do = "isolate"
broker = "leader of orders-0"

[expect]
lost = 0

[sweep]
"producers.rate" = [
  10,
  20,
]
"""


def rows(text=FILE, changes=None, **options):
    """Return the rows of a text."""
    return parse_and_expand_sweep(text, Path("a.toml"), changes or {}, **options)


def refusal(text=FILE, changes=None, **options):
    """Return the message with which a text is refused."""
    with pytest.raises(ValueError) as caught:  # noqa: PT011 - the caller checks the message
        rows(text, changes, **options)
    return str(caught.value)


@pytest.mark.wide
@pytest.mark.parametrize(
    ("right", "wrong", "line", "words"),
    [
        ("seconds = 5", "second = 5", 1, "did you mean seconds?"),
        ("seconds = 5", 'seconds = "long"', 1, "must be a number above 0"),
        ("[cluster]", "[clustr]", 3, "did you mean cluster?"),
        ("brokers = 3", "brokers = 0", 4, "a whole number from 1 to 100"),
        ("min.insync.replicas", "min.insync.replica", 5, "did you mean min.insync.replicas?"),
        ('replicas" = 2', 'replicas" = "two"', 5, "min.insync.replicas"),
        ("partitions = 2", "partition = 2", 8, "did you mean partitions?"),
        ("partitions = 2", "config.retention.mss = 1", 8, "did you mean retention.ms?"),
        ("partitions = 2", "replication_factor = 4", 8, "at most 3"),
        ('topic = "orders"\nrate', 'topic = "order"\nrate', 11, "did you mean orders?"),
        ("rate = 500", 'client = "confluent"', 12, "did you mean confluent-kafka?"),
        ("rate = 500", "partitions = [2]", 12, "orders has the partitions 0 to 1"),
        ('acks = "all"', "acks = 2", 15, 'acks must be 0, 1 or "all"'),
        ('"linger.ms"', '"lingr.ms"', 16, "did you mean linger.ms?"),
        ('"linger.ms"', '"client.id"', 16, "use the key name"),
        ('group = "billing"', "", 18, "needs a line group"),
        ('group = "billing"', 'group = "b"\ncommit = "never"', 21, "each, every-N"),
        ('group = "billing"', 'group = "b"\ncommand = ["a", "{adress}"]', 21, "use {address}"),
        ('group = "billing"', 'group = "b"\ncommand = ["a"]\nwork_ms = 1', 22, "no effect"),
        ("at = 3", "at = 5", 24, "before the end"),
        ('"isolate"', '"freeze"', 25, "did you mean pause?"),
        ('"isolate"', '"heal"', 26, "heal has no argument 'broker'"),
        ('broker = "leader of orders-0"', "", 25, "isolate needs a line broker"),
        ("leader of orders-0", "leader of orders-2", 26, "did you mean leader of orders-"),
        ("leader of orders-0", "coordinator of biling", 26, "coordinator of billing?"),
        ('"leader of orders-0"', "4", 26, "the ids are 1 to 3"),
        ('"leader of orders-0"', '["each", 2]', 26, "it works only alone"),
        ("leader of orders-0", "rack b", 26, "'rack b' names no broker"),
        ('"isolate"\nbroker', '"set_link"\nloss = 0.1\na = 1\nb', 26, "run with --virtual"),
        ('"isolate"\nbroker', '"set_link"\na = 1\nb', 25, "set_link changes nothing"),
        ('"isolate"', '"fail_next"\napi = "Metadata"\nerror = 5', 26, "add a line client_id"),
        ('"isolate"', '"fail_next"\napi = "Produce"\nerror = "NOPE"', 25, "NOPE"),
        ('"isolate"', '"fail_next"\napi = "Heartbeat"\nerror = 5\npartition = 0', 25, "name no partition"),
        ("brokers = 3", 'racks = ["a", "b"]', 4, "racks needs 3 names"),
        ('acks = "all"', 'acks = 1\n"enable.idempotence" = true', 15, 'need acks = "all"'),
        ('"linger.ms" = 5', '"transactional.id" = "t"', 16, "transaction_records = 10"),
        ("rate = 500", "keys = 5\npartitions = [0]", 12, "remove keys or partitions"),
        ('group = "billing"', 'group = "b"\nwrites_to = "orders"', 21, "a topic of its own"),
        ("rate = 500", 'partitioner = "client"\npartitions = [0]', 12, "remove partitioner or partitions"),
        ("leader of orders-0", "transaction coordinator of producer-1", 26, "names no broker"),
        ('"isolate"\nbroker', '"move_coordinator"\nto', 25, "needs either a line group"),
        ('"isolate"\nbroker = "leader of orders-0"', '"elect_leader"\ntopic = "orders"\npartition = 2', 27, "0 to 1"),
        ("lost = 0", 'lost = "=> 3"', 29, 'must look like 0 or ">= 3"'),
        ("lost = 0", "losts = 0", 29, "did you mean lost?"),
        ("producers.rate", "producers.rat", 32, "did you mean rate?"),
        ("producers.rate", "producer.rate", 32, "did you mean producers?"),
        ("producers.rate", "faults.strik.at", 32, "did you mean strike?"),
        ("  20,", "  -1,", 32, "rate must be a number from"),
    ],
)
def test_experiment_file_error_names_its_line_and_the_fix(right, wrong, line, words):
    """The line is right even in arrays of tables, inline tables and multi-line values."""
    assert right in FILE
    message = refusal(FILE.replace(right, wrong))
    assert message.startswith(f"a.toml, line {line}: ")
    assert words in message


def test_error_for_an_invalid_command_line_override_starts_with_the_option_and_its_key():
    assert refusal(changes={"cluster.broker": 1}).startswith("--set cluster.broker: ")
    assert refusal(changes={"producers.rate": "x"}).startswith("--set producers.rate: ")


def test_unknown_key_in_a_toml_choices_table_is_reported_with_its_line():
    text = f'{FILE}mode = ["a"]\n[choices.mode]\nb.seconds = 1\na.secnds = 9\n'
    assert refusal(text).startswith("a.toml, line 39: there is no key 'secnds'")


def test_broken_toml_names_its_line():
    assert "line 4" in refusal(FILE.replace("brokers = 3", "brokers 3"))


def test_confluent_kafka_experiment_is_rejected_with_a_misspelled_setting_or_in_virtual_time():
    pytest.importorskip("confluent_kafka")
    confluent = {"producers.client": "confluent-kafka"}
    assert rows(changes=confluent)
    assert "did you mean linger.ms?" in refusal(FILE.replace("linger.ms", "lingr.ms"), confluent)
    assert "producers.client=aiokafka" in refusal(changes=confluent, is_virtual=True)


def test_experiment_on_an_external_cluster_needs_commands_to_inject_and_undo_faults():
    """A command must use each argument of its fault."""
    changes = {"cluster.bootstrap_servers": "127.0.0.1:1", "faults.do": "crash"}
    assert "crash needs a command" in refusal(changes=changes)
    changes["cluster.commands.crash"] = "kill {broker}"
    assert "add restart = " in refusal(changes=changes)
    changes["cluster.commands.restart"] = "start {broker}"
    assert rows(changes=changes)
    assert "mode has no effect" in refusal(changes=changes | {"faults.mode": "power"})


def test_clients_keyword_expands_to_all_producers_and_consumers():
    text = FILE.replace('"isolate"\nbroker', '"partition"\nb = ["clients", 3]\na')
    assert rows(text)[0].experiment.faults[0].arguments["b"] == [3, "producer-1", "billing-1"]


def test_experiment_file_tolerates_differences_in_case_spacing_and_quoting():
    """Dotted keys need no quotes."""
    typed = FILE.replace("seconds = 5", 'Seconds = "5"').replace('"isolate"', '" Isolate"')
    typed = typed.replace("leader of orders-0", "The Leader  of orders-0")
    typed = typed.replace('"min.insync.replicas"', "min.insync.replicas")
    typed = typed.replace('"producers.rate"', "producers.rate")
    assert rows(typed) == rows()


def test_sweep_runs_every_combination_except_for_keys_pinned_by_the_set_option():
    """The last key changes fastest."""
    text = f'{FILE}"faults.strike.at" = [1, 2]\n'
    found = [(r.experiment.producers[0].rate, r.experiment.faults[0].at) for r in rows(text)]
    assert found == [(10, 1), (10, 2), (20, 1), (20, 2)]
    fixed = rows(text, {"producers.rate": 7, "topics.orders.config.retention.ms": 9})
    assert [row.experiment.producers[0].rate for row in fixed] == [7, 7]
    assert fixed[0].experiment.topics["orders"].config == {"retention.ms": 9}


def test_sweep_with_too_many_combinations_is_rejected():
    assert "use at most 1,000" in refusal(changes={"sweep.seed": list(range(501))})


@pytest.mark.wide
@pytest.mark.parametrize("name", built_in_experiment_files())
def test_built_in_experiments_are_valid(name):
    pytest.importorskip("confluent_kafka")
    assert rows(built_in_experiment_files()[name].read_text("utf-8"))


@pytest.mark.parametrize("name", FAULT_KINDS)
def test_only_known_faults_have_an_argument_named_like_an_experiment_file_key(name):
    """A key of the entry itself must not hide an argument. The `after` of `fail_next` is a Boolean, not a time."""
    hidden = set(FAULT_KINDS[name].__struct_fields__) & set(FaultStep.__struct_fields__)
    assert hidden == {"pause": {"seconds"}, "drop_idle": {"after"}, "fail_next": {"after"}}.get(name, set())


def test_experiment_file_passes_the_idle_timeout_to_the_fault_that_drops_idle_connections():
    text = FILE.replace('"isolate"', '"drop_idle"').replace('broker = "leader of orders-0"', "after = 9")
    assert rows(text)[0].experiment.faults[0].arguments == {"after": 9}


@pytest.mark.parametrize("word", ["kill", "Kill"])
def test_kill_is_an_alias_of_the_step_crash(word):
    assert rows(changes={"faults.strike.do": word})[0].experiment.faults[0].do == "crash"


@pytest.mark.parametrize(("step", "command"), [("kill", "kill"), ("kill", "crash"), ("crash", "kill")])
def test_command_for_a_crash_has_either_name_but_not_both(step, command):
    text = FILE.replace('brokers = 3\nconfig = { "min.insync.replicas" = 2 }', 'bootstrap_servers = "127.0.0.1:1"')
    text = text.replace("isolate", step) + '[cluster.commands]\nrestart = "up {broker}"\n'
    commands = rows(f'{text}{command} = "down {{broker}}"')[0].experiment.cluster.commands
    assert commands == {"restart": "up {broker}", "crash": "down {broker}"}
    assert "kill is an alias of crash: remove one" in refusal(f'{text}kill = "a"\ncrash = "b"')
