"""An application in a simulation: its host and its clients, and what the check observes of them."""

import asyncio
from collections.abc import AsyncIterator, Callable, Coroutine, Sequence
from contextlib import asynccontextmanager, closing, suppress
from typing import Any

from msgspec import Struct

from minikafka.broker.apis.dispatch import to_response_object
from minikafka.check.anomaly_cause import TriedSettings
from minikafka.check.baselines.baseline import Baseline
from minikafka.check.check_options import CheckOptions
from minikafka.check.input.input_records import CheckInput
from minikafka.check.input.input_schemas import register_schemas, remap_schema_ids
from minikafka.check.observation.application_run import KafkaUsage
from minikafka.check.observation.observed_run import ObservedRun
from minikafka.check.observation.results import AppResult, ResultDecoder, ResultSource, TopicResults
from minikafka.check.observation.step_recorder import OFFSET_APIS, StepRecorder
from minikafka.check.simulated.application_loading import (
    application_display_name,
    load_application,
    run_until_application_exits,
)
from minikafka.check.simulated.application_output import ApplicationOutput
from minikafka.check.simulated.application_process import ApplicationProcess
from minikafka.check.simulated.client_calls import ClientCallInterceptor
from minikafka.check.simulated.fresh_modules import reimport_module
from minikafka.check.simulated.import_effects import allow_threads_and_listeners
from minikafka.check.simulated.obstacles import UNTESTED_THREADS
from minikafka.core.base.addresses import parse_host_port
from minikafka.core.base.errors import ErrorCode
from minikafka.core.wire.versions import ApiKey
from minikafka.harness.registry_client import RegistryClient
from minikafka.sim.applications.dead_tasks import DeadTaskFinder, distinct_tasks
from minikafka.sim.engine.hosts import Host
from minikafka.sim.rules.invariants import ResponseEvent
from minikafka.sim.simulation import Simulation
lazy from minikafka.schema_registry.registry_server import SchemaRegistryServer

LOCAL_ADDRESS = ("localhost", 9092)
READY_S = 30.0
"""Virtual seconds for which the input records wait for the application's consumer."""
QUIET_S = 90.0
"""Virtual seconds without a step after which the application counts as finished. A killed
member keeps its partitions until its session ends, 45 s by default in Kafka.
"""
SETTLE_S = 2.0
"""Virtual seconds without a step that are enough if all records are processed and committed."""
TRANSACTION_S = 1_000.0
"""The longest time for which the killed application's open transaction can hide later results."""


class TrialSetup(Struct, frozen=True):
    """The arguments of the runs of an application.

    Args:
        baseline: None for a run without faults.
        settings: replacements for the settings of the application's clients and of the topics with its results.
        keeps_partitions: see `ApplicationFeed`.
    """

    options: CheckOptions
    input: CheckInput = CheckInput()
    baseline: Baseline | None = None
    settings: TriedSettings = TriedSettings()
    keeps_partitions: bool = False


