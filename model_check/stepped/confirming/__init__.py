"""Turns an adapter's replies into steps, and a violating run into a confirmed finding.

All checks of a stepped Raft share this code. In reading order:

- `reader` turns a reply into a `step`. `failures` labels failed steps, and `losses` says what a
  crash may lose.
- `servers` presents the servers to the kernel as nodes; `live_servers` steps them on a process.
- A run with a violation is a `finding`. It is reported only if a new process repeats it
  (`confirm`); otherwise `difference` and `determinism` say what changed. `recheck` checks it once
  more with the kernel's monitor.
- `memoized_monitor` checks the rules on a run, `promises` finds its broken promises, and
  `signatures` identifies its violations.
- `saved` replays a saved run, and `accepted` goes on past what a baseline accepts.
- `result` has the base class of all results. `fallbacks` repeats a check with the allowed
  deviations that it needs.
"""
