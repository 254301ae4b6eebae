"""Apache Kafka and minikafka with the same authorizer, users and configs."""

from collections.abc import Iterator
from contextlib import contextmanager

from minikafka import Cluster
from tests.conformance.oracle import AT_ONCE, KAFKAS
from tests.conformance.permissions.permitted import PASSWORD, USERS, Server
from tests.conformance.secure_kafka import SecureKafka

__all__ = ["apache_kafka", "minikafka"]

_LISTENER = "SASL_PLAINTEXT"
_LOGINS = " ".join(f'user_user{number}="{PASSWORD}"' for number in range(USERS))
_PLAIN = "org.apache.kafka.common.security.plain.PlainLoginModule"
CONFIG: dict[str, object] = {
    **AT_ONCE,
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    # Clients of the listener without authentication, and Apache Kafka's brokers.
    "super.users": "User:ANONYMOUS",
    "sasl.enabled.mechanisms": "PLAIN",
    "listener.name.sasl_plaintext.plain.sasl.jaas.config": f"{_PLAIN} required {_LOGINS};",
    "group.share.enable": "true",
    "offsets.topic.num.partitions": 1,
    "transaction.state.log.num.partitions": 1,
    "share.coordinator.state.topic.num.partitions": 1,
}


@contextmanager
def apache_kafka() -> Iterator[Server]:
    """Run Apache Kafka."""
    with SecureKafka({**KAFKAS, **CONFIG}, {_LISTENER: _LISTENER}) as kafka:
        yield Server(kafka.bootstrap_servers, kafka.address(_LISTENER))


@contextmanager
def minikafka() -> Iterator[Server]:
    """Run one broker of minikafka."""
    listeners = f"PLAINTEXT://127.0.0.1:0,{_LISTENER}://127.0.0.1:0"
    with Cluster(1, {**KAFKAS, **CONFIG, "listeners": listeners}) as cluster:
        yield Server(cluster.addresses("PLAINTEXT"), cluster.addresses(_LISTENER))
