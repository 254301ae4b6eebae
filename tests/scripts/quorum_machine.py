"""Plays the scripts in `quorum/` on three voters, and prints their votes and changes of state.

    start           elect the first leader, and show the result
    append n1       append a record on the leader
    fetch n2        send one fetch, and deliver its response
    crash n1        stop a node
    timeout n2      advance the time to this node's next deadline; the other timers run late
    deliver         deliver the messages in flight, but not the ones that they cause

In the output, `e2` is epoch 2, `log=1,1,2` has the epoch of each record, and `hw` is the high
watermark. `QuorumNet` checks the safety rules after every step.
"""

from unittest.mock import patch

from minikafka.core.quorum.effects import Effect, SendBeginEpoch, SendVote
from minikafka.core.quorum.election import VoteAnswer, VoteRequest
from minikafka.core.quorum.machine import QuorumMachine
from tests.support.golden import Command
from tests.support.quorum_net import QuorumNet


class ScriptedQuorum(QuorumNet):
    """A quorum that describes what each command causes."""

    def __init__(self) -> None:
        self._output: list[str] = []
        self._states: dict[int, str] = {}
        super().__init__()

    def play(self, command: Command) -> list[str]:
        """Run one command, and return its output."""
        self._output = []
        nodes = [int(word.removeprefix("n")) for word in command.words]
        match command.name, nodes:
            case "start", []:
                self.run(50)
                return [_describe(machine) for machine in self.machines.values()]
            case "append", [node]:
                self.append(node)
            case "fetch", [node]:
                self.fetch(node)
                self.settle()
            case "crash", [node]:
                self.crash(node, power=False)
                return [f"n{node} down"]
            case "timeout", [node]:
                machine = self.machines[node]
                assert machine.next_deadline_ms is not None
                self.now_ms = max(self.now_ms, machine.next_deadline_ms)
                self.carry(node, machine.tick(self.now_ms))
            case "deliver", []:
                self._deliver_in_flight()
            case _:
                raise AssertionError(f"unknown command: {command.line}")
        return self._output or ["no change"]

    def carry(self, node: int, effects: list[Effect]) -> None:
        """Print a node's state if it has changed, and the requests that it sends."""
        state = _describe(self.machines[node])
        if self._states.get(node) != state:
            self._states[node] = state
            self._output.append(state)
        for effect in effects:
            if isinstance(effect, SendVote):
                request = effect.request
                self._output.append(
                    f"n{node} -> n{effect.target} {_kind(request)} e{request.epoch} "
                    f"last_epoch={request.log_end.epoch} end_offset={request.log_end.offset}"
                )
            elif isinstance(effect, SendBeginEpoch):
                self._output.append(f"n{node} -> n{effect.target} BeginQuorumEpoch e{effect.epoch}")
        super().carry(node, effects)

    def _deliver_in_flight(self) -> None:
        on_vote_request = QuorumMachine.on_vote_request

        def print_answer(voter: QuorumMachine, request: VoteRequest, now_ms: int) -> VoteAnswer:
            answer = on_vote_request(voter, request, now_ms)
            result = "granted" if answer.granted else "rejected"
            self._output.append(f"n{voter.node_id} -> n{request.candidate_id} {_kind(request)} {result}")
            return answer

        with patch.object(QuorumMachine, "on_vote_request", print_answer):
            for _ in range(len(self.bag)):
                self.deliver()


def _kind(request: VoteRequest) -> str:
    return "pre-vote" if request.pre_vote else "vote"


def _describe(machine: QuorumMachine) -> str:
    log = machine.log
    epochs = ",".join(str(log.epochs.epoch_of(offset)) for offset in range(log.log_end_offset))
    role = machine.role.value
    return f"n{machine.node_id} {role} e{machine.epoch} log={epochs} hw={log.high_watermark}"
