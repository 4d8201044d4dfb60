"""Reads that bypass the log (§8; dissertation §6.4)."""
