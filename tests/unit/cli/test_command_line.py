"""Every failure of the command line is one line, with the right exit code."""

import re
import sys

import pytest

from minikafka import __version__
from minikafka.cli import main
from tests.support.commands import find_command, subcommands, walk_commands

BROKER = ("broker", "--node-id", "1", "--voters")
FAILOVER = ("bench", "failover")


@pytest.mark.wide
@pytest.mark.parametrize(
    ("arguments", "said"),
    [
        (["nonsense"], "minikafka: No such command 'nonsense'; see minikafka --help"),
        (["stauts"], "minikafka: No such command 'stauts'. Did you mean 'status', "),
        (["topics", "lst"], "minikafka topics: No such command 'lst'. Did you mean 'list'? See minikafka topics"),
        (["logs", "--folow"], "minikafka logs: No such option: --folow. Did you mean --follow? See minikafka logs"),
        (["up", "--brokers", "0"], "minikafka up: Invalid value for '--brokers': it must be at least 1, not 0; see"),
        (["up", "--brokers", "10001", "--port", "65535"], "minikafka up: Invalid value"),
        (["up", "--controllers", "10001", "--port", "65535"], "minikafka up: Invalid value"),
        (["matrix", "--seeds", str(2**62)], "minikafka matrix: "),
        (["up", "--brokers", "x"], "minikafka up: "),
        (["up", "--port", "65536"], "minikafka up: "),
        (["up", "--port", "65534"], "minikafka up: "),
        (["up", "--topic", "a:0"], "minikafka up: --topic must look like NAME[:PARTITIONS[:RF]]"),
        (["up", "--config", "x"], "minikafka up: --config must look like KEY=VALUE, not 'x'"),
        (["up", "--config", "num.partitions=0"], "minikafka up: Invalid value 0 for configuration"),
        (["up", "--http-port", "x"], "minikafka up: --http-port must be a port (0 to 65535) or"),
        (["up", "--http-host", "0.0.0.0"], "minikafka up: the HTTP API needs a token"),
        (["up", "--unknown"], "minikafka up: "),
        (["UP", "--port"], "minikafka up: Option '--port' requires an argument; see minikafka up"),
        (["up", "--host", "a..b"], "minikafka up: --host must be a host name or an IP address"),
        (["up", "--host", "127.0.0.1:1"], "minikafka up: --host must be a host name or an IP"),
        (["up", "--advertised-host", "a b"], "minikafka up: --advertised-host must be a host"),
        (["up", "--http-allowed-host", "http://a"], "minikafka up: --http-allowed-host must"),
        (["up", "--user", "bob"], "minikafka up: --user must look like NAME=PASSWORD, not 'b"),
        (["up", "--user", "bob=x"], "minikafka up: --user needs a listener with SASL: add --security sasl_plaintext"),
        (["crash"], "minikafka crash: "),
        (["crash", "x"], "minikafka crash: "),
        (["status", "--http", "h:8080"], "minikafka status: --http must look like http://HOST:P"),
        (["heal", "--http", "http://h:x"], "minikafka heal: --http must look like http://HOST"),
        (["broker"], "minikafka broker: "),
        (["broker", "--node-id", "-1", "--voters", "1@h:1"], "minikafka broker: "),
        ([*BROKER, "1@h"], "minikafka broker: the address of voter 1 must look like HOST:PORT"),
        ([*BROKER, "x"], "minikafka broker: --voters must look like ID@HOST:PORT,..., for"),
        ([*BROKER, "1@h:0"], "minikafka broker: voter 1 needs a fixed port in --voters, not 0"),
        ([*BROKER, "1@h:1,1@i:1"], "minikafka broker: --voters repeats '1@i:1': every voter"),
        ([*BROKER, "1@h:1", "--config", "x"], "minikafka broker: --config must look like KEY"),
        ([*BROKER, "1@h:1", "--config", "num.partitions=0"], "minikafka broker: Invalid value 0 for"),
        ([*BROKER, "1@h:1", "--broker-listen", "9"], "minikafka broker: --broker-listen must"),
        ([*BROKER, "1@h:1", "--listen", "h:99999"], "minikafka broker: --listen must look like"),
        ([*BROKER, "1@a..b:1"], "minikafka broker: the host of the address of voter 1 must be"),
        ([*BROKER, "1@h:1", "--data", ""], "minikafka broker: --data must not be empty; leave"),
        ([*BROKER, "1@h:1", "--cluster-id", " "], "minikafka broker: --cluster-id must not be"),
        (["bench", "speed"], "minikafka bench: No such command 'speed'; see minikafka bench --help"),
        ([*FAILOVER, "--acks", "2"], "minikafka bench failover: --acks must be one of 0, 1, all"),
        ([*FAILOVER, "--fault", "kill,x"], "minikafka bench failover: --fault must be one of ki"),
        ([*FAILOVER, "--unclean", "x"], "minikafka bench failover: --unclean must be one of on,"),
        ([*FAILOVER, "--client", "x"], "minikafka bench failover: --client must be one of aio"),
        ([*FAILOVER, "--target", "x"], "minikafka bench failover: --target must be one of lead"),
        (
            [*FAILOVER, "--fault", "alone", "--target", "both"],
            "minikafka bench failover: --fault alone needs --target leader",
        ),
        (
            [*FAILOVER, "--processes", "--fault", "cut"],
            "minikafka bench failover: --fault with --processes must be one of kill, pause, crash, not 'cut'",
        ),
        ([*FAILOVER, "--faults", "0"], "minikafka bench failover: "),
        (["bench", "unclean", "--unclean", "x"], "minikafka bench unclean: --unclean must be one of on, off"),
        (
            ["check", "python", "worker.py"],
            "minikafka check: put -- before a program: minikafka check -- python worker.py\n",
        ),
        (["check", "shop:main", "--before", "true"], "minikafka check: --before needs a real process"),
        (
            ["check", "json:loads", "--config", "min.insync.replica=1"],
            "minikafka check: --config: Kafka has no min.insync.replica (did you mean min.insync.r",
        ),
        (["topics"], "minikafka topics: "),
        (["topics", "list", "-b", "a b"], "minikafka topics list: the host of a bootstrap serv"),
        (["topics", "list", "-b", "host:x"], "minikafka topics list: "),
        (["topics", "create"], "minikafka topics create: "),
        (["produce"], "minikafka produce: "),
        (["produce", "t", "--acks", "2"], "minikafka produce: --acks must be one of 0, 1, all"),
        (["produce", "t", "--compression", "br"], "minikafka produce: --compression must be one"),
        (["produce", "t", "--key-separator", ""], "minikafka produce: --key-separator must not be empty\n"),
        (["consume", "t", "--isolation", "x"], "minikafka consume: --isolation must be one of r"),
        (["consume", "t", "--format", "x"], "minikafka consume: --format must be one of value,"),
    ],
)
def test_bad_usage_is_one_line_and_exit_code_2(
    arguments: list[str], said: str, capsys: pytest.CaptureFixture[str]
) -> None:
    """The line begins with the command; nothing goes to stdout."""
    assert main(arguments) == 2
    printed = capsys.readouterr()
    assert printed.out == ""
    assert printed.err.startswith(said)
    assert printed.err.count("\n") == 1


