"""Checks the runs of a user's Go Raft, which the kit for goroutines runs unchanged.

The kit's harness is called the *world*. It starts each *life* of a server as a process, and notes
what the servers report. It judges nothing but their recovery, so three *judges* here read its
records: one for the clients' answers, one for the servers' states and applied entries, and one for
the messages. A judge *applies* to a run that has its records.

The world also notes the run's *schedule*: the faults and commands, or *items*, that it has
injected. The seed and the schedule repeat the run, and any part of a schedule is a legal run. See
``spec/formats/run_format.md``.

- `notes`: the types of the world's notes.
- `judges`: the entry point, which applies `clients`, `states`, `applied` and `messages` to a run.
- `failures`: panics, endless loops and stalls, with their stacks.
- `records`: compares two runs that should be the same.
- `story`: the events of a run that a reader needs.
- `shorten`: removes items from the schedule of a finding.
- `examples`: shortens the example of each group of findings, and saves it.
- `calm`: makes runs without faults, to test the adapter and the reading of its messages.
- `merging`: joins the groups of findings that probably have one cause.
- `saved`: the file of a run. `replay` repeats it, and tells whether it still fits.
- `scope`: what all runs together have checked, and what they have left out.
"""
