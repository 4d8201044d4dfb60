"""Probes: calls in a copy of a library's source that record which of its blocks have run.

Every build of a shipped adapter has them, so that a finding can be located without another build.
They move no line, and do nothing unless the variable ``RAFT_REF_PROBES`` names a file. Probe number
``n`` then sets byte ``n`` of that file. So the checker can read and clear the file between two
steps, many processes can share it, and a killed process loses nothing.

`table` lists the probes of a build. In Go, ``go tool cover`` places them (`go`). In Rust and Java,
they follow opening `braces`, or in a user's project begin all `basic_blocks`, so that they also
give its coverage. `bodies` says where a probe may stand in these two languages. In `python`, a
trace function sets the bytes. The code that runs inside the adapter is `tracer`, or lies in
``adapters/probes/``.
"""
