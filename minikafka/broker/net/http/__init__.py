"""The guards that the HTTP API and the schema registry share."""
