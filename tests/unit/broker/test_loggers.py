"""Levels of loggers as configs of a broker."""

import logging
from collections.abc import Iterator

import pytest

from minikafka.broker.loggers import change_levels, levels_by_logger
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.metadata.controller_commands import ConfigOp, OpType

NAME = "minikafka.broker.apis.dispatch"


@pytest.fixture(autouse=True)
def _former_levels() -> Iterator[None]:
    loggers = [logging.getLogger("minikafka"), logging.getLogger(NAME)]
    before = [logger.level for logger in loggers]
    yield
    for logger, level in zip(loggers, before, strict=True):
        logger.setLevel(level)


def _change(op: ConfigOp, name: str = "1", *, validate_only: bool = False) -> None:
    change_levels(1, name, [op], validate_only=validate_only)


def test_logger_levels_are_set_and_inherited_from_root() -> None:
    _change(ConfigOp("root", OpType.SET, "ERROR"))
    _change(ConfigOp(NAME, OpType.SET, "DEBUG"))
    assert (levels_by_logger()["root"], levels_by_logger()[NAME]) == ("ERROR", "DEBUG")
    assert logging.getLogger(NAME).isEnabledFor(logging.DEBUG)
    _change(ConfigOp(NAME, OpType.SET, "TRACE"), validate_only=True)
    assert levels_by_logger()[NAME] == "DEBUG"
    _change(ConfigOp(NAME, OpType.DELETE, None))
    assert levels_by_logger()[NAME] == "ERROR"


@pytest.mark.parametrize(
    ("op", "name", "error"),
    [
        (ConfigOp("root", OpType.SET, "info"), "1", ErrorCode.INVALID_CONFIG),
        (ConfigOp("nope", OpType.SET, "INFO"), "1", ErrorCode.INVALID_CONFIG),
        (ConfigOp("root", OpType.DELETE, None), "1", ErrorCode.INVALID_REQUEST),
        (ConfigOp("root", OpType.APPEND, "INFO"), "1", ErrorCode.INVALID_REQUEST),
        (ConfigOp("root", 7, "INFO"), "1", ErrorCode.INVALID_REQUEST),
        (ConfigOp("root", OpType.SET, "INFO"), "2", ErrorCode.INVALID_REQUEST),
        (ConfigOp("root", OpType.SET, "INFO"), "x", ErrorCode.INVALID_REQUEST),
    ],
)
def test_invalid_logger_change_is_rejected(op: ConfigOp, name: str, error: ErrorCode) -> None:
    """Kafka has the same codes."""
    with pytest.raises(KafkaError) as raised:
        _change(op, name)
    assert raised.value.code is error
