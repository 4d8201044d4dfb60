"""What all reports and texts share, and those of ``check``, ``conform`` and ``trace``: `text` for
terminals, `json` reports, test files for pytest, and state graphs."""
