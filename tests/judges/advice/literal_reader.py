"""Changes a service as a cure says, and in no other way."""

import re
from collections.abc import Mapping
from typing import Any

from tests.judges.advice.broken_services import Service

_INSTRUCTIONS: Mapping[str, Mapping[str, Any]] = {
    r"commit (only )?after|(CommitMessages|commitOffsets)[^,;]* after": {"commit": "after"},
    r"wait for (its acknowledgement|the outcome of each write)|await (every promise|each write)": {"waits": True},
    r"check the outcome of each write": {"waits": True, "checks": True},
    r"exit if it (has )?failed|let its errors propagate": {"checks": True},
    r"FetchMessage": {"auto_commit": False},
    r"(use FetchMessage and|then call) CommitMessages": {"commit": "after"},
    r"let on_partitions_revoked wait": {"delays_rebalance": True},
    r"read as a group": {"has_group": True},
    r"last processed record plus 1": {"offset_step": 1},
}
"""The words of each instruction, and its effect."""
_SETTING = re.compile(r'\b[a-z]+[._][a-z._]+=[\w"]+|\backs=[\w"]+|\b\w+: (?:true|false|-1|kafka\.\w+)')
_KEYWORD_SETTINGS: Mapping[str, Mapping[str, Any]] = {
    "enable_auto_commit=False": {"auto_commit": False},
    'auto_offset_reset="earliest"': {"start": "earliest"},
    'acks="all"': {"acks": "all"},
}
_SETTINGS: Mapping[str, Mapping[str, Mapping[str, Any]]] = {
    "confluent-kafka": {
        "enable.auto.commit=false": {"auto_commit": False},
        "auto.offset.reset=earliest": {"start": "earliest"},
        "acks=all": {"acks": "all"},
    },
    "kafka-python": _KEYWORD_SETTINGS,
    "aiokafka": _KEYWORD_SETTINGS,
    "kafkajs": {"autoCommit: false": {"auto_commit": False}, "fromBeginning: true": {"start": "earliest"}},
    "kafka-go": {"RequiredAcks: kafka.RequireAll": {"acks": "all"}},
}
"""The settings that the services can pass to each client, as its documentation spells them."""


class CannotFollow(Exception):
    """A cure names a setting that the service cannot pass to its client, or changes nothing."""


def follow(cure: str, service: Service) -> Service:
    """Return the service after each instruction and each setting of a cure has been applied.

    Raises:
        CannotFollow: the message says why.
    """
    changes: dict[str, Any] = {}
    for setting in _SETTING.findall(cure):
        if setting not in _SETTINGS[service.client]:
            raise CannotFollow(f"the service cannot pass {setting} to {service.client}")
        changes |= _SETTINGS[service.client][setting]
    for words, effect in _INSTRUCTIONS.items():
        if re.search(words, cure):
            changes |= effect
    cured = service._replace(**changes)
    if cured == service:
        raise CannotFollow("the cure changes nothing in the service")
    return cured
