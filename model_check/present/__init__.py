"""Shared parts of all output, and the output of ``check``, ``conform`` and ``trace``: `text` for
terminals, `json` reports, test files for pytest, and state graphs."""
