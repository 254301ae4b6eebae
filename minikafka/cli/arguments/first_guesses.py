"""Names our spelling for the words that users of Kafka's scripts, kcat and rpk type first.

These words are never accepted. A hint appears only in the error of a command line that has failed.
"""

from collections.abc import Mapping, Sequence
from itertools import takewhile

type _Hints = Mapping[str, str]
"""A hint by the words that get it, which are separated by spaces."""

_HINTS_MAX = 3

_CONNECTION: _Hints = {
    "--broker-list --brokers --zookeeper": "give the brokers with --bootstrap-server HOST:PORT",
    "--consumer.config --producer.config -F -X": "give client settings with --command-config FILE",
}
_TOPIC_ARGUMENT: _Hints = {"--topic -t": "give the topic's name without an option"}
_GROUP_ARGUMENT: _Hints = {"--group -g": "give the group's name without an option"}
_PARTITION: _Hints = {"-p": "use --partition N"}
_READ = "use `minikafka consume TOPIC`"
_WRITE = "use `minikafka produce TOPIC`"
_RESET = "use `minikafka groups reset GROUP --to earliest`"

_HINTS: Mapping[str, _Hints] = {
    "": {
        "-C consume consumer console-consumer": _READ,
        "-P produce producer console-producer": _WRITE,
        "-L cluster metadata describe list": "use `minikafka status`, or `minikafka topics list`",
        "consumer-groups": "use `minikafka groups`",
        "seek": _RESET,
        "configs": "use `minikafka topics alter TOPIC --config KEY=VALUE`",
    },
    "topics": {
        "--list ls": "use `minikafka topics list`",
        "--create": "use `minikafka topics create TOPIC`",
        "--describe": "use `minikafka topics describe TOPIC`",
        "--delete": "use `minikafka topics delete TOPIC`",
        "--alter add-partitions alter-config": "use `minikafka topics alter TOPIC`, with --partitions or --config",
        "trim trim-prefix purge": "use `minikafka topics empty TOPIC` to delete all records",
        "consume": _READ,
        "produce": _WRITE,
    },
    "topics list": _CONNECTION,
    "topics create": {
        **_TOPIC_ARGUMENT,
        **_CONNECTION,
        "--replicas": "use --replication-factor N",
        "-c --topic-config": "use --config KEY=VALUE",
    },
    "topics alter": {**_TOPIC_ARGUMENT, **_CONNECTION, "--add-config --set": "use --config KEY=VALUE"},
    "topics describe": {**_TOPIC_ARGUMENT, **_CONNECTION},
    "topics delete": {**_TOPIC_ARGUMENT, **_CONNECTION},
    "topics empty": {**_TOPIC_ARGUMENT, **_CONNECTION},
    "groups": {
        "--list ls": "use `minikafka groups list`",
        "--describe": "use `minikafka groups describe GROUP`",
        "--delete": "use `minikafka groups delete GROUP`",
        "--reset-offsets reset-offsets seek": _RESET,
    },
    "groups list": _CONNECTION,
    "groups describe": {**_GROUP_ARGUMENT, **_CONNECTION},
    "groups delete": {**_GROUP_ARGUMENT, **_CONNECTION},
    "groups reset": {
        "--to-earliest": "use --to earliest",
        "--to-latest": "use --to latest",
        "--to-offset": "use --to OFFSET",
        "--to-datetime": "use --to TIME",
        "--execute": "leave out --execute, because only --dry-run prevents the reset",
        "--all-topics": "leave out --all-topics to reset every topic in which the group has offsets",
        "--topics": "use --topic TOPIC",
        **_GROUP_ARGUMENT,
        **_CONNECTION,
    },
    "produce": {
        **_TOPIC_ARGUMENT,
        "-K -k --key --property --reader-property": "for keys, write KEY:VALUE and add `--key-separator :`",
        "-H": "use --header NAME=VALUE",
        "-z --compression-codec": "use --compression CODEC",
        "--request-required-acks": "use --acks 0, 1 or all",
        **_PARTITION,
        **_CONNECTION,
    },
    "consume": {
        **_TOPIC_ARGUMENT,
        "--group -g -G": "this command joins no group, but `minikafka groups describe GROUP` shows a group's "
        "position, and `minikafka groups reset GROUP` moves it",
        "-o --offset": "use --from-beginning, --from OFFSET or --tail N",
        "-c --num": "use --max-messages N",
        "-K --property --formatter-property": "to print more than the value, use --format key, full or json",
        "-J": "use --format json",
        "--timeout-ms": "use --exit-at-end to stop after the last record",
        "--isolation-level --read-committed": "use --isolation read_committed",
        **_PARTITION,
        **_CONNECTION,
    },
}
"""By the command without `minikafka`."""

_WHOLE_CLUSTER = {"start": "`minikafka up -d` starts a cluster", "stop": "`minikafka down` stops the cluster"}


def hints_for_foreign_words(command: str, arguments: Sequence[str]) -> list[str]:
    """Return how this command spells the words of other tools among its arguments.

    >>> hints_for_foreign_words("minikafka groups reset", ["groups", "reset", "billing", "--to-offset=5"])
    ['use --to OFFSET']
    """
    _, *path = command.split()
    typed = {word.partition("=")[0] for word in takewhile(lambda word: word != "--", arguments[len(path) :])}
    hints = (hint for words, hint in _HINTS.get(" ".join(path), {}).items() if typed.intersection(words.split()))
    return list(dict.fromkeys(hints))[:_HINTS_MAX]


def hints_for_broker_argument(command: str) -> list[str]:
    """Return what to give a fault's command in place of a missing or invalid broker."""
    further = _WHOLE_CLUSTER.get(command.rpartition(" ")[2], "`minikafka status` lists the brokers and the leaders")
    return ["give the id of a broker, such as 1", further]
