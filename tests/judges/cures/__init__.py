"""Follows each cure as it is printed, with each client library that can get it.

symptoms.py lists the mistakes, and producer_runs.py and consumer_runs.py show their symptoms. reader.py changes a program as
the text of the cure says. The symptom must then be gone, and the most similar correct program must lose no record.
libraries.py has the settings of the mistakes, written from each library's own
documentation, and running.py starts the programs in programs/.
"""
