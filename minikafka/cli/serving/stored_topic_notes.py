"""Says why an existing topic differs from its `--topic` or `--input`, and how to apply that with the least loss."""

from collections.abc import Collection, Mapping, Sequence

from msgspec import Struct
from msgspec.structs import replace

from minikafka.cli.arguments.parsing import TopicSpec, has_partition_count, parse_topic
from minikafka.cli.terminal.output import print_to_stderr
from minikafka.cluster.cluster import AsyncCluster
from minikafka.cluster.internals import brokers_of
from minikafka.core.base.words import escape_control_characters
from minikafka.system import chain_shell_commands, join_shell_command
lazy from minikafka.cluster.stored.stored_notes import describe_stored_topic_mismatch


class StoredTopicNotes(Struct, frozen=True):
    """Prints the notes of one start, or of one `up --detach` for a running cluster.

    Args:
        command: the name at the start of each note.
        up_command: the command line of a detached cluster. For any other cluster, a note recommends
            no command line, because that might reach another cluster.
        declared_topics: the values of `--topic`.
        edited_topics: the only topics whose `--topic` gets a note; None for all.
        edited_inputs: the same for `--input`.
        earlier_specs: how the topics were declared before, if that is known.
        reported_specs: the declarations that got a note from the previous `up`.
        unchanged_topics: receives each topic that stays unlike its `--topic`.
        unfilled_topics: receives each topic whose `--input` is left out.
    """

    cluster: AsyncCluster
    command: str
    up_command: str | None
    declared_topics: Sequence[str] = ()
    edited_topics: Collection[str] | None = None
    edited_inputs: Collection[str] | None = None
    earlier_specs: Sequence[TopicSpec] = ()
    reported_specs: Sequence[TopicSpec] = ()
    unchanged_topics: set[str] = set()
    unfilled_topics: set[str] = set()

    def report_differences(self, spec: TopicSpec) -> None:
        """Print a note if an existing topic differs from its declaration."""
        name = spec.name
        if self.edited_topics is not None and name not in self.edited_topics:
            return
        overview = self.cluster.overview()
        partitions = self._required_partitions(spec)
        differences = describe_stored_topic_mismatch(overview, name, partitions, spec.replication_factor, spec.config)
        topic = overview.topics[name]
        if differences:
            count = len(topic.partitions)
            keys = [key for key, value in spec.config.items() if topic.config.get(key) != value]
            factors = (None, len(topic.partitions[0].replicas))
            needs_new_topic = (partitions or count) < count or spec.replication_factor not in factors
            # An edit of a config is no reason to give up the partitions that the user has added.
            is_config_edit = keys and any(replace(each, config=spec.config) == spec for each in self.earlier_specs)
            if needs_new_topic and not is_config_edit:
                deletion = self._advise_deletion(name, "create it again")
                fix = f"to keep it, declare the partitions and replicas that it has; {deletion}"
            else:
                fix = self._advise_alteration(spec, count, keys)
            self._print(f"--topic is not fully applied to the stored topic {name!r}, which has {differences}; {fix}")
            self.unchanged_topics.add(name)
        self._report_removed_configs(spec, topic.config)

    def _required_partitions(self, spec: TopicSpec) -> int | None:
        """Return None if the declaration leaves the number open, so that `topics alter` may raise it."""
        is_open = any(parse_topic(text) == spec and not has_partition_count(text) for text in self.declared_topics)
        earlier = [each for each in self.earlier_specs if each.name == spec.name]
        was_higher = any(each.partitions > 1 for each in earlier)
        # Scripts replace a cluster in memory if an edit would give a new cluster other topics.
        needs_replacement = earlier and brokers_of(self.cluster).files is None
        return None if is_open and not (was_higher or needs_replacement) else spec.partitions

    def _report_removed_configs(self, spec: TopicSpec, stored: Mapping[str, str]) -> None:
        """`topics alter` cannot remove a config, so after the first note, any value but the declared one settles it."""
        earlier = (item for each in self.earlier_specs if each.name == spec.name for item in each.config.items())
        removed = {key: value for key, value in earlier if key not in spec.config and key in stored}
        is_news = spec not in self.reported_specs
        if kept := [key for key, value in removed.items() if is_news or stored[key] == value]:
            options = " ".join(f"--config {key}=VALUE" for key in kept)
            self._print(
                f"the stored topic {spec.name!r} keeps its {', '.join(kept)}; "
                f"to set another value, run: minikafka topics alter {spec.name} {options}"
            )
            self.unchanged_topics.add(spec.name)

    def report_skipped_input(self, topic: str, reason: str) -> None:
        """Print a note that a topic is not filled again."""
        if self.edited_inputs is None or topic in self.edited_inputs:
            fix = self._advise_deletion(topic, "fill it again")
            self._print(f"{topic!r} {reason}, so its --input is left out; {fix}")
            self.unfilled_topics.add(topic)

    def _advise_alteration(self, spec: TopicSpec, count: int, keys: Sequence[str]) -> str:
        if self.up_command is None:
            return "`minikafka topics alter` can change it without deleting it"
        words = ["minikafka", "topics", "alter", spec.name]
        if spec.partitions > count:
            words += ["--partitions", str(spec.partitions)]
        for key in keys:
            words += ["--config", f"{key}={spec.config[key]}"]
        return f"to change it without deleting it, run: {join_shell_command(words)}"

    def _advise_deletion(self, topic: str, purpose: str) -> str:
        if self.up_command is None:
            return f"to {purpose}, delete the topic with its records"
        delete = join_shell_command(["minikafka", "topics", "delete", topic])
        return (
            f"to delete this topic with its records and {purpose}, run: {chain_shell_commands(delete, self.up_command)}"
        )

    def _print(self, note: str) -> None:
        print_to_stderr(escape_control_characters(f"{self.command}: {note}"))
