"""The Kafka classes of testcontainers, served by minikafka instead of Docker.

They are subclasses of the originals, whose own code still sets the variables and writes the start
script. `without_docker.py` replaces the base class that calls Docker, `local_container.py` stands
in for the running container, and `container_settings.py` turns its settings into a cluster's.
"""

from importlib.util import find_spec

try:
    if find_spec("testcontainers.community") is not None:
        from testcontainers.community.kafka import KafkaContainer as _Kafka
        from testcontainers.community.kafka import RedpandaContainer as _Redpanda
    else:
        from testcontainers.kafka import KafkaContainer as _Kafka
        from testcontainers.kafka import RedpandaContainer as _Redpanda
except ImportError as error:
    raise ImportError(
        "minikafka needs testcontainers 4.3 or later for this: run pip install -U testcontainers"
    ) from error

from minikafka.testcontainers.without_docker import WithoutDocker

__all__ = ["KafkaContainer", "RedpandaContainer"]


class KafkaContainer(_Kafka, WithoutDocker):
    """A `KafkaContainer` that starts one broker in this process. `cluster` is its `Cluster`."""


class RedpandaContainer(_Redpanda, WithoutDocker):
    """A `RedpandaContainer` that starts one broker and a schema registry in this process."""
