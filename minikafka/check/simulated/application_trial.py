"""The functions that a worker calls for one seed of an application: each chooses a cluster, and reports on its run."""

import logging
import os
import platform
from collections.abc import Awaitable, Callable, Mapping, Sequence
from random import Random
from typing import Any

import msgspec

from minikafka.check.baselines.baseline import Baseline
from minikafka.check.check_options import CheckOptions
from minikafka.check.judging.findings import RunOutcome
from minikafka.check.observation.application_run import KafkaUsage
from minikafka.check.observation.observed_run import ObservedRun
from minikafka.check.simulated.application_loading import (
    load_application,
)
from minikafka.check.simulated.application_output import ApplicationOutput
from minikafka.check.simulated.result_topics import CONTROLLED_CLUSTER, durability_settings
from minikafka.check.simulated.simulated_application import (
    LOCAL_ADDRESS,
    SimulatedApplication,
    TrialSetup,
)
from minikafka.check.simulated.trial_kinds import TrialWithFaults, TrialWithoutFaults
from minikafka.core.base.addresses import format_host_port
from minikafka.core.base.placeholders import address_placeholder_values, expand_placeholders
from minikafka.sim.runner.job import Report
from minikafka.sim.scenario import run
from minikafka.sim.simulation import Simulation

_REGISTRY = "http://localhost:8081"

CONFIG = {"offsets.topic.num.partitions": 1, "transaction.state.log.num.partitions": 1}
"""Fewer partitions make a run twice as fast."""
BROKERS = 3
FAILING_BROKERS = 0.3
"""The fraction of the runs with several brokers, one of which fails."""
TIME_LIMIT_S = 36_000.0


def check_importable(setup: Mapping[str, Any]) -> None:
    """Import the application with its variables; raise ValueError if it cannot be simulated."""
    options = msgspec.convert(setup["options"], CheckOptions)
    host, port = options.fixed_address or LOCAL_ADDRESS
    values = address_placeholder_values(format_host_port(host, port))
    values |= {"registry": _REGISTRY, "run": "1", "free_port": "8000"}
    os.environ["KAFKA_BOOTSTRAP_SERVERS"] = values["address"]
    os.environ.update((name, expand_placeholders(value, values)) for name, value in options.name_value_pairs("env"))
    os.chdir(options.folder)
    platform.platform()  # its first call starts a process, which a run refuses
    with ApplicationOutput().capture():
        load_application(options.application or "")


def report_input_topics(seed: int, trace_file: str | None = None, *, setup: Mapping[str, Any]) -> Report:
    """Report the topics that the application's consumers subscribe to, and the `ObservedRun`, as JSON."""
    given = msgspec.convert(setup, TrialSetup)

    async def discover_topics(simulation: Simulation, output: ApplicationOutput) -> tuple[list[str], ObservedRun]:
        application = SimulatedApplication(simulation, given, output)
        async with application.running():
            return await application.wait_for_subscribed_topics(), await application.observe([])

    return _simulate(discover_topics, seed, given, brokers=1, config=CONFIG)


def run_application(seed: int, trace_file: str | None = None, *, setup: Mapping[str, Any]) -> Report:
    """Run an application with one seed.

    The text of the report is a `RunOutcome` as JSON, or without faults an `ObservedRun`.

    Args:
        setup: a `TrialSetup` as plain values.
    """
    given = msgspec.convert(setup, TrialSetup)
    if given.baseline is None:
        return _run_without_faults(seed, given)
    return _run_with_faults(seed, given, given.baseline)


def _run_without_faults(seed: int, setup: TrialSetup) -> Report:
    """Observe the application. Seed 0 writes the input in order."""
    outputs = setup.options.output

    async def observe(simulation: Simulation, output: ApplicationOutput) -> ObservedRun:
        application = SimulatedApplication(simulation, setup, output, outputs)
        return await TrialWithoutFaults(application, setup, is_in_order=seed == 0).run()

    topics = {**setup.input.topics, **dict.fromkeys(outputs, 1)}
    cluster = _cluster_arguments(None, setup.options.configs, tests_topics=False)
    return _simulate(observe, seed, setup, topics=topics, **cluster)


def _run_with_faults(seed: int, setup: TrialSetup, baseline: Baseline) -> Report:
    options = setup.options
    outputs = baseline.output_topics
    brokers_fail = Random(f"{seed}:brokers").random() < FAILING_BROKERS  # noqa: S311 - reproducible
    # Only a run in which brokers fail has a usage.
    usage = baseline.usage if outputs and "power" in options.faults and brokers_fail else None
    # Configs that decide whether acknowledged records are lost hold for results only.
    known = _result_topic_settings(usage, outputs, durability_settings(options.configs))
    tested = {name: {**settings, **setup.settings.of_topics} for name, settings in known.items()}

    async def judge(simulation: Simulation, output: ApplicationOutput) -> RunOutcome:
        trial = TrialWithFaults(SimulatedApplication(simulation, setup, output, outputs), options, baseline, tested)
        output.on_result = trial.note_printed_result
        return await trial.run(seed)

    topics = {} if tested else {**setup.input.topics, **dict.fromkeys(outputs, 1)}
    cluster = _cluster_arguments(usage, options.configs, tests_topics=bool(tested))
    return _simulate(judge, seed, setup, topics=topics, **cluster)


def _simulate(
    trial: Callable[[Simulation, ApplicationOutput], Awaitable[object]], seed: int, setup: TrialSetup, **cluster: Any
) -> Report:
    """Run a trial in a new simulation, and report its outcome as JSON."""
    for name in ("aiokafka", "minikafka"):
        logging.getLogger(name).setLevel(logging.CRITICAL)  # they would log each fault
    output = ApplicationOutput([record.value or b"" for record in setup.input.records])
    texts = []

    async def scenario(simulation: Simulation) -> None:
        texts.append(msgspec.json.encode(await trial(simulation, output)).decode())

    with output.capture():
        result = run(scenario, seed=seed, keep_trace=False, time_limit_s=TIME_LIMIT_S, **cluster)
    if result.error is not None:
        return Report(seed, result.hash, result.violations, text=result.text(), sentence=result.sentence)
    return Report(
        seed,
        result.hash,
        virtual_s=result.virtual,
        wall_s=result.outcome.wall_s,
        ops=len(setup.input.records),
        faults=0 if result.simulation is None else result.simulation.faults,
        text=texts[0],
    )


def _result_topic_settings(
    usage: KafkaUsage | None, outputs: Sequence[str], config: Mapping[str, str]
) -> dict[str, dict[str, str]]:
    """Return the topics with results and their known settings, if this run lets brokers fail.

    The result is empty if no setting is known. The check then assumes three replicas and
    `min.insync.replicas=2`, which lose nothing with acks=all.
    """
    if usage is None:
        return {}
    settings = {name: {**config, **usage.created.get(name, {})} for name in outputs}
    return settings if any(settings.values()) else {}


def _cluster_arguments(usage: KafkaUsage | None, config: Mapping[str, str], *, tests_topics: bool) -> dict[str, Any]:
    """Return the arguments of `run` for the cluster.

    The cluster has one broker if possible, because replication takes most of a run's time.
    """
    own = {name: value for name, value in config.items() if not durability_settings({name: value})}
    if tests_topics:
        configs = {**CONFIG, **CONTROLLED_CLUSTER["config"], **own}
        return {**CONTROLLED_CLUSTER, "config": configs}
    fail = usage is not None and not usage.waits_for_replicas
    return {"brokers": BROKERS if fail else 1, "config": {**CONFIG, **own}}
