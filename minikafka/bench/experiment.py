"""An experiment: one row of a file's sweep, with the keys of docs/reference/experiments.md."""

from typing import Annotated, Any, Literal, TypeAlias

from msgspec import Meta, Struct, field

ClientName: TypeAlias = Literal["aiokafka", "confluent-kafka", "kafka-python"]
Until: TypeAlias = Literal["in sync", "isr shrinks", "alone", "failover"]
_Seconds: TypeAlias = Annotated[float, Meta(ge=0, le=7 * 86_400)]
# No tuple: msgspec 0.23 crashes on a union of a tuple and a number with limits.
_Between: TypeAlias = Annotated[list[_Seconds], Meta(min_length=2, max_length=2)]
_Few: TypeAlias = Annotated[int, Meta(ge=1, le=100)]
_Many: TypeAlias = Annotated[int, Meta(ge=1, le=10_000)]
_Configs: TypeAlias = dict[str, bool | int | float | str]
RECORD_BYTES = 100
NOT_VIRTUAL = ("security", "schema_registry", "processes", "bootstrap_servers")
"""The keys of `[cluster]` that need sockets."""


class ExperimentFailed(Exception):
    """A run cannot go on. The message has the reason."""


class ClusterPlan(Struct):
    """`[cluster]`: the arguments of `Cluster`, or the address of a running cluster.

    Attributes:
        latency: the usual delay of each link between two nodes, or its bounds.
    """

    brokers: _Few = 3
    config: _Configs = {}
    racks: list[str] | None = None
    voters: _Few | None = None
    version: str | float | None = None
    defaults: Literal["kafka", "minikafka"] | None = None
    security: str | None = None
    schema_registry: bool = False
    processes: bool = False
    bootstrap_servers: str | None = None
    client_config: _Configs = {}
    commands: dict[str, str] = {}
    controllers: _Few | None = None
    latency: _Seconds | _Between | None = None

    @property
    def latency_bounds_s(self) -> tuple[float, float]:
        """The least and the greatest usual delay of a link between two nodes."""
        least, greatest = self.latency if isinstance(self.latency, list) else [self.latency or 0.0] * 2
        return least, greatest


class TopicPlan(Struct):
    """`[topics.NAME]`."""

    partitions: _Many = 1
    replication_factor: _Few | None = None
    brokers: list[int | str] | str | None = None
    config: _Configs = {}
    records: Annotated[int, Meta(ge=0, le=10_000_000)] = 0


class ClientPlan(Struct):
    """The keys that producers and consumers share."""

    topic: str
    name: str = ""
    client: ClientName = "aiokafka"
    config: _Configs = {}
    command: list[str] = []
    env: dict[str, str] = {}
    start: _Seconds = 0.0
    stop: _Seconds | None = None


class ProducerPlan(ClientPlan):
    """`[[producers]]`."""

    rate: Annotated[float, Meta(ge=0.01, le=10_000_000)] = 100.0
    record_bytes: Annotated[int, Meta(ge=0, le=100 << 20)] = RECORD_BYTES
    value: str | None = None
    partitions: list[Annotated[int, Meta(ge=0)]] = []
    keys: _Many | None = None
    transaction_records: _Many | None = None
    partitioner: Literal["client"] | None = None


class ConsumerPlan(ClientPlan):
    """`[[consumers]]`."""

    group: str = ""
    members: _Few = 1
    commit: str = "auto"
    work_ms: Annotated[float, Meta(ge=0, le=3_600_000)] = 0.0
    writes_to: str | None = None


class FaultStep(Struct):
    """`[[faults]]`. `arguments` has the keys that belong to the method `do`."""

    do: str
    name: str = ""
    at: _Seconds | None = None
    after: _Seconds | _Between | None = None
    every: _Seconds | _Between | None = None
    repeat: Annotated[int, Meta(ge=0, le=100_000)] | None = None
    seconds: _Seconds | None = None
    until: Until | None = None
    arguments: dict[str, Any] = {}


class Experiment(Struct):
    """The whole file, with the values of one row.

    Attributes:
        runs: None for one run with the exact times of the file.
        figures: the paths in `ExperimentRow` of the table's columns, by their titles.
        expect: the bounds of figures, by their paths. A number is an upper bound.
        folder: the folder of the file; commands run in it.
        accepts_virtual: `--virtual` accepts all rows of the file, so a message can recommend it.
    """

    title: str = ""
    seconds: Annotated[float, Meta(gt=0, le=7 * 86_400)] | None = None
    warm_up: _Seconds = 0.0
    rounds: _Many = 1
    runs: _Few | None = None
    seed: int = 0
    cluster: ClusterPlan = field(default_factory=ClusterPlan)
    topics: dict[str, TopicPlan] = {}
    producers: list[ProducerPlan] = []
    consumers: list[ConsumerPlan] = []
    faults: list[FaultStep] = []
    figures: dict[str, str] = {}
    expect: dict[str, float | str] = {}
    folder: str = "."
    accepts_virtual: bool = False

    @property
    def needs_sockets(self) -> bool:
        """True if this row cannot run in virtual time."""
        has_other_client = any(plan.client != "aiokafka" for plan in (*self.producers, *self.consumers))
        return has_other_client or self.has_commands or any(getattr(self.cluster, name) for name in NOT_VIRTUAL)

    @property
    def has_commands(self) -> bool:
        """True if a producer or a consumer is a program of the user."""
        return any(plan.command for plan in (*self.producers, *self.consumers))

    def scheduled_producers_of(self, group: str) -> dict[int, ProducerPlan]:
        """Return the producers whose records a group reads, by their indexes. A command has no schedule."""
        topics = {plan.topic for plan in self.consumers if plan.group == group}
        return {index: plan for index, plan in enumerate(self.producers) if plan.topic in topics and not plan.command}
