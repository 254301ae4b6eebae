"""TLS of listeners for clients."""
