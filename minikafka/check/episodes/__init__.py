"""The search for losses: the episodes that a program goes through, and the rule that they test.

The rule is that each record below a committed offset has its durable result. A program that breaks
it usually does so for a few milliseconds, or only in an error handler. An episode therefore gives
the program a backlog, and combines three independent parts: the position of a write in that
backlog, the fate of this write, and a second event while the program recovers.

For example, `error-middle+refuse-commit` fails a write in the middle of a batch, and refuses the
commit with which the error handler saves its progress. If the handler then skips its seek, a later
commit passes the failed record. That is only a suspicion, because the record may be in an outbox.
So the check kills the program at this commit, and reports a loss if the result never comes.

One process goes through many episodes, each with new records. Its run ends at the first episode
from which it does not recover, so that one loss cannot cause or hide another.

Read `check/episode.py` first, then `player.py` and `commit_rule.py`.
"""
