"""Kafka's tools for share groups print the same for Apache Kafka and for minikafka."""

from collections.abc import Callable
from pathlib import Path

import pytest

from tests.conformance.java_tools import Tools
from tests.conformance.test_tools import Shell, clusters, pytestmark, tools

__all__ = ["clusters", "pytestmark", "tools"]

GROUP = "consumer.group.ShareGroupCommand"
READ = ("consumer.ConsoleShareConsumer", "--timeout-ms", 30_000)


def configured(s: Shell, group: str, **configs: object) -> None:
    """Set configs of a share group, by names with underscores."""
    text = ",".join(f"{name.replace('_', '.')}={value}" for name, value in configs.items())
    outcome = s.quiet("ConfigCommand", "--alter", "--group", group, "--add-config", text)
    assert outcome.status == 0, outcome


def described(s: Shell, group: str) -> None:
    """Run all forms of --describe."""
    for option in ("--offsets", "--members", "--state"):
        s.run(GROUP, "--describe", "--group", group, option, ordered=False)
        s.run(GROUP, "--describe", "--group", group, option, "--verbose", ordered=False)


def share_groups(s: Shell) -> None:
    s.topic("shared", "1", "2", records=5)
    configured(s, "share-one", share_auto_offset_reset="earliest")
    s.run(*READ, "--topic", "shared", "--group", "share-one", "--max-messages", 5, ordered=False)
    described(s, "share-one")
    reset = (GROUP, "--reset-offsets", "--group", "share-one", "--topic", "shared")
    s.run(*reset, "--to-earliest", "--dry-run", ordered=False)
    s.run(*reset, "--to-earliest", "--execute", ordered=False)
    s.run(GROUP, "--describe", "--group", "share-one", "--offsets", ordered=False)
    s.run(*reset, "--to-datetime", "2000-01-01T00:00:00.000", "--execute", ordered=False)
    s.run(GROUP, "--delete-offsets", "--group", "share-one", "--topic", "shared")
    s.run(GROUP, "--delete-offsets", "--group", "share-one", "--topic", "absent")
    s.run(GROUP, "--describe", "--group", "share-one")
    s.run(GROUP, "--list")
    s.run(GROUP, "--list", "--state")
    s.run(GROUP, "--delete", "--group", "share-one")
    s.run(GROUP, "--delete", "--group", "absent")
    s.run(GROUP, "--describe", "--group", "absent")


def dead_letters(s: Shell) -> None:
    s.topic("letters", "1", records=2)
    create = ("TopicCommand", "--create", "--topic", "dlq.letters", "--partitions", 1)
    s.run(*create, "--config", "errors.deadletterqueue.group.enable=true")
    configured(
        s,
        "share-dead",
        share_auto_offset_reset="earliest",
        errors_deadletterqueue_topic_name="dlq.letters",
        errors_deadletterqueue_copy_record_enable="true",
    )
    s.run(*READ, "--topic", "letters", "--group", "share-dead", "--max-messages", 2, "--reject")
    s.run(
        *("consumer.ConsoleConsumer", "--topic", "dlq.letters", "--from-beginning"),
        *("--max-messages", 2, "--timeout-ms", 9_000),
        *("--formatter-property", "print.headers=true"),
        *("--formatter-property", "print.key=true"),
    )
    s.run(GROUP, "--describe", "--group", "share-dead", "--offsets")


@pytest.mark.parametrize("script", [share_groups, dead_letters], ids=lambda script: script.__name__)
def test_share_group_tool_prints_the_same_as_with_apache_kafka(
    script: Callable[[Shell], None], tools: Tools, clusters: tuple[str, str], tmp_path: Path
) -> None:
    shells = [Shell(tools, servers, tmp_path) for servers in clusters]
    for shell in shells:
        script(shell)
    assert shells[1].said == shells[0].said
