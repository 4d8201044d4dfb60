"""Judges a solution of the Raft lab of MIT's course 6.5840 (once 6.824): ``raft-ref lab``.

It copies the solution, builds the copy with a hook that records its wire, and judges each run. It
relies on the lab's interface alone: ``Make``, ``Start``, ``Kill``, the snapshot calls, the
persister, ``ClientEnd.Call`` and ``MakeService``.

- `go_source`: reads and edits a Go file, without moving a line.
- `checkout`: finds the Raft, the packages that it imports, and what its harness demands.
- `edits`: the changes to the copy. ``hook/`` is the Go package that they call, and
  ``timeline/`` stands in for a module of the tester.
- `toolchain` and `program`: the Go at hand, and the build.
- `process`: one run, under a watchdog. `failures` reads panics, deadlocks and failed tests.
- `statuses`: reads replies that have a status in the place of a flag.
- `plan`: all runs, and the verdict. `report` and `text` show it.
"""
