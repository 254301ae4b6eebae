"""The commands that call the HTTP API of a running cluster: `status`, `summary`, `lost`, `duplicates`, faults and waits."""
