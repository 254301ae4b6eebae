"""Delegation tokens: requests get the answers of Apache Kafka."""

import pytest

from tests.conformance.kafka import missing_tools
from tests.conformance.secure_kafka import SecureKafka, security_configs
from tests.support.tls_files import TlsFiles
from tests.support.token_conversation import (
    ANSWERS,
    CONFIG,
    LONGEST_ANSWERS,
    LONGEST_CONFIG,
    USERS,
    conversation,
    longest_periods,
)

pytestmark = [
    pytest.mark.conformance,
    pytest.mark.skipif(missing_tools() is not None, reason=f"{missing_tools()} is missing"),
]


def test_apache_kafka_gives_the_expected_delegation_token_responses(tmp_path_factory: pytest.TempPathFactory) -> None:
    """The tests of minikafka compare with the same values."""
    files = TlsFiles(tmp_path_factory.mktemp("certificates"))
    keystore = files.issue("broker", "localhost", "127.0.0.1")
    config = security_configs(keystore, str(files.ca_file), USERS)
    with SecureKafka(config | CONFIG) as kafka:
        assert conversation(kafka.address("SASL_PLAINTEXT")) == ANSWERS


def test_apache_kafka_takes_the_longest_periods(tmp_path_factory: pytest.TempPathFactory) -> None:
    files = TlsFiles(tmp_path_factory.mktemp("certificates"))
    keystore = files.issue("broker", "localhost", "127.0.0.1")
    config = security_configs(keystore, str(files.ca_file), USERS)
    with SecureKafka(config | CONFIG | LONGEST_CONFIG) as kafka:
        *answers, (code, renewed_until_ms) = longest_periods(kafka.address("SASL_PLAINTEXT"))
    assert answers == LONGEST_ANSWERS[:-1]
    assert code == 0
    assert renewed_until_ms < 0  # see `token-renewal-overflow` in docs/divergence.md
