"""Findings as values, and the last step that puts them into words. The summary, `trace` and duplicates share both.

finding.py      what a rule and a finding are
sentences.py    writes a finding in English
"""
