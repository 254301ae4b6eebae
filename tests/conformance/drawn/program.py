"""A program: requests in an order, with references to what earlier responses contained.

Both servers run the same program. Their ids differ, so a request contains `"$x.id"` where it
needs what `keep` stored under that name. In texts "~" is the prefix of the program's own names.

Kafka counterpart: none.
"""

import json
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, TypeAlias

from tests.conformance.case import API_NAMES

__all__ = ["API_KEYS", "Program", "Step", "dump", "load"]

API_KEYS = {name: key for key, name in API_NAMES.items()}


@dataclass(frozen=True)
class Step:
    """One request.

    Attributes:
        api: name of the API, such as `list_offsets`.
        version: in which it is sent.
        fields: of the request; what the version lacks is left out.
        at: broker id, or the group or transactional id whose coordinator gets the request.
        line: number of the connection.
        keep: what to store from a response without an error, by name: a path in the response,
            `=5` for a value, `+1` to add to the stored number.
        waits: whether the next request is sent only after the response. At most one request in
            a row does not wait.
        until: a path in the response; the request is sent again until something is there.
    """

    api: str
    version: int
    fields: Mapping[str, Any] = field(default_factory=dict)
    at: int | str = 1
    line: int = 0
    keep: Mapping[str, str] = field(default_factory=dict)
    waits: bool = True
    until: str = ""

    @property
    def api_key(self) -> int:
        """Number of the API."""
        return API_KEYS[self.api]


Program: TypeAlias = Sequence[Step]


def dump(program: Program) -> str:
    """Return a program as JSON with one request in each line."""
    usual = vars(Step("", -1))
    lines = [json.dumps({key: value for key, value in vars(step).items() if value != usual[key]}) for step in program]
    return "[\n " + ",\n ".join(lines) + "\n]\n"


def load(text: str) -> Program:
    """Return the program in a text that `dump` wrote."""
    return [Step(**each) for each in json.loads(text)]
