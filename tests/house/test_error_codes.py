"""Our own error codes are Kafka's, number for number."""

from collections.abc import Mapping

import pytest
from kio.schema.errors import ErrorCode as KioErrorCode

from minikafka.core.base.errors import RETRIABLE, ErrorCode

# Codes of Kafka 4.4, which kio does not have yet.
LATER = {
    "GROUP_DELETION_FAILED": 134,
    "STREAMS_TOPOLOGY_DESCRIPTION_UPDATE_FAILED": 135,
    "CONTROLLER_ID_NOT_REGISTERED": 136,
}
OURS = {code.name: int(code) for code in ErrorCode}
THEIRS = {code.name.upper(): int(code) for code in KioErrorCode} | LATER


def differences(ours: Mapping[str, int], theirs: Mapping[str, int]) -> list[str]:
    """Return the codes that are missing on one side or have different numbers."""
    return [
        f"{name}: ours {ours.get(name)}, Kafka's {theirs.get(name)}"
        for name in sorted({*ours, *theirs})
        if ours.get(name) != theirs.get(name)
    ]


def test_error_codes_are_those_of_the_protocol() -> None:
    assert differences(OURS, THEIRS) == []


def test_retriable_codes_are_those_of_the_protocol() -> None:
    """A client retries the codes that Kafka calls retriable, and only those."""
    retriable = {code.name: int(code) for code in RETRIABLE}
    theirs = {code.name.upper(): int(code) for code in KioErrorCode if code.retriable}
    assert differences(retriable, theirs) == []


@pytest.mark.parametrize(
    "ours",
    [{name: number for name, number in OURS.items() if name != "NONE"}, {**OURS, "NONE": 1}, {**OURS, "MADE_UP": 999}],
)
def test_missing_wrong_or_extra_error_code_is_reported(ours: dict[str, int]) -> None:
    assert len(differences(ours, THEIRS)) == 1
