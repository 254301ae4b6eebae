"""Records what the kinds of `Simulation.chaos` do, as faults that a test can repeat.

A kind is a coroutine that chooses its target from the state of the cluster. Without the other
faults it would choose differently, so a reduced run repeats its faults and not its choices.
"""

import importlib.util
import logging
import pickle
from collections.abc import Callable, Coroutine, Iterator
from contextlib import ExitStack, contextmanager
from contextvars import ContextVar
from dataclasses import replace
from functools import wraps
from pathlib import Path
from random import Random
from typing import Any, NamedTuple, override
from unittest.mock import patch

from minikafka.cluster.cluster import AsyncCluster
from minikafka.faults import BrokerEvent, Fault
from minikafka.sim.engine.hosts import NS, Host
from minikafka.sim.engine.loop import TIMER_SLACK_NS
from minikafka.sim.runner.job import Job, Report
from minikafka.sim.simulation import Simulation


class FaultFunctionCall(NamedTuple):
    """A call of a kind's function, for a kind that does more than faults can express.

    Args:
        seed: the seed of the kind's random generator.
    """

    module: str
    function: str
    seed: int

    @override
    def __str__(self) -> str:
        return self.function.replace("_", " ")


class TimedFault(NamedTuple):
    """A fault with its virtual time."""

    seconds: float
    fault: Fault | FaultFunctionCall

    @override
    def __str__(self) -> str:
        return f"{self.seconds:9.3f} s  {self.fault}"


class RecordedFaultRun(NamedTuple):
    """One run of a kind of `chaos`, with the faults and repairs that it caused."""

    kind: str
    steps: tuple[TimedFault, ...]


class _Recorder:
    """Collects the faults of one run of a kind."""

    def __init__(self, simulation: Simulation, kind: Callable[..., Any], number: int) -> None:
        self._loop = simulation.loop
        self._kind = kind
        self._whole = self._with_current_time(FaultFunctionCall(kind.__module__, kind.__qualname__, number))
        self._steps: list[TimedFault] = []
        self.is_whole = False

    def _with_current_time(self, fault: Fault | FaultFunctionCall) -> TimedFault:
        """Add the time for `Simulation.at`: now, minus the slack that its timer adds."""
        return TimedFault(round((self._loop.now_ns - TIMER_SLACK_NS) / NS, 9), fault)

    def add(self, fault: Fault) -> None:
        """Add a fault that the kind causes now."""
        self._steps.append(self._with_current_time(fault))

    def result(self) -> RecordedFaultRun:
        """Return the kind with its faults so far."""
        steps = (self._whole,) if self.is_whole else tuple(self._steps)
        return RecordedFaultRun(self._kind.__name__, steps)


_RECORDER: ContextVar[_Recorder | None] = ContextVar("recorder_of_kind", default=None)

_UNREPEATABLE = ((AsyncCluster, "client"), (AsyncCluster, "add_voter"), (AsyncCluster, "remove_voter"), (Host, "spawn"))
"""A kind that calls one of these methods acts as a client, and is repeated as a whole."""


def _record_fault(fault: Fault) -> None:
    recorder = _RECORDER.get()
    if recorder is not None and not isinstance(fault, BrokerEvent):
        recorder.add(fault)


def _wrap_to_mark_fault_unreplayable(original: Callable[..., Any]) -> Callable[..., Any]:
    """Wrap a method so that it marks the calling kind as unrepeatable."""

    @wraps(original)
    def mark_and_call(*args: Any, **options: Any) -> Any:
        recorder = _RECORDER.get()
        if recorder is not None:
            recorder.is_whole = True
        return original(*args, **options)

    return mark_and_call


@contextmanager
def record_faults(*, is_recorded_as_call: Callable[[Callable[..., Any]], bool]) -> Iterator[list[RecordedFaultRun]]:
    """Record the faults of the runs in this block. The list is filled when the block ends.

    Recording does not change the runs.

    Args:
        is_recorded_as_call: returns True for kinds whose function is to be called again,
            because it does more than breaking hosts, disks and links.
    """
    recorders: list[_Recorder] = []

    def start_fault(simulation: Simulation, kind: Callable[..., Any], draws: Random) -> Coroutine[Any, Any, Any]:
        if _record_fault not in simulation.on_fault:
            simulation.on_fault.append(_record_fault)

        async def run_and_record() -> None:
            recorder = _Recorder(simulation, kind, len(recorders))
            recorders.append(recorder)
            recorder.is_whole = is_recorded_as_call(kind)
            _RECORDER.set(recorder)
            await kind(simulation, draws)

        return run_and_record()

    kinds: list[RecordedFaultRun] = []
    with ExitStack() as patches:
        patches.enter_context(patch.object(Simulation, "_fault_coroutine", start_fault))
        for owner, name in _UNREPEATABLE:
            patches.enter_context(patch.object(owner, name, _wrap_to_mark_fault_unreplayable(getattr(owner, name))))
        try:
            yield kinds
        finally:
            kinds += [recorded_kind for recorder in recorders if (recorded_kind := recorder.result()).steps]


def preload_job_code(job: dict[str, Any]) -> None:
    """Import the code of a job before the worker forks."""
    logging.getLogger("minikafka").setLevel(logging.CRITICAL)
    original = Job(**job)
    original.import_modules_and_check_options()
    prepare = getattr(original.import_target(), "prepare", None)
    if prepare is not None:
        prepare()


def run_and_record_faults(
    seed: int, trace_file: str | None = None, *, job: dict[str, Any], output: str, user_faults_as_calls: bool
) -> Report:
    """Run a seed of a job, and write the calls of its faults to the file `output`.

    Args:
        user_faults_as_calls: record each user-defined fault as one call of its function.
    """

    def is_recorded_as_call(kind: Any) -> bool:
        return user_faults_as_calls and not kind.__module__.startswith("minikafka.")

    with record_faults(is_recorded_as_call=is_recorded_as_call) as faults:
        report = Job(**job).run(seed, trace_file)
    Path(output).write_bytes(pickle.dumps(tuple(faults)))
    return report


def read_faults(file: Path) -> tuple[RecordedFaultRun, ...]:
    """Return the faults from a file of `run_and_record_faults`."""
    kinds: tuple[RecordedFaultRun, ...] = pickle.loads(file.read_bytes())
    return kinds


def run_candidate_test(number: int, trace_file: str | None = None, *, folder: str, job: dict[str, Any]) -> Report:
    """Run the written test with this number in `folder`.

    Args:
        job: the original job. `preload_job_code` imports it first, because the test may import its
            module.
    """
    path = Path(folder, f"{number}.py")
    spec = importlib.util.spec_from_file_location(f"candidate_{number}", path)
    assert spec is not None
    assert spec.loader is not None
    module = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(module)
    (test,) = (
        function
        for name, function in vars(module).items()
        if name.startswith("test_") and hasattr(function, "simulation")
    )
    report: Report = test.simulation.run_seed(test.simulation.seeds[0], trace_file)
    return replace(report, seed=number)
