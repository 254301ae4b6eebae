"""The handlers of requests: one numbered file per API, and helpers that several of them use."""
