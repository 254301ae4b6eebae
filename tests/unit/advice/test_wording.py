"""How a cure changes with the program's client library, settings and group protocol."""

import shlex

import pytest

from minikafka.advice import cures, profiles
from minikafka.advice.cure import Cure, Setting
from minikafka.advice.profiles import PROFILES, UNKNOWN_CLIENT, recognize_client
from minikafka.advice.reasons import DEPARTURES
from minikafka.advice.wording import Program, fit_cure, spell, write_cure, write_cure_sentence

CATALOGUE = [each for each in vars(cures).values() if isinstance(each, Cure)]
EVERY_CLIENT = pytest.mark.parametrize("client", [*PROFILES, UNKNOWN_CLIENT], ids=lambda client: client.pattern)


def settings_of(cure: Cure, program: Program) -> list[Setting]:
    fitted = fit_cure(cure, program)
    return [] if fitted is None else [*step.settings for step in fitted.parts]


@EVERY_CLIENT
@pytest.mark.parametrize("in_use", [(), *((each,) for each in Setting), tuple(Setting)])
def test_cure_has_no_setting_that_is_in_use_or_that_the_library_lacks(client, in_use) -> None:
    program = Program(client, frozenset(in_use))
    for cure in CATALOGUE:
        assert not {*settings_of(cure, program)} & {*in_use, *client.lacks}
        assert not write_cure(cure, program).endswith((" ", ",", ":", ";"))


@EVERY_CLIENT
def test_idempotence_always_comes_with_acks_all(client) -> None:
    for cure in CATALOGUE:
        settings = settings_of(cure, Program(client))
        assert Setting.ACKS_ALL in settings or Setting.IDEMPOTENCE not in settings


@EVERY_CLIENT
def test_member_of_the_new_protocol_is_never_told_to_set_its_own_session_timeout(client) -> None:
    for cure in (cures.RAISE_SESSION_TIMEOUT, cures.LOWER_SESSION_TIMEOUT, cures.KEEP_HEARTBEATS):
        text = write_cure(cure, Program(client, has_new_protocol=True))
        assert "group.consumer.session.timeout.ms" in text
        assert " session.timeout.ms" not in text


def test_each_replacement_is_for_a_cure_of_the_catalogue() -> None:
    assert {*client.replacements for client in PROFILES} <= {*CATALOGUE}


def test_only_aiokafka_has_a_rebalance_timeout_apart_from_its_poll_interval() -> None:
    cure = DEPARTURES["late"].cure
    assert write_cure(cure, Program(profiles.AIOKAFKA)).startswith("raise rebalance_timeout_ms,")
    assert write_cure(cure, Program(profiles.KAFKA_PYTHON)).startswith("raise max_poll_interval_ms,")


def test_kafkajs_also_needs_keys_against_duplicates() -> None:
    assert write_cure_sentence(cures.IDEMPOTENT_PRODUCER, Program(profiles.KAFKAJS)) == (
        "Set idempotent: true and acks: -1; give each record a key, so that its retry goes to the same partition"
    )


def test_guessed_library_gets_both_names_only_if_they_differ() -> None:
    program = Program(profiles.SARAMA, is_client_guessed=True)
    assert spell(Setting.ACKS_ALL, program) == "acks=all (in this client, Producer.RequiredAcks = sarama.WaitForAll)"
    assert spell(Setting.TWO_IN_SYNC, program) == "min.insync.replicas=2"


@pytest.mark.parametrize(
    ("names", "profile"),
    [
        (["confluent-kafka-python", "rdkafka"], profiles.CONFLUENT_KAFKA_PYTHON),
        ([None, "rdkafka"], profiles.LIBRDKAFKA),
        (["kafka-python", "kafka-python-producer-1"], profiles.KAFKA_PYTHON),
        ([None, "kafka-python-2.0.2"], profiles.OLD_KAFKA_PYTHON),
        ([None, "worker@host (github.com/segmentio/kafka-go)"], profiles.KAFKA_GO),
        ([None, "backgoods"], UNKNOWN_CLIENT),
    ],
)
def test_library_is_recognized_by_its_software_name_or_its_default_client_id(names, profile) -> None:
    assert recognize_client(*names) is profile


@pytest.mark.parametrize(
    ("group", "arguments"),
    [
        ("billing", ["billing", "--topic", "orders", "--partition", "2", "--to", "4"]),
        ("a {b}; c", ["a {b}; c", "--topic", "orders", "--partition", "2", "--to", "4"]),
        ("-g", ["--topic", "orders", "--partition", "2", "--to", "4", "--", "-g"]),
    ],
)
def test_command_that_skips_a_record_can_be_pasted_into_a_shell(group: str, arguments: list[str]) -> None:
    _, _, command = write_cure(cures.skip_record(group, "orders", 2, 3)).partition("run: ")
    assert shlex.split(command) == ["minikafka", "groups", "reset", *arguments]
