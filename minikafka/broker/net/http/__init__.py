"""The connections and guards that the HTTP API and the schema registry share."""
