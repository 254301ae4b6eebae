"""Draws the history of a seed: two to five steps, and then the repairs that are still due."""

from __future__ import annotations

import random

from tests.histories.history import BROKERS, History, Step

_CLIENTS = ("aiokafka", "confluent-kafka", "java")
_ROLES = ("leader", "leader", "follower", "follower", "coordinator")

# An action has settled after the timeouts of `BROKER_CONFIG` that it can start.
_SECONDS = {
    "kill": 6,
    "stop": 5,
    "pause": 7,
    "isolate": 8,
    "cut": 8,
    "slow": 6,
    "bounce": 10,
    "restart": 9,
    "wipe": 10,
    "resume": 6,
    "heal": 6,
    "reassign": 4,
    "config": 2,
    "write": 4,
}
_ELECTION_S = 4
"""Added to a step in which the quorum may need a new leader."""
_REPAIRS = {
    "kill": "restart",
    "stop": "restart",
    "pause": "resume",
    "isolate": "heal",
    "cut": "heal",
    "slow": "heal",
}


def generate(seed: int) -> History:
    """Return the history of a seed, without any run."""
    draws = random.Random(f"history {seed}")
    history = History(
        seed=seed,
        cluster=draws.choice(("combined", "separate")),
        client=_CLIENTS[seed % len(_CLIENTS)],
        transactions=draws.random() < 0.3,
        replicas="".join(draws.sample(BROKERS, draws.choice((2, 3)))),
        coordinators="".join(draws.sample(BROKERS, 3)),
        topic_config={
            "min.insync.replicas": draws.choice("122"),
            "unclean.leader.election.enable": "true" if draws.random() < 0.25 else "false",
        },
        steps=[Step("start", 2)],
    )
    planner = _Planner(history, draws)
    for _ in range(draws.randint(2, 5)):
        planner.draw_step()
    while planner.faults:
        planner.repair(draws.choice(planner.faults))
    return history


class _Planner:
    """Adds steps that are possible whichever brokers have the roles at that time."""

    def __init__(self, history: History, draws: random.Random) -> None:
        self.faults: list[str] = []  # the actions that are not repaired yet
        self._history = history
        self._draws = draws
        self._is_combined = history.cluster == "combined"
        self._config = dict(history.topic_config)
        self._has_first_controller = True
        self._has_lost_a_voter = False

    @property
    def _has_quorum(self) -> bool:
        absent = sum(fault != "slow" for fault in self.faults) + self._has_lost_a_voter
        return not self._is_combined or absent < 2

    def draw_step(self) -> None:
        weights = self._weights()
        (action,) = self._draws.choices(list(weights), list(weights.values()))
        if action == "repair":
            self.repair(self._draws.choice(self.faults))
            return
        if action in _REPAIRS:
            self.faults.append(action)
        argument = self._draw_argument(action)
        may_elect = action in ("kill", "pause", "isolate", "bounce")
        self._add(action, argument, may_elect=may_elect and self._is_combined)
        if self._is_combined and (may_elect or action == "stop"):
            self._has_first_controller = False

    def _weights(self) -> dict[str, float]:
        weights: dict[str, float] = {}
        if self.faults:
            weights["repair"] = 3
            weights["write"] = 8 if self._history.steps[-1].do.startswith("cut") else 0.7
        if self._has_quorum:
            weights |= {"reassign": 2.5 if self.faults else 0.7, "config": 1}
        if len(self.faults) == 2 or self._has_lost_a_voter:
            return weights
        if self._is_combined and set(self.faults) - {"slow"}:
            # The quorum loses its majority, so a controlled shutdown would wait for minutes.
            return weights | {"kill": 0.7, "pause": 0.4}
        weights |= {"kill": 3, "stop": 1.5, "pause": 1.5, "bounce": 4 if self.faults else 1.2}
        if "heal" not in map(_REPAIRS.get, self.faults):
            weights |= {"isolate": 1.2, "slow": 1.2}
            # The effect of one cut depends on the controller, and chance picks the second one.
            if self._has_first_controller:
                weights["cut"] = 2
        return weights

    def _draw_argument(self, action: str) -> str:
        choose = self._draws.choice
        match action:
            case "write":
                return "quiet"
            case "reassign":
                return choose(("without-leader", "without-follower", "to-all"))
            case "config":
                name = choose(("min.insync.replicas", *self._config))
                opposite = {"1": "2", "2": "1", "true": "false", "false": "true"}
                self._config[name] = opposite[self._config[name]]
                return f"{name}={self._config[name]}"
            case "cut" if not self._is_combined:
                return choose(("leader follower", "leader follower", "leader controller"))
            case "cut" | "slow":
                return "leader follower"
        # minikafka's separate controller is a broker too, so clients would notice a long fault.
        if self._has_first_controller and (self._is_combined or action == "bounce"):
            return choose((*_ROLES, "controller"))
        return choose(_ROLES)

    def repair(self, fault: str) -> None:
        had_quorum = self._has_quorum
        self.faults.remove(fault)
        action = _REPAIRS[fault]
        if action == "restart" and had_quorum and self._draws.random() < 0.3:
            action = "wipe"
            self._has_lost_a_voter = self._is_combined
        argument = "links" if action == "heal" else self._draws.choice(("first", "last"))
        self._add(action, argument, may_elect=not had_quorum)

    def _add(self, action: str, argument: str, *, may_elect: bool) -> None:
        seconds = _SECONDS[action] + (_ELECTION_S if may_elect else 0)
        self._history.steps.append(Step(f"{action} {argument}", seconds))
