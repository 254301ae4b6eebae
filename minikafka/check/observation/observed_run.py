"""The observations of one run, before results are assigned to input records."""

from msgspec import Struct, field

from minikafka.check.observation.application_run import KafkaUsage, PlayedEpisode, Position, RunStep
from minikafka.check.observation.results import AppResult


class EndlessLoop(Struct, frozen=True):
    """A record that the application got again and again, while it committed nothing.

    Args:
        departure: the summary's reason for which its consumer dropped out of the group; empty if it did not.
        has_repeats: True if the record got more and more results.
    """

    record: str
    departure: str
    has_repeats: bool


class ObservedRun(Struct):
    """One finished run.

    Args:
        steps: oldest first, without the names of records whose results they concern.
        inputs: where each judged input record is.
        results: the results in all sinks at the end of the run.
        sent: each result that the application sent, by its number in the steps.
        before: the results that existed before the first input record.
        owners: the input record after which each result appeared, if the records were written one
            at a time.
        overwrites: True if a result disappeared again, as a row that is updated does.
        aborted: the input records of aborted transactions.
        unseen: numbers of the results whose error the application never looked at.
        episodes: the episodes that a program went through, in order.
        unreached: an input record that the application had not finished at the end.
        is_unsure: True if the application may only have been slow.
        errors: the number of lines of its output that report an error.
        sinks: the files and the servers that it writes to, besides Kafka.
        output: the last lines that it wrote.
        dead_tasks: in a simulation, the exceptions of its tasks that no code has retrieved.
        outside_servers: the addresses outside of the simulation that it has tried to reach.
        vanished: the offsets whose records the cluster lists as lost.
        loop: the endless loop in which the run has ended, if any.
    """

    steps: list[RunStep]
    inputs: dict[str, Position]
    results: list[AppResult]
    usage: KafkaUsage = field(default_factory=KafkaUsage)
    sent: dict[int, AppResult] = {}
    before: list[AppResult] = []
    owners: list[tuple[str, AppResult]] = []
    overwrites: bool = False
    aborted: list[str] = []
    unseen: list[int] = []
    episodes: list[PlayedEpisode] = []
    unreached: str | None = None
    is_unsure: bool = False
    errors: int = 0
    sinks: list[str] = []
    output: list[str] = []
    dead_tasks: list[str] = []
    outside_servers: list[str] = []
    vanished: list[Position] = []
    loop: EndlessLoop | None = None
