"""TLS and SASL of a cluster: certificates, users, and the settings of clients."""
