"""Chooses the cures of a cause that fit a checked program."""

from collections.abc import Iterable, Sequence

from msgspec import Struct

from minikafka.advice import cures
from minikafka.advice.cure import Cure, Setting
from minikafka.advice.wording import ANY_PROGRAM, Program, write_cure


class Fix(Struct, frozen=True):
    """A cure as it is printed for one program.

    Args:
        is_option: True if it changes an option of the check. It then casts doubt on the finding, so no screen drops it.
    """

    text: str
    is_option: bool = False


def choose_cures(
    suggested: Sequence[Cure], program: Program, *, is_avoidable: bool = True, commits_by_timer: bool = True
) -> list[Cure]:
    """Return the cures of a cause that can help a program. The first is true for each mistake with that cause.

    Args:
        is_avoidable: False for a repeat whose fault left the program no time to commit.
        commits_by_timer: False if the program commits as a part of its work, so it has no auto-commit to keep.
    """
    unfitting = [] if is_avoidable else [cures.FINISH_RECEIVED, cures.FINISH_RETRIES]
    # Without a group, a consumer that starts at the beginning would repeat the whole topic at each restart.
    needs_only_earliest = cures.EARLIEST in suggested and Setting.FIXED_GROUP in program.in_use
    unfitting.append(cures.GROUP if needs_only_earliest else cures.EARLIEST)
    chosen = [cure for cure in suggested if cure not in unfitting]
    if cures.COMMIT_AFTER in chosen and commits_by_timer and program.client.keeps_auto_commit is not None:
        chosen.append(program.client.keeps_auto_commit)
    return chosen


def write_fixes(chosen: Iterable[Cure], program: Program = ANY_PROGRAM) -> list[Fix]:
    """Return the cures that apply to a program, in the words of its client library."""
    return [Fix(text, cure.is_option) for cure in chosen if (text := write_cure(cure, program))]
