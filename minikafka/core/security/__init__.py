"""Security of client connections: TLS certificates, SASL, and the client's principal."""
