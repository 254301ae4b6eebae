"""The loggers of minikafka, whose levels clients read and change as configs of a broker.

`root` means the logger `minikafka`, above all others. They are loggers of Python's `logging`,
so the brokers of one process share them: DIVERGENCE(broker-loggers). Counterparts:
org.apache.kafka.server.logger.LoggingController, RuntimeLoggerManager; KIP-412.
"""

import logging
from collections.abc import Iterable, Mapping
from functools import partial

from minikafka.core.base.errors import invalid_config_error, invalid_request_error
from minikafka.core.base.ids import BrokerId
from minikafka.core.base.logs import call_logging, existing_logger
from minikafka.core.metadata.controller_commands import ConfigOp, OpType

_ROOT = "root"
_PACKAGE = "minikafka"
_TRACE = 5
_LEVELS: Mapping[str, int] = frozendict(
    {
        "DEBUG": logging.DEBUG,
        "ERROR": logging.ERROR,
        "FATAL": logging.CRITICAL,
        "INFO": logging.INFO,
        "TRACE": _TRACE,
        "WARN": logging.WARNING,
    }
)
_KIND = "the BROKER_LOGGER resource"


def levels_by_logger() -> dict[str, str]:
    """Return the effective level of each logger, by its name."""
    known = logging.root.manager.loggerDict.copy().items()
    names = [name for name, logger in known if isinstance(logger, logging.Logger) and name.startswith(f"{_PACKAGE}.")]
    return {name: _effective_level(name) for name in (_ROOT, *sorted(names))}


def change_levels(node_id: BrokerId, name: str, ops: Iterable[ConfigOp], *, validate_only: bool) -> None:
    """Set or remove levels; a logger without a level inherits the level of its parent.

    Args:
        node_id: the broker that received the request.
        name: the name of the resource; it must be the broker's id.
        ops: `name` is a logger, `value` one of Kafka's levels.
        validate_only: change nothing.

    Raises:
        KafkaError: INVALID_REQUEST or INVALID_CONFIG; nothing changes.
    """
    _check_resource_names_this_node(node_id, name)
    ops = tuple(ops)
    for op in ops:
        _validate_level_change(op)
    for op in () if validate_only else ops:
        logger = _get_logger(op.name)
        logger.level = _LEVELS.get(op.value or "", logging.NOTSET)
        call_logging(partial(_clear_cached_levels, logger))


def _clear_cached_levels(logger: logging.Logger) -> None:
    logger.setLevel(logger.level)


def _get_logger(name: str) -> logging.Logger:
    return existing_logger(_PACKAGE if name == _ROOT else name)


def _effective_level(name: str) -> str:
    """Return Kafka's name of the level of a logger, or of the nearest level above it."""
    number = _get_logger(name).getEffectiveLevel()
    above = [level for level in _LEVELS if _LEVELS[level] >= number]
    return min(above, key=_LEVELS.__getitem__, default="FATAL")


def _check_resource_names_this_node(node_id: BrokerId, name: str) -> None:
    try:
        requested_id = int(name)
    except ValueError:
        raise invalid_request_error(f"Node id must be an integer, but it is: {name}") from None
    if requested_id != node_id:
        raise invalid_request_error(f"Unexpected node id. Expected {node_id}, but received {requested_id}")


def _validate_level_change(op: ConfigOp) -> None:
    if op.op in (OpType.APPEND, OpType.SUBTRACT):
        raise invalid_request_error(f"{OpType(op.op).name} operation is not allowed for {_KIND}")
    if op.op not in (OpType.SET, OpType.DELETE):
        raise invalid_request_error(f"Unknown operation type {op.op} is not allowed for {_KIND}")
    if op.name not in levels_by_logger():
        raise invalid_config_error(f"Logger {op.name} does not exist!")
    if op.op == OpType.SET and op.value not in _LEVELS:
        raise invalid_config_error(
            f"Cannot set the log level of {op.name} to {op.value} as it is not a supported log "
            f"level. Valid log levels are {', '.join(_LEVELS)}"
        )
    if op.op == OpType.DELETE and op.name == _ROOT:
        raise invalid_request_error("Removing the log level of the root logger is not allowed")
