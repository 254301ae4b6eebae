"""`Service` and `AsyncService`, which `cluster.service` returns."""

from collections.abc import Callable, Collection
from contextlib import suppress
from typing import Self, override

from minikafka.cluster.open_services import before_kill, first_failure, is_open
from minikafka.cluster.polling import ServiceFailed, hide_frames_of_failed_wait, is_failed_wait, timeout_of_wait
from minikafka.cluster.runtime.loop_thread import LoopThread
from minikafka.cluster.runtime.seed_and_clock import monotonic_s
from minikafka.cluster.runtime.system_threads import Latch, is_own_thread
from minikafka.cluster.services.service_host import ServiceHost
from minikafka.cluster.services.supervisor import Supervisor
from minikafka.cluster.short_repr import short_repr, wrapper_repr
from minikafka.core.base.arguments import with_argument_type_checks
from minikafka.core.base.coroutines import run_without_suspending
from minikafka.system import HAS_SIGTERM, POLL_S, is_alive
from minikafka.unpatched.sockets import socket

__tracebackhide__ = hide_frames_of_failed_wait

_PORT_MAX = 65_535
_LAST_LOOK_S = 0.1
"""The time for which the end of a block watches a running service, because it may be about to fail."""
_SHUTDOWN_S = 3.0
"""The time that a service has for its exit after it has closed its last consumer."""


