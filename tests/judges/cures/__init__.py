"""Follows each cure as it is printed, with each client library that can get it.

symptoms.py lets a program with a mistake show its symptom. reader.py changes that program as the text of the cure says,
and the symptom must then be gone. libraries.py has the settings of the mistakes, written from each library's own
documentation, and running.py starts the programs in programs/.
"""
