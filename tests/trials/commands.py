"""Runs the seeds of `one` and `sweep`, and prints their verdicts."""

import json
import sys
import tempfile
import time
from contextlib import closing
from pathlib import Path

from minikafka.cli.arguments.parsing import check_output_path
from minikafka.cli.experiments.engines import CLIENTS, translate_simulation_errors
from minikafka.cli.terminal.failures import CommandFailed, suppress_closed_pipe, translate_errors
from minikafka.cli.terminal.output import (
    iterate_with_progress_bar,
    print_to_stderr,
    show_data,
    show_lines,
    show_text,
    show_verdict,
    suppress_interrupt,
)
from minikafka.cli.terminal.text import Harm, Health
from minikafka.sim.picture.drawn_seed import run_seed_and_write_picture
from minikafka.sim.runner.job import Job, Report
from minikafka.sim.runner.replay import Replay, format_last_events, hash_seed_warning, replay_failed_seed
from minikafka.sim.runner.seed_runner import run_seeds
from minikafka.system import join_shell_command
from tests.trials.written_trial import shrink_trial
lazy from minikafka.sim.runner.dask_seeds import run_seeds_on_dask

PROGRAM = "python -m tests.trials"
ONE = f"{PROGRAM} one"
SWEEP = f"{PROGRAM} sweep"
TARGET = "tests.trials.trial:run_trial"
CHECK = "tests.trials.trial:check_profile_and_mutation_exist"
TIMELINE_LINES = 80


def simulate_seed(
    seed: int,
    *,
    seconds: float,
    profile: str,
    mutate: str | None,
    as_json: bool,
    in_process: bool,
    timeline_lines: int = 0,
    shrink_s: float | None = None,
    write_to: str | None = None,
    picture_file: str | None = None,
) -> int:
    """Run one seed; return 1 if it violated a check, otherwise 0.

    Args:
        timeline_lines: number of events to print after a violation.
        shrink_s: real seconds in which to look for the few faults that a violation needs.
        write_to: file for a test with only these faults.
        picture_file: file for the picture of the run.
    """
    job = _build_trial_job(seconds, profile, mutate)
    with translate_errors(ONE):
        check_output_path("--write", write_to)
        check_output_path("--picture", picture_file)
    with translate_simulation_errors(ONE):
        again = None
        if in_process:
            job.import_modules_and_check_options()
            if why := hash_seed_warning():
                print_to_stderr(f"note: {why}")
            # The only run keeps its trace, for the story of a violation.
            report, again = _run_in_process(job, seed, timeline_lines)
        else:
            (report,) = run_seeds(job, [seed], jobs=1)
        if not report.ok and not as_json:
            _explain_violation(job, report, again or replay_failed_seed(job, report, timeline_lines=timeline_lines))
            _find_minimal_failing_faults(job, report, shrink_s, write_to)
        if picture_file is not None:
            _write_timeline_page(job, seed, picture_file)
    if as_json:
        show_data(json.dumps(report.as_dict()))
    else:
        mark = Health if report.ok else Harm
        show_verdict(mark(summary_line(report)))
    return 0 if report.ok else 1


def simulate_seed_range(
    first: int,
    end: int,
    *,
    seconds: float,
    profile: str,
    mutate: str | None,
    jobs: int | None,
    stop_at_first: bool,
    scheduler: str | None = None,
) -> int:
    """Run the seeds from `first` to `end`, exclusive; return 1 if one violated a check.

    With the address of a Dask `scheduler`, they run on its machines.

    Ctrl-C ends the run with a summary of the finished seeds.
    """
    job = _build_trial_job(seconds, profile, mutate)
    clock = time.monotonic  # noqa: TID251 - the user's waiting time
    began = clock()
    ran = violated = 0
    virtual_s = 0.0

    def progress_title() -> str:
        return f"seeds, {violated} violated" if violated else "seeds"

    if scheduler is None:
        reports = run_seeds(job, range(first, end), jobs=jobs)
    else:
        reports = run_seeds_on_dask(job, range(first, end), scheduler)
    with (
        translate_simulation_errors(SWEEP),
        suppress_interrupt(),
        suppress_closed_pipe(),
        closing(reports),
    ):
        for report in iterate_with_progress_bar(reports, end - first, progress_title):
            ran += 1
            virtual_s += report.virtual_s
            if not report.ok:
                violated += 1
                show_text("\n    ".join(filter(None, (summary_line(report), report.sentence))))
                show_lines([f"    {_replay_command(job, report.seed)}"])
                sys.stdout.flush()
                if stop_at_first:
                    break
    summary = (
        f"trials seeds={ran} ok={ran - violated} violations={violated} "
        f"virtual_h={virtual_s / 3600:.1f} wall_s={clock() - began:.1f}"
    )
    show_verdict(Harm(summary) if violated else Health(summary))
    return 1 if violated else 0


def summary_line(report: Report) -> str:
    """Return the report of a trial in one line."""
    return (
        f"trial seed={report.seed} verdict={report.verdict} hash={report.hash} "
        f"virtual_s={report.virtual_s:.1f} wall_s={report.wall_s:.2f} ops={report.ops} "
        f"faults={report.faults}"
    )


def _build_trial_job(seconds: float, profile: str, mutate: str | None) -> Job:
    options = {"seconds": seconds, "profile": profile.lower(), "mutate": mutate}
    return Job(TARGET, options, check=CHECK, imports=(CLIENTS,))


def _replay_command(job: Job, seed: int) -> str:
    """Return the command that replays a seed."""
    options = job.options
    words = [*ONE.split(), "--seed", str(seed), "--seconds", f"{options['seconds']:g}"]
    if options["profile"] != "default":
        words += ["--profile", options["profile"]]
    if options["mutate"] is not None:
        words += ["--mutate", options["mutate"]]
    return join_shell_command(words)


def _explain_violation(job: Job, report: Report, replay_result: Replay) -> None:
    """Show the violation, whether a replay gave the same, and the command to replay it."""
    lines = [
        replay_result.describe_outcome(),
        f"replay with: {_replay_command(job, report.seed)}",
        f"versions: {report.format_versions()}",
    ]
    hint = f"For the last requests and faults, add --timeline {TIMELINE_LINES}."
    parts = [replay_result.report.text, replay_result.timeline or hint, "\n".join(lines)]
    show_verdict("\n\n".join(filter(None, parts)))


def _find_minimal_failing_faults(job: Job, report: Report, seconds: float | None, write_to: str | None) -> None:
    """Show the few faults that a violation needs, or how to find them."""
    if seconds is None:
        if report.faults:
            show_verdict("For only the faults that it needs, add --shrink.")
        return
    print_to_stderr(f"shrinking for up to {seconds:g} s; Ctrl-C ends it with what is found")
    show_verdict(f"\n{shrink_trial(job, report, seconds=seconds, write_to=write_to)}\n")


def _write_timeline_page(job: Job, seed: int, file: str) -> None:
    try:
        print_to_stderr(run_seed_and_write_picture(job, seed, file))
    except OSError as error:
        message = f"cannot write {file}: {error.strerror}"
        raise CommandFailed(ONE, message) from error


def _run_in_process(job: Job, seed: int, timeline_lines: int = 0) -> tuple[Report, Replay]:
    """Run a seed once, in this process, and keep its trace as a replay does."""
    with tempfile.TemporaryDirectory() as folder:
        trace_file = Path(folder, "only")
        report = job.run(seed, str(trace_file))
        events = format_last_events(report, trace_file, timeline_lines)
    return report, Replay(report, identical=None, timeline=events)
