"""The parts that the reports of `check` and `bench` share: pages, axes, and hidden passwords.

Start with `page.py`, which builds a report as a single HTML file without scripts, so that it
opens without a server or a network. It escapes every string that is not `Markup`, because
reports quote the user's data. `axes.py` chooses round numbers for charts, and `passwords.py`
masks the passwords in commands and settings. Each command supplies the content of its report.
"""
