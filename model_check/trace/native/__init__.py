"""Reads traces in raft-ref's own format; see ``spec/formats/trace_format.md``."""
