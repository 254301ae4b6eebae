"""Explains why a program does not begin to read, and names the option that helps."""

import re

from minikafka.check.check_impossible import CheckImpossible, suggest_fix_for_program_errors
from minikafka.check.process.broker_view import ClientRequestObserver
from minikafka.check.process.program_supervisor import ProgramSupervisor
from minikafka.check.process.run_context import ADDRESS, RunContext
from minikafka.core.base.words import format_list

WRONG_ADDRESS_S = 5.0
"""The time after which a program that fails to reach another address is not given more."""

_OTHER_ADDRESS = re.compile(r"([\w.-]+)(?:/[\d.]*)?(?::|', )(\d?909\d)\b")
_CONNECT_ERROR = re.compile(r"refused|resolve|unable to|could not be|failed|error", re.IGNORECASE)
_PORT_IN_USE = re.compile(r"already in use|EADDRINUSE", re.IGNORECASE)


def build_program_crash_error(
    context: RunContext, supervisor: ProgramSupervisor, view: ClientRequestObserver, *, has_input: bool
) -> CheckImpossible:
    """Return the error for a program that ends in a run without faults."""
    output = supervisor.recent_output_lines()
    ended = f"the program ended with exit code {supervisor.exits[-1]}"
    if view.unserved:
        why = f"{ended}: {view.unserved}"
    elif has_input:
        why = f"{ended} on its input, also after a restart: {suggest_fix_for_program_errors(output)}"
    elif any(map(_PORT_IN_USE.search, output)):
        why = f"{ended}, because its port is in use: give it {{free_port}}, or add --jobs 1"
    elif view.connected_s is None and output and not _unreachable_broker_address(context, output):
        why = (
            f"{ended} before it read a record, and without connecting to a broker: correct the error "
            "in its last output. Settings such as {address} go into --env, --file or an argument"
        )
    elif view.connected_s is None:
        why = f"{ended} before it read a record: {_suggest_address_fix(context, output)}"
    elif supervisor.exits[-1]:
        why = (
            f"{ended} before it read a record: correct the error in its last output; "
            "if it misses a topic, name that topic with --topic"
        )
    else:
        why = f"{ended} before it read a record: if it ends without input, add --topic"
    return CheckImpossible(why, output)


def error_if_start_timed_out(
    context: RunContext, supervisor: ProgramSupervisor, view: ClientRequestObserver
) -> CheckImpossible | None:
    """Return the error for a program that fetches no input yet, if its time is over."""
    output = supervisor.recent_output_lines()
    limit_s = context.start_timeout_s
    waited_s = supervisor.clock.seconds_since(max(supervisor.started_s, view.active_s))
    topics = context.options.topics
    slow = "if it starts slowly, raise --start-timeout"
    others = [name for name in (*view.subscribed, *view.fetched) if name not in topics]
    is_connected = view.connected_s is not None
    # If the requests show a likely mistake, the user need not wait for the whole limit.
    if view.unserved and waited_s > limit_s / 4:
        why = f"has not read its input: {view.unserved}"
    elif not is_connected and waited_s > WRONG_ADDRESS_S and _unreachable_broker_address(context, output):
        why = f"has not connected: {_suggest_address_fix(context, output)}"
    elif others and context.options.topic and waited_s > limit_s / 4:
        why = f"reads {format_list(dict.fromkeys(others))}, but not its input: correct --topic"
    elif waited_s <= limit_s:
        return None
    elif is_connected:
        why = f"connected, but has not read its input within {limit_s:g} s: correct --topic; {slow}"
    else:
        why = f"has not connected within {limit_s:g} s: {_suggest_address_fix(context, output)}; {slow}"
    return CheckImpossible(f"the program {why}", output)


def _unreachable_broker_address(context: RunContext, output: list[str]) -> str | None:
    """Return an address of Kafka that the program reports it cannot reach."""
    for line in filter(_CONNECT_ERROR.search, output):
        match = _OTHER_ADDRESS.search(line)
        if match is not None and int(match[2]) not in context.ports:
            return f"{match[1]}:{match[2]}"
    return None


def _suggest_address_fix(context: RunContext, output: list[str]) -> str:
    other = _unreachable_broker_address(context, output)
    fixed = f"it tries {other}, so add --address {other}" if other else "use --address for a fixed one"
    return (
        f"if it does not take the address from {ADDRESS}, pass {{address}} with --env, --file or an argument; {fixed}"
    )
