"""The commands that call the HTTP API of a running cluster: `status`, `lost`, `duplicates`, faults and waits."""
