"""A started command of a check, and the program among its wrappers."""

import logging
import os
import re
from collections.abc import Collection, Iterator, Sequence
from functools import cache
from typing import Any, override

import psutil

from minikafka.check.check_impossible import CheckImpossible
from minikafka.harness.child_process import ChildProcess
from minikafka.system import ProcessFamily, files_open_for_writing, is_alive, tcp_connections

_NO_SINK = re.compile(r"^/(dev|proc|sys)/|hsperfdata|\.(log|lock|pid)$|/logs?/")

logger = logging.getLogger(__name__)


class ProcessTree(ChildProcess):
    """The processes of one start of a command. Signals go to the program, not to its wrappers."""

    start_error = CheckImpossible
    line_bytes_max = 1 << 20
    _mains: Sequence[psutil.Process] = ()

    def mark_connected_processes_as_main(self, ports: Collection[int]) -> None:
        """Remember the processes that are the program; see `ProcessFamily.processes_of_program`."""
        self._mains = self.family.processes_of_program(ports) or self._mains

    @property
    def is_program_found(self) -> bool:
        """True if `mark_connected_processes_as_main` has identified the program's processes."""
        return bool(self._mains)

    @property
    def has_program_ended(self) -> bool:
        """True if the program has ended, although a wrapper may still run."""
        return bool(self._mains) and not any(map(is_alive, self._mains))

    def _program_processes(self) -> list[psutil.Process]:
        """Return the processes of the program and their children; all if they are not known."""
        processes = self.family.processes()
        process_ids = {main.pid for main in self._mains}
        for process in processes:
            with ProcessFamily.suppress_exited_process_errors():
                if process.ppid() in process_ids:
                    process_ids.add(process.pid)
        return [process for process in processes if process.pid in process_ids or not self._mains]

    def kill_program(self) -> None:
        """Kill the program. A wrapper such as `tee` can still pass its last lines on."""
        self.family.call_on_processes("suspend", self._mains)
        self.family.call_on_processes("kill", self._program_processes())

    @override
    def request_shutdown(self) -> None:
        """Send SIGTERM to the program. The program must end its own children."""
        self.family.call_on_processes("terminate", self._mains or None)

    @override
    def set_paused(self, is_paused: bool) -> None:
        """Freeze the program, as SIGSTOP does, or let it continue."""
        # Windows counts how often a process is suspended, and `resume` undoes one time.
        program = dict.fromkeys([*self._mains, *self._program_processes()]) if is_paused else None
        self.family.call_on_processes("suspend" if is_paused else "resume", program)

    def cpu_time_s(self) -> float:
        """Return the processor time of the processes that have not ended."""
        total = 0.0
        for process in self.family.processes():
            with ProcessFamily.suppress_exited_process_errors():
                total += sum(process.cpu_times()[:2])
        return total

    def written_file_names(self) -> Iterator[str]:
        """Yield the names of the files that the program writes to."""
        for process in self._program_processes():
            with ProcessFamily.suppress_exited_process_errors():
                paths = files_open_for_writing(process)
                yield from (os.path.basename(path) for path in paths if not _NO_SINK.search(path))

    def external_server_addresses(self, ignored_ports: Collection[int]) -> Iterator[str]:
        """Yield the addresses of the servers that the program uses.

        Args:
            ignored_ports: the ports of the servers that belong to the check.
        """
        for process in self._program_processes():
            with ProcessFamily.suppress_exited_process_errors():
                connections = tcp_connections(process)
                own = {*ignored_ports, *(connection.laddr.port for connection in connections if connection.laddr)}
                for connection in connections:
                    if connection.status == psutil.CONN_ESTABLISHED and connection.raddr.port not in own:
                        yield f"{connection.raddr.ip}:{connection.raddr.port}"

    def has_accepted_connections(self) -> bool:
        """Return True if the system still lists a connection to a port at which the program listens."""
        with ProcessFamily.suppress_exited_process_errors():
            own = [*tcp_connections(process) for process in self._program_processes()]
            ports = {connection.laddr.port for connection in own if connection.status == psutil.CONN_LISTEN}
            if not ports:
                return False
            try:
                # Only the list of the whole system includes connections that have closed.
                return _uses_port(own, ports) or _uses_port(psutil.net_connections("tcp"), ports)
            except psutil.AccessDenied:  # macOS shows that list only to root
                _warn_once_about_hidden_connections()
        return False


def _uses_port(connections: Sequence[Any], ports: set[int]) -> bool:
    return any(
        connection.laddr and connection.raddr and ports & {connection.laddr.port, connection.raddr.port}
        for connection in connections
    )


@cache
def _warn_once_about_hidden_connections() -> None:
    logger.warning(
        "the program listens on a port, but this system does not show whether it has served "
        "requests. If requests are its input, send them with --request; otherwise a request "
        "that the program never accepted can be reported as lost"
    )
