"""The state of a group coordinator: groups of all protocols, configs, and deadlines."""
