"""Makes a detached cluster that already runs fit a new `up --detach`, without a loss of data."""

import re
import sys
from contextlib import suppress

import psutil
from msgspec.structs import replace

from minikafka.cli.detached.former_ports import find_former_ports
from minikafka.cli.detached.resolved_settings import (
    changed_settings,
    edited_topics_and_inputs,
    resolve_settings,
    with_topics_of_environment,
)
from minikafka.cli.discovery.project_state import ProjectState, RecordedCluster
from minikafka.cli.discovery.start_request import RepairRequest, StartRequest, format_up_command, recorded_request
from minikafka.cli.serving.installation import installation_fingerprint
from minikafka.cli.serving.up import refuse_harmful_configs, translate_option_errors
from minikafka.cli.serving.up_rehearsal import rehearse_restart
from minikafka.cli.settings.deleting_configs import may_delete_data
from minikafka.cli.terminal.failures import CommandFailed
from minikafka.cli.terminal.output import print_to_stderr, relay_text
from minikafka.cluster.losses.loss_file import keep_list_for_next_start
from minikafka.system import chain_shell_commands, tcp_connections

_COMMAND = "minikafka up"
_REPAIR_S = 600.0
_FIXED_BY_FOLDER = ("--brokers", "--voters", "--controllers", "node.id", "broker.id")
_REGISTRY_FIELDS = ("schema_registry", "schema_registry_port")
_RUNNING = "the cluster is already running"
_OUTDATED = f"{_RUNNING} with another version of minikafka"


def repair_or_prepare_restart(
    state: ProjectState, cluster: RecordedCluster, request: StartRequest
) -> StartRequest | None:
    """Return None once the cluster is usable as requested, or the request with which to restart it.

    Raises:
        CommandFailed: the cluster cannot be made to fit without a loss of data.
    """
    is_outdated = cluster.installation != installation_fingerprint()
    if request.is_bare:
        _repair_with_present_settings(state, cluster, is_outdated=is_outdated)
        return None
    request = _keep_registry(cluster, request)
    with translate_option_errors(_COMMAND):
        refuse_harmful_configs(request.options)
        wanted = resolve_settings(request)
    changed = changed_settings(cluster.settings, wanted)
    if changed == ["--brokers"] and _has_derived_broker_count(request, recorded_request(cluster)):
        del wanted[changed.pop()]
    has_same_folder = cluster.data_folder == wanted.get("--data", "")
    if has_same_folder and "--import" in changed:
        changed.remove("--import")
        if request.options.import_from:
            fix = "to import, run minikafka down and start with another --data"
            print_to_stderr(f"{_COMMAND}: only the first start of a data folder applies --import; {fix}")
    reason = f"{_RUNNING} with a different {', '.join(changed)}" if changed else _OUTDATED
    advice = _advise_replacement(cluster, request)
    if has_same_folder and (changed or is_outdated):
        _refuse_harmful_restart(request, cluster.settings, wanted, reason)
        try:
            rehearse_restart(request.readable_options, _ports_of(cluster))
        except CommandFailed as error:
            print_to_stderr(f"{_COMMAND}: the cluster keeps running, because it could not start with these options")
            raise type(error)(_COMMAND, request.restore_file_names(str(error))) from error
        print_to_stderr(f"{_COMMAND}: {reason}, so it restarts with its data")
        return replace(request, former_ports=find_former_ports(cluster, changed))
    if changed:
        raise CommandFailed(_COMMAND, f"{reason}; {advice}")
    _repair(state, cluster, RepairRequest(with_topics_of_environment(request), wanted), advice)
    applied = state.recorded_cluster() or cluster
    # Scripts rely on this exit code to replace a cluster in memory.
    if not cluster.data_folder and (edited := edited_topics_and_inputs(applied.settings, wanted)):
        raise CommandFailed(_COMMAND, f"{_RUNNING} with a different {', '.join(edited)}; {advice}")
    print_to_stderr(f"{_COMMAND}: {reason}; {advice}" if is_outdated else f"{_COMMAND}: {_RUNNING}")
    return None


def keep_losses_for_restart(stopped: RecordedCluster) -> None:
    """Let the restarted cluster list the records that were lost before, because the user did not end that run."""
    if stopped.data_folder:
        with translate_option_errors(_COMMAND):
            keep_list_for_next_start(stopped.data_folder)


