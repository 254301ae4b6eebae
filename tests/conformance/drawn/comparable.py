"""Leaves out of responses what other programs have left behind, and what no two servers share.

Kafka counterpart: none.
"""

import re
from collections.abc import Callable, Mapping
from typing import Any, Final

__all__ = ["make_comparable"]

BATCH: Final = re.compile(r"batch (\d+)\+(\d+) ")
"""How `batches.describe` begins: the base offset, and the number of offsets that follow it."""
GROWING: Final = frozenset({"leader_epoch", "log_end_offset", "high_watermark"})
"""How far the metadata log is."""


def make_comparable(api: str, shown: dict[str, Any]) -> None:
    """Change a normalised response of this API."""
    change = CHANGES.get(api)
    if change is not None:
        change(shown)


def _keep_own(field: str) -> Callable[[dict[str, Any]], None]:
    """Return a change that leaves out what the program has not named."""

    def change(shown: dict[str, Any]) -> None:
        found = shown.get(field)
        if isinstance(found, dict):
            own = {key: each for key, each in found.items() if "~" in key or "<" in key}
            shown[field] = own
            if "(order)" in found:
                own["(order)"] = [key for key in found["(order)"] if key in own]

    return change


def _metadata(shown: dict[str, Any]) -> None:
    shown.pop("controller_id", None)  # any broker


def _transactions(shown: dict[str, Any]) -> None:
    for state in shown["transaction_states"].values():
        for topic in (state["topics"] or {}).values():
            topic["partitions"].sort()  # a set in Kafka


def _producers(shown: dict[str, Any]) -> None:
    for topic in shown["topics"].values():
        for partition in topic["partitions"].values():
            if partition["active_producers"]:  # in the order of a hash table in Kafka
                partition["active_producers"] = sorted(partition["active_producers"].values(), key=str)


def _telemetry(shown: dict[str, Any]) -> None:
    del shown["subscription_id"]
    del shown["push_interval"]  # drawn by lot


def _quorum(shown: dict[str, Any]) -> None:
    for key, each in list(shown.items()):
        if key in GROWING:
            del shown[key]
        elif isinstance(each, dict):
            _quorum(each)


def _directories(shown: dict[str, Any]) -> None:
    for result in shown["results"].values():
        for field in ("log_dir", "total_bytes", "usable_bytes"):
            result.pop(field, None)


def _fetch(shown: dict[str, Any]) -> None:
    """Leave out aborted transactions that begin after the records, see `later-aborted`."""
    for topic in _named(shown["responses"]):
        for partition in _named(topic["partitions"]):
            aborted = partition.get("aborted_transactions")
            batches = [BATCH.match(each) for each in partition.get("records") or ()]
            lasts = [int(each[1]) + int(each[2]) for each in batches if each is not None]
            if aborted and lasts:
                partition["aborted_transactions"] = {
                    key: each
                    for key, each in aborted.items()
                    if not isinstance(each, dict) or each["first_offset"] <= lasts[-1]
                }


def _named(found: object) -> list[dict[str, Any]]:
    """Return the entries of a response without their order."""
    values = found.values() if isinstance(found, dict) else ()
    return [each for each in values if isinstance(each, dict)]


CHANGES: Final[Mapping[str, Callable[[dict[str, Any]], None]]] = {
    "list_groups": _keep_own("groups"),
    "list_transactions": _keep_own("transaction_states"),
    "list_config_resources": _keep_own("config_resources"),
    "fetch": _fetch,
    "metadata": _metadata,
    "describe_producers": _producers,
    "describe_transactions": _transactions,
    "get_telemetry_subscriptions": _telemetry,
    "describe_quorum": _quorum,
    "describe_log_dirs": _directories,
}