class SimulatedApplication:
    """The application of one run.

    Args:
        outputs: the topics that are known to contain its results.

    Attributes:
        input: the input, with the schema ids of this run's registry.
        remarks: what the verdict must say about this run.
    """

    def __init__(
        self, simulation: Simulation, setup: TrialSetup, output: ApplicationOutput, outputs: Sequence[str] = ()
    ) -> None:
        self.simulation = simulation
        self.input = setup.input
        self.recorder = StepRecorder(lambda: simulation.now, setup.input.topics, usage=KafkaUsage(client="aiokafka"))
        self.remarks: set[str] = set()
        self._options = setup.options
        self._output = output
        self._outputs = outputs
        self._host = _create_application_host(simulation, setup.options)
        self.calls = ClientCallInterceptor(
            self.recorder, self._host.name, setup.settings.of_clients, len(simulation.brokers)
        )
        self._decoder = ResultDecoder()
        self._topics = TopicResults(simulation.cluster, self._output_topics, self._decoder)
        simulation.has_own_verdict = True
        for checks in simulation.invariants.hooks.values():
            checks.clear()  # the invariants check the brokers, not the application
        simulation.invariants.on_answer.append(self._on_broker_response)

    @asynccontextmanager
    async def running(self) -> AsyncIterator[ApplicationProcess]:
        """Run the application during the block, after the schema registry if it needs one."""
        if self.input.schemas or self._options.uses_placeholder("registry"):
            await self._start_schema_registry()
        with (
            self.calls.patch_clients(),
            closing(ApplicationProcess(self._host, self.recorder, self._application_factory())) as process,
        ):
            yield process

    async def wait_until_ready(self) -> list[AppResult]:
        """Wait until the application is ready for its input; return the results that it has so far."""
        await self._wait_at_most(READY_S, self._is_ready_for_input)
        return await self.read_results()

    async def wait_for_subscribed_topics(self) -> list[str]:
        """Return the topics of the application's consumers, once they have partitions."""
        consumers = self.calls.consumers
        await self._wait_at_most(READY_S, lambda: any(consumer.assignment() for consumer in consumers))
        await asyncio.sleep(SETTLE_S)
        topics = ({*consumer.subscription(), *(p.topic for p in consumer.assignment())} for consumer in consumers)
        return [*sorted(names) for names in topics]

    async def read_results(self) -> list[AppResult]:
        """Return the results of all sources."""
        sources: list[ResultSource] = [self._topics, *self._output.logs]
        return [result for source in sources for result in await source.read()]

    async def read_final_results(self) -> list[AppResult]:
        """Return the results of an application that has ended, once no transaction or election hides any."""
        await self._wait_at_most(TRANSACTION_S, self._has_no_open_transactions)
        # Without a leader, the results would be those from before the fault.
        await self.simulation.wait_until(self._are_results_readable, QUIET_S)
        return await self.read_results()

    async def observe(self, results: list[AppResult], before: Sequence[AppResult] = ()) -> ObservedRun:
        """Return what the application has done so far."""
        run = await self.recorder.build_observed_run(results, self._decoder)
        run.before = list(before)
        run.output = list(self._output.last_lines)
        run.errors = sum(log.errors for log in self._output.logs)
        run.unseen = self.calls.sends_with_unchecked_errors()
        dead = [task for task in DeadTaskFinder(self.simulation.loop).find() if task.host == self._host.name]
        run.dead_tasks = [task.describe() for task in distinct_tasks(dead)]
        run.outside_servers = list(self.simulation.network.unreached)
        return run

    async def _wait_at_most(self, seconds: float, condition: Callable[[], bool]) -> None:
        with suppress(TimeoutError):
            await self.simulation.wait_until(condition, seconds)

    async def _start_schema_registry(self) -> None:
        simulation = self.simulation
        server = SchemaRegistryServer(simulation.cluster, host="registry", port=8081)
        await simulation.host("registry").spawn(server.start())
        simulation.network.forwarded[self._host.ip, 8081] = (simulation.host("registry").ip, 8081)
        registry = RegistryClient(server.url)
        given = self.input
        ids = await register_schemas(registry, given.schemas)
        self._decoder = ResultDecoder(registry)
        self._topics = TopicResults(simulation.cluster, self._output_topics, self._decoder)
        records, spare = (
            [remap_schema_ids(record, ids) for record in source] for source in (given.records, given.spare)
        )
        self.input = CheckInput(given.topics, records, spare)

    def _on_broker_response(self, answer: ResponseEvent) -> None:
        """Pass on the offsets that a broker commits or returns, and note the leaders."""
        if answer.from_broker or answer.response is None:
            return
        if answer.api_key == ApiKey.PRODUCE:
            for topic in answer.response.topics:
                name = topic.name or answer.broker.image.topic_names.get(topic.topic_id)
                for partition in topic.partitions:
                    if name is not None and partition.error_code == ErrorCode.NONE:
                        self.calls.leaders[name, partition.index] = answer.broker.node_id
        elif answer.api_key == ApiKey.FETCH:
            for topic in answer.request.topics:
                self.recorder.note_fetched_topic(self.recorder.resolve_topic_name(topic))
        elif answer.api_key in OFFSET_APIS:
            response = to_response_object(answer.api_key, answer.version, answer.response)
            self.recorder.add_offsets_response(answer.api_key, answer.request, response)

    def _is_ready_for_input(self) -> bool:
        """Return True if the group has its offsets, or a consumer without one has had time."""
        if any(step.kind != "sent" for step in self.recorder.steps):
            return True
        return self.calls.membership is None and self.recorder.now() > READY_S / 3

    def _application_factory(self) -> Callable[[], Coroutine[Any, Any, Any]]:
        """Return a function that calls the application, each time with an empty memory."""
        target = self._options.application or ""
        module, _, name = target.partition(":")
        application = load_application(target)
        bootstrap = self.simulation.bootstrap_servers
        processes = 0

        def start_fresh_application() -> Coroutine[Any, Any, Any]:
            nonlocal application, processes
            processes += 1
            if processes > 1:
                with allow_threads_and_listeners(on_thread=lambda: self.remarks.add(UNTESTED_THREADS)):
                    application = getattr(reimport_module(module), name)
            return run_until_application_exits(application, bootstrap)

        return start_fresh_application

    def _output_topics(self) -> list[str]:
        """Return the topics with results, and all others that the application wrote to."""
        names = dict.fromkeys([*self._outputs, *self.recorder.usage.written])
        return [name for name in names if name not in self.input.topics]

    def _are_results_readable(self) -> bool:
        """Return True, or raise a retriable `KafkaError` while a partition with results has no leader."""
        for topic in self._output_topics():
            self.simulation.records(topic)
        return True

    def _has_no_open_transactions(self) -> bool:
        """Return True if no open transaction hides results."""
        image = self.simulation.invariants.model.image
        assert image is not None, "the cluster has started"
        states = [
            self.simulation.cluster.describe(topic, partition)
            for topic in self._output_topics()
            for partition in range(len(image.topics[topic].partitions))
        ]
        return all(
            replica.last_stable_offset == replica.log_end_offset
            for state in states
            for broker, replica in state.replica_states.items()
            if broker == state.leader
        )


def _create_application_host(simulation: Simulation, options: CheckOptions) -> Host:
    """Return the application's host, on which the address in its code leads to broker 1."""
    host = simulation.host(application_display_name(options.application or ""))
    network = simulation.network
    name, port = options.fixed_address or LOCAL_ADDRESS
    broker, own_port = parse_host_port(simulation.bootstrap_servers.partition(",")[0])
    target = host if name in ("localhost", "127.0.0.1") else simulation.host(name)
    network.forwarded[target.ip, port] = network.getaddrinfo(broker, own_port)[0][4]
    return host
