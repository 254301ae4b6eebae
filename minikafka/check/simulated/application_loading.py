"""Turns `module:name` into a coroutine: of a function, a FastStream app or an ASGI app."""

import asyncio
import inspect
from collections.abc import Coroutine
from importlib import import_module
from typing import Any

from minikafka.sim.engine.sim_errors import advice_for_failed_import


def load_application(application: str) -> Any:
    """Import an application.

    Raises:
        ValueError: it cannot be imported, or cannot run in a simulation.
    """
    module, colon, name = application.partition(":")
    if not (module and colon and name):
        shape = "module:function, for example shop:main"
        raise ValueError(f"APP must look like {shape}, not {application!r}")
    try:
        app = getattr(import_module(module), name, None)
    except Exception as error:
        why = error if isinstance(error, ImportError) else f"{type(error).__name__}: {error}"
        raise ValueError(f"cannot import {module}: {why}{advice_for_failed_import(error)}") from error
    if app is None:
        raise ValueError(f"{module} has no function {name!r}")
    is_async = inspect.iscoroutinefunction(app)
    if not (is_async or _is_faststream(app) or _is_asgi(app) or _is_function_without_required_arguments(app)):
        raise ValueError(
            f"{application} is not an async function, a main() without arguments, or a "
            "FastStream or ASGI app: put -- before the command that runs it"
        )
    return app


def _count_required_parameters(function: Any) -> int:
    parameters = inspect.signature(function).parameters.values()
    several = (inspect.Parameter.VAR_POSITIONAL, inspect.Parameter.VAR_KEYWORD)
    return sum(parameter.default is parameter.empty and parameter.kind not in several for parameter in parameters)


def _is_faststream(app: Any) -> bool:
    return any(base.__name__ == "FastStream" for base in type(app).__mro__)


def _is_asgi(app: Any) -> bool:
    call = app if inspect.isfunction(app) else getattr(type(app), "__call__", None)  # noqa: B004
    return inspect.iscoroutinefunction(call) and _count_required_parameters(app) == 3


def _is_function_without_required_arguments(app: Any) -> bool:
    return inspect.isfunction(app) and not _count_required_parameters(app)


async def run_until_application_exits(app: Any, bootstrap: str) -> None:
    """Run an application until it ends. A function with a parameter gets the address."""
    if _is_faststream(app):
        await app.run()
    elif _is_asgi(app):
        await _run_asgi_lifespan(app)
    elif not inspect.iscoroutinefunction(app):
        await _capture_main_coroutine(app)
    else:
        await (app(bootstrap) if inspect.signature(app).parameters else app())


class _Caught(BaseException):
    """Ends a `main()` at its call of `asyncio.run`. The argument is the coroutine."""


def _capture_main_coroutine(main: Any) -> Coroutine[Any, Any, Any]:
    """Return the coroutine that a function passes to `asyncio.run`; the simulation has the loop."""

    def intercept_asyncio_run(coroutine: Any, **_: object) -> None:
        raise _Caught(coroutine)

    original = asyncio.run
    asyncio.run = intercept_asyncio_run  # type: ignore[assignment]  # for one call
    try:
        main()
    except _Caught as caught:
        captured: Coroutine[Any, Any, Any] = caught.args[0]
        return captured
    finally:
        asyncio.run = original
    raise RuntimeError(f"{main.__name__}() returned without a call of asyncio.run")


async def _run_asgi_lifespan(app: Any) -> None:
    """Start an ASGI app as a server does, and shut it down when this coroutine is cancelled."""
    messages: asyncio.Queue[dict[str, str]] = asyncio.Queue()
    messages.put_nowait({"type": "lifespan.startup"})

    async def send(message: dict[str, str]) -> None:
        if message["type"].endswith(".failed"):
            raise RuntimeError(message.get("message", "").strip().rpartition("\n")[2])

    scope = {"type": "lifespan", "asgi": {"version": "3.0", "spec_version": "2.0"}, "state": {}}
    serving = asyncio.create_task(app(scope, messages.get, send))
    try:
        await asyncio.shield(serving)
    except asyncio.CancelledError:
        messages.put_nowait({"type": "lifespan.shutdown"})
        await serving
        raise


def application_display_name(application: str) -> str:
    """Return the function's name; for `main` and `app` that of its module."""
    module, _, function = application.partition(":")
    return module.rpartition(".")[2] if function in ("main", "app") else function
