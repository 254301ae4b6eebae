"""Turns the results of an experiment into a table, statements, a picture and an HTML page. Pure.

`table.py` chooses the columns, and `short_form.py` the causes and the notes, for the terminal and the page alike.
`charts.py` chooses the picture: `timeline.py` draws a few rows, and `curves.py` or `bars.py` compares many.
"""
