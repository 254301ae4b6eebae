"""Runs correct programs through faults, and looks for false alarms among the summary's likely causes.

runs.py draws a program and its faults, and plays them with the stage and the clients of the judge of duplicates.
verdicts.py accepts a likely cause only if the clients' accounts, the log or the log of requests show its harm.
"""
