"""Traces in the format of raft-ref; see ``spec/formats/trace_format.md``."""
