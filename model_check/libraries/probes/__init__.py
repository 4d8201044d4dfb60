"""Probes: calls in a copy of a library's source that record which of its blocks have run.

Every build of an adapter has them, so that a finding can be located without another build or tool.
They move no line, and do nothing unless the variable ``RAFT_REF_PROBES`` names a file. Probe number
``n`` then sets byte ``n`` of that file. So the checker can read and clear the file between two
steps, many processes can share it, and a killed process loses nothing.

`table` lists the probes of a build. In Go, ``go tool cover`` places them (`go`); in Rust and Java,
they follow opening braces (`braces`). The other files here are compiled into the library.
"""
