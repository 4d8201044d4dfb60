"""Judges a library that owns its threads, and cannot be stepped: ``conform --library``.

The library's harness, in `model_check.libraries`, makes one run in virtual time. It writes
the wire, the clients' history, and the findings that need a view of the servers' disks.

- `runs`: makes one run, and judges it.
- `causes`: groups the findings of all runs, and compares them with a baseline and its `rates`.
- `plan`: all runs, and the verdict. `report` and `answer` show it.
"""
