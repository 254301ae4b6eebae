"""Views of a cluster and waits for its users: groups, conditions, summaries."""
