"""Share groups: which member holds which record, and the state of each delivery (KIP-932)."""
