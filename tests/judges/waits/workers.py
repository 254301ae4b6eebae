"""What a worker process of the command does. It imports minikafka only when it knows from where."""

import logging
import sys
import time
from collections.abc import Sequence
from pathlib import Path
from typing import Any


def prepare(source: Path | None, bug: str | None) -> None:
    """Import minikafka from a source tree, and plant a bug in it."""
    # That tree has a folder `tests` too, so it must not stay on the path.
    sys.path.insert(0, str(source or ""))
    import minikafka

    del sys.path[0]
    if source is not None and not Path(minikafka.__file__).is_relative_to(source):
        raise SystemExit(f"{source} contains no package minikafka")
    logging.getLogger().addHandler(logging.NullHandler())
    if bug is not None:
        from tests.judges.waits.planted_bugs import plant

        plant(bug)


def judge_seed(seed: int, libraries: Sequence[str], explain: bool = False) -> dict[str, Any]:
    """Return the verdicts of a seed, or the error that has prevented them, as JSON values.

    Args:
        libraries: those that take turns on sockets; empty for the simulator.
    """
    from tests.judges.waits.seeds import run_seed
    from tests.judges.waits.verdicts import judge

    sockets = bool(libraries)
    library = libraries[seed % len(libraries)] if sockets else "aiokafka"
    began = time.process_time()
    result: dict[str, Any] = {"seed": seed, "sockets": sockets, "library": library, "verdicts": [], "error": None}
    try:
        history = run_seed(seed, sockets=sockets, library=library)
    except Exception as error:  # noqa: BLE001 - the other seeds go on, and the command reports it
        result["error"] = repr(error)
    else:
        result["verdicts"] = [verdict._asdict() for verdict in judge(history)]
        if explain:
            events = [(call.ended, call) for call in history.calls]
            events += [(each.time, each) for each in (*history.written, *history.notes)]
            lines = [str(event) for _, event in sorted(events, key=lambda event: event[0])]
            result["explanation"] = "\n".join([str(history.plan), *lines])
    return result | {"processor_s": time.process_time() - began}
