"""The basics of all other folders: ids, error codes, clocks and seeds.

Where to find the code
----------------------

Start with `ids.py` and `errors.py`, which nearly every module imports.

    identities             ids.py, errors.py, principal.py, addresses.py
    older releases         release_rules.py
    time and chance        clock.py, clock_leads.py, seeds.py
    work without a loop    decisions.py, deferred.py, steps.py, coroutines.py
    history and logs       events.py, event_reasons.py, logs.py
    users' input           arguments.py, plain_values.py, placeholders.py, properties.py,
                           cluster_variables.py, text_files.py, regex/
    sets of offsets        number_ranges.py, lag.py
    text for users         words.py, story.py, extras.py, passwords.py
"""
