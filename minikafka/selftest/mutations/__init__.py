"""Planted bugs. Each replaces one decision of a broker, and the rules must detect it."""
