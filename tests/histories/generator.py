"""Draws the history of a seed: a few steps, and then the repairs that are still due."""

import random

from tests.histories.history import BROKERS, History, Step

_CLIENTS = ("aiokafka", "confluent-kafka", "java")
_ROLES = ("leader", "leader", "follower", "follower", "coordinator")
_MIN_ISR = "min.insync.replicas"
_UNCLEAN = "unclean.leader.election.enable"
_FIRST_HARMFUL_SEED = 201
_REQUEST_TIMEOUT = {"request.timeout.ms": 3000}
_DELIVERY_TIMEOUT = {"delivery.timeout.ms": 4000}

# An action has settled after the timeouts of `BROKER_CONFIG` that it can start.
_SECONDS = {
    "kill": 6,
    "stop": 5,
    "pause": 7,
    "isolate": 8,
    "cut": 8,
    "block": 6,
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
_REPAIRS = {"kill": "restart", "stop": "restart", "pause": "resume", "isolate": "heal", "cut": "heal", "slow": "heal"}


def generate(seed: int) -> History:
    """Return the history of a seed, without any run.

    Up to seed 200, every fourth loses committed records. All later seeds aim at a harm.
    """
    draws = random.Random(f"history {seed}")
    history = History(
        seed=seed,
        cluster="separate",
        client=_CLIENTS[seed % len(_CLIENTS)],
        transactions=draws.random() < 0.3,
        replicas="".join(draws.sample(BROKERS, draws.choice((2, 3)))),
        coordinators="".join(draws.sample(BROKERS, 3)),
        topic_config={_MIN_ISR: draws.choice("122"), _UNCLEAN: "true" if draws.random() < 0.25 else "false"},
        steps=[Step("start", 2)],
    )
    planner = _Planner(history, draws)
    if seed >= _FIRST_HARMFUL_SEED:
        history.transactions = False
        plans = (
            planner.lose_committed_records,
            planner.deliver_writes_late,
            planner.restart_with_unacknowledged_batches,
            planner.deliver_writes_behind_newer_ones,
            planner.cut_producer_during_a_fault,
        )
        plans[seed % len(plans)]()
    elif seed % 4 == 0:
        planner.lose_committed_records()
    else:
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
        self._config = dict(history.topic_config)

    def lose_committed_records(self) -> None:
        """Let the leader commit records alone, and then let a replica without them lead."""
        history = self._history
        is_unclean = self._draws.random() < 0.7
        history.replicas = history.replicas[:2]
        history.topic_config = {_MIN_ISR: "1", _UNCLEAN: str(is_unclean).lower()}
        of_follower = self._draws.choice(("kill", "stop", "pause", "isolate", "cut"))
        of_leader = self._draws.choice(("kill", "stop"))
        self._add(of_follower, "leader follower" if of_follower == "cut" else "follower")
        self._add(of_leader, "leader")
        if is_unclean:
            repair = _REPAIRS[of_follower]
            self._add(repair, "links" if repair == "heal" else "first")
            self.faults.append(of_leader)
        else:
            self._add("wipe", "last")
            self.faults.append(of_follower)

    def deliver_writes_late(self) -> None:
        """Cut off a producer without idempotence for longer than its timeout."""
        history = self._history
        history.producer_config = _REQUEST_TIMEOUT | {"enable.idempotence": False}
        if history.client != "aiokafka" and self._draws.random() < 0.5:
            history.producer_config |= _DELIVERY_TIMEOUT
        self._add("block", f"{self._draws.choice(('both', 'requests'))} {self._draws.choice(('leader', 'all'))}")
        self._add("heal", "links")

    def restart_with_unacknowledged_batches(self) -> None:
        """Restart the only replica while an idempotent producer lacks the responses to stored batches."""
        history = self._history
        history.client = self._draws.choice(("confluent-kafka", "java"))
        history.producer_config = _REQUEST_TIMEOUT | {"enable.idempotence": True}
        history.replicas = history.replicas[0]
        history.topic_config = {_MIN_ISR: "1", _UNCLEAN: "false"}
        self._add("block", "responses leader")
        self._add(self._draws.choice(("kill", "stop")), "leader")
        self._add("restart", "last")
        self._add("heal", "links")

    def deliver_writes_behind_newer_ones(self) -> None:
        """Let failed writes wait at a leader, while its partition moves through the other brokers and back."""
        history = self._history
        history.producer_config = _REQUEST_TIMEOUT | {"enable.idempotence": False}
        if history.client != "aiokafka":
            history.producer_config |= _DELIVERY_TIMEOUT
        self._add("block", f"{self._draws.choice(('both', 'requests'))} leader")
        for _ in BROKERS:
            self._add("reassign", "without-leader")
        self._add("heal", "links")

    def cut_producer_during_a_fault(self) -> None:
        """Let a broker fail while the producer is cut off."""
        choose = self._draws.choice
        self._history.producer_config = _REQUEST_TIMEOUT | {"enable.idempotence": choose((False, True))}
        self._add("block", f"{choose(('both', 'requests', 'responses'))} {choose(('leader', 'all'))}")
        fault = choose(("kill", "stop", "pause"))
        self._add(fault, choose(("leader", "follower")))
        self._add(_REPAIRS[fault], "last")
        self._add("heal", "links")

    def draw_step(self) -> None:
        weights = self._weights()
        (action,) = self._draws.choices(list(weights), list(weights.values()))
        if action == "repair":
            self.repair(self._draws.choice(self.faults))
            return
        if action in _REPAIRS:
            self.faults.append(action)
        self._add(action, self._draw_argument(action))

    def _weights(self) -> dict[str, float]:
        weights = {"reassign": 2.5 if self.faults else 0.7, "config": 1}
        if self.faults:
            weights["repair"] = 3
            weights["write"] = 8 if self._history.steps[-1].do.startswith("cut") else 0.7
        if len(self.faults) == 2:
            return weights
        weights |= {"kill": 3, "stop": 1.5, "pause": 1.5, "bounce": 4 if self.faults else 1.2}
        if "heal" not in map(_REPAIRS.get, self.faults):
            weights |= {"isolate": 1.2, "slow": 1.2, "cut": 2}
        return weights

    def _draw_argument(self, action: str) -> str:
        choose = self._draws.choice
        match action:
            case "write":
                return "quiet"
            case "reassign":
                return choose(("without-leader", "without-follower", "to-all"))
            case "config":
                name = choose((_MIN_ISR, *self._config))
                opposite = {"1": "2", "2": "1", "true": "false", "false": "true"}
                self._config[name] = opposite[self._config[name]]
                return f"{name}={self._config[name]}"
            case "cut":
                return choose(("leader follower", "leader follower", "leader controller"))
            case "slow":
                return "leader follower"
            case "bounce":
                # After a longer fault of the only controller, no later step would settle.
                return choose((*_ROLES, "controller"))
        return choose(_ROLES)

    def repair(self, fault: str) -> None:
        self.faults.remove(fault)
        action = _REPAIRS[fault]
        if action == "restart" and self._draws.random() < 0.3:
            action = "wipe"
        self._add(action, "links" if action == "heal" else self._draws.choice(("first", "last")))

    def _add(self, action: str, argument: str) -> None:
        self._history.steps.append(Step(f"{action} {argument}", _SECONDS[action]))
