"""Changes of topics."""

from collections.abc import Collection
from typing import Any, override

from msgspec import structs

from minikafka.faults.effect import Effect, Move
from minikafka.faults.fault import Fault
from minikafka.faults.wording import named


class TopicChange(Fault, frozen=True):
    """A change of a topic. It is not a fault, but a shrunk run repeats it with the faults."""

    needs_simulation = True
    topic: str

    @override
    def apply(self, target: Any) -> Any:
        """Call the method of the simulation's cluster."""
        arguments = structs.asdict(self)
        return getattr(target.cluster, self.name)(arguments.pop("topic"), **arguments)


class CreateTopic(TopicChange, frozen=True):
    """Create a topic."""

    name = "create_topic"
    partitions: int = 1
    replication_factor: int | None = None
    config: dict[str, Any] | None = None

    @override
    def describe(self, controllers: Collection[int] = ()) -> str:
        return f"the topic {self.topic} was created"


class DeleteTopic(TopicChange, frozen=True):
    """Delete a topic."""

    name = "delete_topic"

    @override
    def describe(self, controllers: Collection[int] = ()) -> str:
        return f"the topic {self.topic} was deleted"


class Reassign(TopicChange, frozen=True):
    """Move a partition to other brokers, or cancel its move."""

    name = "reassign"
    partition: int
    replicas: tuple[int, ...] | None

    @override
    def effect(self) -> Effect:
        """Move the replicas."""
        return Effect(reassigns=Move(self.topic, self.partition, self.replicas))

    @override
    def describe(self, controllers: Collection[int] = ()) -> str:
        if self.replicas is None:
            return f"the reassignment of {self.topic}-{self.partition} was cancelled"
        return f"{self.topic}-{self.partition} was reassigned to {named(self.replicas)}"
