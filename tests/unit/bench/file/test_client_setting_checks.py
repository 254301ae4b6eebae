"""Settings that were written for another client get one refusal, whose advice makes the file valid."""

from pathlib import Path

import pytest

from minikafka.bench.clients.client_configs import LIBRDKAFKA_NAMES, setting_names_of
from minikafka.bench.experiment import ProducerPlan
from minikafka.bench.file import client_setting_checks
from minikafka.bench.file.sweep import parse_and_expand_sweep
from minikafka.bench.results import ExperimentRow
from minikafka.bench.run.stories import describe_overload
from minikafka.bench.sweep_run import RunOptions, SweepRun
from minikafka.cli import main

pytest.importorskip("aiokafka")
pytest.importorskip("kafka")
confluent_kafka = pytest.importorskip("confluent_kafka")

JAVA = """# production
bootstrap.servers=kafka.example:9092
acks=all
retries=5
batch.size=32768
buffer.memory=33554432
max.in.flight.requests.per.connection=1
key.serializer=org.apache.kafka.common.serialization.StringSerializer
security.protocol=SASL_SSL
sasl.jaas.config=PlainLoginModule required \\
  password="made-up";
"""


def text_of(settings, client="aiokafka", more=""):
    return (
        f"seconds = 1\n{more}\n[topics.a]\n[[producers]]\ntopic = 'a'\nclient = '{client}'\nconfig = '''\n{settings}'''"
    )


def parse(text, changes=None, **options):
    return parse_and_expand_sweep(text, Path("a.toml"), changes or {}, **options)[0].experiment


def refusal(text, **options):
    with pytest.raises(ValueError, match=r"^a\.toml, line \d+: ") as caught:
        parse(text, **options)
    return "\n".join([str(caught.value).partition(": ")[2], *getattr(caught.value, "__notes__", ())])


def test_one_refusal_names_every_setting_and_the_clients_that_know_it():
    kept = "retries, batch.size and max.in.flight.requests.per.connection"
    no_logins = "because the cluster has no TLS or SASL without security in [cluster]"
    assert refusal(text_of(JAVA)).splitlines() == [
        "in the config of producer-1:",
        "  - remove bootstrap.servers, which the experiment sets",
        "  - remove retries, because aiokafka has no such setting",
        "  - rename batch.size to max.batch.size",
        "  - remove buffer.memory, because aiokafka has no such setting",
        "  - remove max.in.flight.requests.per.connection, because aiokafka has no such setting",
        "  - remove key.serializer, because the experiment's records are plain bytes",
        f"  - remove security.protocol, {no_logins}",
        f"  - remove sasl.jaas.config, {no_logins}",
        f'  Or keep {kept}, which confluent-kafka knows: set client = "confluent-kafka" and remove buffer.memory.',
        f'  Or keep {kept}, which kafka-python knows: set client = "kafka-python" and remove buffer.memory.',
    ]


def test_command_prints_a_line_for_each_setting_and_escapes_its_name(tmp_path, capsys):
    path = tmp_path / "a.toml"
    path.write_text('[topics.a]\n[[producers]]\ntopic = "a"\nconfig = { "x\\ny" = 1, "lingr.ms" = 1 }')
    assert main(["bench", "run", str(path)]) == 2
    assert capsys.readouterr().err.splitlines()[1:] == [
        "  - remove x\\ny, because aiokafka has no such setting",
        "  - aiokafka has no setting 'lingr.ms'; did you mean linger.ms?",
    ]


@pytest.mark.parametrize(
    ("client", "settings"),
    [
        ("aiokafka", "acks=all\nmax.batch.size=32768"),
        ("confluent-kafka", "acks=all\nretries=5\nbatch.size=32768\nmax.in.flight.requests.per.connection=1"),
        ("kafka-python", "acks=all\nretries=5\nbatch.size=32768\nmax.in.flight.requests.per.connection=1"),
    ],
)
def test_each_way_that_the_refusal_offers_is_accepted(client, settings):
    config = parse(text_of(settings, client), {"producers.config.linger.ms": 7}).producers[0].config
    assert (config["acks"], config["linger.ms"]) == ("all", 7)


@pytest.mark.parametrize("client", ["aiokafka", "confluent-kafka", "kafka-python"])
def test_name_of_another_library_is_never_taken_for_a_misspelling(client):
    names = {*LIBRDKAFKA_NAMES, "buffer.memory", "fetch.max.bytes", "metadata.max.idle.ms"}
    names |= {*setting_names_of(ProducerPlan("a", client=other)) for other in ("aiokafka", "kafka-python")}
    assert "did you mean" not in refusal(text_of("\n".join(f"{name}=1" for name in sorted(names)), client))


def test_frequent_names_of_librdkafka_exist():
    for name in LIBRDKAFKA_NAMES:
        with pytest.raises(confluent_kafka.KafkaException) as caught:
            confluent_kafka.Producer({name: "1", "the.end": ""})
        assert f'No such configuration property: "{name}"' not in str(caught.value.args[0].str())


def test_hint_at_another_client_has_the_further_steps_that_it_needs(monkeypatch):
    monkeypatch.setattr(client_setting_checks, "is_library_installed", lambda client: client == "aiokafka")
    _, hint = refusal(text_of("retries=5"), is_virtual=True).split("Or keep")
    assert all(words in hint for words in ('client = "confluent-kafka"', "install", "run without --virtual"))


@pytest.mark.parametrize(
    ("client", "setting", "words"),
    [
        ("confluent-kafka", "metadata.broker.list=kafka.example:9092", "which the experiment sets"),
        ("confluent-kafka", "fetch.min.bytes=1", "a producer does not consume"),
        ("kafka-python", "value.serializer=a.B", "plain bytes"),
        ("aiokafka", "linger.ms=${LINGER}", "linger.ms must be a number"),
        ("aiokafka", "compression.type=brotli", "must be none, gzip"),
    ],
)
def test_setting_that_the_library_accepts_but_that_would_spoil_the_run_is_refused(client, setting, words):
    assert words in refusal(text_of(setting, client))


@pytest.mark.parametrize(
    ("more", "is_accepted"),
    [("", True), ("cluster.processes = true", False), ("sweep.producers.client = ['aiokafka', 'kafka-python']", False)],
)
def test_virtual_time_is_recommended_only_if_it_accepts_the_file(more, is_accepted):
    text = text_of("acks=1", more=more)
    (note,) = describe_overload(parse(text), ExperimentRow(seconds=1), 0, 1)
    with pytest.raises(ValueError, match="leave out --jobs") as jobs:
        SweepRun(text, Path("a.toml"), {}, RunOptions(jobs=2))
    assert ["--virtual" in advice for advice in (note.cure, str(jobs.value))] == [is_accepted] * 2
    if is_accepted:
        parse(text, is_virtual=True)
    else:
        refusal(text, is_virtual=True)
