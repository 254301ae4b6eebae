"""What a verdict says besides its findings."""

from collections.abc import Callable
from typing import Literal, override

from msgspec import Struct, structs


class Remark(Struct, frozen=True):
    """An observation that does not fail the check. A screen that lacks room drops whole remarks or whole fields.

    Args:
        cure: a clause that says what to do about the observation.
        sequel: a further sentence, without its full stop.
        rule: the name under which the manual describes the rule of the check that applied.
        level: `doubt` reports a harm or casts doubt on a finding, `scope` only says how to check more, and `fact` names
            nothing for the user to do.
    """

    observation: str
    cure: str = ""
    sequel: str = ""
    rule: str = ""
    level: Literal["doubt", "scope", "fact"] = "doubt"

    @override
    def __str__(self) -> str:
        cure, sequel = self.cure and f"; {self.cure}", self.sequel and f". {self.sequel}"
        return f"{self.observation}{cure}{sequel}{self.rule and f' [{self.rule}]'}"

    def without_secrets(self, mask: Callable[[str], str]) -> Remark:
        """Return a copy in which `mask` has hidden the secrets."""
        return structs.replace(self, observation=mask(self.observation), cure=mask(self.cure), sequel=mask(self.sequel))
