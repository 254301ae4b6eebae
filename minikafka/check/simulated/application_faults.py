"""Faults that hit an application between two steps of its work.

Each fault waits for a certain step, for example the seventh commit. So a run of a few seconds meets
the moments that matter, however fast the application works.
"""

import asyncio
from collections.abc import Callable, Coroutine, Sequence
from functools import partial
from random import Random
from typing import Any

from aiokafka import AIOKafkaConsumer

from minikafka.broker.requests.fault_rule import FaultRule
from minikafka.check.baselines.baseline import Baseline
from minikafka.check.check_options import FAULTS
from minikafka.check.observation.application_run import StepKind
from minikafka.check.observation.step_recorder import StepRecorder
from minikafka.check.simulated.application_process import ApplicationProcess
from minikafka.check.simulated.client_calls import ClientCallInterceptor, Membership
from minikafka.check.simulated.lost_leader import crash_last_in_sync_replica, crash_leader_while_followers_lag
from minikafka.sim.simulation import Simulation

_STEPS: tuple[StepKind, ...] = ("received", "sent", "acknowledged", "committed")
_DELAY_S_MAX = 0.05
_FAULTS_MAX = 3
_DOWN_S = (0.1, 2.0)
_VISIT_S = (0.1, 3.0)
_PRODUCE_FAULTS: dict[str, tuple[str, dict[str, Any]]] = {
    "lose-response": ("lost its response", {"drop": True, "after": True}),
    "refuse": ("got TOPIC_AUTHORIZATION_FAILED", {"error": "TOPIC_AUTHORIZATION_FAILED"}),
}
_NO_MOMENT = "its moment did not come"
_NO_TARGET = {
    "second-instance": "the application does not subscribe with a group",
    **dict.fromkeys(_PRODUCE_FAULTS, "no produce request followed"),
}


