"""Checks a student's solution of the Raft lab of MIT's 6.5840 (once 6.824): ``raft-ref lab``.

It copies the solution, and builds the copy with a *hook*: a Go package that records all messages
and injects faults. It then checks the recording of each run against the rules of Raft. It relies on
the lab's interface alone: ``Make``, ``Start``, ``Kill``, the snapshot calls, the persister,
``ClientEnd.Call`` and ``MakeService``.

- `check`: the entry point, which chooses between virtual and real time.
- `checkout`: finds the Raft, the packages that it imports, and what the course's tests demand.
- `edits`: instruments the copy with calls of ``hook/``, using `go_source` to edit Go files.
- `program`: builds the copy. ``timeline/`` is a stub for a module that the course's tests import.
- `runs`: makes all runs with `model_check.recorded.runner`, and decides the verdict.
- `failures`: explains panics, deadlocks and failed tests.
- `statuses`: reads replies that have a status in place of a success flag.
- `report` and `reasons` hold the result. `answer` shows it briefly, and `text` in full.
"""
