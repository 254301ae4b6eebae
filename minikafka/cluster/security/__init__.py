"""TLS and SASL of a cluster: certificates, users, and the settings of clients. Start with `security_plan.py`."""