@with_argument_type_checks
class AsyncService:
    """A command that runs beside a cluster for the duration of a `with` block.

    The service consists of all processes that the command starts, and its exit code is that of the
    first one. Outside the block, its methods raise `RuntimeError`.
    """

    def __init__(self, host: ServiceHost, command: object, env: object, cwd: object) -> None:
        self._host = host
        __tracebackhide__ = True  # the arguments can contain passwords
        self._supervisor = Supervisor(host, command, env, cwd)
        if self._supervisor.template.uses("http"):
            raise ValueError("{http} needs the HTTP API, which this cluster lacks: call the cluster's methods instead")

    @override
    def __repr__(self) -> str:
        return short_repr(self, lambda: self._supervisor.describe_state())  # noqa: PLW0108 - it may be missing

    async def __aenter__(self) -> Self:
        access = self._host.access()
        if access.registry_url is None and self._supervisor.template.uses("registry"):
            self._host.refuse_registry()
        self._supervisor.open(access)
        return self

    async def __aexit__(self, _kind: object, error: BaseException | None, _traceback: object) -> None:
        supervisor = self._supervisor
        try:
            if is_open(supervisor):
                if error is not None and not isinstance(error, KeyboardInterrupt | SystemExit | GeneratorExit):
                    for record_state in tuple(before_kill):
                        record_state(error)
                if error is None or isinstance(error, Exception):
                    await self._wait_if_dying()
                    supervisor.find_causes()
        finally:
            supervisor.close()  # awaits nothing, so a cancellation cannot leave a process behind
        failure = supervisor.failure()
        if error is None and failure is not None:
            _add_notes(failure, supervisor.causes)
            raise failure
        if error is not None:
            if failure is not None and not (isinstance(error, ServiceFailed) and error.args == failure.args):
                error.add_note(str(failure))
            if is_failed_wait(error):  # a test may match its own error's text
                _add_notes(error, supervisor.causes)

    async def _wait_if_dying(self) -> None:
        """Let a service exit by itself whose last commit, on its way out, has ended the test's last wait."""
        process = self._supervisor.process
        if await self._poll(lambda: not process.is_running, monotonic_s() + _LAST_LOOK_S):
            return

        def is_dying() -> bool:
            seconds = self._host.seconds_without_members() if process.is_running else None
            return seconds is not None and seconds < _SHUTDOWN_S

        await self._poll(lambda: not is_dying(), monotonic_s() + _SHUTDOWN_S)

    @property
    def output(self) -> str:
        """The last megabyte that the service has printed to stdout and stderr, also before a restart."""
        return self._supervisor.output.text()

    @property
    def port(self) -> int:
        """The number that replaces `{free_port}`. It stays the same when the service restarts.

        Raises:
            ValueError: neither the command nor `env` contains `{free_port}`.
        """
        template = self._supervisor.template
        if not template.uses("free_port"):
            raise ValueError(
                f"the port of the service {self._supervisor.name} is unknown: "
                "put {free_port} into its command or env, or pass its own port to wait_for_port"
            )
        return template.free_port

    async def wait_for_port(self, port: int | None = None, timeout: float | None = None) -> None:
        """Wait until a port accepts a connection on 127.0.0.1 or ::1. The connection is closed without a request.

        Args:
            port: the default is the service's `port`.
            timeout: seconds to wait; see `wait_until` for the default.

        Raises:
            RuntimeError: a service of the cluster has failed.
            TimeoutError: the port still refuses connections.
            ValueError: the port is out of range, or it is not given and the service has no `{free_port}`.
        """
        process = self._supervisor.process
        port = self.port if port is None else port
        if not 1 <= port <= _PORT_MAX:
            raise ValueError(f"port must be between 1 and {_PORT_MAX}, not {port}")
        timeout = self._host.timeout_s if timeout is None else timeout

        def is_ready() -> bool:
            self._raise_if_failed()  # first, because another program may hold the port
            if _accepts_connections(port):
                return True
            if (failure := first_failure(self._host.owner)) is not None:
                raise failure
            return False

        if not await self._poll(is_ready, monotonic_s() + timeout):
            state = "" if process.is_running else "has exited, and "
            raise self._timeout_error(timeout, f"{state}does not listen on port {port}")

    async def kill(self) -> None:
        """Kill all processes of the service, as SIGKILL does, and wait until they have exited.

        Its members stay in their groups until their sessions expire, as on Kafka.
        """
        process = self._supervisor.process
        connections = self._host.open_connections() if process.family.processes() else ()
        process.kill()
        if self._host.notice_kill is not None:
            await self._host.notice_kill(connections)

    async def stop(self, timeout: float | None = None) -> int:
        """Send SIGTERM, wait until all processes have exited, and return the exit code.

        The method first signals only the program that is connected to the brokers. A launcher, such as a shell
        script, can therefore pass that program's exit code on. Processes that are still running afterwards get
        the signal too. If no process is connected, all of them get it at once.

        If a signal has ended the command, the exit code is negative, such as -15 for SIGTERM.

        Args:
            timeout: seconds to wait; see `wait_until` for the default.

        Raises:
            NotImplementedError: on Windows, which has no SIGTERM.
            RuntimeError: the service had already failed.
            TimeoutError: a process was still running, and has been killed.
        """
        process = self._supervisor.process
        if not HAS_SIGTERM:
            raise NotImplementedError("stop() needs SIGTERM, which Windows lacks: use kill()")
        self._raise_if_failed()
        process.is_exit_expected = True
        timeout = self._host.timeout_s if timeout is None else timeout
        began_s = monotonic_s()
        family = process.family
        program = family.processes_of_program(self._host.ports()) or family.processes()
        family.call_on_processes("terminate", program)
        if await self._poll(lambda: not any(map(is_alive, program)), began_s + timeout):
            # A launcher exits by itself now, unless it also waits for something else.
            await self._poll(lambda: not process.is_running, (monotonic_s() + began_s + timeout) / 2)
            family.call_on_processes("terminate")
        has_ended = await self._poll(lambda: not family.processes(), began_s + timeout)
        process.kill()
        if not has_ended:
            raise self._timeout_error(timeout, "did not exit after SIGTERM, and has been killed")
        code = process.exit_code()
        assert code is not None
        return code

    async def start(self) -> None:
        """Start the service again after it has ended.

        Raises:
            OSError: the program cannot be started.
            RuntimeError: the service is running, or it has failed and `wait` has not returned its exit code.
        """
        if self._supervisor.process.is_running:
            raise RuntimeError(f"the service {self._supervisor.name} is already running: use restart()")
        self._raise_if_failed()
        self._supervisor.start(self._host.access())

    async def restart(self) -> None:
        """Kill the service, expire the sessions of its group members, and start it again.

        A killed consumer keeps its partitions until its session expires. The method skips that time, so that the
        new process gets the partitions at once:

        - It also expires the other disconnected members of the same groups, because the new process would have
          to wait for them.
        - It expires static members too, so test static membership with `kill` and `start` instead.
        - It makes the service's open transactions older by the session time that it has skipped, so they time
          out sooner.
        - It does not advance the cluster's clock, so retention and the timeouts of running clients are unaffected.

        If a coordinator is failing over, the method first waits for it, for at most half of a wait's default timeout.
        With `--kafka-bootstrap`, it cannot skip any time, so the new process may have to wait for the session timeout.

        Raises:
            OSError: the program cannot be started.
            RuntimeError: the service has failed, and `wait` has not returned its exit code.
        """
        await self.kill()
        self._raise_if_failed()
        if self._host.expire_clients is not None:
            await self._host.expire_clients()
        await self.start()

    async def wait(self, timeout: float | None = None) -> int:
        """Wait until the service exits by itself, and return its exit code.

        An exit code that this method has returned does not fail your test, so check it yourself.

        Args:
            timeout: seconds to wait; see `wait_until` for the default.

        Raises:
            TimeoutError: the service is still running.
        """
        process = self._supervisor.process
        timeout = self._host.timeout_s if timeout is None else timeout
        if not await self._poll(lambda: not process.is_running, monotonic_s() + timeout):
            raise self._timeout_error(timeout, "is still running")
        process.is_exit_expected = True
        while (code := process.exit_code()) is None:
            await self._host.sleep(POLL_S)
        return code

    async def _poll(self, is_done: Callable[[], bool], deadline_s: float) -> bool:
        """Return True as soon as `is_done()`, or False at the deadline. No event reports the end of a grandchild."""
        while not is_done():
            if monotonic_s() >= deadline_s:
                return False
            await self._host.sleep(POLL_S)
        return True

    def _raise_if_failed(self) -> None:
        process = self._supervisor.process
        if process.has_failed:
            process.kill()  # completes its output
            failure = self._supervisor.failure()
            assert failure is not None
            raise failure

    def _timeout_error(self, timeout_s: float, problem: str) -> TimeoutError:
        supervisor = self._supervisor
        output = supervisor.describe_output(supervisor.process)
        return timeout_of_wait(timeout_s, f"the service {supervisor.name} {problem}{output}")


