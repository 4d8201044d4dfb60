"""The code shared by all checks of an implementation, from a reply to a confirmed finding.

In reading order: a `reader` turns a reply into a `step`. `servers` makes such steps those of a
system's nodes, and `live_servers` takes them on a running process. A run that violates something is
a `finding`. It counts once a new process repeats it (`confirm`); if not, `difference` says what
changed. `result` is the base of all results. `fallbacks` repeats a check with the
departures that it needs.
`failures` tells failed steps apart, and `losses` says what a crash may lose.
"""
