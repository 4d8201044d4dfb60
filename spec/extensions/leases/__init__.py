"""Leases (dissertation §6.4.1). A lease confirms a read, so its evidence is in `reads`.

`rules` says when a leader may use a lease, `clocks` what that assumes of clocks, and `milestones`
what a check must reach.
"""
