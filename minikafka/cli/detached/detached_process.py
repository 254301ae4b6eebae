"""The process of a detached cluster. It reads its request from stdin, and writes to its log."""

import asyncio
import io
import os
import sys
from collections.abc import Iterator, Sequence
from contextlib import closing, redirect_stderr, suppress
from functools import partial
from pathlib import Path

import msgspec
from msgspec.structs import replace

from minikafka.broker.net.listening import is_port_in_use, is_this_machine
from minikafka.cli.detached.cluster_record import POLL_S, ClusterRecorder
from minikafka.cli.detached.cluster_repair import ClusterRepair
from minikafka.cli.detached.detach import COMMAND, acquire_lock
from minikafka.cli.detached.former_ports import FormerPorts
from minikafka.cli.detached.resolved_settings import (
    input_setting_name,
    resolve_settings,
    topic_setting_name,
)
from minikafka.cli.discovery.project_state import Health, ProjectState
from minikafka.cli.discovery.start_request import RepairRequest, StartRequest, format_up_command
from minikafka.cli.serving.installation import keep_code_in_memory
from minikafka.cli.serving.run_command import choose_local_listener_name
from minikafka.cli.serving.stored_topic_notes import StoredTopicNotes
from minikafka.cli.serving.up import StartedCluster, serve_cluster
from minikafka.cli.serving.up_rescue import advise_rescue
from minikafka.cli.serving.up_topics import Edits, add_topics_to_running_cluster
from minikafka.cli.terminal.failures import CommandFailed, run_and_report_failures
from minikafka.cli.terminal.log_output import format_moment
from minikafka.cli.terminal.output import print_to_stderr, show_text
from minikafka.cli.terminal.running import run_until_signal, run_while_condition_holds
from minikafka.cluster.cluster import AsyncCluster
from minikafka.cluster.internals import brokers_of, metadata_image_of
from minikafka.cluster.nodes.file_hosting import CLUSTER_FILE
from minikafka.cluster.runtime.seed_and_clock import wall_ms
from minikafka.core.base.ids import TopicId


def main() -> int:
    """Run the cluster of the current directory until `minikafka down` or a signal."""
    return run_and_report_failures(_serve_detached_cluster)


def _serve_detached_cluster() -> int:
    project = Path.cwd()
    state = ProjectState.for_directory(project)
    acquire_lock(state.run_lock)  # the system releases it when this process has exited
    request = msgspec.json.decode(sys.stdin.buffer.read(), type=StartRequest)

    def should_keep_running() -> bool:
        # Without its directory or its state, no command could stop the cluster.
        return project.exists() and state.run_lock.exists() and not state.stop_request.exists()

    options = replace(request.readable_options, log_level=request.options.log_level or "info")
    notes: list[StoredTopicNotes] = []
    with advise_rescue(options.data, request.typed), closing(FormerPorts(request.former_ports)) as ports:
        serving = serve_cluster(
            ports.apply_to_http_servers(options),
            lambda started: _ReadyCluster(state, request, started, notes).serve(),
            before_start=partial(ports.apply_to_brokers, options),
            up_command=format_up_command(request.typed),
            keep_notes=notes.append,
            typed=request.typed,
        )
        code = run_until_signal(run_while_condition_holds(should_keep_running, serving))
    _log_event("the cluster has stopped")
    state.record.unlink(missing_ok=True)
    state.client_settings.unlink(missing_ok=True)
    return code


def _log_event(event: str) -> None:
    with suppress(OSError):  # a full disk must not stop the cluster
        show_text(f"{format_moment(wall_ms() / 1000)} {event}")


def _warn_about_unpublished_port(cluster: AsyncCluster) -> None:
    """Listeners that were copied from a Compose file rely on its `ports`, which do not exist here."""
    for listener in brokers_of(cluster).bound_listeners[cluster.brokers[0]]:
        host, port = listener.advertised_listener.host, listener.advertised_listener.port
        if (
            listener.is_advertised
            and port != listener.port
            and is_this_machine(host)
            and not is_port_in_use(host, port)
        ):
            print_to_stderr(
                f"{COMMAND}: the listener {listener.name} advertises port {port}, on which nothing listens; "
                f"unless a proxy will, replace the listeners in the project file with port = {port}"
            )


def _unapplied_settings(request: StartRequest, notes: StoredTopicNotes) -> Iterator[str]:
    """Yield the settings that the next `up` must look at again, because the start has printed a note instead."""
    yield from map(topic_setting_name, notes.unchanged_topics)
    if notes.unfilled_topics:  # one file can fill several topics, and an unchanged input gets no note
        yield from map(input_setting_name, request.options.input)


