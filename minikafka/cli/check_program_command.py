"""`minikafka check -- PROGRAM`: find out what a program in any language loses if it is killed."""

from __future__ import annotations

from collections.abc import Sequence

from minikafka.check.findings import merged_findings
from minikafka.check.input_records import PARTITIONS
from minikafka.check.process.input_topics import input_topics
from minikafka.check.process.program_baseline import CheckedProgram
from minikafka.check.process.program_check import check_program
from minikafka.check.process.program_process import ProgramFailed
from minikafka.cli.check_options import COMMAND, CheckOptions
from minikafka.cli.failures import UsageFailed
from minikafka.cli.output import show_note
from minikafka.cli.running import run_until_signal

__all__ = ["check_command"]


def check_command(command: Sequence[str], options: CheckOptions) -> int:
    """Run the program with many faults; return 1 if a record was lost, repeated or left."""

    async def work() -> int:
        topics = options.topics or await input_topics(command, PARTITIONS)
        program = CheckedProgram(command, topics, options.records, options.outputs)
        with options.progress() as advance:
            runs = await check_program(program, options.seeds, advance)
        return options.report(merged_findings(runs), len(runs), program=("--", *command))

    try:
        return run_until_signal(work())
    except ProgramFailed as error:
        for line in error.output:
            show_note(line)
        raise UsageFailed(COMMAND, str(error)) from error
