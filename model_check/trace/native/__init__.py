"""Reads traces in raft-ref's own format; see ``spec/formats/trace_format.md``.

`reader` is the entry point. `variants` picks the lines out of a log, `lines` has their types, and
`header` reads the first. `parts` converts the values in a line, and `drafts` collects the lines of
one step. `plain` is a fast parser for the commonest lines. `read_requests` renumbers ReadIndex
messages, and `kinds` watches for messages of unknown kinds.
"""
