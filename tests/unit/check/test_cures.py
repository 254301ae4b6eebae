"""The cures of each cause, as they are printed for a client library and its settings."""

import ast
import re
from itertools import combinations
from typing import Any

import pytest

from minikafka.advice.cure import Setting
from minikafka.advice.profiles import recognize_client
from minikafka.advice.wording import Program
from minikafka.check.anomaly_cause import AnomalyCause
from minikafka.check.cures import choose_cures, write_fixes

KNOWN = [cause for cause in AnomalyCause if cause is not AnomalyCause.UNKNOWN]


def fixes(cause: AnomalyCause, client: str, *, has_topics: bool = True, in_use: Any = (), **options: Any) -> list[str]:
    program = Program(recognize_client(client), frozenset(in_use), has_topics=has_topics)
    return [fix.text for fix in write_fixes(choose_cures(cause.cures, program, **options), program)]


def test_transactions_are_suggested_only_if_results_go_to_topics() -> None:
    """Kafka's transactions do not cover other effects."""
    assert len(fixes(AnomalyCause.COMMIT_LATE, "", has_topics=True)) == 2
    assert fixes(AnomalyCause.COMMIT_LATE, "", has_topics=False) == ["let readers of the result ignore repeated keys"]


KAFKA_GO = "worker@host (github.com/segmentio/kafka-go)"
WITHOUT_UPGRADE = r"^(?!.*upgrade).*(enable_idempotence|isolation_level)"


@pytest.mark.parametrize(
    ("client", "words"),
    [
        ("kafka-python-2.2.0", "set enable_auto_commit=False,"),
        ("aiokafka-0.12", "set enable_auto_commit=False,"),
        ("confluent-kafka-python", "set enable.auto.commit=false,"),
        ("confluent-kafka-python", "commit(message): a bare commit()"),
        ("apache-kafka-java", "new DefaultErrorHandler("),
        ("apache-kafka-java", "without Spring, commit only after"),
        ("apache-kafka-java spring-cloud-stream", "producer.sync=true"),
        ("kafka-python-2.0.1", "upgrade to the latest kafka-python"),
        ("kgo", "CommitRecords"),
        ("confluent-kafka-go", "set enable.auto.commit=false,"),
        ("kafkajs", "await each write"),
        (KAFKA_GO, "use FetchMessage"),
        ("sarama", "MarkMessage"),
        ("kgo", "kgo.DisableAutoCommit()"),
    ],
)
@pytest.mark.parametrize("name", ["COMMITTED_EARLY", "COMMITTED_ON_CLOSE", "UNDETERMINED"])
def test_first_cure_of_an_early_commit_is_that_of_the_client_library(name: str, client: str, words: str) -> None:
    """The names of confluent-kafka contain those of kafka-python and kafka-go."""
    assert words in fixes(AnomalyCause[name], client, has_topics=True)[0]


@pytest.mark.parametrize(
    ("client", "lacks"),
    [
        (KAFKA_GO, r"[a-z]=|group\.id|idempot.*true|transaction, and read|kafka\.ReadCommitted"),
        ("apache-kafka-java consumer-anonymous.5f1c-2", r"group\.id|DefaultErrorHandler"),
        ("confluent-kafka-go", r"commit\(message"),
        ("kafkajs", r"[a-z]=|group\.id"),
        ("sarama", r"[a-z]=|group\.id"),
        ("kgo", r"[a-z]=|group\.id"),
        ("aiokafka-0.12", r"(enable|auto|isolation|group)\."),
        ("sarama", r"^(?!.*WaitForAll).*Idempotent"),
        ("kgo", r"^(?!.*ConsumeStartOffset).*ConsumeResetOffset|^(?!.*AllISRAcks).*Idempotent"),
        ("kafka-python-2.0.2", WITHOUT_UPGRADE),
        ("kafka-python-2.2.3", WITHOUT_UPGRADE),  # also the fork kafka-python-ng
        ("kafka-python-producer-1", WITHOUT_UPGRADE),
        ("kafka-python kafka-python-producer-1", "upgrade"),
        ("kafka-python kafka-python-2.2.15", "upgrade"),
    ],
)
@pytest.mark.parametrize("has_topics", [False, True])
def test_each_cause_has_a_cure_and_none_names_a_setting_that_the_client_lacks(client, lacks, has_topics) -> None:
    for each in KNOWN:
        cures = fixes(each, client, has_topics=has_topics)
        assert cures or (client, each) == (KAFKA_GO, AnomalyCause.OFFSETS_OUTSIDE)  # it has no transactions
        assert not [cure for cure in cures if re.search(lacks, re.sub(r"(min|unclean)\.\S+", "", cure))]


