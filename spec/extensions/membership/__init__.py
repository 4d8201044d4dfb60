"""Membership changes (§6; dissertation §4).

`rules` says which changes are allowed, and `milestones` what a check must reach. `unique_ids` has
the assumption of some libraries that a removed server's id is never added again.
"""
