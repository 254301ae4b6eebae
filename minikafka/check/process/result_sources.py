"""The sources of results that only a process has: a command, and an HTTP receiver."""

import asyncio
from collections.abc import Sequence

lazy from aiohttp import web

from minikafka.broker.net.http.errors import HttpError
from minikafka.broker.net.http.guard import Limits
from minikafka.check.check_impossible import CheckImpossible
from minikafka.check.observation.application_run import Position
from minikafka.check.observation.results import COMMAND, RECEIVER, AppResult, split_into_results
from minikafka.check.observation.step_recorder import StepRecorder
from minikafka.check.process.run_context import RunContext
from minikafka.check.process.sinks import GatedSink
lazy from minikafka.broker.net.http.connections import ConnectionFactory, read_body

_LIMITS = Limits(connections=10_000, body_bytes=64 << 20, request_seconds=3600, idle_seconds=3600)
"""A program may send all its results at once, and a fault may freeze it in the middle of a request."""
_NOT_RUNNABLE = (126, 127)
"""Exit codes of the shell for a command that does not exist or cannot be executed."""


class CommandResults:
    """The lines that the command of `--results` prints.

    The command may fail for a while, for example until the program has created its table.

    Attributes:
        failure: the error of the last call, or None.
    """

    def __init__(self, context: RunContext, command: str) -> None:
        self._context = context
        self._command = command
        self._results: list[AppResult] = []
        self.failure: CheckImpossible | None = None

    async def read(self) -> Sequence[AppResult]:
        """Run the command; if it fails, return the results of its last success.

        Raises:
            CheckImpossible: the command does not exist, or does not end.
        """
        done = await self._context.run_command("results", self._command)
        self.failure = None
        # `grep` has exit code 1 if no line matches.
        if done.exit_code and (done.exit_code != 1 or done.errors or done.lines):
            self.failure = CheckImpossible(
                f"--results ended with exit code {done.exit_code}: give a command that prints "
                "one result a line, or stdout, stderr or http",
                done.errors,
            )
            if done.exit_code in _NOT_RUNNABLE:
                raise self.failure
            return self._results
        lines = split_into_results("\n".join(done.lines))
        self._results = [AppResult(Position(COMMAND, -1, number), None, line) for number, line in enumerate(lines, 1)]
        return self._results


class HttpReceiver(GatedSink):
    """An HTTP server that answers each request with 200, and keeps the request as a result."""

    def __init__(self, recorder: StepRecorder) -> None:
        super().__init__(RECEIVER)
        self._recorder = recorder
        self._results: list[AppResult] = []
        self._server: asyncio.Server | None = None
        self._connections: ConnectionFactory | None = None
        self._refusal: HttpError | None = None

    async def start(self, port: int) -> str:
        """Listen at a port, or at any for 0; return the URL.

        Raises:
            CheckImpossible: the port is in use.
        """
        self._connections = ConnectionFactory(self._handle_result_request, self._refuse, _LIMITS, read_only_methods=())
        try:
            self._server = await asyncio.get_running_loop().create_server(
                self._connections.create_protocol, "127.0.0.1", port, backlog=128
            )
        except OSError as error:
            message = f"--results http cannot listen at port {port}: stop the program that uses it"
            raise CheckImpossible(message) from error
        return f"http://127.0.0.1:{self._server.sockets[0].getsockname()[1]}"

    async def stop(self) -> None:
        """Close the server."""
        if self._server is not None and self._connections is not None:
            self._server.close()
            await self._connections.close_all(0.1)

    async def read(self) -> Sequence[AppResult]:
        """Return the requests that got 200. Each line or array element of a body is a result.

        Raises:
            CheckImpossible: the receiver could not read a request, so results may be missing.
        """
        if self._refusal is not None:
            raise CheckImpossible(f"the receiver of --results http refused a request: {self._refusal.message}")
        return self._results

    def _refuse(self, error: HttpError) -> web.Response:
        self._refusal = self._refusal or error
        return web.json_response({"error": error.message}, status=error.status)

    async def _handle_result_request(self, request: web.BaseRequest) -> web.Response:
        recorder = self._recorder
        try:
            body = (await read_body(request, _LIMITS)).decode(errors="replace")
        except HttpError as error:
            return self._refuse(error)
        except ConnectionError, asyncio.IncompleteReadError:
            return web.Response(status=400)  # the program was killed
        key = f"{request.method} {request.path_qs}"
        sent = {}
        for value in split_into_results(body) or [""]:
            result = AppResult(Position(RECEIVER, -1, len(recorder.sent) + 1), key, value)
            sent[recorder.add_sent_result(RECEIVER, result)] = result
        self.writes += 1
        action = await self.await_fault_action_for_write(lambda: request.transport is None)
        if action in ("error", "down"):
            for number in sent:
                recorder.add_step("refused", text="503", number=number)
            return web.json_response({"error": "unavailable"}, status=503)
        if action == "pass":
            self._results += sent.values()
        if action == "cut" or not await self.should_deliver_response():
            if request.transport is not None:
                request.transport.close()
            return web.Response(status=503)  # never sent
        for number, result in sent.items():
            recorder.add_step("acknowledged", (), result.position, "the receiver", number)
        return web.json_response({})
