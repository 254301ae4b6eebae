"""An error names our spelling of what users of other tools type."""

import re
import shlex

import pytest

from minikafka.cli import main
from minikafka.cli.arguments.first_guesses import _HINTS
from tests.support.commands import find_command


@pytest.mark.parametrize(
    ("line", "hint"),
    [
        ("topics --bootstrap-server h:1 --create --topic orders", "`minikafka topics create TOPIC`"),
        ("topics create --topic orders", "name without an option"),
        ("topic consume orders", "`minikafka consume TOPIC`"),
        ("groups --describe --group billing", "`minikafka groups describe GROUP`"),
        ("groups reset billing --to-earliest --execute", "use --to earliest; leave out --execute"),
        ("group seek billing --to start", "`minikafka groups reset GROUP --to earliest`"),
        ("consume orders --group=billing", "joins no group"),
        ("consume orders -o beginning -c 3", "--from-beginning, --from OFFSET or --tail N; use --max-messages N"),
        ("produce orders -K :", "`--key-separator :`"),
        ("produce orders -H a=b", "use --header NAME=VALUE"),
        ("consume orders -F kcat.conf", "--command-config FILE"),
        ("-L -b h:1", "`minikafka status`"),
        ("crash orders-0", "give the id of a broker"),
        ("stop", "`minikafka down` stops the cluster"),
    ],
)
def test_first_guess_fails_with_our_spelling(line: str, hint: str, capsys: pytest.CaptureFixture[str]) -> None:
    assert main(shlex.split(line)) == 2
    assert hint in capsys.readouterr().err


def options_of(path: str) -> set[str]:
    return {*parameter.opts for parameter in find_command(*path.split()).params}


@pytest.mark.parametrize("path", _HINTS)
def test_hints_name_only_our_options_and_explain_only_foreign_ones(path: str) -> None:
    for words, hint in _HINTS[path].items():
        assert not options_of(path) & set(words.split())
        other = re.search(r"`minikafka((?: [a-z]+)+)", hint)
        named = set(re.findall(r"--[a-z-]+", hint)) - set(words.split())
        assert named <= options_of(other[1] if other else path), hint