class ApplicationFaults:
    """The faults of one run, drawn from its seed.

    Args:
        baseline: produce requests to its output topics may fail.
        records: number of input records.
        allowed_faults: the names of the faults that it may cause.
        last_replica: let leaders fail while they are the only replica in sync.

    Attributes:
        lasting: True while a fault keeps the application from its work.
        caused: the faults so far, in the words of the verdict.
        missed: for each fault that was drawn, why it has not taken place unless it is in `caused`.
    """

    def __init__(
        self,
        simulation: Simulation,
        recorder: StepRecorder,
        process: ApplicationProcess,
        calls: ClientCallInterceptor,
        baseline: Baseline,
        records: int,
        *,
        allowed_faults: Sequence[str],
        last_replica: bool,
    ) -> None:
        self._simulation = simulation
        self._recorder = recorder
        self._process = process
        self._calls = calls
        self._outputs = baseline.output_topics
        self._records = records
        self._last_replica = last_replica
        self._draws = Random(f"{simulation.seed}:application")  # noqa: S311 - reproducible
        self._allowed = allowed_faults
        exists = {"committed": baseline.usage.commits > 0, "acknowledged": bool(self._outputs)}
        self._steps = [kind for kind in _STEPS if exists.get(kind, True)]
        self.lasting = False
        self.caused: list[str] = []
        self.missed: dict[str, str] = {}

    async def inject_random_faults(self) -> None:
        """Cause one to three faults in sequence, or one broker fault with several brokers."""
        if len(self._simulation.brokers) > 1:
            await self._crash_output_partition_leader()
            return
        draws = self._draws
        acts: dict[str, Callable[[], Coroutine[Any, Any, None]]] = {
            "kill": self._kill_and_restart,
            "stop": self._send_sigterm,
            "second-instance": self._trigger_rebalance,
        }
        if self._outputs:
            acts |= {name: partial(self._fail_next_produce, name) for name in _PRODUCE_FAULTS}
        # "kill" is listed twice, so it is twice as likely as any other fault.
        kinds = [name for name in ("kill", *acts) if name in self._allowed]
        for _ in range(draws.randint(1, _FAULTS_MAX) if kinds else 0):
            name = draws.choice(kinds)
            # Prefer early steps, because some kinds of steps are rare.
            count = int(self._records ** draws.random())
            await self._wait_for_moment(name, draws.choice(self._steps), count)
            await acts[name]()
            self._simulation.faults += 1

    async def _wait_for_moment(self, fault: str, kind: StepKind, count: int) -> None:
        """Wait for the steps after which a fault is planned."""
        self.missed[FAULTS[fault]] = _NO_MOMENT
        await self._wait_for_steps(kind, count)
        self.missed[FAULTS[fault]] = _NO_TARGET.get(fault, _NO_MOMENT)

    async def _wait_for_steps(self, kind: StepKind, count: int) -> None:
        """Wait until the application has made `count` more steps of a kind."""
        reached = asyncio.Event()
        with self._recorder.call_after_nth_step(kind, reached.set, count):
            await reached.wait()

    async def _maybe_delay_fault(self) -> None:
        """Let half of the faults hit right after the step, and the others between two steps."""
        if self._draws.random() < 0.5:
            await asyncio.sleep(self._draws.uniform(0, _DELAY_S_MAX))

    async def _kill_and_restart(self) -> None:
        """Kill the application, and start it again."""
        await self._maybe_delay_fault()
        self._process.kill()
        self.caused.append(FAULTS["kill"])
        await asyncio.sleep(self._draws.uniform(*_DOWN_S))
        self._process.start()

    async def _send_sigterm(self) -> None:
        """Stop the application with SIGTERM. Its supervisor starts it again."""
        await self._maybe_delay_fault()
        self._process.stop()
        self.caused.append(FAULTS["stop"])

    async def _trigger_rebalance(self) -> None:
        """Let another consumer join the application's group for a while."""
        membership = self._calls.membership
        if membership is not None and membership.consumer.subscription():
            self.lasting = True
            self.caused.append(FAULTS["second-instance"])
            await self._simulation.host("visitor").spawn(self._join_group_briefly(membership))
            self.lasting = False

    async def _crash_output_partition_leader(self) -> None:
        """Let the leader of a partition with results fail, after some of the results."""
        await self._wait_for_moment("power", "acknowledged", int(self._records ** self._draws.random()))
        self.lasting = True
        self.caused.append(FAULTS["power"])
        topic = self._draws.choice(self._outputs)
        lose = crash_last_in_sync_replica if self._last_replica else crash_leader_while_followers_lag
        await lose(self._simulation, self._draws, topic, lambda: self._wait_for_steps("acknowledged", 1))
        self.lasting = False
        self._simulation.faults += 1

    async def _join_group_briefly(self, membership: Membership) -> None:
        """Join the group, and leave it without having processed or committed anything."""
        visitor = AIOKafkaConsumer(
            *sorted(membership.consumer.subscription()),
            bootstrap_servers=self._simulation.bootstrap_servers,
            enable_auto_commit=False,
            **membership.options,
        )
        self._recorder.lent = visitor.assignment
        self._recorder.add_step("rebalanced", text="another consumer joined the group")
        await visitor.start()
        await asyncio.sleep(self._draws.uniform(*_VISIT_S))
        self._recorder.lent = tuple
        self._recorder.add_step("rebalanced", text="the other consumer left the group")
        await visitor.stop()

    async def _fail_next_produce(self, name: str) -> None:
        """Lose the response to the next produce request, or reject it with a fatal error."""
        what, action = _PRODUCE_FAULTS[name]
        topic = self._draws.choice(self._outputs)

        def record_fault() -> bool:
            self._recorder.add_step("fault", text=f"a produce request to {topic} {what}")
            self.caused.append(FAULTS[name])
            return True

        self._simulation.cluster.faults.add(FaultRule("Produce", topic=topic, times=1, when=record_fault, **action))