class _ReadyCluster:
    """Keeps the record of a started cluster current, and answers the questions of commands."""

    def __init__(
        self, state: ProjectState, request: StartRequest, started: StartedCluster, notes: Sequence[StoredTopicNotes]
    ) -> None:
        self._state = state
        self._cluster = cluster = started.cluster
        self._repair = ClusterRepair(cluster)
        self._files = brokers_of(cluster).files
        self._folder_at_start = self._identify_data_folder()
        self._known_topics = self._topic_ids()
        self._refused_topics: Sequence[str] = ()
        if choose_local_listener_name(cluster) is None:
            print_to_stderr(
                f"{COMMAND}: the advertised host is not this machine, so other clients here may "
                "not reach the brokers; --containers serves both this machine and containers"
            )
        if request.has_project_file:
            _warn_about_unpublished_port(cluster)
        keep_code_in_memory(has_console=started.http_url is not None, has_registry=started.registry_url is not None)
        self._recorder = ClusterRecorder(state, request, started)
        unapplied = {*_unapplied_settings(request, each) for each in notes}
        self._recorder.record = replace(
            self._recorder.record,
            settings={name: value for name, value in resolve_settings(request).items() if name not in unapplied},
            start_log_bytes=os.fstat(sys.stderr.fileno()).st_size,
        )

    async def serve(self) -> None:
        """Serve until the task is cancelled; raise `CommandFailed` if the data folder disappears."""
        _log_event(f"the cluster is ready at {self._cluster.bootstrap_servers}")
        self._state.project_mark.touch(0o600)
        try:
            while self._has_its_folder():
                self._recorder.update()
                await self._state.answer_questions(self._respond)
                await asyncio.sleep(POLL_S)
        finally:
            if not self._has_its_folder():
                # A clean shutdown would write checkpoints into whatever is at that path now.
                while nodes := brokers_of(self._cluster).nodes:
                    await self._cluster.crash(min(nodes))
        raise CommandFailed(COMMAND, "the cluster has stopped, because its folder is gone")

    def _has_its_folder(self) -> bool:
        return self._identify_data_folder() == self._folder_at_start

    def _identify_data_folder(self) -> int | None:
        """Return the inode of the folder's lock, which differs in a restored copy of the folder."""
        with suppress(OSError):
            if self._files is not None and (self._files.path / CLUSTER_FILE).exists():
                return (self._files.path / ".lock").stat().st_ino
        return None

    def _topic_ids(self) -> set[TopicId]:
        """Return ids, because a client may at once create a deleted topic again."""
        return {topic.topic_id for topic in metadata_image_of(self._cluster).topics.values()}

    async def _respond(self, question: bytes) -> Health:
        with redirect_stderr(io.StringIO()) as notes:
            try:
                request = msgspec.json.decode(question, type=RepairRequest | None)
                if request is not None:
                    await self._repair.repair(request.start)
                problems = self._repair.problems()
                if request is not None and not problems:
                    await self._add_declared_topics(request)
            except Exception as error:  # noqa: BLE001 - the command fails, but the data stays
                return Health([], notes.getvalue(), str(error) or repr(error))
        return Health(problems, notes.getvalue())

    async def _add_declared_topics(self, request: RepairRequest) -> None:
        record = self._recorder.record
        start = request.start
        edited = [name for name, value in request.settings.items() if record.settings.get(name) != value]
        input_names = dict(zip(start.readable_options.input, map(input_setting_name, start.options.input), strict=True))
        edits = Edits(
            topics=[text for text in start.options.topics if topic_setting_name(text) in edited],
            inputs=[text for text, name in input_names.items() if name in edited],
            earlier_topics=record.options.get("topics", ()),
            refused_topics=self._refused_topics,
        )
        has_all = not edits.topics and not edits.inputs and self._known_topics <= self._topic_ids()
        if has_all or not (start.options.topics or start.options.input):
            return
        os.chdir(record.directory)  # the directory may have been created again
        up_command = format_up_command(start.typed)
        refused = await add_topics_to_running_cluster(self._cluster, start.readable_options, edits, up_command)
        self._known_topics |= self._topic_ids()
        self._refused_topics = refused.topics
        # The record keeps the earlier form of a refused edit, so that the next `up` reports it again.
        unapplied = {*map(topic_setting_name, refused.topics), *(input_names[text] for text in refused.inputs)}
        topics = [text for text in start.options.topics if text not in refused.topics]
        topics += [text for text in edits.earlier_topics if topic_setting_name(text) in unapplied]
        self._recorder.update(
            options=msgspec.to_builtins(replace(start.options, topics=tuple(topics))),
            typed=start.typed or None,
            settings=record.settings
            | {name: value for name, value in request.settings.items() if name not in unapplied},
        )
