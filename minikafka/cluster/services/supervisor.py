"""What lasts for the whole block of a service: its command, its folder and its output."""

from collections.abc import Callable, Mapping, Sequence
from contextlib import ExitStack

from minikafka.cluster.open_services import add_service, is_open, remove_service
from minikafka.cluster.polling import ServiceFailed
from minikafka.cluster.services.command_template import ClusterAccess, CommandTemplate
from minikafka.cluster.services.output_tail import OutputTail
from minikafka.cluster.services.service_host import ServiceHost
from minikafka.cluster.services.service_process import ServiceProcess
from minikafka.core.base.passwords import make_password_masker
from minikafka.core.base.words import escape_control_characters
from minikafka.system import describe_exit_code
from minikafka.unpatched.files import Path, make_private_directory, os, remove_tree

__tracebackhide__ = True  # pytest would print the arguments, which can contain passwords

_NAME_CHARACTERS_MAX = 60


class Supervisor:
    """Starts a command, and kills it at the end of the block: an `OpenService`.

    Attributes:
        causes: the result of the last `find_causes`.

    Raises:
        TypeError, ValueError: see `AsyncCluster.service`.
    """

    def __init__(self, host: ServiceHost, command: object, env: object, cwd: object) -> None:
        words = _parse_command(command)
        # Otherwise, Python keeps what it prints to a pipe in a buffer, which a kill discards.
        variables = {"PYTHONUNBUFFERED": "1", **_parse_variables(env)}
        self.owner = host.owner
        self._mask = make_password_masker([*(f"{name}={text}" for name, text in variables.items()), *words])
        self.name = _describe_command(words, self._mask)
        self._program = _describe_command(words[:1], self._mask)
        try:
            self.template = CommandTemplate(words, variables, "env")
        except ValueError as error:
            raise ValueError(self._mask(str(error))) from None
        self.output = OutputTail()
        self.causes: list[str] = []
        self._only_address: str | None = None
        self._host = host
        self._watching = ExitStack()
        self._cwd = None if cwd is None else os.path.abspath(_parse_text("cwd", cwd))
        self._folder: Path | None = None
        self._process: ServiceProcess | None = None

    def open(self, access: ClusterAccess) -> None:
        """Begin the block, and start the command."""
        import tempfile  # noqa: PLC0415 - pyfakefs loads a copy of its own for each test

        if is_open(self):
            raise RuntimeError(f"the block of the service {self.name} is already open: call service() for a second one")
        self._process = None
        self.causes = []
        try:
            add_service(self)
            self._watching.enter_context(self._host.watch_clients(self._running_pid))
            self._folder = make_private_directory(tempfile.gettempdir(), "minikafka-")
            self.start(access)
        except BaseException:
            self.close()
            raise

    def start(self, access: ClusterAccess) -> None:
        """Kill what the previous start has left, and start the command."""
        assert self._folder is not None
        if self._cwd is not None and not os.path.isdir(self._cwd):
            raise FileNotFoundError(f"cwd must be a directory, and {self._cwd!r} is not one")
        words, environment = self.template.fill(access, self._folder)
        lacks_others = "," in access.servers and not self.template.passes_all_addresses(access)
        self._only_address = access.server if lacks_others else None
        previous = self._process
        if previous is not None:
            previous.kill()
        self._process = ServiceProcess(self.output)
        try:
            self._process.start(words, environment, self._cwd)
        except BaseException:
            self._process.kill()
            self._process = previous
            raise

    @property
    def process(self) -> ServiceProcess:
        """The latest start; raises RuntimeError outside the block."""
        if self._process is None or not is_open(self):
            raise RuntimeError(f"the service {self.name} runs only inside its block: write `with kafka.service(...)`")
        return self._process

    def describe_state(self) -> str:
        """Return a few words for a `repr`, without the arguments of the program."""
        process = self._process
        if process is None:
            return f"{self._program}, not started"
        return (
            f"{self._program}, running as process {process.pid}" if process.is_running else f"{self._program}, exited"
        )

    def _running_pid(self) -> int | None:
        process = self._process
        return None if process is None else process.pid

    def failure(self) -> ServiceFailed | None:
        """Return the error for an exit that the test has not expected."""
        process = self._process
        code = None if process is None else process.exit_code()
        if process is None or code is None or not process.has_failed:
            return None
        ending = describe_exit_code(code)
        return ServiceFailed(f"the service {self.name} has failed ({ending}){self.describe_output(process)}")

    def find_causes(self) -> list[str]:
        """Return notes that do not fail the service, but may explain a failed test; after the block, as at its end."""
        process = self._process
        if process is None or not is_open(self):
            return self.causes
        self.causes = []
        if not (process.is_running or process.is_exit_expected or process.has_failed):
            self.causes.append(f"the service {self.name} has exited by itself, with exit code 0")
        if self._only_address is not None and (problem := self._host.address_problem(self._only_address)):
            self.causes.append(
                f"{problem}, and the service {self.name} was given only its address, so a new client cannot start: "
                'pass all addresses, as in env={"KAFKA_BOOTSTRAP_SERVERS": "{addresses}"}'
            )
        return self.causes

    def describe_output(self, process: ServiceProcess) -> str:
        """Return the end of a message, with the last lines of one start."""
        lines = self.output.last_lines(self._mask, process.output_start)
        return "\n  ".join(["; its last output:", *lines]) if lines else "; it has printed nothing"

    def last_lines(self) -> list[str]:
        """Return the last lines of all starts."""
        return self.output.last_lines(self._mask)

    def close(self) -> None:
        """Kill all processes, and delete the folder. If this is interrupted, the service stays open."""
        if not is_open(self):
            return
        if self._process is not None:
            self._process.kill()
        if self._folder is not None:
            remove_tree(self._folder, ignore_errors=True)
        self._watching.close()
        remove_service(self)


def _parse_command(command: object) -> list[str]:
    if isinstance(command, str | bytes) or not isinstance(command, Sequence):
        raise TypeError(
            f"command must be a list such as ['python', 'billing.py'], not {_describe_value(command)}; "
            "for a line of the shell, write ['sh', '-c', line]"
        )
    if not command:
        raise ValueError("command is empty: name a program, as in ['python', 'billing.py']")
    return [_parse_text("each item of command", word) for word in command]


def _parse_variables(env: object) -> dict[str, str]:
    if env is None:
        return {}
    if not isinstance(env, Mapping) or not all(isinstance(name, str) for name in env):
        raise TypeError(f"env must be a dict such as {{'BROKERS': '{{addresses}}'}}, not {_describe_value(env)}")
    return {name: _parse_text(f"env[{name!r}]", value) for name, value in env.items()}


def _parse_text(name: str, value: object) -> str:
    if not isinstance(value, str | os.PathLike):
        raise TypeError(f"{name} must be a string or a path, not {_describe_value(value)}")
    return os.fsdecode(value)


def _describe_value(value: object) -> str:
    return make_password_masker([])(repr(value))


def _describe_command(words: Sequence[str], mask: Callable[[str], str]) -> str:
    """Return a short name for messages, without passwords and the folders of absolute paths."""
    shown = (os.path.basename(mask(word)) if os.path.isabs(word) else word for word in words)
    line = " ".join(mask(" ".join(shown)).split())
    if len(line) > _NAME_CHARACTERS_MAX:
        line = f"{line[:_NAME_CHARACTERS_MAX]}..."
    return f"`{escape_control_characters(line)}`"
