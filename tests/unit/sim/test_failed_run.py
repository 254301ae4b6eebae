"""The report of a failed run escapes text that comes from users."""

import pytest

from minikafka.sim.scenario import run
from minikafka.sim.simulation import Simulation

TEXT = "a\x00\x1b[2J\udc80\r</script>{{script}}"


@pytest.mark.wide
@pytest.mark.parametrize("is_violation", [False, True])
def test_no_control_character_reaches_a_report(is_violation: bool) -> None:
    """A terminal would execute it, and a file cannot store a lone surrogate."""

    async def scenario(s: Simulation) -> None:
        s.note(TEXT)
        if not is_violation:
            raise ValueError(TEXT)
        s.violated("mine", TEXT)
        await s.sleep(1)

    result = run(scenario, seed=1, brokers=1)
    for report in (result.text(), result.sentence, result.timeline()):
        assert "\\x00\\x1b[2J\\udc80" in report
        assert report.replace("\n", "").isprintable()
    assert b"\\r&lt;/script&gt;{{script}}</title>" in result.picture(TEXT).encode()