@pytest.mark.parametrize("client", ["aiokafka-0.12", "kafka-python"])
def test_keyword_arguments_in_cures_are_python_literals(client: str) -> None:
    cures = " ".join(cure for each in AnomalyCause for cure in fixes(each, client, has_topics=True))
    settings = re.findall(r"(?<![\w.])(\w+)=([\w\"]+)", cures)
    assert {name: ast.literal_eval(value) for name, value in settings} == {
        "acks": "all",
        "auto_offset_reset": "earliest",
        "enable_auto_commit": False,
        "enable_idempotence": True,
        "isolation_level": "read_committed",
    }


def test_delivery_reports_are_named_only_if_results_go_to_topics() -> None:
    for has_topics in (False, True):
        cure, _ = fixes(AnomalyCause.ERROR_SWALLOWED, "confluent-kafka-python", has_topics=has_topics)
        assert ("delivery report" in cure) == has_topics


def test_consumer_that_skips_records_is_never_told_to_start_at_the_beginning_without_a_group() -> None:
    """It would then repeat the whole topic at each restart."""
    assert all("as a group" in cure for cure in fixes(AnomalyCause.SKIPPED, "", has_topics=True))


SPELLINGS = {
    Setting.ACKS_ALL: r"acks=.?all|acks: -1|RequiredAcks",
    Setting.IDEMPOTENCE: r"(?i)enable.idempotence|idempotent(:| =) true|DisableIdempotent",
    Setting.READ_COMMITTED: r"isolation.level=|readUncommitted|sarama.ReadCommitted|^set kgo.FetchIsolation",
    Setting.MANUAL_COMMITS: r"enable.auto.commit=|autoCommit:|AutoCommit.Enable|DisableAutoCommit",
    Setting.EARLIEST: r"earliest|fromBeginning|OffsetOldest|FirstOffset|AtStart",
    Setting.FIXED_GROUP: "as a group",
    Setting.OFFSETS_IN_TRANSACTION: "offset in one transaction|offsets in the transaction",
    Setting.TWO_IN_SYNC: r"min\.insync",
    Setting.CLEAN_ELECTIONS: r"unclean\.leader",
}


@pytest.mark.parametrize(
    "client", ["", "confluent-kafka-python", "aiokafka", "kafka-python-2.0.2", "kafkajs", "sarama", "kgo", KAFKA_GO]
)
def test_no_cure_advises_a_value_that_the_program_has(client: str) -> None:
    assert SPELLINGS.keys() == set(Setting)
    for in_use in [*combinations(Setting, 1), tuple(Setting)]:
        for cure in (cure for each in KNOWN for cure in fixes(each, client, in_use=in_use)):
            assert not [setting for setting in in_use if re.search(SPELLINGS[setting], cure)], cure


@pytest.mark.parametrize(
    ("cause", "in_use", "cure"),
    [
        ("RETRY", [Setting.ACKS_ALL], "set enable.idempotence=true"),
        ("RESULT_VANISHED", [Setting.ACKS_ALL], "set min.insync.replicas=2 for the topic"),
        ("SENT_AGAIN", [Setting.IDEMPOTENCE, Setting.ACKS_ALL], "leave retries to the producer: wait for the outcome"),
        ("OVERTAKEN", [Setting.IDEMPOTENCE, Setting.ACKS_ALL], "wait for the acknowledgement of each result"),
        ("SKIPPED", [Setting.FIXED_GROUP], "set auto.offset.reset=earliest"),
        ("FROM_BEGINNING", [Setting.FIXED_GROUP, Setting.EARLIEST], "commit only after"),
    ],
)
def test_cure_keeps_the_part_that_is_new_to_the_program(cause: str, in_use: list[Setting], cure: str) -> None:
    assert fixes(AnomalyCause[cause], "", in_use=in_use)[0].startswith(cure)


def test_kafkajs_is_told_to_await_each_send_against_reordering() -> None:
    assert fixes(AnomalyCause.OVERTAKEN, "kafkajs") == ["await each send before you start the next one"]


def test_program_whose_session_has_expired_is_not_told_to_commit_before_the_rebalance() -> None:
    assert "before a rebalance" in fixes(AnomalyCause.READ_AGAIN, "")[0]
    assert "one transaction" in fixes(AnomalyCause.READ_AGAIN, "", is_avoidable=False)[0]


@pytest.mark.parametrize("by_timer", [False, True])
def test_only_a_program_that_commits_by_a_timer_is_told_how_to_keep_auto_commit(by_timer: bool) -> None:
    cures = fixes(AnomalyCause.COMMITTED_EARLY, "confluent-kafka-python", commits_by_timer=by_timer)
    assert ("to keep auto-commit" in cures[-1]) == by_timer
