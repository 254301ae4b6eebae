"""The broker configs that minikafka has in addition to Kafka's."""

from minikafka.core.config.keys import parse_config_key_table

# System properties of Java. The command line takes them from KAFKA_OPTS.
JAAS_FILE = "java.security.auth.login.config"
ALLOWED_URLS = "org.apache.kafka.sasl.oauthbearer.allowed.urls"

REGISTERS = "broker.registration.enable"
"""False for a node that is only a controller: it gets no partitions, and clients do not see it."""

LIKE_ZOOKEEPER = "zookeeper.errors.enable"
"""True to report new topics and, before 4.0, to elect leaders as a cluster with ZooKeeper does."""

COMPARES_REPLICAS = "replica.comparison.enable"
"""False lets a broker that starts from files lead and vote with them unchecked, as in Kafka."""

SESSION_GRACE = "broker.session.grace.ms"
"""The time that brokers get to find a new controller, if their session is shorter than that."""

HEARTBEAT_SAFEGUARDS = "group.consumer.heartbeat.safeguards.enable"
"""True prevents two stalls of librdkafka that a short heartbeat interval makes likely."""

SHORTCUTS = "shortcuts.enable"
"""False makes brokers wait, elect and forget as Kafka's do, where a test would be quicker otherwise."""

OWN_KEYS = parse_config_key_table(f"""
log.memory.max.bytes LONG ~ R 0..
{REGISTERS} BOOLEAN true R
{LIKE_ZOOKEEPER} BOOLEAN false R
{COMPARES_REPLICAS} BOOLEAN true R
{SHORTCUTS} BOOLEAN true R
{SESSION_GRACE} INT 0 R 0..
{HEARTBEAT_SAFEGUARDS} BOOLEAN false R
transaction.marker.delay.ms INT 0 R 0..
metadata.apply.delay.ms INT 0 R 0..
{JAAS_FILE} STRING ~ R
{ALLOWED_URLS} STRING ~ R
""")
"""These configs by name. Tools list one only if it is set, as Kafka lists an unknown config, or if they name it."""

SET_BY_DEFAULTS = (SESSION_GRACE, HEARTBEAT_SAFEGUARDS, SHORTCUTS)
"""A cluster sets these without being asked, so tools never list them."""
