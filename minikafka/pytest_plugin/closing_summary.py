"""The section of pytest's closing summary about the topics on the cluster of `--kafka-bootstrap`.

The first fixture that uses that cluster registers the section, so no other run has it. With this
option pytest-xdist starts no workers, so one process sees all tests.
"""

from collections.abc import Iterator, Sequence
from typing import Any

import pytest

from minikafka.cluster.remote.cleanup import CleanupLog
from minikafka.core.base.words import escape_control_characters
from minikafka.pytest_plugin.options import option_value
from minikafka.system import join_shell_command

_PLUGIN_NAME = "minikafka-closing-summary"


class ClosingSummary:
    """A plugin that names the new topics and groups that are still on the cluster."""

    def __init__(self, config: pytest.Config) -> None:
        self.cleanup_log = CleanupLog()
        self._config = config
        self._written: set[str] | None = None

    def describe_taken_topics(self, topics: Sequence[str]) -> str:
        """Return the error for topics of a marker that the cluster already has."""
        lines = []
        for topic in topics:
            problem = f"The test needs a new topic {topic!r}, but"
            if topic in self.cleanup_log.in_use:
                lines.append(f"{problem} a fixture of this run has created it. Remove it from the marker.")
            else:
                lines.append(f"{problem} the cluster already has one. If it is left over from a test, run:")
                lines += [self._command(topic), "If another program uses it, give the test's topic another name."]
        return "\n".join(lines)

    def pytest_terminal_summary(self, terminalreporter: Any) -> None:
        """Write the section, unless there is nothing to report."""
        self._written = set()
        self._write_new_entries(terminalreporter, self._written)

    def write_late_entries(self) -> None:
        """Report the clean-up of the cluster of `kafka_env`, which runs after pytest's summary."""
        if self._written is not None:
            self._write_new_entries(self._config.pluginmanager.get_plugin("terminalreporter"), self._written)

    def _write_new_entries(self, reporter: Any, written: set[str]) -> None:
        entries = [entry for entry in self._entries() if entry not in written]
        written.update(entries)
        if entries:
            reporter.write_sep("=", "topics on the cluster of --kafka-bootstrap", yellow=True)
        for entry in entries:
            reporter.write_line(entry)

    def _entries(self) -> Iterator[str]:
        log = self.cleanup_log
        for topic, reason in sorted(log.left.items()):
            problem = f"Topic {topic!r} is left over: {escape_control_characters(reason)}"
            yield f"{problem}. To delete it, run:\n{self._command(topic)}"
        for topic in sorted(log.other_topics):
            yield (
                f"The new topic {topic!r} stays, because it may belong to another program. "
                "If your application has created it, delete it, and name it in the marker's `topics`."
            )
        for group in sorted(log.other_groups):
            yield (
                f"The new group {group!r} stays, because it reads a topic that no test has created. "
                "If it is your application's, delete it, and call `group(name)` in the test."
            )

    def _command(self, topic: str) -> str:
        """Return the line with the command that deletes a topic."""
        words = ["minikafka", "topics", "delete", "--if-exists", "-b", option_value(self._config, "--kafka-bootstrap")]
        if (settings := option_value(self._config, "--kafka-command-config")) is not None:
            words += ["--command-config", str(settings.path)]
        words += ["--", topic] if topic.startswith("-") else [topic]
        return f"  {escape_control_characters(join_shell_command(words))}"


def closing_summary_of(config: pytest.Config) -> ClosingSummary:
    """Return the section of this pytest run; the first call registers it."""
    summary: ClosingSummary | None = config.pluginmanager.get_plugin(_PLUGIN_NAME)
    if summary is None:
        summary = ClosingSummary(config)
        config.pluginmanager.register(summary, _PLUGIN_NAME)
        config.add_cleanup(summary.write_late_entries)  # the last clean-up to be added runs first
    return summary
