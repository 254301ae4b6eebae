"""Runs a program in any language as a process, on a cluster with real sockets.

Where to find the code
----------------------

Start with `program_run.py`, which is one run from its start to its result.

    a run                    program_run.py, run_plan.py, run_context.py, run_progress.py,
                             work_clock.py
    where runs take place    program_engines.py, worker_run.py
    the process              program_supervisor.py, program_process.py, program_name.py,
                             start_failures.py
    its input                program_input.py, program_feed.py, calm_feed.py, request_feed.py,
                             further_input.py, aborted_input.py
    its requests             broker_view.py
    its sinks                sinks.py, sqlite_sink.py, relay.py, relay_advice.py, protocols/
    its results              run_results.py, result_sources.py, keyed_rows.py
"""
