"""An episode and its parts, and the episodes that the seeds select."""

from collections.abc import Mapping
from typing import Literal, NamedTuple

from minikafka.check.check_options import FAULTS
from minikafka.check.observation.application_run import RecordStatement

ALL_SINKS = ("topic", "receiver", "relay", "sqlite")
POSITIONS = ("middle", "first", "last", "start", "backlog")
"""The write that a fault meets. `start` is in the middle of the batch before the first commit, and
`backlog` is early in a backlog that takes all input of the run.
"""
LARGE_BACKLOG = "a large backlog"

FATES: Mapping[str, Mapping[str, str]] = {
    "error": {"topic": "refuse", "receiver": "http-503", "relay": "store-error"},
    "hold": dict.fromkeys(ALL_SINKS, "slow-result"),
    "lose-response": {"topic": "lose-response", "receiver": "store-cut", "relay": "store-cut"},
    "cut": {"receiver": "store-down", "relay": "store-down"},
    "slow": dict.fromkeys(ALL_SINKS, "slow-result"),
    "hold-response": dict.fromkeys(("topic", "receiver", "relay"), "slow-result"),
    "outage": dict.fromkeys(ALL_SINKS, "store-down") | {"topic": "refuse"},
    "errors": {"relay": "store-error"},
}
"""What can happen to a write, and for each kind of sink the `--fault` that this belongs to.

`hold`, `hold-response` and `outage` also apply to all later writes, and `errors` to the next ones. A connection
pool waits out the outage of a server, so only `errors` uses up the retries of a program that has one.
"""
SECOND_EVENTS: Mapping[str, tuple[str, str]] = {
    "refuse-commit": ("refuse-commit", FAULTS["refuse-commit"]),
    "rebalance": ("second-instance", "a rebalance"),
    "stop": ("stop", FAULTS["stop"]),
    "error": ("", "another failed write"),
    "leader-change": ("rolling-restart", "new leaders of the input"),
    "kill": ("kill", "a kill before a result"),
    "fallback-error": ("refuse", "a failed write of a dead letter or retry"),
}
"""The events that can follow a fate, each with its `--fault` and its words in a verdict."""

KILL_MOMENTS = frozendict(
    {
        f"{FAULTS['kill']} {when} a {step}": f"{when} a {step}"
        for when in ("before", "after")
        for step in ("fetch", "result", "commit")
    }
)
"""The moment of each aimed kill, by the words of that fault in a verdict."""

_EVENT_WORDS = {
    "steady-input": "input that arrives during commits",
    "slow-coordinator": "a restart with a slow coordinator",
    "rebalance-after-fetch": "a rebalance after a fetch",
}
_FATE_WORDS = {
    "hold": "held writes",
    "hold-response": "held responses",
    "cut": "a cut connection",
    "errors": "a series of errors",
}


class SinkName(NamedTuple):
    """A sink that the program used without faults."""

    kind: Literal["topic", "receiver", "relay", "sqlite"]
    name: str


