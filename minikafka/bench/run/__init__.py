"""Runs one row of an experiment: its cluster, clients and faults, and the measurement.

Where to find the code
----------------------

Start with `row_run.py`, which is the course of a run, and `ledger.py`, which counts its records.
The modules from "records" on do no I/O.

    the run                 row_run.py, load.py, clusters.py, fidelity.py, admin_requests.py,
                            undo_log.py
    its faults              fault_runner.py, broker_choice.py, phases.py, reactions.py
    watching the cluster    cluster_watch.py, coordinator_watch.py, broker_polls.py, log_reading.py,
                            member_watch.py, command_losses.py, command_duplicates.py,
                            command_misses.py
    records                 ledger.py, record_states.py, time_series.py
    states over time        partition_states.py, partition_owners.py, fault_history.py,
                            connectivity.py, client_delays.py
    figures                 row_figures.py, rates.py, failovers.py, backlogs.py, lower_bounds.py
    causes                  causes.py, pauses.py, obstacles.py, client_obstacles.py, hold_ups.py,
                            hold_up_kinds.py, pause_states.py, availability.py, client_limits.py,
                            slow_links.py
    sentences               stories.py, risks.py, fixed_timing.py, cure_sentences.py
"""
