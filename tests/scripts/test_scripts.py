"""The state machines produce the output that the golden scripts record."""

from pathlib import Path

import pytest

from tests.scripts.election_machine import ElectionMachine
from tests.scripts.quorum_machine import ScriptedQuorum
from tests.scripts.replication_machine import ReplicationMachine
from tests.scripts.transaction_machine import TransactionMachine
from tests.support.golden import Command, check_script

HERE = Path(__file__).parent
SCRIPTS = sorted((HERE / "replication").glob("*.txt"))
ELECTIONS = sorted((HERE / "quorum").glob("*.txt"))
PARTITION_ELECTIONS = sorted((HERE / "elections").glob("*.txt"))
TRANSACTIONS = sorted((HERE / "transactions").glob("*.txt"))


@pytest.mark.parametrize("path", SCRIPTS, ids=[path.stem for path in SCRIPTS])
def test_replication_matches_its_golden_script(path: Path) -> None:
    check_script(path, ReplicationMachine().run)


@pytest.mark.parametrize("path", ELECTIONS, ids=[path.stem for path in ELECTIONS])
def test_quorum_election_matches_its_script(path: Path) -> None:
    check_script(path, ScriptedQuorum().play)


@pytest.mark.parametrize("path", PARTITION_ELECTIONS, ids=lambda path: path.stem)
def test_partition_election_matches_its_golden_script(path: Path) -> None:
    check_script(path, ElectionMachine().run)


@pytest.mark.parametrize("path", TRANSACTIONS, ids=[path.stem for path in TRANSACTIONS])
def test_transaction_coordinator_matches_its_golden_script(path: Path) -> None:
    check_script(path, TransactionMachine().run)


def test_outdated_golden_script_fails_until_it_is_rewritten(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delenv("GOLDENS", raising=False)
    script = tmp_path / "planted.txt"
    script.write_text("# A claim.\n\nsay a=1\n----\nwrong\n", "utf-8")

    def say(command: Command) -> list[str]:
        return [f"{command.name} {command.number('a')}"]

    with pytest.raises(AssertionError):
        check_script(script, say)
    monkeypatch.setenv("GOLDENS", "rewrite")
    check_script(script, say)
    assert script.read_text("utf-8") == "# A claim.\n\nsay a=1\n----\nsay 1\n"
    monkeypatch.delenv("GOLDENS")
    check_script(script, say)
