"""Snapshots (§7; dissertation §5.1)."""
