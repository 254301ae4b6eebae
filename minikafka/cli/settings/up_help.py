"""The help and the limits of the options of `minikafka up`, `run` and `broker`.

`up_options.py` joins them with the names, types and defaults of its fields.
"""

from typing import NamedTuple

_NODES_MAX = 10_000


class Help(NamedTuple):
    """The description of an option, the name of its value, and the limits of a number."""

    text: str
    metavar: str = "N"
    least: int | None = None
    most: int | None = None


_LIFETIME = {
    "Starting and stopping": {
        "detach": Help(
            "Run in the background, and return when the cluster is ready. Commands in this "
            "directory or below it use this cluster. Stop it with `minikafka down`."
        ),
        "exit_with": Help("Stop the cluster when the process with this PID exits.", "PID", least=0),
        "no_project_file": Help(
            "Ignore minikafka.toml. Default: take options from the [up] table of the nearest such file."
        ),
    }
}
_CONTAINERS = {
    "Clients in containers": {
        "containers": Help(
            "Also serve clients in containers, which reach this machine as NAME, and print "
            "their addresses. Default NAME: host.docker.internal.",
            "[NAME]",
        )
    }
}
_OUTPUT = {
    "Output": {
        "log_level": Help(
            "What to write to stderr: 'info' adds faults, elections and ISR changes, and 'debug' "
            "adds routine events. Default: 'warning', or 'info' for the log of `up --detach`.",
            "debug|info|warning|error",
        )
    }
}
_CLUSTER = {
    "Topics and data": {
        "data": Help(
            "Keep topics, groups and schemas in this folder for the next start. Default: keep them in memory.", "DIR"
        ),
        "topics": Help(
            "Create a topic. Topic configs can follow, as in orders:3:cleanup.policy=compact. Can be repeated.",
            "NAME[:PARTITIONS[:RF]]",
        ),
        "input": Help(
            "Load records into a topic before clients connect. The file contains one value "
            "per line, or records as `produce --format json` reads them. Can be repeated.",
            "TOPIC=@FILE",
        ),
        "import_from": Help(
            "Copy the topics from an Apache Kafka log directory, or from one partition such "
            "as DIR/orders-0. Can be repeated.",
            "DIR",
        ),
        "schema_registry": Help("Start a schema registry on port 8081, or on a free port if 8081 is in use."),
    },
    "Addresses": {
        "port": Help(
            "Port of the first broker. The other brokers use the following ports. 0 picks free ports. Default: 9092.",
            "PORT",
            least=0,
            most=65_535,
        ),
        "host": Help(
            "Address to listen on for Kafka clients. Use :: for all interfaces. Default: 127.0.0.1 and ::1.", "HOST"
        ),
        "advertised_host": Help(
            "Host name that the brokers advertise to clients. Default: --host, or localhost if that is 0.0.0.0 or ::.",
            "HOST",
        ),
        "http_port": Help(
            "Port of the HTTP API and the web console. Default: 8080 for `up` in the "
            "foreground if that port is free, and otherwise any free port.",
            "PORT|off",
        ),
        "schema_registry_port": Help(
            "Start a schema registry on this port. 0 picks a free port.", "PORT", least=0, most=65_535
        ),
    },
    "Brokers": {
        "brokers": Help(
            "Number of brokers. Default: 3, or as many as the stored cluster, the list of "
            "racks or the KAFKA_* variables require.",
            least=1,
            most=_NODES_MAX,
        ),
        "config": Help("Set a Kafka broker config. Can be repeated.", "KEY=VALUE"),
        "properties": Help("Read broker configs from a server.properties file. Other options take precedence.", "FILE"),
        "from_env": Help(
            "Read broker configs from KAFKA_* and KAFKA_CFG_* variables, as the Apache, "
            "Confluent and Bitnami images do."
        ),
        "version": Help("Emulate this Apache Kafka release, such as 3.9. Default: the newest release.", "RELEASE"),
        "defaults": Help(
            "Default values of the broker configs: 'kafka' uses Apache Kafka's, and "
            "'minikafka' shortens the timeouts for groups and failovers. Default: "
            "'minikafka'.",
            "minikafka|kafka",
        ),
        "races": Help(
            "Let clients lose the races that Kafka has without any fault, such as a new topic that is not listed yet."
        ),
        "racks": Help("Rack names, one for each broker, separated by commas.", "RACK,..."),
        "voters": Help("Number of voters in the metadata quorum. Default: 3, or 1 with fewer than 3 brokers."),
        "controllers": Help(
            "Number of dedicated controllers, which vote in place of the brokers, so that any "
            "number of brokers can fail. Default: none.",
            least=0,
            most=_NODES_MAX,
        ),
        "transport": Help("Connect the brokers to each other in memory or over TCP sockets.", "memory|tcp"),
        "seed": Help("Random seed, which makes generated ids repeatable."),
    },
    "Security and remote access": {
        "security": Help(
            "Require ssl, sasl_plaintext or sasl_ssl from clients. `up` prints the client "
            "properties needed to connect. Default: plaintext.",
            "PROTOCOL",
        ),
        "users": Help("Add a SASL user. Can be repeated. Default on loopback: app=secret.", "NAME=PASSWORD"),
        "http_host": Help(
            "Address of the HTTP API. If other machines can reach it, it needs a token: set MINIKAFKA_HTTP_TOKEN, "
            "unless clients must log in, in which case the cluster generates one.",
            "HOST",
        ),
        "http_allowed_hosts": Help(
            "Accept HTTP requests for this host name, besides localhost and IP addresses. Can be repeated.", "NAME"
        ),
        "http_without_token": Help(
            "Allow other machines to use the HTTP API without a token, for example in a container. "
            "Not for a cluster whose clients must log in."
        ),
    },
}
_BROKER = {
    "This broker": {
        "node_id": Help("Id of this broker. It votes in the metadata quorum if --voters lists this id.", least=0),
        "voters": Help(
            "The id and --broker-listen address of each voter in the metadata quorum. Give every broker the same list.",
            "ID@HOST:PORT,...",
        ),
        "listen": Help(
            "Address to listen on for clients. Port 0 picks a free port. Default: 127.0.0.1:9092.", "HOST:PORT"
        ),
        "broker_listen": Help(
            "Address to listen on for other brokers. Default: this broker's address in --voters, or a free port.",
            "HOST:PORT",
        ),
        "advertised_host": Help(
            "Host name that the broker advertises to clients. Default: the host of "
            "--listen, or localhost if that is 0.0.0.0 or ::.",
            "HOST",
        ),
        "data": Help(
            "Directory for the logs. Default: log.dirs in --properties. With neither, the "
            "logs are kept in memory, so a restart loses the broker's records, votes and "
            "metadata.",
            "DIR",
        ),
        "cluster_id": Help("The cluster id. Default: the id stored in --data, or an id derived from --voters.", "ID"),
    },
    "Configs, data and security": {
        name: text
        for section in _CLUSTER.values()
        for name, text in section.items()
        if name in ("config", "properties", "version", "import_from", "security", "users", "from_env")
    },
}

RUN_HELP = _CLUSTER | _OUTPUT
UP_HELP = _LIFETIME | _CONTAINERS | _CLUSTER | _OUTPUT
BROKER_HELP = _BROKER | _OUTPUT
