"""Membership changes (§6; dissertation §4)."""
