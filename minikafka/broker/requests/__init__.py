"""Client requests as tests see them: fault rules, and the journal of requests and responses."""
