"""Conflict hints, pipelining and no-op entries (§5.3, §8; dissertation §10.2.1)."""
