"""The request journal and the fault rules, which all brokers of a cluster share."""

from __future__ import annotations

from typing import TYPE_CHECKING

from minikafka.broker.requests.request_journal import RequestJournal

if TYPE_CHECKING:
    from minikafka.broker.requests.fault_rules import FaultRules

__all__ = ["ClientTraffic"]


class ClientTraffic:
    """The journal of requests, and the fault rules.

    Attributes:
        rules: None until the first rule is added, so that most clusters never import them.
    """

    __slots__ = ("journal", "rules")

    def __init__(self) -> None:
        self.journal = RequestJournal()
        self.rules: FaultRules | None = None
