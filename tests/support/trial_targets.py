"""Quick jobs for tests of the runner: some work, others fail in a particular way."""

import os
import random
import signal
import sys

from minikafka.sim.engine import plug_chance
from minikafka.sim.engine.trace import Trace
from minikafka.sim.runner.job import Report, write_trace

__all__ = [
    "Shop",
    "by_address",
    "check_quick_trial",
    "check_taste",
    "counting",
    "crashing",
    "deaf",
    "finds_generators",
    "greeting",
    "leaking",
    "leaking_hash",
    "prints",
    "quick_trial",
    "shy_of_traces",
    "steady",
    "stuck",
    "unsure",
    "waits",
]


class Thing:
    """A plain object: a set of them is ordered by address."""


def _report(seed: int, trace: Trace, trace_file: str | None, *violations: str) -> Report:
    if trace_file is not None:
        write_trace(trace_file, trace.events or [])
    text = f"timeline of {trace.count} events" if trace_file is not None else "no timeline"
    versions = {"python": "3"}
    return Report(seed, trace.hexdigest(), list(violations), text=text, versions=versions)


def greeting(seed: int, trace_file: str | None = None) -> Report:
    """Return the variable GREETING as the hash."""
    return Report(seed, os.environ.get("GREETING", "none"))


def steady(seed: int, trace_file: str | None = None, *, bad: tuple[int, ...] = ()) -> Report:
    """Return the same for the same seed; seeds in `bad` violate a rule."""
    trace = Trace(keep=trace_file is not None)
    for step in range(3):
        trace.record(step, "tx", f"{seed} {sorted(words())}")
    return _report(seed, trace, trace_file, *(["R1"] if seed in bad else []))


def words() -> set[str]:
    """Return a set whose order depends on the hash seed."""
    return {f"word-{number}" for number in range(20)}


def counting(seed: int, trace_file: str | None = None) -> Report:
    """Return the number of runs in this process, and the order of a set of strings."""
    counts[0] += 1
    return Report(seed, f"{counts[0]} {list(words())}")


counts = [0]


GENERATOR = random.Random(1)


def finds_generators(seed: int, trace_file: str | None = None) -> Report:
    """Return True as the hash if the worker has found the generators of all modules.

    Those are the generator of this module, and that of `random`, which the template has imported.
    """
    searched = plug_chance._captured[0][0].imported_since_snapshot() == []
    found = [id(generator) for generator in plug_chance.find_import_time_rngs()]
    complete = found.count(id(GENERATOR)) == found.count(id(random._inst)) == 1
    return Report(seed, str(searched and complete))


def by_address(seed: int, trace_file: str | None = None) -> Report:
    """Return the order of a set of objects, which depends on their addresses."""
    numbers: dict[Thing, int] = {}
    between = []
    for number in range(100):
        numbers[Thing()] = number
        between.append(bytes(number))
    return Report(seed, str([numbers[thing] for thing in set(numbers)]))


def leaking(seed: int, trace_file: str | None = None) -> Report:
    """Do something that the seed does not determine, and violate a rule."""
    trace = Trace(keep=trace_file is not None)
    trace.record(1_000_000, "tx", "always the same")
    trace.record(2_000_000, "tx", f"drawn {os.urandom(8).hex()}")
    return _report(seed, trace, trace_file, "R1")


def leaking_hash(seed: int, trace_file: str | None = None) -> Report:
    """Do the same as `leaking`, without a line in the trace."""
    return Report(seed, os.urandom(8).hex(), ["R1"])


def shy_of_traces(seed: int, trace_file: str | None = None) -> Report:
    """Run differently if a trace is kept."""
    trace = Trace(keep=trace_file is not None)
    trace.record(0, "tx", str(trace_file is not None))
    return _report(seed, trace, trace_file, "R1")


def unsure(seed: int, trace_file: str | None = None) -> Report:
    """Return another verdict, with the same hash, if a trace is kept."""
    return Report(seed, "0" * 16, ["R2" if trace_file is not None else "R1"])


def crashing(seed: int, trace_file: str | None = None, *, bad: int = 2) -> Report:
    """End by a signal, by an exit or by an exception, depending on the seed."""
    if seed == bad:
        os.kill(os.getpid(), signal.SIGKILL)
    if seed == bad + 1:
        os._exit(7)
    if seed == bad + 2:
        raise LookupError("lost")
    return steady(seed)


def stuck(seed: int, trace_file: str | None = None) -> Report:
    """Never return."""
    while True:
        signal.pause()


def busy(seed: int, trace_file: str | None = None) -> Report:
    """Compute forever."""
    while True:
        sum(range(1_000))


def slow(seed: int, trace_file: str | None = None) -> Report:
    """Use no processor time until the first alarm of the time limit, as on a suspended machine."""
    signal.pause()
    return steady(seed)


def deaf(seed: int, trace_file: str | None = None) -> Report:
    """Never return, and ignore the time limit."""
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGALRM])
    return stuck(seed)


def waits(seed: int, trace_file: str | None = None, *, fifo: str) -> Report:
    """Write the process id into a pipe and keep it open forever; seed 0 returns at once."""
    if seed == 0:
        return Report(seed)
    held = os.open(fifo, os.O_WRONLY)
    os.write(held, f"{os.getpid()}\n".encode())
    return stuck(seed)


def prints(seed: int, trace_file: str | None = None) -> Report:
    """Write to stdout, from Python and with a system call, and read stdin."""
    print(f"seed {seed} says hello", end="")
    os.write(1, b'{"seed": 99}\n')
    return Report(seed, hash=repr(sys.stdin.read()))


def check_taste(taste: str) -> None:
    """Reject every taste but sweet."""
    if taste != "sweet":
        raise ValueError(f"no taste {taste!r}")


def check_quick_trial(profile: str, mutate: str | None) -> None:
    """Accept the options of `quick_trial`."""
    if profile not in ("default", "calm") or mutate not in (None, "fails-on-sevens"):
        raise ValueError("no such thing")


def quick_trial(
    seed: int, trace_file: str | None = None, *, seconds: float, profile: str, mutate: str | None
) -> Report:
    """Accept the options of a trial, and return at once."""
    return steady(seed, trace_file, bad=(7,) if mutate else ())


class Shop:
    """A class with a target in a nested class."""

    class Till:
        """See `Shop`."""

        @staticmethod
        def run_seed(seed: int, trace_file: str | None = None, *, taste: str = "") -> Report:
            """Return the arguments."""
            return Report(seed, hash=taste)
