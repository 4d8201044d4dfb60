"""Values, messages and events of the core as JSON, for adapters, schedules, traces and vectors.

In reading order: `parts` derives types from the declarations of the core, `values`, `messages` and
`events` are the parts that several formats share, and `decoding` checks a text against a type.
`cache` spares a second translation of the same text.
"""
