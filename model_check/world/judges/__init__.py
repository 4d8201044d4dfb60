"""Checks the runs of a user's Go Raft, which the kit for goroutines runs unchanged.

The kit's harness is called the *world*. It starts each *life* of a server as a process, and notes
what the servers report. It judges nothing but their recovery, so three *judges* here read its
records: one for the clients' answers, one for the servers' states and applied entries, and one for
the messages. A judge *applies* to a run that has its records.

The world also notes the run's *schedule*: the faults and commands, or *items*, that it has
injected. The seed and the schedule repeat the run, and any part of a schedule is a legal run. See
``spec/formats/schedule_format.md``.

- `notes`: the types of the world's notes.
- `run`: the entry point, which applies `clients` with `effects`, `states` with `restarts`,
  `applied` and `applied_index`, and `messages` to a run.
- `votes`: the granted votes in the messages, and the rivals that have asked their voters.
- `failures`: panics, dead threads, endless loops and stalls, with their stacks.
- `remarks`: what the states add to a finding. `samples` infers from them how the Raft counts.
- `file_calls`: the code behind a lost write or a failed call; `interruptions`: the code that a
  crash cuts off; `file_histories`: the last calls on a program's files.
- `waits`: the threads that are stuck in a stall; `recurring`: its errors. `output` reads the lines
  that the servers print.
- `declines`: what the system calls that the supervisor has declined mean for the verdict.
- `dependency_bugs`: recognizes the known bugs of a library that the Raft links.
- `milestones`: the notable events that a run has shown.
- `records`: compares two runs that should be the same.
- `story`: the events of a run that a reader needs, with its `elections`.
- `scope`: what all runs together have checked, and what they have left out.
"""
