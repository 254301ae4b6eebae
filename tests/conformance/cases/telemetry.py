"""GetTelemetrySubscriptions (71) and PushTelemetry (72); the broker lists neither without a plugin."""

import uuid
from typing import Any

from tests.conformance.case import Script, case

GET, PUSH = 71, 72
ZERO, ONE = uuid.UUID(int=0), uuid.UUID(int=1)


def _got(s: Script, label: str, instance: uuid.UUID | None) -> Any:
    """Ask for a subscription, and record what does not depend on chance."""
    answer = s.other(GET, 0, client_instance_id=instance)
    s.note(
        label,
        {
            "error": int(answer.error_code),
            "has id": answer.client_instance_id is not None,
            "metrics": list(answer.requested_metrics),
            "codecs": list(answer.accepted_compression_types),
            "interval": answer.push_interval.total_seconds(),
            "bytes": answer.telemetry_max_bytes,
            "delta": answer.delta_temporality,
        },
    )
    return answer


@case(GET, (0, 0))
def subscriptions(s: Script) -> None:
    given = _got(s, "first", None).client_instance_id
    _got(s, "too soon", given)
    _got(s, "own id", uuid.uuid4())


@case(PUSH, (0, 0))
def pushes(s: Script) -> None:
    def push(label: str, **fields: Any) -> None:
        whole = {
            "client_instance_id": found.client_instance_id,
            "subscription_id": found.subscription_id,
            "terminating": False,
            "compression_type": 0,
            "metrics": b"",
        }
        s.check(label, PUSH, 0, **{**whole, **fields})

    found = s.other(GET, 0, client_instance_id=None)
    push("zero id", client_instance_id=ZERO)
    push("reserved id", client_instance_id=ONE)
    push("unknown subscription", subscription_id=found.subscription_id + 1)
    # The client may ask again at once, and has a new try.
    found = s.other(GET, 0, client_instance_id=found.client_instance_id)
    push("good", metrics=b"")
    push("too soon")
    push("last", terminating=True)
    push("after the last", terminating=True)
