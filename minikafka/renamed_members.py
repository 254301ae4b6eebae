"""The names that members of returned objects had in earlier releases, which keep working."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, TypeVar

__all__ = ["RENAMED", "RENAMED_PARAMETERS", "with_old_names"]

ClassT = TypeVar("ClassT", bound=type)

RENAMED = {
    "broker.requests.fault_rules.ActiveFault": {"fires": "count_match_and_try_fire", "let_go": "release_held_requests"},
    "check.check_options.CheckOptions": {
        "again": "replay_command",
        "asks_for": "is_fault_requested",
        "pairs": "name_value_pairs",
        "password_mask": "make_password_masker",
        "path": "resolve_file_path",
        "relayed": "proxied_servers",
        "request_target": "request_method_and_url",
        "stream": "results_stream_name",
        "uses": "uses_placeholder",
    },
    "cluster.remote.existing_cluster.ExistingCluster": {
        "cleaned": "clean_up_after_test",
        "difference": "describe_option_mismatch",
        "config_difference": "describe_config_mismatch",
    },
    "cluster.services.service_host.ServiceHost": {
        "expire_members": "expire_clients",
        "gone_members": "open_connections",
    },
    "core.quorum.voters.Voter": {"is_same": "has_identity"},
    "core.quorum.voters.VoterSet": {
        "differs_by": "count_differing_voters",
        "holds": "has_voter",
        "minus": "without_voter",
        "plus": "with_voter",
    },
    "core.wire.versions.ApiKey": {"title": "pascal_case_name"},
    "sim.engine.hosts.Incarnation": {"free_port": "allocate_port", "keep": "track_task"},
    "sim.engine.loop.SimLoop": {
        "at_ns": "schedule_at_ns",
        "enqueue": "enqueue_callback",
        "fail": "abort_run",
        "here": "running_incarnation",
        "next_number": "next_serial_number",
        "pending": "format_pending_tasks",
        "spend": "spend_virtual_time",
        "stall": "stall_process",
    },
    "sim.engine.trace.Trace": {"annotate": "annotate_last_event"},
    "sim.engine.transports.SimTransport": {
        "blame": "set_fault_reason",
        "cut_off": "reset_by_network",
        "fail": "fail_connection",
        "open": "attach_protocol",
        "process_died": "on_process_died",
        "receive": "receive_segment",
        "room_found": "on_window_opened",
    },
    "sim.model.metadata_history.MetadataHistory": {"read": "replay_new_records", "settled": "after_batch"},
    "sim.model.partition_model.ClusterModel": {
        "complete": "count_isr_and_elr",
        "disk_changed": "on_disk_data_lost",
        "disk_damaged": "on_disk_damaged",
        "disk_replaced": "on_disk_replaced",
        "disk_restored": "on_disk_restored",
        "find": "find_partition",
        "forgets_producers": "may_expire_producers",
        "hosted": "hosted_partition",
        "is_restored": "has_started_from_backup",
        "led": "leader_replica",
        "may_have_lost_group": "may_have_lost_share_group_state",
        "partition": "get_or_create_partition",
        "started": "record_broker_start",
        "state": "committed_partition_state",
        "stopped": "record_clean_shutdown",
    },
    "sim.rules.invariants.Invariants": {
        "add": "add_check",
        "ghost": "model",
        "look_at": "check_response",
        "run": "run_hook_checks",
    },
    "sim.rules.invariants.ResponseEvent": {"ghost": "model", "results": "partition_results"},
    "sim.sim_hosting.SimClock": {"lead_ms": "advanced_by_ms", "steady_ms": "unadvanced_monotonic_ms"},
    "sim.sim_hosting.SimHosting": {
        "advance": "advance_clock",
        "balance": "open_load_balancer",
        "change_links": "apply_link_fault",
        "clients": "client_names",
        "cuts": "severed_links",
        "empty_disk": "erase_disk",
        "end_faults": "end_faults_before_close",
        "open_ports": "assign_listener_ports",
        "place": "prepare_broker_environment",
        "publish": "notify_fault_callbacks",
    },
}
"""For each class below `minikafka`, the current name of a member by its released name."""

RENAMED_PARAMETERS = {
    "count_match_and_try_fire": {"free": "may_fire"},
    "leader_replica": {"place": "partition"},
    "on_disk_data_lost": {"ends": "end_offsets"},
    "open_load_balancer": {"index": "listener_index"},
    "replay_command": {"seed": "selection"},
    "spend_virtual_time": {"ns": "duration_ns"},
}
"""For some of these methods, the current name of a parameter by its released name."""


class _OldName:
    """Reads and writes a member under its current name, which a subclass may override."""

    def __init__(self, present: str, parameters: Mapping[str, str]) -> None:
        self._present = present
        self._parameters = parameters

    def __get__(self, instance: object, owner: type | None = None) -> Any:
        if instance is None:
            return getattr(owner, self._present, self)
        member = getattr(instance, self._present)
        if not self._parameters:
            return member

        def call_with_present_parameters(*args: Any, **kwargs: Any) -> Any:
            renamed = {self._parameters.get(name, name): value for name, value in kwargs.items()}
            return member(*args, **renamed)

        return call_with_present_parameters

    def __set__(self, instance: object, value: object) -> None:
        setattr(instance, self._present, value)


def with_old_names(cls: ClassT) -> ClassT:
    """Give a class the released names that `RENAMED` lists for it."""
    path = f"{cls.__module__}.{cls.__name__}".removeprefix("minikafka.")
    for released, present in RENAMED[path].items():
        setattr(cls, released, _OldName(present, RENAMED_PARAMETERS.get(present, {})))
    return cls
