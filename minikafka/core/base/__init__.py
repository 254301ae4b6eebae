"""The basics of all other folders: ids, error codes, configs, clocks and seeds."""
