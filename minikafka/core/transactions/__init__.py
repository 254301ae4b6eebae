"""The transaction coordinator, and the markers that end transactions. No I/O."""
