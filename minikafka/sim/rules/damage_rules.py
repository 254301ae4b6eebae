"""Rules about damaged disks and the files of users: S6, S7 (docs/invariants.md)."""

from __future__ import annotations

from minikafka.sim.rules.invariants import Applied, Opened, Replica, check

__all__: list[str] = []


@check("S6", "opened")
def _damage_shortens_no_log(opened: Opened) -> str | None:
    """After a clean shutdown a log has its end offset, whatever has happened to its files.

    A shorter log that leads makes the other replicas remove their records.
    """
    end = opened.expected.closed_at.get(opened.broker, 0)
    if opened.log.log_end_offset < end and not opened.expected.internal:
        return (
            f"broker {opened.broker} had closed {opened.expected.name} at offset {end}, but "
            f"opens it with an end of {opened.log.log_end_offset}"
        )
    return None


@check("S7", "applied")
@check("S7", "truncated")
def _files_of_users_stay(event: Applied | Replica) -> str | None:
    """A broker deletes and changes only files that it has written."""
    for name, (size, present_size) in event.model.user_files.get(event.broker, {}).items():
        if present_size() != size:
            return (
                f"broker {event.broker} has changed a user's file: {name} had {size} bytes, and "
                f"has {present_size()}"
            )
    return None