def _repair_with_present_settings(state: ProjectState, cluster: RecordedCluster, *, is_outdated: bool) -> None:
    """Never restart: the variables and files of the cluster's options may have changed since."""
    request = recorded_request(cluster)
    advice = _advise_replacement(cluster, request)
    without_additions = replace(request, options=replace(request.options, topics=(), input=()))
    _repair(state, cluster, RepairRequest(without_additions, cluster.settings), advice)
    print_to_stderr(f"{_COMMAND}: {_OUTDATED}; {advice}" if is_outdated else f"{_COMMAND}: {_RUNNING}")


def _has_derived_broker_count(*requests: StartRequest) -> bool:
    """Return True if `--from-env` chooses the number, which even a variable without effect can alter."""
    return all(each.options.from_env and not (each.options.brokers or each.options.data) for each in requests)


def _keep_registry(cluster: RecordedCluster, request: StartRequest) -> StartRequest:
    """Add the options of the running registry, unless it was removed from the project file."""
    if (
        cluster.registry_url is None
        or request.options.schema_registry
        or request.options.schema_registry_port is not None
    ):
        return request
    earlier = recorded_request(cluster)
    if request.has_project_file and earlier.typed.keys().isdisjoint(_REGISTRY_FIELDS):
        return request
    kept = {name: getattr(earlier.options, name) for name in _REGISTRY_FIELDS}
    print_to_stderr(
        f"{_COMMAND}: the schema registry keeps running, although --schema-registry is left out; "
        "`minikafka down` stops it"
    )
    return replace(request, options=replace(request.options, **kept), typed=request.typed | kept)


def _repair(state: ProjectState, cluster: RecordedCluster, request: RepairRequest, advice: str) -> None:
    health = state.ask(request, _REPAIR_S)
    if health is None:
        raise CommandFailed(_COMMAND, f"the cluster has stopped responding; see {state.log}")
    relay_text(sys.stderr, request.start.restore_file_names(health.notes))
    if health.error is not None:
        raise CommandFailed(_COMMAND, request.start.restore_file_names(health.error))
    if health.problems:
        raise CommandFailed(_COMMAND, f"the cluster is running, but {', '.join(health.problems)}; {advice}")


def _advise_replacement(cluster: RecordedCluster, request: StartRequest) -> str:
    folder = cluster.data_folder
    effect = f"its data stays in {folder}" if folder else "its data is in memory, and will be lost"
    return f"to replace it ({effect}), run: {chain_shell_commands('minikafka down', format_up_command(request.typed))}"


def _refuse_harmful_restart(
    request: StartRequest, present: dict[str, str], wanted: dict[str, str], reason: str
) -> None:
    """Raise `CommandFailed` if the folder rules the new settings out, or they may delete data."""
    fix = f"run: {chain_shell_commands('minikafka down', format_up_command(request.typed))}"
    # A config provider may have given the running cluster another value than it gives now.
    if any("${" in value and _decides_on_deletion(name) for name, value in wanted.items()):
        raise CommandFailed(
            _COMMAND,
            f"{reason}, and its current retention is unknown; a restart may delete old data, so "
            f"check your settings, and then {fix}",
        )
    changed = changed_settings(present, wanted)
    if fixed := [name for name in changed if name in _FIXED_BY_FOLDER]:
        raise CommandFailed(
            _COMMAND,
            f"{reason}, and a data folder keeps its first {fixed[0]}; undo that change, or run "
            "minikafka down and start with another --data",
        )
    # The folder keeps a config that is left out in force.
    if any(_decides_on_deletion(name) for name in changed if name in wanted):
        raise CommandFailed(_COMMAND, f"{reason}; the change may delete old data, so to apply it, {fix}")


def _decides_on_deletion(setting: str) -> bool:
    return not setting.startswith("--") and may_delete_data(setting)


def _ports_of(cluster: RecordedCluster) -> set[int]:
    """Return the ports on which a cluster listens; if those are hidden, the ones that it printed."""
    with suppress(psutil.Error):
        connections = tcp_connections(psutil.Process(cluster.process_id))
        return {connection.laddr.port for connection in connections if connection.status == psutil.CONN_LISTEN}
    return set(map(int, re.findall(r":(\d+)\b", f"{cluster.output} {cluster.bootstrap_servers}")))
