"""Pre-vote, stickiness, check-quorum and transfer (dissertation §9.6, §4.2.3, §6.2, §3.10)."""
