"""Consumers with kafkajs, Sarama, franz-go and kafka-go that obey lines of text, for the judges.

They take the arguments and orders of tests/judges/misses/consumers.py, and make the same reports. For the judge of
waits, they can do a little more:

- `topic` may list several topics, separated by commas. The positions are then meaningless.
- With `handles=order`, a record counts as handled, and is committed, only when the next order has arrived. The order
  `done` has no other effect.
- They report `assigned`, `revoked`, and `from TOPIC PARTITION OFFSET` before each `got`.
- They exit without leaving their group if their input ends.

For the judge of duplicates, kafkajs, Sarama and kafka-go also obey `commit PARTITION OFFSET`, and the first two `pause`
and `resume`. With `poll_ms`, kafkajs sends no heartbeats while it is busy.

None of these libraries reveals the position at which it starts, so each program watches its own Fetch requests.
"""

import subprocess
from collections.abc import Iterable
from pathlib import Path
from typing import NamedTuple

_FOLDER = Path(__file__).parent
_BUILD = _FOLDER.parents[2] / "build"
_GO_PROGRAM = _BUILD / "go" / "consumer"


class Abilities(NamedTuple):
    """What a library can do. The defaults are those of the Java client.

    Args:
        assigns_in_group: it reads chosen partitions, and commits for a group that it has not joined.
        reads_without_group: it reads chosen partitions without any group.
        seeks_at_start: a member can choose its first offset.
        seeks: a member can move while it is reading.
        knows_transactions: it leaves out markers and aborted records.
        resets_beyond_end: it moves if its position is beyond the end of the log.
        follows_new_topic: it goes on reading if its topic is deleted and created again.
    """

    assigns_in_group: bool = True
    reads_without_group: bool = True
    seeks_at_start: bool = True
    seeks: bool = True
    knows_transactions: bool = True
    resets_beyond_end: bool = True
    follows_new_topic: bool = True


LIBRARIES = {
    "kafkajs": Abilities(assigns_in_group=False, reads_without_group=False),
    "sarama": Abilities(assigns_in_group=False, seeks=False),
    "franz-go": Abilities(assigns_in_group=False, follows_new_topic=False),
    "kafka-go": Abilities(
        assigns_in_group=False,
        seeks_at_start=False,
        seeks=False,
        knows_transactions=False,
        resets_beyond_end=False,
        follows_new_topic=False,
    ),
}


def abilities_of(library: str) -> Abilities:
    """Return what one of these libraries can do, or any other library of the judges."""
    return LIBRARIES.get(library, Abilities())


def build(libraries: Iterable[str]) -> None:
    """Compile the Go program if one of these libraries needs it. `make setup` installs kafkajs."""
    if any(name in LIBRARIES and name != "kafkajs" for name in libraries):
        subprocess.run(["go", "build", "-o", _GO_PROGRAM, "."], cwd=_FOLDER, check=True)


def command(library: str) -> list[str]:
    """Return the command of a consumer, without its settings."""
    if library == "kafkajs":
        return ["node", str(_FOLDER / "consumer.cjs"), str(_BUILD / "node" / "node_modules" / "kafkajs")]
    return [str(_GO_PROGRAM)]