class Service:
    """An `AsyncService` for synchronous code.

    Args:
        thread: runs the cluster's event loop. All other work happens in the caller's thread.
    """

    def __init__(self, host: ServiceHost, thread: LoopThread, command: object, env: object, cwd: object) -> None:
        __tracebackhide__ = True  # the arguments can contain passwords
        self._service = AsyncService(_blocking_host(host, thread), command, env, cwd)

    @override
    def __repr__(self) -> str:
        return wrapper_repr(self, "_service")

    def __enter__(self) -> Self:
        run_without_suspending(self._service.__aenter__())
        return self

    def __exit__(self, kind: object, error: BaseException | None, traceback: object) -> None:
        run_without_suspending(self._service.__aexit__(kind, error, traceback))

    @property
    def output(self) -> str:
        """The end of what the service has printed; see `AsyncService.output`."""
        return self._service.output

    @property
    def port(self) -> int:
        """The number that replaces `{free_port}`; see `AsyncService.port`."""
        return self._service.port

    def wait_for_port(self, port: int | None = None, timeout: float | None = None) -> None:
        """Wait until a port accepts a connection; see `AsyncService.wait_for_port`."""
        run_without_suspending(self._service.wait_for_port(port, timeout))

    def kill(self) -> None:
        """Kill all processes of the service; see `AsyncService.kill`."""
        run_without_suspending(self._service.kill())

    def stop(self, timeout: float | None = None) -> int:
        """Send SIGTERM, and return the exit code; see `AsyncService.stop`."""
        return run_without_suspending(self._service.stop(timeout))

    def start(self) -> None:
        """Start the service again after it has ended; see `AsyncService.start`."""
        run_without_suspending(self._service.start())

    def restart(self) -> None:
        """Kill the service, let its members expire, and start it again; see `AsyncService.restart`."""
        run_without_suspending(self._service.restart())

    def wait(self, timeout: float | None = None) -> int:
        """Wait until the service exits by itself, and return its exit code; see `AsyncService.wait`."""
        return run_without_suspending(self._service.wait(timeout))


def _accepts_connections(port: int) -> bool:
    for family, host in ((socket.AF_INET, "127.0.0.1"), (socket.AF_INET6, "::1")):
        with suppress(OSError), socket.socket(family) as probe:
            probe.settimeout(POLL_S)  # Windows takes seconds to refuse a connection
            probe.connect((host, port))
            return bool(probe.getsockname()[1] != port)  # a socket can connect to itself
    return False


def _add_notes(error: BaseException, notes: Collection[str]) -> None:
    for note in notes:
        error.add_note(note)


def _blocking_host(host: ServiceHost, thread: LoopThread) -> ServiceHost:
    """Return a host for another thread, whose coroutines block instead of suspending."""

    async def sleep(seconds: float) -> None:
        Latch().wait(seconds)

    async def notice_kill(open_before_kill: Collection[int]) -> None:
        if host.notice_kill is not None and not is_own_thread():
            thread.run(host.notice_kill(open_before_kill))

    async def expire_clients() -> None:
        if host.expire_clients is not None:
            thread.run(host.expire_clients())

    return host._replace(
        access=lambda: thread.call(host.access),
        ports=lambda: thread.call(host.ports),
        sleep=sleep,
        # An `on_fault` callback can kill a service, and it runs in the brokers' thread.
        open_connections=lambda: () if is_own_thread() else thread.call(host.open_connections),
        seconds_without_members=lambda: thread.call(host.seconds_without_members),
        notice_kill=notice_kill,
        expire_clients=expire_clients,
        address_problem=lambda address: thread.call(host.address_problem, address),
    )