class Episode(NamedTuple):
    """A backlog of records, and the faults that the program meets while it works on them.

    Args:
        name: the value of `--episode` that selects it.
        fate: the fault that hits a write (one of `FATES`), or "" if the writes are left alone.
        event: the event that follows the write fault, or the only fault if `fate` is empty.
        position: one of `POSITIONS`.
        sink: the sink whose write is disturbed.
        turn: the number of earlier seeds with the same fault at the same sink.
        seed: selects this episode. A generated episode has the first seed with a related fault.
        is_generated: True if no seed selects it.
        statement: the statement that fails, if the episode aims at a particular one.
        allows_confirming_kill: False to let the program run on after it has committed a record without a result.
            This also leaves out the kill that follows a held write.
    """

    name: str
    fate: str = ""
    event: str = ""
    position: str = "first"
    sink: SinkName | None = None
    turn: int = 0
    seed: int = 0
    is_generated: bool = False
    statement: RecordStatement | None = None
    allows_confirming_kill: bool = True

    @property
    def first_fault_name(self) -> str:
        """The `--fault` name of the episode's first fault."""
        if self.event == "rebalance-after-fetch":
            return "second-instance"
        if self.is_generated:
            return FATES[self.fate][self.sink.kind] if self.sink else "kill"
        return "kill" if self.name.startswith("kill-") else self.name.partition(".")[0]

    @property
    def is_irreplaceable(self) -> bool:
        """True if it reaches a path of the program that no named episode does."""
        own_events = ("fallback-error", "slow-coordinator", "rebalance-after-fetch")
        has_own_fault = self.fate == "errors" or self.event in own_events
        return has_own_fault or self.position == "backlog" or self.statement is not None

    @property
    def breaks_a_write(self) -> bool:
        """True if a write gets an error or loses its connection."""
        return self.fate in ("error", "errors", "cut", "outage", "lose-response")

    @property
    def disturbs_a_write(self) -> bool:
        """True if a write fails or has to wait, for example for the lock of a paused instance."""
        return bool(self.fate) or self.event in ("pause", "second-instance", "power", "rolling-restart")

    @property
    def step_targeted_by_kill(self) -> str:
        """`fetch`, `result` or `commit` for a kill that is aimed at such a step, and otherwise ""."""
        return self.name.partition(".")[0].split("-")[2] if self.name.startswith("kill-") else ""

    @property
    def fault_descriptions(self) -> list[str]:
        """Its faults in the words of a verdict, such as `a kill after a commit`."""
        if self.event == "kill" and not self.allows_confirming_kill:
            return [_FATE_WORDS.get(self.fate, FAULTS["slow-result"])]
        if self.step_targeted_by_kill:
            return [f"{FAULTS['kill']} {self.name.split('-')[1]} a {self.step_targeted_by_kill}"]
        if not self.is_generated:
            return [FAULTS[self.first_fault_name]]
        if not self.fate:
            return [_EVENT_WORDS[self.event]]
        if self.statement is not None and not self.statement.is_write:
            return ["a read that is answered with an error"]
        first = _FATE_WORDS.get(self.fate, FAULTS[self.first_fault_name])
        return [first, SECOND_EVENTS[self.event][1]] if self.event else [first]

    @property
    def description(self) -> str:
        """The episode's faults as a phrase, for example `a refused result and a rebalance`."""
        return " and ".join(self.fault_descriptions)


def _episode_without_write_fault(name: str) -> Episode:
    return Episode(name, event=name)


NAMED: Mapping[Episode, tuple[str, ...]] = {
    _episode_without_write_fault("kill-after-commit"): (),
    Episode("stop", "hold", "stop"): ALL_SINKS,
    Episode("lose-response", "lose-response"): ("topic",),
    _episode_without_write_fault("kill-after-result"): ("topic", "receiver"),
    Episode("refuse", "error"): ("topic",),
    Episode("store-down", "outage"): ("receiver", "relay", "sqlite"),
    _episode_without_write_fault("kill-after-fetch"): (),
    _episode_without_write_fault("abort-input"): (),
    Episode("kill-before-result", "hold", "kill"): ALL_SINKS,
    Episode("slow-result", "slow", "kill"): ALL_SINKS,
    _episode_without_write_fault("kill-before-commit"): (),
    Episode("http-503", "error"): ("receiver",),
    Episode("store-cut", "lose-response"): ("receiver", "relay"),
    _episode_without_write_fault("lost-disk"): (),
    _episode_without_write_fault("power"): ("topic",),
    _episode_without_write_fault("second-instance"): (),
    _episode_without_write_fault("pause"): (),
    _episode_without_write_fault("refuse-commit"): (),
    _episode_without_write_fault("bad-record"): (),
    _episode_without_write_fault("rolling-restart"): (),
    Episode("kill-before-fetch", event="kill-before-fetch", position="start"): (),
}
"""The episodes that consecutive seeds select, with the kinds of sink that each one needs.

The order is fixed, because users keep seeds in their scripts.
"""
STEADY_INPUT = Episode("steady-input", event="steady-input", is_generated=True)
SLOW_COORDINATOR = Episode("slow-coordinator", event="slow-coordinator", is_generated=True)
REBALANCE_AFTER_FETCH = Episode("rebalance-after-fetch", event="rebalance-after-fetch", is_generated=True)


def build_write_fault_episode(write_fault: str, position: str, overlapping_fault: str) -> Episode:
    """Return the episode that combines a write fault, its position and a second event.

    >>> build_write_fault_episode("error", "middle", "rebalance").name
    'error-middle+rebalance'
    """
    name = f"{write_fault}-{position}+{overlapping_fault}".removesuffix("+")
    return Episode(name, write_fault, overlapping_fault, position, is_generated=True)