def test_case_of_commands_and_options_does_not_matter(capsys: pytest.CaptureFixture[str]) -> None:
    """The output is the help of `topics list`."""
    assert main(["Topics", "LIST", "--Help"]) == 0
    assert "Usage: minikafka topics list" in capsys.readouterr().out


def test_help_shows_no_type_for_flags(capsys: pytest.CaptureFixture[str]) -> None:
    """`--drop <bool>` would look like an option with a value."""
    assert main(["faults", "add", "--help"]) == 0
    printed = capsys.readouterr().out
    assert "--drop" in printed
    assert "bool" not in printed.lower()


@pytest.mark.realtime
def test_unreachable_broker_gives_one_line_and_exit_code_1(capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["topics", "list", "-b", "127.0.0.1:1"]) == 1
    assert capsys.readouterr().err == ("minikafka topics list: cannot connect to 127.0.0.1:1: Connection refused\n")


@pytest.mark.realtime
def test_unreachable_http_api_gives_one_line_and_exit_code_1(capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["status", "--http", "http://127.0.0.1:1"]) == 1
    assert capsys.readouterr().err == (
        "minikafka status: cannot connect to http://127.0.0.1:1: Connection refused; is minikafka up running?\n"
    )


def test_version_is_the_one_of_the_package(capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["--version"]) == 0
    assert capsys.readouterr().out == f"minikafka {__version__}\n"


def test_no_command_prints_the_help(capsys: pytest.CaptureFixture[str]) -> None:
    assert main([]) == 2
    printed = capsys.readouterr().out
    assert all(command in printed for command in ("up", "topics", "produce", "consume"))


@pytest.mark.parametrize("is_terminal", [True, False])
def test_help_fits_a_screen_of_50_lines_and_names_every_command(
    is_terminal: bool, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setenv("COLUMNS", "80")
    monkeypatch.setattr(sys.stdout, "isatty", lambda: is_terminal)
    assert main(["--help"]) == 0
    screen = capsys.readouterr().out
    names = {name for name, command in subcommands(find_command()).items() if not command.hidden}
    assert len(screen.splitlines()) <= 48  # the command and the next prompt need a line each
    assert max(map(len, screen.splitlines())) < 80
    assert names <= set(re.findall(r"[\w-]+", screen))


def test_help_groups_commands_by_purpose(capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["--help"]) == 0
    text = capsys.readouterr().out
    assert "\nCommands:" not in text
    places = [text.index(title) for title in ("Commands for daily work", "Test an application", "Inject and repair")]
    assert places == sorted(places)
    assert places[-1] < text.index(" isolate,") < text.index("Other commands: broker, recover")


@pytest.mark.long
def test_every_help_fits_80_columns_and_lists_its_options(
    capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("COLUMNS", "80")
    for words, command in walk_commands():
        assert main([*words, "--help"]) == 0
        text = capsys.readouterr().out
        assert max(map(len, text.splitlines())) <= 80, words
        names = [*option.opts for option in command.params if not getattr(option, "hidden", False)]
        assert all(name in text for name in names if name.startswith("-")), words
