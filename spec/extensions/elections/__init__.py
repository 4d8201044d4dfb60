"""Pre-vote, stickiness, check-quorum and transfer (dissertation §9.6, §4.2.3, §6.2, §3.10).

The rules are in `prevote`, `contact` (stickiness and check-quorum) and `transfer`. `milestones` has
the events that a check must reach.
"""
