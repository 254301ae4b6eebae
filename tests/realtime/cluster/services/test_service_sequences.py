"""Random sequences of a service's methods leave no process, whatever launches the program."""

import random
from contextlib import suppress

import pytest

from minikafka import Cluster
from tests.realtime.cluster.services.programs import LAUNCHER, WORKER, processes_with, python

LAUNCHERS = (
    [],
    python(LAUNCHER),
    ["sh", "-c", '"$@"; exit $?', "sh"],
    ["sh", "-c", '"$@" & "$@" & wait', "sh"],
    ["sh", "-c", 'trap "" TERM; while :; do "$@"; sleep 0.05; done', "sh"],
    ["sh", "-c", 'setsid env -i PYTHONUNBUFFERED=1 "$@" &', "sh"],
    ["timeout", "600"],
)
PROGRAMS = (
    WORKER,
    f"import signal; signal.signal(signal.SIGTERM, signal.SIG_IGN); {WORKER}",
    f"import os; os.fork() or os.setsid(); {WORKER}",
    "print('ready')",
    "print('ready'); raise SystemExit(3)",
)
STEPS = ("kill", "stop", "start", "restart", "wait", "pause", "pause")
GATE_SEEDS = 8
NIGHTLY = [pytest.param(seed, marks=pytest.mark.nightly) for seed in range(GATE_SEEDS, 200)]


class Interrupted(BaseException):
    """Stands for Ctrl-C, so that a real one still ends the run."""


@pytest.fixture(scope="module")
def cluster():
    with Cluster(1) as kafka:
        yield kafka


def take_step(cluster, service, step, mark):
    if step == "pause":
        printed = service.output
        with suppress(TimeoutError):
            cluster.wait_until(lambda: service.output != printed, 0.1)
        return
    before = processes_with(mark)
    with suppress(TimeoutError):
        getattr(service, step)(*[0.1] * (step in ("stop", "wait")))
    if step in ("kill", "stop"):
        assert processes_with(mark) == []
    elif step != "wait":
        assert not set(before) & set(processes_with(mark))


def run_block(cluster, chance, mark):
    launchers = [*chance.choice(LAUNCHERS), *chance.choice(LAUNCHERS)]
    with cluster.service([*launchers, *python(chance.choice(PROGRAMS), mark)]) as service:
        for step in chance.choices(STEPS, k=chance.randrange(10)):
            try:
                take_step(cluster, service, step, mark)
            except RuntimeError as error:
                if "is already running" not in str(error) and "has failed (exit code 3)" not in str(error):
                    raise
        if chance.random() < 0.3:
            raise Interrupted


@pytest.mark.wide
@pytest.mark.parametrize("seed", [*range(GATE_SEEDS), *NIGHTLY])
def test_no_process_is_left(cluster, seed, tmp_path):
    try:
        run_block(cluster, random.Random(seed), tmp_path)
    except Interrupted:
        pass
    except RuntimeError as error:
        if "has failed (exit code 3)" not in str(error):
            raise
    assert processes_with(tmp_path) == []
